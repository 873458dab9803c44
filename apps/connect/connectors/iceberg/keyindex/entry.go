package keyindex

import (
	"encoding/binary"
	"math/bits"
	"slices"
)

const (
	entryBytes = 24
	// replacesBit is set in the hash of an entry that hides all older ones of its key.
	replacesBit         = 1
	filterWordsPerEntry = 2
)

type hash struct{ high, low uint64 }

func (h hash) less(o hash) bool { return h.high < o.high || (h.high == o.high && h.low < o.low) }

// bucket returns one of n, and keeps the order of hashes.
func (h hash) bucket(n int) int {
	i, _ := bits.Mul64(h.high, uint64(n))
	return int(i)
}

type entry struct {
	flagged hash
	place   Place
}

func (e entry) key() hash      { return hash{e.flagged.high, e.flagged.low &^ replacesBit} }
func (e entry) replaces() bool { return e.flagged.low&replacesBit != 0 }

func (e entry) appendTo(b []byte) []byte {
	b = binary.LittleEndian.AppendUint64(b, e.flagged.high)
	b = binary.LittleEndian.AppendUint64(b, e.flagged.low)
	return binary.LittleEndian.AppendUint64(b, uint64(e.place.Row)<<32|uint64(e.place.File))
}

func decodeEntry(b []byte) entry {
	order := binary.LittleEndian
	return entry{hash{order.Uint64(b), order.Uint64(b[8:])}, Place{order.Uint32(b[16:]), order.Uint32(b[20:])}}
}

// filter is a Bloom filter of a fixed size, with all bits of a key in one word. It spares new keys
// the reads, and less so as the table grows.
type filter []uint64

func filterBits(h hash) uint64 { return 1<<(h.low>>58) | 1<<(h.low>>52&63) | 1<<(h.low>>46&63) }

func (f filter) add(h hash)          { f[h.bucket(len(f))] |= filterBits(h) }
func (f filter) mayHave(h hash) bool { return filterBits(h)&^f[h.bucket(len(f))] == 0 }

// source returns the next encoded entries, and none at its end. They are ordered by their hashes,
// and within a key from the newest.
type source func() ([]byte, error)

// merge emits the entries that no newer one replaces. The sources are ordered from the newest.
func merge(sources []source, emit func(entry)) (err error) {
	pending := make([][]byte, len(sources))
	var last entry
	for {
		var least entry
		from := -1
		for i := len(sources) - 1; i >= 0; i-- {
			if len(pending[i]) == 0 {
				pending[i], err = sources[i]()
			}
			switch {
			case err != nil:
				return err
			case len(pending[i]) == 0:
				sources = slices.Delete(sources, i, i+1)
				pending = slices.Delete(pending, i, i+1)
				from--
			default:
				if e := decodeEntry(pending[i]); from < 0 || !least.key().less(e.key()) {
					least = e
					from = i
				}
			}
		}
		if from < 0 {
			return nil
		}
		pending[from] = pending[from][entryBytes:]
		if !last.replaces() || last.key() != least.key() {
			last = least
			emit(least)
		}
	}
}
