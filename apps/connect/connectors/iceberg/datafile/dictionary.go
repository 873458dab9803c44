package datafile

import (
	"bytes"
	"hash/maphash"
	"math/bits"
)

// dictionary numbers the distinct values of a column chunk.
type dictionary struct {
	// values is the dictionary page, and starts has the offset of each value in it.
	values []byte
	starts []uint32
	// slots is a hash table of numbers plus one. At most half of it is used.
	slots []int32
	seed  maphash.Seed
}

// index puts the numbers of a page's values into s.indexes. If a chunk's first page would not get
// smaller, it empties the dictionary and returns false.
func (d *dictionary) index(s *scratch, page []byte, size int) bool {
	const sample = 2048
	isFirst := len(d.starts) == 0
	s.indexes = s.indexes[:0]
	for rest := page; len(rest) > 0; {
		value, next := cutValue(rest, size)
		if 2*len(d.starts) >= len(d.slots) {
			d.grow(size)
		}
		slot := d.find(value, size)
		if *slot == 0 {
			d.starts = append(d.starts, uint32(len(d.values)))
			d.values = append(d.values, rest[:len(rest)-len(next)]...)
			*slot = int32(len(d.starts))
		}
		s.indexes = append(s.indexes, *slot-1)
		if isFirst && len(s.indexes) == sample && len(d.starts) > sample*98/100 {
			*d = dictionary{}
			return false
		}
		rest = next
	}
	if isFirst && len(d.values)+len(s.indexes)*bits.Len(uint(len(d.starts)))/8 >= len(page) {
		*d = dictionary{}
		return false
	}
	return true
}

// find returns the slot that has a value, or the free one for it.
func (d *dictionary) find(value []byte, size int) *int32 {
	for i := maphash.Bytes(d.seed, value); ; i++ {
		slot := &d.slots[i&uint64(len(d.slots)-1)]
		if *slot == 0 {
			return slot
		}
		if known, _ := cutValue(d.values[d.starts[*slot-1]:], size); bytes.Equal(known, value) {
			return slot
		}
	}
}

func (d *dictionary) grow(size int) {
	d.seed = maphash.MakeSeed()
	d.slots = make([]int32, max(64, 4*len(d.slots)))
	for i, start := range d.starts {
		value, _ := cutValue(d.values[start:], size)
		*d.find(value, size) = int32(i + 1)
	}
}
