package jsonschema

import (
	"bytes"
	"encoding/binary"
	"hash/maphash"
	"iter"
	"math/bits"
	"slices"
	"strconv"
	"strings"

	"github.com/cespare/xxhash/v2"
)

// kind is a type of JSON Schema, or a set of them. A token is a kindInteger if it is written
// without fraction and exponent.
type kind uint8

const (
	kindNull kind = 1 << iota
	kindBoolean
	kindInteger
	kindNumber
	kindString
	kindArray
	kindObject

	kindNumeric = kindInteger | kindNumber
	kindAny     = kindObject<<1 - 1
)

// kindNames has the names in the order of the bits.
var kindNames = []string{"null", "boolean", "integer", "number", "string", "array", "object"}

func (k kind) String() string {
	var names []string
	for i, name := range kindNames {
		if k&(1<<i) != 0 && (1<<i != kindInteger || k&kindNumber == 0) {
			names = append(names, name)
		}
	}
	return strings.Join(names, " or ")
}

// span is a range of bytes.
type span struct{ start, end int32 }

// token is a value, or the name of a property. The span of a string has no quotes.
type token struct {
	span
	// next is the index of the token after this one and all that it contains.
	next int32
	kind kind
}

// document is a scanned JSON text: a schema or a record. A value is known by the index of its
// token. The root is 0, and the value of a property directly follows its name.
type document struct {
	// text is a copy of the input, in which the escapes of strings are replaced.
	text   []byte
	tokens []token
	// repeated is a value whose name its object has twice; 0 if there is none.
	repeated int32

	// These are buffers: a stack of texts to search for repeats, a hash table, a number.
	spans  []span
	table  []int32
	number decimal
}

func (d *document) kind(at int32) kind { return d.tokens[at].kind }

func (d *document) bytes(at int32) []byte {
	t := &d.tokens[at]
	return d.text[t.start:t.end]
}

func (d *document) string(at int32) string { return string(d.bytes(at)) }

func (d *document) isTrue(at int32) bool { return d.kind(at) == kindBoolean && d.bytes(at)[0] == 't' }

// decimal returns a number, which is valid until the next call.
func (d *document) decimal(at int32) *decimal { return d.number.parse(d.bytes(at)) }

// children yields the position and the value of each item of an array or property of an object.
func (d *document) children(at int32) iter.Seq2[int, int32] {
	return func(yield func(int, int32) bool) {
		var name int32
		if d.kind(at) == kindObject {
			name = 1
		}
		for n, child, end := 0, at+1+name, d.tokens[at].next; child < end; n, child = n+1, d.tokens[child].next+name {
			if !yield(n, child) {
				return
			}
		}
	}
}

// child returns the value at a position of an array or object, or 0.
func (d *document) child(at int32, position int) int32 {
	for n, child := range d.children(at) {
		if n == position {
			return child
		}
	}
	return 0
}

// property returns the value of a property, or 0.
func (d *document) property(at int32, name string) int32 {
	if d.kind(at) != kindObject {
		return 0
	}
	for _, child := range d.children(at) {
		if string(d.bytes(child-1)) == name {
			return child
		}
	}
	return 0
}

// stringProperty returns the value of a property if that is a string.
func (d *document) stringProperty(at int32, name string) string {
	if value := d.property(at, name); value != 0 && d.kind(value) == kindString {
		return d.string(value)
	}
	return ""
}

// hashValues returns a hash for each token. The order of properties does not count.
func (d *document) hashValues() []uint64 {
	hashes := make([]uint64, len(d.tokens))
	combine := func(a, b uint64) uint64 {
		var both [16]byte
		binary.LittleEndian.PutUint64(both[:], a)
		binary.LittleEndian.PutUint64(both[8:], b)
		return xxhash.Sum64(both[:])
	}
	for at := int32(len(d.tokens)) - 1; at >= 0; at-- {
		var content uint64
		if d.kind(at) < kindArray {
			content = xxhash.Sum64(d.bytes(at))
		}
		for n, child := range d.children(at) {
			key := uint64(n)
			if d.kind(at) == kindObject {
				key = hashes[child-1]
			}
			content += combine(key, hashes[child])
		}
		hashes[at] = combine(uint64(d.kind(at)), content)
	}
	return hashes
}

// field returns the path to a value or its name, such as "items[2].price".
func (d *document) field(target int32) string {
	path := ""
	for at := int32(0); at < target; {
		for n, child := range d.children(at) {
			if target >= d.tokens[child].next {
				continue
			}
			if d.kind(at) == kindObject {
				path = joinField(path, d.string(child-1))
			} else {
				path += "[" + strconv.Itoa(n) + "]"
			}
			at = child
			break
		}
	}
	return shorten(path, pathBytesMax)
}

// The lengths at which messages cut a path, and a name or value in it.
const (
	pathBytesMax = 500
	nameBytesMax = 80
)

// joinField appends a name to a path. It quotes a name that would be unclear or not printable.
func joinField(path, name string) string {
	name = shorten(name, nameBytesMax)
	if quoted := strconv.Quote(name); name == "" || len(quoted) != len(name)+2 || strings.ContainsAny(name, ".[] ") {
		name = quoted
	}
	if path == "" {
		return name
	}
	return path + "." + name
}

// shorten replaces the middle of a long text.
func shorten(text string, bytesMax int) string {
	if len(text) <= bytesMax {
		return text
	}
	return strings.ToValidUTF8(text[:bytesMax/2]+"…"+text[len(text)-bytesMax/2:], "")
}

// seed keeps a stranger from choosing names that collide. No result depends on it.
var seed = maphash.MakeSeed()

// firstRepeat returns the position of the first span with the text of an earlier one, or -1.
func (d *document) firstRepeat(text []byte, spans []span) int {
	if len(spans) <= 8 { // few have the same length, so this is faster than hashing
		for n, s := range spans {
			for _, other := range spans[:n] {
				if s.end-s.start == other.end-other.start && bytes.Equal(text[s.start:s.end], text[other.start:other.end]) {
					return n
				}
			}
		}
		return -1
	}
	size := 2 << bits.Len(uint(len(spans)))
	d.table = slices.Grow(d.table[:0], size)
	table := d.table[:size]
	clear(table)
	for n, s := range spans {
		value := text[s.start:s.end]
		slot := int(maphash.Bytes(seed, value)) & (size - 1)
		for ; table[slot] != 0; slot = (slot + 1) & (size - 1) {
			if other := spans[table[slot]-1]; bytes.Equal(value, text[other.start:other.end]) {
				return n
			}
		}
		table[slot] = int32(n + 1)
	}
	return -1
}
