// Package seqset has sets of the sequences of a JetStream stream's messages, as bitmaps.
package seqset

import (
	"encoding/binary"
	"math/bits"
)

// Set is a set of a stream's sequences. A sequence is a record's offset plus one. The key
// is a sequence divided by ChunkSequences.
type Set map[uint64]*Chunk

// Chunk has a bit for each of ChunkSequences sequences.
type Chunk [64]uint64

// ChunkSequences is the number of sequences in a chunk.
const ChunkSequences = 64 * 64

// Add adds a sequence, and reports whether it is new.
func (s Set) Add(sequence uint64) bool {
	chunk := s[sequence/ChunkSequences]
	if chunk == nil {
		chunk = &Chunk{}
		s[sequence/ChunkSequences] = chunk
	}
	known := chunk.Has(sequence)
	chunk[sequence%ChunkSequences/64] |= 1 << (sequence % 64)
	return !known
}

// Has reports whether the set has a sequence.
func (s Set) Has(sequence uint64) bool {
	chunk := s[sequence/ChunkSequences]
	return chunk != nil && chunk.Has(sequence)
}

// Count returns how many of the sequences from from up to, but without, to the set has.
func (s Set) Count(from, to uint64) (n int) {
	if from >= to {
		return 0
	}
	if (to-from)/ChunkSequences > uint64(len(s)) {
		for key, chunk := range s {
			n += chunk.count(key, from, to)
		}
		return n
	}
	for key := from / ChunkSequences; key*ChunkSequences < to; key++ {
		if chunk := s[key]; chunk != nil {
			n += chunk.count(key, from, to)
		}
	}
	return n
}

func (c *Chunk) count(key, from, to uint64) (n int) {
	for i, word := range c {
		first := key*ChunkSequences + uint64(i)*64
		n += bits.OnesCount64(word & bitsBelow(first, to) &^ bitsBelow(first, from))
	}
	return n
}

// bitsBelow returns the bits for the sequences below end in the word that begins with first.
func bitsBelow(first, end uint64) uint64 {
	if end <= first {
		return 0
	}
	return 1<<min(end-first, 64) - 1
}

// Has reports whether the chunk has a sequence of its range.
func (c *Chunk) Has(sequence uint64) bool {
	return c[sequence%ChunkSequences/64]>>(sequence%64)&1 != 0
}

// Remove removes a sequence of the chunk's range.
func (c *Chunk) Remove(sequence uint64) {
	c[sequence%ChunkSequences/64] &^= 1 << (sequence % 64)
}

// Cut removes the sequences from end on from the chunk with this key, and reports whether there
// were any.
func (c *Chunk) Cut(key, end uint64) bool {
	before := *c
	for i := range c {
		c[i] &= bitsBelow(key*ChunkSequences+uint64(i)*64, end)
	}
	return *c != before
}

// Encode returns the chunk as it is stored.
func (c *Chunk) Encode() string {
	b := make([]byte, 0, ChunkSequences/8)
	for _, word := range c {
		b = binary.BigEndian.AppendUint64(b, word)
	}
	return string(b)
}

// DecodeChunk reads what Encode has returned; nil if it is something else.
func DecodeChunk(stored string) *Chunk {
	if len(stored) != ChunkSequences/8 {
		return nil
	}
	c, b := &Chunk{}, []byte(stored)
	for i := range c {
		c[i] = binary.BigEndian.Uint64(b[8*i:])
	}
	return c
}
