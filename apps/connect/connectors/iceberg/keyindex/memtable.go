package keyindex

import (
	"cmp"
	"slices"
)

const bucketsMin = 16

// memtable is a hash table whose chains begin with the newest entry. A link is an index of entries
// plus 1, and 0 ends a chain.
type memtable struct {
	entries []linked
	heads   []uint32
}

type linked struct {
	// The hash is in halves, so that the struct has no padding.
	hash  [4]uint32
	place Place
	next  uint32
}

func link(e entry, next uint32) linked {
	h := e.flagged
	return linked{[4]uint32{uint32(h.high), uint32(h.high >> 32), uint32(h.low), uint32(h.low >> 32)}, e.place, next}
}

func (l *linked) entry() entry {
	h := &l.hash
	return entry{hash{uint64(h[0]) | uint64(h[1])<<32, uint64(h[2]) | uint64(h[3])<<32}, l.place}
}

func (m *memtable) resize(n int) {
	old := m.entries
	*m = memtable{make([]linked, 0, n), make([]uint32, n)}
	for i := range old {
		m.add(old[i].entry())
	}
}

func (m *memtable) reset() {
	m.entries = m.entries[:0]
	clear(m.heads)
}

func (m *memtable) head(h hash) *uint32 { return &m.heads[h.bucket(len(m.heads))] }

func (m *memtable) add(e entry) {
	if len(m.entries) == len(m.heads) {
		m.resize(2 * len(m.heads))
	}
	head := m.head(e.key())
	m.entries = append(m.entries, link(e, *head))
	*head = uint32(len(m.entries))
}

// overwrite puts e in place of the newest entry of its key, and reports whether there is one.
func (m *memtable) overwrite(e entry) bool {
	for at := *m.head(e.key()); at != 0; at = m.entries[at-1].next {
		if l := &m.entries[at-1]; l.entry().key() == e.key() {
			*l = link(e, l.next)
			return true
		}
	}
	return false
}

func (m *memtable) find(h hash, visit func(entry) bool) {
	for at := *m.head(h); at != 0; at = m.entries[at-1].next {
		if e := m.entries[at-1].entry(); e.key() == h && !visit(e) {
			return
		}
	}
}

// sorted only has to sort each chain, since the buckets are in order.
func (m *memtable) sorted() source {
	var chain []entry
	var out []byte
	heads := m.heads
	return func() ([]byte, error) {
		for out = out[:0]; len(heads) > 0 && len(out) < pageEntries*entryBytes; heads = heads[1:] {
			chain = chain[:0]
			for at := heads[0]; at != 0; at = m.entries[at-1].next {
				chain = append(chain, m.entries[at-1].entry())
			}
			slices.SortStableFunc(chain, func(a, b entry) int {
				return cmp.Or(cmp.Compare(a.key().high, b.key().high), cmp.Compare(a.key().low, b.key().low))
			})
			for _, e := range chain {
				out = e.appendTo(out)
			}
		}
		return out, nil
	}
}
