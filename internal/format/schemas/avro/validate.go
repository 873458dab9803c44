package avro

import (
	"encoding/binary"
	"fmt"
	"math/bits"
	"slices"
	"unicode/utf8"

	"github.com/troupe-broker/troupe/internal/format/schemas/format"
)

// emptyItemsMax limits the items of a payload's arrays that take no bytes, such as nulls. A few
// bytes could claim billions of them, which every consumer would allocate.
const emptyItemsMax = 1 << 20

func (m *message) Validate(payload []byte) error {
	if m.isRaw() {
		return nil
	}
	var v validator
	end := v.run(m.steps[:], payload, 0, 0)
	switch {
	case end < 0:
		return v.invalidRecord()
	case end < len(payload):
		return &format.InvalidRecord{Reason: fmt.Sprintf("the value ends after %d of %d bytes", end, len(payload))}
	}
	return nil
}

// validator checks a payload. Its methods take the position of a value, and return the position
// after it, or failed.
type validator struct {
	fault
	emptyItems uint64
}

const failed = -1

const (
	reasonTruncated = "is cut off by the end of the payload"
	// highBits has the bit of each byte that continues a varint, and that no ASCII character has.
	highBits = 0x8080808080808080
)

func (v *validator) fail(reason string) int {
	v.reason = reason
	return failed
}

// run checks a value for each step. It is the hot loop, so it has the common cases in line.
func (v *validator) run(steps []step, b []byte, at, depth int) int {
	for i := range steps {
		s := &steps[i]
		level := depth + s.levels
	again:
		switch s.kind {
		case kindString:
			// A string of up to 63 bytes has a length of one byte.
			if at < len(b) && b[at]&0x81 == 0 {
				size := int(b[at] >> 1)
				if text := b[at+1:]; size+8 <= len(text) && isASCII(text, size) {
					at += 1 + size
					break
				}
			}
			at = v.string(b, at)
		case kindLong:
			if size := shortVarintSize(b, at); size <= 8 {
				at += size
			} else {
				_, at = v.varint(b, at)
			}
		case kindInt:
			if size := shortVarintSize(b, at); size <= 4 {
				at += size
			} else {
				at = v.int(b, at)
			}
		case kindFixed:
			if s.size <= len(b)-at {
				at += s.size
			} else {
				at = v.fail(reasonTruncated)
			}
		case kindBoolean:
			if at < len(b) && b[at] <= 1 {
				at++
			} else {
				at = v.badBoolean(b, at)
			}
		case kindEnum:
			if at < len(b) && b[at]&0x81 == 0 && int(b[at]>>1) < s.size {
				at++
			} else {
				_, at = v.index(b, at, s.size, "is no symbol of the enum")
			}
		case kindUnion:
			branches := s.node.steps
			var index int
			if at < len(b) && b[at]&0x81 == 0 && int(b[at]>>1) < len(branches) {
				index = int(b[at] >> 1)
				at++
			} else {
				index, at = v.index(b, at, len(branches), "is no branch of the union")
			}
			if at < 0 {
				break
			}
			if next := &branches[index]; next.levels == 0 {
				s = next
				goto again
			}
			at = v.run(branches[index:index+1], b, at, level)
		case kindBytes:
			_, at = v.bytes(b, at)
		case kindRecord:
			if level < format.RecordDepthMax {
				at = v.run(s.node.steps, b, at, level+1)
			} else {
				at = v.fail(reasonTooDeep)
			}
		case kindArray, kindMap:
			at = v.blocks(s.node, b, at, level+1)
		}
		if level > format.RecordDepthMax && at >= 0 {
			at = v.fail(reasonTooDeep)
		}
		if at < 0 {
			v.inStep(&steps[i])
			return failed
		}
	}
	return at
}

// inStep adds the fields of a step to the path.
func (v *validator) inStep(s *step) {
	var skipped []string
	for n := s.outer; len(skipped) < s.levels; n = n.steps[0].outer {
		skipped = append(skipped, n.steps[0].field)
	}
	for _, name := range slices.Backward(skipped) {
		v.inField(name)
	}
	if s.field != "" {
		v.inField(s.field)
	}
}

// isASCII checks the first size bytes, of which 8 more must follow.
func isASCII(b []byte, size int) bool {
	var all uint64
	for ; size > 8; size -= 8 {
		all |= binary.LittleEndian.Uint64(b[size-8:])
	}
	return (all|binary.LittleEndian.Uint64(b)<<(64-8*uint(size)))&highBits == 0
}

// shortVarintSize returns the size of a varint, or 9 if it is longer than 8 bytes or near the end.
func shortVarintSize(b []byte, at int) int {
	if len(b)-at < 8 {
		return 9
	}
	return bits.TrailingZeros64(^binary.LittleEndian.Uint64(b[at:])&highBits)/8 + 1
}

func (v *validator) varint(b []byte, at int) (n int64, end int) {
	n, size := binary.Varint(b[at:])
	switch {
	case size == 0:
		return 0, v.fail(reasonTruncated)
	case size < 0:
		return 0, v.fail("has a number of more than 64 bits")
	}
	return n, at + size
}

func (v *validator) int(b []byte, at int) int {
	n, end := v.varint(b, at)
	if int64(int32(n)) != n || end-at > binary.MaxVarintLen32 {
		return v.fail("is outside the range of an int")
	}
	return end
}

func (v *validator) badBoolean(b []byte, at int) int {
	if at == len(b) {
		return v.fail(reasonTruncated)
	}
	return v.fail("is no boolean")
}

func (v *validator) index(b []byte, at, count int, reason string) (index, end int) {
	n, end := v.varint(b, at)
	if end >= 0 && (uint64(n) >= uint64(count) || end-at > binary.MaxVarintLen32) {
		return 0, v.fail(reason)
	}
	return int(n), end
}

func (v *validator) bytes(b []byte, at int) (content []byte, end int) {
	size, at := v.varint(b, at)
	switch {
	case at < 0:
		return nil, failed
	case size < 0:
		return nil, v.fail("has a negative length")
	case size > int64(len(b)-at):
		return nil, v.fail(reasonTruncated)
	}
	return b[at:][:size], at + int(size)
}

func (v *validator) string(b []byte, at int) int {
	text, end := v.bytes(b, at)
	if !utf8.Valid(text) {
		return v.fail("is not UTF-8")
	}
	return end
}

// blocks checks an array or a map.
func (v *validator) blocks(n *node, b []byte, at, depth int) int {
	if depth > format.RecordDepthMax {
		return v.fail(reasonTooDeep)
	}
	for index := 0; ; {
		if at < len(b) && b[at] == 0 {
			return at + 1
		}
		var signed, size int64
		signed, at = v.varint(b, at)
		count := uint64(signed)
		if signed < 0 { // the size of the block follows, by which readers skip it
			count = -count
			size, at = v.varint(b, at)
		}
		if at < 0 || count == 0 {
			return at
		}
		start := at
		switch {
		case n.kind == kindArray && n.children[0].isEmpty:
			v.emptyItems += count
			if v.emptyItems > emptyItemsMax {
				return v.fail(fmt.Sprintf("has more than %d items that take no bytes", emptyItemsMax))
			}
		case count > uint64(len(b)-at):
			return v.fail("claims more items than the payload has bytes")
		case n.kind == kindArray:
			at = v.items(n.steps, b, at, depth, index, int(count))
		default:
			at = v.entries(n.steps, b, at, depth, int(count))
		}
		if at < 0 {
			return failed
		}
		if signed < 0 && size != int64(at-start) {
			return v.fail("has a block that differs from its stated size")
		}
		index += int(count)
	}
}

func (v *validator) items(item []step, b []byte, at, depth, first, count int) int {
	s := &item[0]
	if s.levels == 0 {
		switch {
		case s.kind == kindFixed && int64(s.size)*int64(count) <= int64(len(b)-at):
			return at + s.size*count
		case s.kind == kindRecord && depth < format.RecordDepthMax:
			item = s.node.steps
			depth++
		case s.kind == kindInt, s.kind == kindLong:
			for count > 0 {
				size := shortVarintSize(b, at)
				if size > s.node.bits()/8 {
					break
				}
				at += size
				first++
				count--
			}
		}
	}
	for i := range count {
		at = v.run(item, b, at, depth)
		if at < 0 {
			v.inItem(first + i)
			return failed
		}
	}
	return at
}

func (v *validator) entries(entry []step, b []byte, at, depth, count int) int {
	for range count {
		var key []byte
		key, at = v.bytes(b, at)
		if at < 0 {
			return failed
		}
		if !utf8.Valid(key) {
			return v.fail("has a key that is not UTF-8")
		}
		at = v.run(entry, b, at, depth)
		if at < 0 {
			v.inEntry(string(key))
			return failed
		}
	}
	return at
}
