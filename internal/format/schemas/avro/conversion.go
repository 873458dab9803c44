package avro

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"

	library "github.com/twmb/avro"

	"github.com/troupe-broker/troupe/internal/format/schemas/format"
	"github.com/troupe-broker/troupe/internal/format/schemas/wire"
)

// Conversion prepares the payloads of a writer's schema for a reader. Like Avro for Java, it judges
// each payload: a branch, symbol or item that the reader cannot take fails only where it occurs. It
// is safe for concurrent use.
type Conversion struct {
	// Schema decodes the results of Apply. It has the reader's fields. Times and decimals keep the
	// writer's units and scales, so that no digit is lost.
	Schema *library.Schema
	writer *schema
	root   *action
}

// operation is what an action does with a value.
type operation uint8

const (
	opCopy operation = iota
	opRefuse
	opToFloat
	opToUUID
	opEnum
	opUnion
	opRecord
	opBlocks
)

// action converts the values of one of the writer's types.
type action struct {
	op operation
	// writer is the type of the input, and target that of the output.
	writer, target *node
	// reason explains opRefuse. For other operations it is the remedy for a symbol that the reader
	// lacks, or for a number that must not be rounded.
	reason string
	// inner has an action for each of the writer's branches or fields, or for the items. It has nil
	// for a field that the reader lacks.
	inner []*action
	// positions has the target's index for each of the writer's symbols, branches or fields; -1 if it
	// has none.
	positions []int
	// defaults has the encoded value for each of the target's fields that the writer lacks.
	defaults []defaultField
	// reorders is set if the target's fields are not in the order of inner and defaults.
	reorders bool
}

type defaultField struct {
	position int
	encoded  []byte
}

// IsRaw is IsRawBytes for the writer's schema.
func (c *Conversion) IsRaw() bool { return c.writer.message.isRaw() }

// Copies reports whether Apply leaves its buffer unused.
func (c *Conversion) Copies() bool { return c.root.op == opCopy && !c.IsRaw() }

// Apply returns a payload in the form of c.Schema: the payload itself, or the buffer with the
// result appended. It applies the limits of CheckCounts.
func (c *Conversion) Apply(buffer, payload []byte, itemsMax int64) ([]byte, error) {
	if c.Copies() {
		return payload, CheckCounts(c.writer, payload, itemsMax)
	}
	if c.IsRaw() {
		payload = append(binary.AppendVarint(nil, int64(len(payload))), payload...)
	}
	v := converter{counter: newCounter(payload, itemsMax), out: buffer, outMax: len(buffer) + allowance(len(payload))}
	ok := v.convert(c.root, 0)
	switch err := v.excess(len(payload), itemsMax); {
	case err != nil:
		return nil, err
	case v.reason != "":
		invalid, _ := errors.AsType[*format.InvalidRecord](v.invalidRecord())
		if invalid.Field == "" {
			return nil, invalid
		}
		return nil, fmt.Errorf("the field %s %s", invalid.Field, invalid.Reason)
	case !ok:
		return nil, fmt.Errorf("it does not fit its own schema: %w", c.writer.message.Validate(payload))
	case len(v.rest) > 0:
		return nil, fmt.Errorf("%d bytes follow the value", len(v.rest))
	}
	return v.out, nil
}

// converter applies actions to a payload. Its methods report whether it can go on. The reason is
// empty for a malformed payload.
type converter struct {
	counter
	fault
	out    []byte
	outMax int
}

func (v *converter) refuse(reason string) bool {
	v.reason = reason
	return false
}

func (v *converter) convert(a *action, depth int) bool {
	if a.op == opCopy {
		start := v.rest
		ok := v.value(a.writer, depth)
		v.out = append(v.out, start[:len(start)-len(v.rest)]...)
		return ok
	}
	if !v.enter(depth) {
		return false
	}
	switch a.op {
	case opToFloat:
		return v.float(a)
	case opToUUID:
		return v.uuid(a)
	case opEnum, opUnion:
		return v.choice(a, depth)
	case opRecord:
		return v.record(a, depth)
	case opBlocks:
		return v.collection(a, depth)
	}
	return v.refuse(a.reason)
}

func (v *converter) float(a *action) bool {
	start := v.rest
	if a.writer.kind == kindFloat {
		if !v.skip(4) {
			return false
		}
		v.out = binary.LittleEndian.AppendUint64(v.out, math.Float64bits(float64(math.Float32frombits(binary.LittleEndian.Uint32(start)))))
		return true
	}
	n, ok := v.long()
	f := float64(n)
	if a.target.kind == kindFloat {
		f = float64(float32(n))
		v.out = binary.LittleEndian.AppendUint32(v.out, math.Float32bits(float32(n)))
	} else {
		v.out = binary.LittleEndian.AppendUint64(v.out, math.Float64bits(f))
	}
	isRounded := f >= 1<<63 || int64(f) != n
	if ok && isRounded && a.reason != "" {
		return v.refuse(fmt.Sprintf("has the number %d, which a %v would round: %s", n, a.target.kind, a.reason))
	}
	return ok
}

// uuid converts between the text of a UUID and its 16 bytes.
func (v *converter) uuid(a *action) bool {
	size, ok := int64(uuidBytes), true
	if a.writer.kind == kindString {
		size, ok = v.long()
	}
	start := v.rest
	if !ok || !v.skip(size) {
		return false
	}
	if a.writer.kind == kindFixed {
		text := wire.GUID(start[:size]).String()
		v.out = append(binary.AppendVarint(v.out, int64(len(text))), text...)
		return true
	}
	id, ok := wire.ParseGUID(string(start[:size]))
	v.out = append(v.out, id[:]...)
	return ok || v.refuse("is no UUID: read it as a string")
}

// choice converts a symbol of an enum, or a branch of a union.
func (v *converter) choice(a *action, depth int) bool {
	index, ok := v.long()
	if !ok || index < 0 || index >= int64(len(a.positions)) {
		return false
	}
	position := a.positions[index]
	if position >= 0 {
		v.out = binary.AppendVarint(v.out, int64(position))
	}
	if a.op == opUnion {
		return v.convert(a.inner[index], depth+1)
	}
	return position >= 0 || v.refuse(fmt.Sprintf("has the symbol %.100s, %s", a.writer.symbols[index], a.reason))
}

func (v *converter) record(a *action, depth int) bool {
	var room [32]span
	spans, start := room[:0], len(v.out)
	if a.reorders {
		spans = append(spans, make([]span, len(a.target.fields))...)
	}
	for i, inner := range a.inner {
		f, from := &a.writer.fields[i], len(v.out)
		if inner == nil && !v.value(f.typ, depth+1) || inner != nil && !v.convert(inner, depth+1) {
			v.inField(f.name)
			return false
		}
		if inner != nil && a.reorders {
			spans[a.positions[i]] = span{from, len(v.out)}
		}
	}
	for _, d := range a.defaults {
		v.out = append(v.out, d.encoded...)
		if a.reorders {
			spans[d.position] = span{len(v.out) - len(d.encoded), len(v.out)}
		}
	}
	if end := len(v.out); a.reorders {
		for _, s := range spans {
			v.out = append(v.out, v.out[s.from:s.to]...)
		}
		v.out = append(v.out[:start], v.out[end:]...)
	}
	return len(v.out) <= v.outMax || v.refuse("would take too much memory with the defaults of its missing fields")
}

// span is the place of a field in the output.
type span struct{ from, to int }

func (v *converter) collection(a *action, depth int) bool {
	for index := 0; ; {
		count, ok := v.blockCount()
		v.out = binary.AppendVarint(v.out, count)
		if !ok || count == 0 {
			return ok
		}
		for range count {
			start := v.rest
			if a.writer.kind == kindMap && !v.text() {
				return false
			}
			key := start[:len(start)-len(v.rest)]
			v.out = append(v.out, key...)
			if v.convert(a.inner[0], depth+1) {
				index++
				continue
			}
			if _, size := binary.Varint(key); size > 0 {
				v.inEntry(string(key[size:]))
			} else {
				v.inItem(index)
			}
			return false
		}
	}
}
