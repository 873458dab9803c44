package remote

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"slices"

	"github.com/troupe-broker/troupe/persistence/logview"
)

// A nonce has 24 random bits and a link of 40 bits. A name outlasts its object, so the link then
// distinguishes the objects before it from orphans.
//
//	usually          the low 20 bits of the predecessor's nonce, 20 bits of its name's hash
//	after a restore  foreignTag, 28 bits of the hash of the predecessor's name
//
// So a usual link also has the hash of the object before the predecessor. Releases up to 0.5.0 have
// written nonces that are entirely random, and link to nothing.
const (
	linkMask = 1<<40 - 1
	hashBits = 20
	hashMask = 1<<hashBits - 1
	tagMask  = 0xfff << 28
	// foreignTag marks an object whose predecessor another partition has written.
	foreignTag = 0xc1b << 28
	// nearbyObjects is how many objects before a lost object are candidates without a whole link.
	nearbyObjects = 8
)

// After returns the name with a link to its predecessor, the newest object of a tier.
func (n Name) After(t *logview.Tier) Name {
	if previous, ok := ParseName(t.OrZero().Manifest.Object); ok && t.HasRecords() {
		n.Nonce = n.Nonce&^linkMask | n.linkTo(previous)
	}
	return n
}

func (n Name) linkTo(previous Name) uint64 {
	if previous.Partition != n.Partition {
		return foreignTag | previous.hash()&(linkMask&^tagMask)
	}
	return (previous.Nonce&hashMask)<<hashBits | previous.hash()&hashMask
}

func (n Name) hash() uint64 {
	sum := sha256.Sum256([]byte(n.String()))
	return binary.BigEndian.Uint64(sum[:])
}

func (n Name) follows(other Name) bool { return n.Nonce&linkMask == n.linkTo(other) }

func (n Name) isSecondAfter(other Name) bool {
	return (n.Nonce>>hashBits)&hashMask == other.hash()&hashMask
}

// listEarlier returns the predecessor of an object, and the nearby objects of its partition.
func listEarlier(store logview.Store, n Name) ([]Name, error) {
	prefix := PrefixOf(n.Partition)
	if n.Nonce&tagMask == foreignTag {
		prefix = Prefix
	}
	var linked, others []Name
	err := store.List(prefix, func(o logview.Object) error {
		switch other, ok := ParseName(o.Name); {
		case !ok || other.Base >= n.Base:
		case n.follows(other):
			linked = append(linked, other)
		case other.Partition == n.Partition:
			others = append(others, other)
		}
		return nil
	})
	slices.SortFunc(others, func(a, b Name) int {
		return cmp.Or(cmp.Compare(b.Base, a.Base), cmp.Compare(a.Nonce, b.Nonce))
	})
	return append(linked, others[:min(len(others), nearbyObjects)]...), err
}

// readLinked returns the manifest of the only object before n that a link matches; nil if there is
// no such object, or if it is damaged.
func readLinked(store logview.Store, n Name, matches func(Name) bool) (*Manifest, error) {
	earlier, err := listEarlier(store, n)
	earlier = slices.DeleteFunc(earlier, func(other Name) bool { return !matches(other) })
	if err != nil || len(earlier) != 1 {
		return nil, err
	}
	m, _, err := readTail(store, earlier[0].String())
	if err != nil || m.last().Next > n.Base {
		return nil, unlessDamaged(err)
	}
	return m, nil
}
