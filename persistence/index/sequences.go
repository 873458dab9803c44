package index

import (
	"iter"
	"math/bits"
)

// SequenceSet is a set that takes little more than a bit for each of many neighbouring sequences.
// It maps a sequence divided by 64 to the bits of its neighbours.
type SequenceSet map[uint64]uint64

// Add adds a sequence.
func (s SequenceSet) Add(sequence uint64) { s[sequence/64] |= 1 << (sequence % 64) }

// Has reports whether the set has a sequence.
func (s SequenceSet) Has(sequence uint64) bool { return s[sequence/64]>>(sequence%64)&1 != 0 }

// Subtract removes the sequences of another set.
func (s SequenceSet) Subtract(other SequenceSet) {
	for key, word := range other {
		s[key] &^= word
		if s[key] == 0 {
			delete(s, key)
		}
	}
}

// All yields the sequences in no order.
func (s SequenceSet) All() iter.Seq[uint64] {
	return func(yield func(uint64) bool) {
		for key, word := range s {
			for ; word != 0; word &= word - 1 {
				if !yield(key*64 + uint64(bits.TrailingZeros64(word))) {
					return
				}
			}
		}
	}
}
