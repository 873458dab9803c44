package index

import (
	"crypto/sha256"
	"math"
)

// messageIDs has the sequence of each message ID in the duplicate window.
//
// IDs expire in the order of their sequences, and are dropped a whole generation at a time. When
// the first ID of the current generation expires, all of the older one have, so that one is cleared
// and takes the next IDs. A lookup ignores the expired IDs that are still there.
type messageIDs struct {
	// current and older are nil until the first ID.
	current, older *subjects
	// first is the lowest sequence in current; 0 if it is empty.
	first uint64
	// from is the lowest sequence that has not expired.
	from uint64
}

// idKeyBytes is the length of a hashed ID. Two of them do not collide by chance.
const idKeyBytes = 16

// idKey returns a short ID as it is, and else its hash.
func idKey(id string) string {
	if len(id) < idKeyBytes {
		return id
	}
	sum := sha256.Sum256([]byte(id))
	return string(sum[:idKeyBytes])
}

// AddID adds the ID of a message whose sequence is not below those of earlier ones.
func (x *Index) AddID(id string, sequence uint64) {
	m := &x.ids
	if m.current == nil {
		m.current = x.spills.newSet("", math.MaxInt)
		m.older = x.spills.newSet("", math.MaxInt)
	}
	if m.first == 0 {
		m.first = sequence
	}
	m.current.set(idKey(id), oneMessage(sequence, 0), false)
}

// FindID returns the sequence of the last message with an ID, unless that has expired.
func (x *Index) FindID(id string) (sequence uint64, found bool) {
	m := &x.ids
	if m.current == nil {
		return 0, false
	}
	key := idKey(id)
	s, err := m.current.get(key)
	if s.Count == 0 && err == nil {
		s, err = m.older.get(key)
	}
	x.checkSubjects(err)
	if s.Count == 0 || s.Last < m.from {
		return 0, false
	}
	return s.Last, true
}

// ExpireIDs forgets the IDs of the messages before a sequence.
func (x *Index) ExpireIDs(before uint64) {
	m := &x.ids
	m.from = before
	if m.first != 0 && m.first < before {
		m.older.clear()
		*m = messageIDs{current: m.older, older: m.current, from: before}
	}
}

// ExpireAllIDs forgets all IDs.
func (x *Index) ExpireAllIDs() {
	if m := &x.ids; m.current != nil {
		m.current.clear()
		m.older.clear()
		*m = messageIDs{current: m.current, older: m.older}
	}
}

// IDFilterBytes returns the memory that the IDs in files take. Only their expiry frees it.
func (x *Index) IDFilterBytes() int {
	if x.ids.current == nil {
		return 0
	}
	return x.ids.current.filterBytes() + x.ids.older.filterBytes()
}
