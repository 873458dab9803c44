package rights

import (
	"github.com/troupe-broker/troupe/actors/message"
)

// Differences are the ACLs by which the source's clients would have other rights here.
type Differences struct {
	// Missing are the source's, and Denials those of this cluster that override one of the source.
	Missing, Denials []message.ACL
	// Extra allow a user of the source more on a copy than the source does.
	Extra []message.ACL
	// Kept are revoked at the source, and Withheld are denials that would stop a moved service.
	Kept, Withheld []message.ACL
}

// Compare returns the differences. copies are the topics that are not promoted.
func (f ACLs) Compare(copies Resources) (d Differences) {
	next, source, moved := f.Next(), SetOf(f.Source), f.services()
	if f.IsCopied {
		next = f.Stored
	}
	wanted, users := SetOf(next), map[string]bool{everybody: true}
	for _, a := range next {
		hasMoved := moved.principals[a.Principal] || (NamesOne(a) && f.Moved.anyUnder(a))
		switch {
		case !f.Here[a] && !hasMoved && !f.LeavesOut(a):
			d.Missing = append(d.Missing, a)
		case f.Here[a] && !source[a] && hasMoved && !denies(a):
			d.Kept = append(d.Kept, a)
		}
	}
	for _, a := range source.Sorted() {
		users[a.Principal] = true
		if !f.Here[a] && !wanted[a] && moved.areShutOutBy(a) {
			d.Withheld = append(d.Withheld, a)
		}
	}
	for _, a := range f.Here.Sorted() {
		switch {
		case wanted[a] || source[a] || f.LeavesOut(a) || (NamesOne(a) && f.Moved.anyUnder(a)):
		case a.ResourceType == topic && !copies.anyUnder(a):
		case overridesAny(a, next):
			d.Denials = append(d.Denials, a)
		case !denies(a) && users[a.Principal] && copies.anyUnder(a):
			d.Extra = append(d.Extra, a)
		}
	}
	return d
}
