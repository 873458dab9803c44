package remote

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"slices"

	"github.com/troupe-broker/troupe/persistence/logview"
)

// A linked nonce has 24 random bits, one of two tags in 12 bits, and a hash of the predecessor's
// name in 28 bits. Releases up to 0.5.0 have written nonces that are entirely random.
const (
	hashMask = 1<<28 - 1
	tagMask  = 0xfff << 28
	// ownTag marks a predecessor of the same partition. foreignTag marks the first object after a
	// restore, whose predecessor another partition has written.
	ownTag     = 0xc1a << 28
	foreignTag = 0xc1b << 28
)

// After returns the name with a link to its predecessor, the newest object of a tier. A name
// outlasts its object, so the link then distinguishes the predecessor from orphans.
func (n Name) After(t *logview.Tier) Name {
	previous, ok := ParseName(t.OrZero().Manifest.Object)
	if !ok || !t.HasRecords() {
		return n
	}
	tag := uint64(ownTag)
	if previous.Partition != n.Partition {
		tag = foreignTag
	}
	n.Nonce = n.Nonce&^(tagMask|hashMask) | tag | previous.hash()
	return n
}

func (n Name) hash() uint64 {
	sum := sha256.Sum256([]byte(n.String()))
	return binary.BigEndian.Uint64(sum[:]) & hashMask
}

func (n Name) isLinked() bool { return n.Nonce&tagMask == ownTag || n.Nonce&tagMask == foreignTag }

// listEarlier lists the objects that may precede an object, from the highest base offset down.
func listEarlier(store logview.Store, n Name) (earlier []Name, err error) {
	prefix := PrefixOf(n.Partition)
	if n.Nonce&tagMask == foreignTag {
		prefix = Prefix
	}
	err = store.List(prefix, func(o logview.Object) error {
		other, ok := ParseName(o.Name)
		if ok && other.Base < n.Base && (!n.isLinked() || other.hash() == n.Nonce&hashMask) {
			earlier = append(earlier, other)
		}
		return nil
	})
	slices.SortFunc(earlier, func(a, b Name) int {
		return cmp.Or(cmp.Compare(b.Base, a.Base), cmp.Compare(a.Nonce, b.Nonce))
	})
	return earlier, err
}

// predecessor picks the object before n from the result of listEarlier. Without a link the names
// must form one line of uploads: at a fork, either branch may be the orphan.
func (n Name) predecessor(earlier []Name) (previous Name, ok bool) {
	if n.isLinked() {
		if len(earlier) != 1 {
			return Name{}, false
		}
		return earlier[0], true
	}
	later := n
	for _, other := range earlier {
		if other.Version == 0 { // a backup's own
			continue
		}
		if other.Base == later.Base || other.Version >= later.Version || other.LeaderEpoch > later.LeaderEpoch {
			return Name{}, false
		}
		previous = cmp.Or(previous, other)
		later = other
	}
	return previous, later != n
}

// readPredecessor returns the manifest of the object before n; nil if that object is unknown or
// damaged. Only a link is trusted across a hole.
func readPredecessor(store logview.Store, n Name, earlier []Name) (*Manifest, error) {
	previous, ok := n.predecessor(earlier)
	if !ok {
		return nil, nil
	}
	m, _, err := readTail(store, previous.String())
	if err != nil {
		return nil, unlessDamaged(err)
	}
	if next := m.last().Next; next > n.Base || (next < n.Base && !n.isLinked()) {
		return nil, nil
	}
	return m, nil
}
