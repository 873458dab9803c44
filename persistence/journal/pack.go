package journal

import (
	"fmt"
	"slices"

	"github.com/klauspost/compress/s2"

	"github.com/troupe-broker/troupe/persistence/record"
)

// packedBytesMax is the largest batch that is compressed. It bounds what a damaged entry can make a
// reader allocate.
const packedBytesMax = 1 << 20

// Pack compresses the batches that shrink by an eighth, and returns the number of bytes saved. It
// takes each by itself, because a replay reads the entries of one partition. The entries are valid
// until the next call.
func (j *Journal) Pack(entries []Entry) (saved int64) {
	size := 0
	for i := range entries {
		if entries[i].mayShrink() {
			size += s2.MaxEncodedLen(len(entries[i].Batch))
		}
	}
	j.blocks = slices.Grow(j.blocks[:0], size)
	free := j.blocks[:size]
	for i := range entries {
		e := &entries[i]
		if !e.mayShrink() {
			continue
		}
		block := s2.Encode(free, e.Batch)
		if len(block) <= len(e.Batch)-len(e.Batch)/8 {
			saved += int64(len(e.Batch) - len(block))
			free = free[len(block):]
			e.Batch = block
			e.isPacked = true
		}
	}
	return saved
}

func (e *Entry) mayShrink() bool {
	return len(e.Batch) >= record.HeaderSize && len(e.Batch) <= packedBytesMax &&
		record.Batch(e.Batch).Attributes().Codec() == record.None
}

func unpack(block []byte) ([]byte, error) {
	size, err := s2.DecodedLen(block)
	if err != nil {
		return nil, err
	}
	if size > packedBytesMax {
		return nil, fmt.Errorf("a compressed batch claims to have %d bytes", size)
	}
	return s2.Decode(nil, block)
}

//lint:file-ignore SA1019 Only the encoder of S2 is deprecated, and its successor reads its blocks.
