package metadata

import (
	"cmp"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
)

// Limits of blocks and of readable names.
const (
	blocksMax          = 100_000
	blockPrincipalsMax = 100
	blockSparedMax     = 1000
	peopleMax          = 100_000
)

// alterBlock sets or lifts a block.
func (t *task) alterBlock(m *message.AlterBlock) *message.Results {
	var p message.Problem
	switch old := t.image().Block(m.Block.Name); {
	case t.image().BlockOf(m.Client) != nil:
		p = refuse(message.ClusterAuthorizationFailed, "%s is blocked.", m.Client.Principal)
	case !m.Lift:
		b := completeBlock(t.image(), m.Block)
		p = admitBlock(t.image(), &b, m.Client)
		if p.Code == message.OK {
			t.apply(&message.BlockRecord{Block: b})
		}
	case old == nil:
		p = refuse(message.ResourceNotFound, "There is no block with this name.")
	default:
		t.apply(&message.BlockRecord{Block: message.Block{Name: old.Name}, Gone: true})
	}
	return &message.Results{Problems: []message.Problem{p}}
}

// completeBlock adds the principals that have a block's name. A block that exists keeps its
// principals and who has set it, and spares nobody whom it did not spare before.
func completeBlock(img *image.Image, b message.Block) message.Block {
	principals := slices.Clone(b.Principals)
	if old := img.Block(b.Name); old != nil {
		principals = append(principals, old.Principals...)
		isNew := func(principal string) bool { return !slices.Contains(old.Spared, principal) }
		b = message.Block{Name: b.Name, Principals: b.Principals, Reason: cmp.Or(b.Reason, old.Reason), By: old.By,
			Millis: old.Millis, Spared: slices.DeleteFunc(slices.Clone(b.Spared), isNew)}
	}
	for p := range img.People() {
		if b.Covers(p) {
			principals = append(principals, p.Principal)
		}
	}
	slices.Sort(principals)
	b.Principals = slices.Compact(principals)
	return b
}

// admitBlock returns why a client may not store a block.
func admitBlock(img *image.Image, b *message.Block, client message.Person) message.Problem {
	switch p := checkBlock(b); {
	case p.Code != message.OK:
		return p
	case b.Covers(client):
		return refuse(message.PolicyViolation, "%s", message.BlocksItself)
	case img.Block(b.Name) == nil && img.BlockCount() >= blocksMax:
		return refuse(message.PolicyViolation, "There are %d blocks already, which is the limit.", blocksMax)
	}
	return message.Problem{}
}

// checkBlock refuses a block that is malformed, or that could stop no login. Nodes act under
// principals of another type than User, so no block stops them.
func checkBlock(b *message.Block) message.Problem {
	isMalformed := func(text string) bool { return len(text) > securityNameMax || strings.ContainsRune(text, 0) }
	isNoUser := func(principal string) bool { return !strings.HasPrefix(principal, message.UserPrefix) }
	switch user := strings.TrimPrefix(b.Name, message.UserPrefix); {
	case slices.ContainsFunc(slices.Concat([]string{b.Name, b.Reason, b.By}, b.Principals, b.Spared), isMalformed):
		return refuse(message.InvalidRequest, "The texts of a block have at most %d bytes, and no zero byte.",
			securityNameMax)
	case user == "" || user != strings.TrimSpace(user) || slices.ContainsFunc(b.Principals, isNoUser):
		return refuse(message.InvalidRequest, "A block needs a user's name, without blanks around it.")
	case user == "*" || strings.HasPrefix(b.Name, message.GroupPrefix):
		return refuse(message.InvalidRequest, "A block is for one person or service. For many, add an ACL that denies.")
	case b.Covers(message.Person{Principal: message.UserPrefix + "ANONYMOUS"}):
		return refuse(message.InvalidRequest, "ANONYMOUS is every client without a login: require one at the listener.")
	case len(b.Principals) > blockPrincipalsMax:
		return refuse(message.InvalidRequest, "More than %d users have this name: block them as User:ID.",
			blockPrincipalsMax)
	case len(b.Spared) > blockSparedMax:
		return refuse(message.InvalidRequest, "There are more than %d super users: have one of them set the block.",
			blockSparedMax)
	}
	return message.Problem{}
}

// peopleRecords stores readable names, as far as there is room. A block that matches one of them
// gets the principal, so that it also holds for the person's other logins and after a rename.
func peopleRecords(img *image.Image, m *message.NotePeople) (records []message.MetadataRecord) {
	room := peopleMax - img.PersonCount()
	grown := map[string]*message.Block{}
	for _, p := range m.People {
		stored := img.Person(p.Principal).Names
		if len(stored) == 0 {
			room--
		}
		if !slices.Equal(stored, p.Names) && (len(stored) > 0 || room >= 0) {
			records = append(records, &message.PersonRecord{Person: p})
		}
		b := img.BlockOf(p)
		if b == nil || b.Covers(message.Person{Principal: p.Principal}) {
			continue
		}
		next := *cmp.Or(grown[b.Name], b)
		next.Principals = append(slices.Clip(next.Principals), p.Principal)
		if checkBlock(&next).Code == message.OK {
			grown[b.Name] = &next
			records = append(records, &message.BlockRecord{Block: next})
		}
	}
	return records
}
