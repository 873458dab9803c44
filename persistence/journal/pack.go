package journal

import (
	"fmt"

	"github.com/minio/minlz"

	"github.com/troupe-broker/troupe/persistence/record"
)

const (
	// packedBytesMax is the largest batch that is compressed. It bounds what a damaged entry can make
	// a reader allocate.
	packedBytesMax = 1 << 20
	// blocksBytesMax bounds the memory for the compressed batches of a round. The rest stay whole.
	blocksBytesMax = 4 << 20
)

// Pack compresses the batches that shrink by an eighth, and returns the number of bytes saved. It
// takes each by itself, because a replay reads the entries of one partition. The entries are valid
// until the next call.
func (j *Journal) Pack(entries []Entry) (saved int64) {
	size := 0
	for i := range entries {
		if entries[i].mayShrink() {
			size = min(size+minlz.MaxEncodedLen(len(entries[i].Batch)), blocksBytesMax)
		}
	}
	if size > len(j.blocks) {
		j.blocks = make([]byte, min(2*size, blocksBytesMax))
	}
	free := j.blocks
	for i := range entries {
		e := &entries[i]
		if !e.mayShrink() || minlz.MaxEncodedLen(len(e.Batch)) > len(free) {
			continue
		}
		block := minlz.TryEncode(free, e.Batch, minlz.LevelFastest)
		if block != nil && len(block) <= len(e.Batch)-len(e.Batch)/8 {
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
	size, err := minlz.DecodedLen(block)
	if err != nil {
		return nil, err
	}
	if size > packedBytesMax {
		return nil, fmt.Errorf("a compressed batch claims to have %d bytes", size)
	}
	return minlz.Decode(nil, block)
}
