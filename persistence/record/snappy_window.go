package record

import "encoding/binary"

// librdkafka and franz-go compress a whole batch as one snappy block, which libraries can only
// decompress in one piece. Most encoders copy from the last 64 KiB only, so a large block is read
// through a window instead.

const (
	// wholeBlockBytesMax is the largest block that is always decompressed in one piece.
	wholeBlockBytesMax = 4 << 20
	// snappyCopyMax is the most that one copy adds.
	snappyCopyMax = 64
	// windowStepBytes is the least that is decompressed between two moves of the window.
	windowStepBytes = 256 << 10
)

// snappyElement is a literal, or else a copy of length bytes from offset bytes before.
type snappyElement struct {
	literal        []byte
	offset, length int64
}

// cutElement cuts the first element from src, which is not empty. ok is false if it is cut short.
func cutElement(src []byte) (e snappyElement, rest []byte, ok bool) {
	kind, high := src[0]&3, int64(src[0]>>2)
	operandBytes := [...]int64{max(high-59, 0), 1, 2, 4}[kind]
	if int64(len(src)) <= operandBytes {
		return e, nil, false
	}
	operand := int64(0)
	for i := operandBytes; i > 0; i-- {
		operand = operand<<8 | int64(src[i])
	}
	rest = src[1+operandBytes:]
	switch {
	case kind == 1:
		return snappyElement{offset: high>>3<<8 | operand, length: 4 + high&7}, rest, true
	case kind > 1:
		return snappyElement{offset: operand, length: high + 1}, rest, true
	case operandBytes == 0:
		operand = high
	}
	if operand >= int64(len(rest)) {
		return e, nil, false
	}
	return snappyElement{literal: rest[:operand+1], length: operand + 1}, rest[operand+1:], true
}

// elementsOf returns a block without its size.
func elementsOf(block []byte) []byte {
	_, n := binary.Uvarint(block)
	return block[n:]
}

// blockMemory returns the size of the buffer for a block that has size bytes when decompressed. If
// that is less than size, the block is valid, and the buffer is for a snappyWindow.
func blockMemory(block []byte, size int) int {
	if size <= wholeBlockBytesMax {
		return size
	}
	var at, reach int64
	for src := elementsOf(block); len(src) > 0; {
		e, rest, ok := cutElement(src)
		if !ok || e.offset > at || (e.literal == nil && e.offset == 0) {
			return size // the library decides, since it also reads the extensions of S2
		}
		reach = max(reach, e.offset)
		at += e.length
		src = rest
	}
	if at != int64(size) {
		return size
	}
	return int(min(2*(reach+windowStepBytes), at))
}

// snappyWindow decompresses a valid block in pieces.
type snappyWindow struct {
	elements []byte
	// literal is what is left of the last element.
	literal []byte
	// buf ends with the last bytes of the output. No copy reaches back by half of its capacity.
	buf []byte
}

func (w *snappyWindow) hasMore() bool { return len(w.elements) > 0 || len(w.literal) > 0 }

// next returns the next piece, which is valid until the next call.
func (w *snappyWindow) next() []byte {
	kept := min(len(w.buf), cap(w.buf)/2)
	buf := w.buf[:copy(w.buf, w.buf[len(w.buf)-kept:])]
	for w.hasMore() && cap(buf)-len(buf) >= snappyCopyMax {
		if n := min(len(w.literal), cap(buf)-len(buf)); n > 0 {
			buf = append(buf, w.literal[:n]...)
			w.literal = w.literal[n:]
			continue
		}
		e, rest, _ := cutElement(w.elements)
		w.elements = rest
		w.literal = e.literal
		// A copy can overlap its own output, which then repeats.
		from, end := len(buf)-int(e.offset), len(buf)+int(e.length)
		for e.literal == nil && len(buf) < end {
			buf = append(buf, buf[from:min(len(buf), from+end-len(buf))]...)
		}
	}
	w.buf = buf
	return buf[kept:]
}
