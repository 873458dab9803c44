package record

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"github.com/klauspost/compress/snappy"
)

// xerialHeader begins Java's snappy framing: magic, version 1, compatible with version 1. Blocks
// follow. Each has four bytes of length, big endian, and that much raw snappy.
var xerialHeader = []byte("\x82SNAPPY\x00\x00\x00\x00\x01\x00\x00\x00\x01")

// xerialBlock is the size of Java's blocks before compression.
const xerialBlock = 32 << 10

var errShortBlock = errors.New("a block is cut short")

// snappyReader reads snappy, raw or in Java's framing, block by block.
type snappyReader struct {
	rest   []byte // compressed
	framed bool
	plain  []byte // decompressed and not read yet
	buf    []byte
	window snappyWindow // of a large block
}

func (b *snappyReader) reset(src []byte) error {
	*b = snappyReader{rest: src, framed: hasXerialHeader(src)}
	if b.framed {
		b.rest = src[len(xerialHeader):]
	}
	return nil
}

// hasXerialHeader reports whether a framed stream begins here. It ignores the versions, since other
// libraries write others.
func hasXerialHeader(src []byte) bool {
	return len(src) >= len(xerialHeader) && bytes.Equal(src[:8], xerialHeader[:8])
}

func (b *snappyReader) Read(p []byte) (int, error) {
	for len(b.plain) == 0 {
		if b.window.hasMore() {
			b.plain = b.window.next()
			continue
		}
		block, err := b.nextBlock()
		if err != nil {
			return 0, err
		}
		size, err := decodedSize(block)
		if err != nil {
			return 0, err
		}
		if size <= len(p) {
			plain, err := snappy.Decode(p[:size], block)
			if err != nil || len(plain) > 0 {
				return len(plain), err
			}
			continue
		}
		needed := blockMemory(block, size)
		if cap(b.buf) < needed {
			b.buf = make([]byte, needed)
		}
		if needed < size {
			b.window = snappyWindow{elements: elementsOf(block), buf: b.buf[:0]}
			continue
		}
		b.plain, err = snappy.Decode(b.buf[:size], block)
		if err != nil {
			return 0, err
		}
	}
	n := copy(p, b.plain)
	b.plain = b.plain[n:]
	return n, nil
}

// nextBlock cuts the next block from the front: everything if there is no framing. Several framed
// streams may follow one another.
func (b *snappyReader) nextBlock() ([]byte, error) {
	for b.framed && hasXerialHeader(b.rest) {
		b.rest = b.rest[len(xerialHeader):]
	}
	if len(b.rest) == 0 {
		return nil, io.EOF
	}
	size := int64(len(b.rest))
	if b.framed {
		if len(b.rest) < 4 {
			return nil, errShortBlock
		}
		size = int64(binary.BigEndian.Uint32(b.rest))
		b.rest = b.rest[4:]
	}
	if size > int64(len(b.rest)) {
		return nil, errShortBlock
	}
	block := b.rest[:size]
	b.rest = b.rest[size:]
	return block, nil
}

// decodedSize is the decompressed size of a block. Snappy turns 3 bytes into at most 64: a larger
// claim is refused before memory is allocated.
func decodedSize(block []byte) (int, error) {
	size, err := snappy.DecodedLen(block)
	if err == nil && size > 32*len(block)+64 {
		err = fmt.Errorf("%d bytes cannot become %d", len(block), size)
	}
	return size, err
}

// snappyMemory is the most memory that one of the blocks needs.
func snappyMemory(src []byte) int64 {
	var b snappyReader
	_ = b.reset(src)
	largest := 0
	for {
		block, err := b.nextBlock()
		if err != nil {
			return int64(largest)
		}
		if size, err := decodedSize(block); err == nil {
			largest = max(largest, blockMemory(block, size))
		}
	}
}
