package message

import (
	"slices"
	"strings"
)

// UserPrefix begins the principal of everybody who logs in.
const UserPrefix = "User:"

// Person is a principal with the readable names that its tokens have. People can often choose these
// names, so they never grant anything.
type Person struct {
	Principal string
	// Names begins with the one to show.
	Names []string
}

// Terms returns everything by which a block can match the person: the principal, the readable
// names, and the common name in a certificate's principal.
func (p Person) Terms() []string {
	terms := []string{p.Principal}
	for _, name := range p.Names {
		terms = append(terms, nameTerm(name))
	}
	for part := range strings.SplitSeq(strings.TrimPrefix(p.Principal, UserPrefix), ",") {
		if name, isCommonName := strings.CutPrefix(part, "CN="); isCommonName {
			terms = append(terms, nameTerm(name))
		}
	}
	return terms
}

// nameTerm returns the term of a readable name. It ignores case, and equals no principal.
func nameTerm(name string) string { return " " + strings.ToLower(name) }

// Block shuts a person or a service out of every port, whatever the ACLs and super.users allow.
type Block struct {
	// Name identifies the block. With UserPrefix it matches only that principal. Any other name
	// matches the user of that name, and everybody who has it as a readable name.
	Name string
	// Principals have been seen with that readable name. They stay blocked if they change it.
	Principals []string
	// Spared are never matched. They were super users when somebody else set the block, and could
	// turn out to have its name.
	Spared []string
	Reason string
	// By is the principal who has set the block, at Millis since 1970.
	By     string
	Millis int64
}

// Terms returns what the block matches among the terms of a Person.
func (b *Block) Terms() []string {
	if strings.HasPrefix(b.Name, UserPrefix) {
		return append([]string{b.Name}, b.Principals...)
	}
	return append([]string{UserPrefix + b.Name, nameTerm(b.Name)}, b.Principals...)
}

// Covers reports whether the block matches a person.
func (b *Block) Covers(p Person) bool {
	if slices.Contains(b.Spared, p.Principal) {
		return false
	}
	own := b.Terms()
	return slices.ContainsFunc(p.Terms(), func(term string) bool { return slices.Contains(own, term) })
}

// Spare keeps the block from matching a principal by a readable name.
func (b *Block) Spare(principal string) {
	if !strings.HasPrefix(b.Name, UserPrefix) && !slices.Contains(b.Spared, principal) {
		b.Spared = append(slices.Clip(b.Spared), principal)
	}
}

// BlockRecord sets or lifts the block with a name.
type BlockRecord struct {
	Block
	Gone bool
}

// PersonRecord replaces the readable names of a principal.
type PersonRecord struct{ Person }

// AlterBlock asks the controller to set a block, or to lift the one with its name. Results answers
// it, with one problem.
type AlterBlock struct {
	Block Block
	Lift  bool
	// Client is who asks. The controller refuses it if it is blocked, or would be. So one operator
	// always remains, even if two block each other at the same time.
	Client Person
}

// BlocksItself is the message for a client that a block would shut out.
const BlocksItself = "The block would shut out the user who sets it: have another operator set it."

// NotePeople asks the controller to store readable names from tokens that a node has verified.
// Results answers it, with one problem.
type NotePeople struct{ People []Person }

func (*BlockRecord) metadataRecord() recordTag  { return tagBlock }
func (*PersonRecord) metadataRecord() recordTag { return tagPerson }

func personFields(c *codec, p *Person) {
	c.string(&p.Principal)
	list(c, &p.Names, (*codec).string)
}

func blockFields(c *codec, b *Block) {
	c.string(&b.Name)
	list(c, &b.Principals, (*codec).string)
	list(c, &b.Spared, (*codec).string)
	c.string(&b.Reason)
	c.string(&b.By)
	number(c, &b.Millis)
}

func (r *BlockRecord) fields(c *codec) {
	blockFields(c, &r.Block)
	c.bool(&r.Gone)
}

func (r *PersonRecord) fields(c *codec) { personFields(c, &r.Person) }

func (m *AlterBlock) fields(c *codec) {
	blockFields(c, &m.Block)
	c.bool(&m.Lift)
	personFields(c, &m.Client)
}

func (m *NotePeople) fields(c *codec) { list(c, &m.People, personFields) }
