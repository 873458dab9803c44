package index

import (
	"math"
	"math/bits"
	"slices"

	"github.com/cespare/xxhash/v2"
)

// block has successive messages. The last block of an index grows; of the others, only the removed
// messages change.
type block struct {
	// first and last are the sequences of the first and the last entry. live is the number of
	// messages, which are the entries that are not removed.
	first, last uint64
	count, live int
	// removed has a bit for each entry; nil: none is removed.
	removed []uint64
	// gaps has the entries' distances from first; nil: the sequences have no gaps.
	gaps []uint32
	// bytes, maxTime and lastTime are those of all entries.
	bytes             uint64
	maxTime, lastTime int64
	// names answers which subjects the block does not have; nil: it still grows.
	names filter

	// file is the number of the block's file; 0: it has none yet. saved is set once it is written.
	file  uint64
	saved bool
	sum   uint32 // the last checksum in the file
	// data is nil if only the file has it. used is when it was needed last.
	data *data
	used uint64
}

// data are a block's entries.
type data struct {
	entries []entry
	names   []name
	notes   []note
	sum     uint32 // the last checksum in the file; 0 if it was not read from one
	// textBytes is the length of all names.
	textBytes int
}

// bytes returns about how much memory the entries take.
func (d *data) bytes() int {
	const nameBytes, noteBytes = 32, 32
	return cap(d.entries)*entrySize + len(d.names)*nameBytes + d.textBytes + len(d.notes)*noteBytes
}

type entry struct {
	time int64  // milliseconds
	name uint32 // index in names
	size uint32
}

// name is a subject. It can occur more than once in a block.
type name struct {
	text string
	// last is the index of its last entry, and count the number of its entries.
	last, count uint32
}

// note is the Note of an entry.
type note struct {
	entry uint32
	Note
}

// Note is what Content has to know about a message after a restart.
type Note struct {
	// Marker is set if the message reports that others are gone.
	Marker bool
	// Expires is when the message's time to live is over, in milliseconds; 0: it has none;
	// -1: it never expires.
	Expires int64
}

// find returns the index of the first entry from a sequence on; count if there is none.
func (b *block) find(sequence uint64) int {
	switch {
	case sequence <= b.first:
		return 0
	case sequence > b.last:
		return b.count
	case b.gaps == nil:
		return int(sequence - b.first)
	}
	i, _ := slices.BinarySearch(b.gaps, uint32(sequence-b.first))
	return i
}

func (b *block) sequence(i int) uint64 {
	if b.gaps == nil {
		return b.first + uint64(i)
	}
	return b.first + uint64(b.gaps[i])
}

// add appends a message.
func (b *block) add(sequence uint64, e entry) {
	distance := uint32(sequence - b.first)
	if b.gaps == nil && int(distance) != b.count {
		b.gaps = make([]uint32, b.count, 2*b.count+1)
		for i := range b.gaps {
			b.gaps[i] = uint32(i)
		}
	}
	if b.gaps != nil {
		b.gaps = append(b.gaps, distance)
	}
	b.data.entries = append(b.data.entries, e)
	b.last = sequence
	b.count++
	b.live++
	b.bytes += uint64(e.size)
	b.maxTime = max(b.maxTime, e.time)
	b.lastTime = e.time
	if b.removed != nil && b.count > 64*len(b.removed) {
		b.removed = append(b.removed, 0)
	}
}

// fits reports whether the block can have a message with this sequence.
func (b *block) fits(sequence uint64, size int) bool {
	return b.count < size && sequence-b.first < math.MaxUint32
}

func (b *block) isRemoved(i int) bool { return b.removed != nil && b.removed[i/64]>>(i%64)&1 != 0 }

// nextLive returns the first entry from i on that is not removed; count if there is none.
func (b *block) nextLive(i int) int {
	for i < b.count && b.isRemoved(i) {
		i += bits.TrailingZeros64(^(b.removed[i/64] >> (i % 64)))
	}
	return min(i, b.count)
}

func (b *block) remove(i int) {
	if b.removed == nil {
		b.removed = make([]uint64, (b.count+63)/64)
	}
	b.removed[i/64] |= 1 << (i % 64)
	b.live--
}

// filter is a Bloom filter of strings. An empty one may have everything.
type filter []uint64

// makeFilter returns a filter for so many strings. It errs for one string in forty.
func makeFilter(count int) filter { return make(filter, 1+count/8) } // eight bits for each

// newFilter returns the filter for the names of a block.
func newFilter(names []name) filter {
	f := makeFilter(len(names))
	for i := range names {
		f.add(names[i].text)
	}
	return f
}

func (f filter) add(s string) {
	f.eachBit(s, func(word, bit uint64) bool {
		f[word] |= bit
		return true
	})
}

func (f filter) eachBit(s string, each func(word, bit uint64) bool) bool {
	h := xxhash.Sum64String(s)
	for range 4 {
		if !each(h%uint64(len(f)), 1<<(h>>58)) {
			return false
		}
		h = h*0x9e3779b97f4a7c15 + 1
	}
	return true
}

// mayHave is false if the string was not added.
func (f filter) mayHave(s string) bool {
	return len(f) == 0 || f.eachBit(s, func(word, bit uint64) bool { return f[word]&bit != 0 })
}
