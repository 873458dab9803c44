package image

import (
	"iter"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/internal/sorted"
)

// blocks has the blocks of an image. Two values are equal if no block has changed between them.
type blocks struct {
	byName sorted.Map[*message.Block]
	// byTerm has a block under each of its terms, followed by a zero byte and its name.
	byTerm sorted.Map[*message.Block]
}

// Block returns the block with a name, nil if there is none.
func (i *Image) Block(name string) *message.Block {
	b, _ := i.blocks.byName.Get(name)
	return b
}

// Blocks returns all blocks, ordered by name.
func (i *Image) Blocks() iter.Seq[*message.Block] {
	return func(yield func(*message.Block) bool) {
		i.blocks.byName.Ascend("", func(_ string, b *message.Block) bool { return yield(b) })
	}
}

// BlockCount returns the number of blocks.
func (i *Image) BlockCount() int { return i.blocks.byName.Len() }

// BlockOf returns a block that covers a person, nil if none does. A nil image has none.
func (i *Image) BlockOf(p message.Person) *message.Block {
	if i == nil || i.BlockCount() == 0 {
		return nil
	}
	for _, term := range p.Terms() {
		var found *message.Block
		prefix := term + "\x00"
		i.blocks.byTerm.Ascend(prefix, func(key string, b *message.Block) bool {
			hasTerm := strings.HasPrefix(key, prefix)
			if hasTerm && !slices.Contains(b.Spared, p.Principal) {
				found = b
			}
			return hasTerm && found == nil
		})
		if found != nil {
			return found
		}
	}
	return nil
}

// Person returns a principal with its stored names, which may be none. A nil image has none.
func (i *Image) Person(principal string) message.Person {
	p := message.Person{Principal: principal}
	if i != nil {
		p.Names, _ = i.people.Get(principal)
	}
	return p
}

// NameOf returns the readable name to show beside a principal; empty if none is stored.
func (i *Image) NameOf(principal string) string {
	if names := i.Person(principal).Names; len(names) > 0 {
		return names[0]
	}
	return ""
}

// People returns all principals with stored names.
func (i *Image) People() iter.Seq[message.Person] {
	return func(yield func(message.Person) bool) {
		i.people.Ascend("", func(principal string, names []string) bool {
			return yield(message.Person{Principal: principal, Names: names})
		})
	}
}

// PersonCount returns the number of principals with stored names.
func (i *Image) PersonCount() int { return i.people.Len() }

func (d *Draft) setBlock(r *message.BlockRecord) {
	all := &d.image.blocks
	unshare(&all.byName, &d.copied.blocks)
	unshare(&all.byTerm, &d.copied.blockTerms)
	if old, existed := all.byName.Delete(r.Name); existed {
		for _, term := range old.Terms() {
			all.byTerm.Delete(term + "\x00" + r.Name)
		}
	}
	if r.Gone {
		return
	}
	all.byName.Set(r.Name, &r.Block)
	for _, term := range r.Terms() {
		all.byTerm.Set(term+"\x00"+r.Name, &r.Block)
	}
}

func (d *Draft) setPerson(r *message.PersonRecord) {
	unshare(&d.image.people, &d.copied.people)
	d.image.people.Set(r.Principal, r.Names)
}

// blockRecords appends the records of blocks and of readable names.
func (i *Image) blockRecords(to []message.MetadataRecord) []message.MetadataRecord {
	for b := range i.Blocks() {
		to = append(to, &message.BlockRecord{Block: *b})
	}
	for p := range i.People() {
		to = append(to, &message.PersonRecord{Person: p})
	}
	return to
}
