package avro

import (
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"strconv"

	"github.com/troupe-broker/troupe/internal/format/schemas/format"
	"github.com/troupe-broker/troupe/internal/format/schemas/wire"
)

// A conversion may produce allowanceBase bytes, and expansionMax for each byte of its input. Names,
// defaults and types without bytes come from the schema, so the input alone does not bound it.
const (
	allowanceBase = 8 << 20
	expansionMax  = 128
)

func allowance(inputBytes int) int { return allowanceBase + expansionMax*inputBytes }

func (m *message) AppendJSON(dst, payload []byte) ([]byte, error) {
	if err := m.Validate(payload); err != nil {
		return dst, err
	}
	d := decoder{rest: payload, out: dst, outMax: len(dst) + allowance(len(payload))}
	if m.isRaw() {
		d.bytes(m.root, payload)
	} else if !d.value(m.root, 0) {
		return dst, d.invalidRecord()
	}
	return d.out, nil
}

// decoder writes a valid payload as JSON. Its methods report false if that exceeds a limit.
type decoder struct {
	fault
	rest   []byte
	out    []byte
	outMax int
}

func (d *decoder) readLong() int64 {
	n, size := binary.Varint(d.rest)
	d.rest = d.rest[size:]
	return n
}

func (d *decoder) read(size int) []byte {
	b := d.rest[:size]
	d.rest = d.rest[size:]
	return b
}

func (d *decoder) readBytes() []byte { return d.read(int(d.readLong())) }

// readCount returns the number of items in the next block.
func (d *decoder) readCount() int64 {
	count := d.readLong()
	if count < 0 {
		d.readLong()
		return -count
	}
	return count
}

func (d *decoder) value(n *node, depth int) bool {
	if len(d.out) > d.outMax {
		d.reason = "makes the JSON too long for the size of the payload"
		return false
	}
	switch n.kind {
	case kindNull:
		d.out = append(d.out, "null"...)
	case kindBoolean:
		d.out = strconv.AppendBool(d.out, d.read(1)[0] == 1)
	case kindInt, kindLong:
		d.integer(n.logical, d.readLong())
	case kindFloat:
		d.float(float64(math.Float32frombits(binary.LittleEndian.Uint32(d.read(4)))), 32)
	case kindDouble:
		d.float(math.Float64frombits(binary.LittleEndian.Uint64(d.read(8))), 64)
	case kindString:
		d.out = appendQuoted(d.out, d.readBytes())
	case kindEnum:
		d.out = appendQuoted(d.out, n.symbols[d.readLong()])
	case kindBytes:
		d.bytes(n, d.readBytes())
	case kindFixed:
		d.bytes(n, d.read(n.size))
	case kindUnion:
		return d.union(n, depth)
	case kindRecord:
		return d.record(n, depth+1)
	default:
		return d.blocks(n, depth+1)
	}
	return true
}

func (d *decoder) integer(l logical, n int64) {
	if l.isTemporal() {
		if t, ok := l.toTime(n); ok {
			d.out = append(t.AppendFormat(append(d.out, '"'), l.layout()), '"')
			return
		}
	}
	d.out = strconv.AppendInt(d.out, n, 10)
}

func (d *decoder) float(f float64, bits int) {
	if name := nonFiniteName(f); name != "" {
		d.out = appendQuoted(d.out, name)
	} else if size := math.Abs(f); size == 0 || size >= 1e-6 && size < 1e21 {
		d.out = strconv.AppendFloat(d.out, f, 'f', -1, bits)
	} else {
		d.out = strconv.AppendFloat(d.out, f, 'e', -1, bits)
	}
}

// durationKeys names the three numbers of a duration.
var durationKeys = [...]string{"months", "days", "milliseconds"}

func (d *decoder) bytes(n *node, b []byte) {
	switch n.logical.kind {
	case logicalUUID:
		d.out = appendQuoted(d.out, wire.GUID(b).String())
		return
	case logicalDuration:
		for i, key := range durationKeys {
			d.out = fmt.Appendf(d.out, `%c%q:%d`, "{,,"[i], key, binary.LittleEndian.Uint32(b[4*i:]))
		}
		d.out = append(d.out, '}')
		return
	case logicalDecimal, logicalBigDecimal:
		if len(b) == 0 { // an empty string is no number for AppendPayload
			d.out = append(d.out, '0')
			return
		}
		if number, ok := decodeDecimal(n.logical, b); ok {
			d.out = number.appendJSON(d.out)
			return
		}
	}
	// Each byte is a character, as in Avro's JSON encoding. A decimal must not look like its digits.
	d.out = append(d.out, '"')
	for _, c := range b {
		if c < ' ' || c > '~' || c == '"' || c == '\\' || n.logical.isDecimal() {
			d.out = appendEscape(d.out, c)
		} else {
			d.out = append(d.out, c)
		}
	}
	d.out = append(d.out, '"')
}

func (d *decoder) record(n *node, depth int) bool {
	if depth > format.RecordDepthMax { // the validator skips records without bytes
		d.reason = reasonTooDeep
		return false
	}
	d.out = append(d.out, '{')
	for i := range n.fields {
		f := &n.fields[i]
		if i > 0 {
			d.out = append(d.out, ',')
		}
		d.out = append(appendQuoted(d.out, f.name), ':')
		if !d.value(f.typ, depth) {
			d.inField(f.name)
			return false
		}
	}
	d.out = append(d.out, '}')
	return true
}

func (d *decoder) blocks(n *node, depth int) bool {
	brackets := "[]"
	if n.kind == kindMap {
		brackets = "{}"
	}
	d.out = append(d.out, brackets[0])
	index := 0
	for count := d.readCount(); count > 0; count = d.readCount() {
		for range count {
			if index > 0 {
				d.out = append(d.out, ',')
			}
			if n.kind == kindMap {
				d.out = append(appendQuoted(d.out, d.readBytes()), ':')
			}
			if !d.value(n.children[0], depth) {
				d.path = nil // no single item is at fault
				return false
			}
			index++
		}
	}
	d.out = append(d.out, brackets[1])
	return true
}

func (d *decoder) union(n *node, depth int) bool {
	branch := n.children[d.readLong()]
	usual, other := branch.jsonKinds()
	start := len(d.out)
	wrapped := !implies(n, branch, usual) || d.looksWrapped(n, branch)
	if wrapped {
		d.out = appendWrapperStart(d.out, branch)
	}
	if !d.value(branch, depth) {
		return false
	}
	// Of a scalar's two kinds, one is a string.
	if !wrapped && usual != other && (d.out[start] == '"') != (usual == jsonString) && !implies(n, branch, other) {
		wrapped = true
		d.out = slices.Insert(d.out, start, appendWrapperStart(nil, branch)...)
	}
	if wrapped {
		d.out = append(d.out, '}')
	}
	return true
}

func appendWrapperStart(dst []byte, branch *node) []byte {
	return append(appendQuoted(append(dst, '{'), branch.branchName()), ':')
}

// looksWrapped reports whether the next value could be taken for a wrapper: it may have a single
// key, and that names a branch.
func (d *decoder) looksWrapped(union, branch *node) bool {
	switch {
	case branch.kind == kindRecord && len(branch.fields) == 1:
		_, found := union.index[branch.fields[0].name]
		return found
	case branch.kind == kindMap:
		ahead := decoder{rest: d.rest}
		if ahead.readCount() == 1 {
			_, found := union.index[string(ahead.readBytes())]
			return found
		}
	}
	return false
}
