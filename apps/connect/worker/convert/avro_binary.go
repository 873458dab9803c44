package convert

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/troupe-broker/troupe/sdk/connect"
)

func (t *avroType) appendValue(dst []byte, value any) ([]byte, error) {
	value, err := checked(t.schema, value, false)
	switch {
	case err != nil:
		return nil, err
	case t.kind >= avroOptional:
		return t.appendUnion(dst, value)
	case t.kind == avroNull && value != nil:
		return nil, errors.New("its schema allows only null")
	}
	switch v := value.(type) {
	case nil:
		return dst, nil
	case bool:
		if v {
			return append(dst, 1), nil
		}
		return append(dst, 0), nil
	case float32:
		return binary.LittleEndian.AppendUint32(dst, math.Float32bits(v)), nil
	case float64:
		return binary.LittleEndian.AppendUint64(dst, math.Float64bits(v)), nil
	case string:
		if t.kind != avroEnum {
			return append(appendLong(dst, len(v)), v...), checkText(v)
		}
		if i := slices.Index(t.symbols, v); i >= 0 {
			return appendLong(dst, i), nil
		}
		return nil, fmt.Errorf("%.60q is no symbol of %s", v, t.name)
	case []byte:
		if t.kind == avroFixed {
			return t.appendFixed(dst, v)
		}
		return append(appendLong(dst, len(v)), v...), nil
	case []any:
		return appendBlock(dst, v, t.children[0].appendValue)
	case connect.Map:
		return appendBlock(dst, v, t.appendEntry)
	case *connect.Struct:
		for i, child := range t.children {
			dst, err = child.appendValue(dst, v.Values[i])
			if err != nil {
				return nil, inField(t.schema.Fields[i].Name, err)
			}
		}
		return dst, nil
	}
	n, _ := Int64(value)
	return binary.AppendVarint(dst, n), nil
}

func appendLong(dst []byte, n int) []byte { return binary.AppendVarint(dst, int64(n)) }

func appendBlock[T any](dst []byte, items []T, appendItem func([]byte, T) ([]byte, error)) (_ []byte, err error) {
	if len(items) > 0 {
		dst = appendLong(dst, len(items))
	}
	for _, item := range items {
		dst, err = appendItem(dst, item)
		if err != nil {
			return nil, err
		}
	}
	return append(dst, 0), nil
}

func (t *avroType) appendEntry(dst []byte, e connect.Entry) ([]byte, error) {
	dst, err := t.children[0].appendValue(dst, e.Key)
	if err != nil {
		return nil, err
	}
	return t.children[1].appendValue(dst, e.Value)
}

// appendFixed extends the sign of a short decimal.
func (t *avroType) appendFixed(dst, v []byte) ([]byte, error) {
	if len(v) > t.size || len(v) < t.size && (t.schema.Name != connect.DecimalName || len(v) == 0 || t.size > decimalBytesMax) {
		return nil, fmt.Errorf("it has %d bytes, and %s has %d", len(v), t.name, t.size)
	}
	for range t.size - len(v) {
		dst = append(dst, byte(int8(v[0])>>7))
	}
	return append(dst, v...), nil
}

func (t *avroType) appendUnion(dst []byte, value any) ([]byte, error) {
	// chosen counts the branches that are not null.
	chosen := 0
	if v, isStruct := value.(*connect.Struct); isStruct && t.kind == avroUnion {
		chosen = slices.IndexFunc(v.Values, isPresent)
		if chosen < 0 || slices.ContainsFunc(v.Values[chosen+1:], isPresent) {
			return nil, errors.New("a union has exactly one value")
		}
		value = v.Values[chosen]
	}
	for i, child := range t.children {
		if (child.kind == avroNull) != (value == nil) {
			continue
		}
		if chosen == 0 {
			return child.appendValue(appendLong(dst, i), value)
		}
		chosen--
	}
	return nil, errors.New("it fits no branch of the union")
}

func isPresent(value any) bool { return value != nil }

var errMisfit = errors.New("the payload does not fit the schema")

// decode reads a payload whose counts are checked.
func (t *avroType) decode(payload []byte) (any, error) {
	r := avroReader{rest: payload, allowance: allowanceFor(payload)}
	value := r.value(t)
	if r.allowance < 0 {
		return nil, errTooManyValues
	}
	if r.hasFailed || len(r.rest) > 0 {
		return nil, errMisfit
	}
	return value, nil
}

// avroReader returns zero values after a failure.
type avroReader struct {
	allowance
	rest      []byte
	hasFailed bool
}

func (r *avroReader) require(ok bool) bool {
	if !ok {
		r.rest = nil
		r.hasFailed = true
	}
	return !r.hasFailed
}

func (r *avroReader) long() int64 {
	n, size := binary.Varint(r.rest)
	if !r.require(size > 0) {
		return 0
	}
	r.rest = r.rest[size:]
	return n
}

func (r *avroReader) bytes(size int64) []byte {
	if !r.require(size >= 0 && size <= int64(len(r.rest))) {
		return make([]byte, 8) // as the largest number has
	}
	taken := r.rest[:size:size]
	r.rest = r.rest[size:]
	return taken
}

func (r *avroReader) value(t *avroType) any {
	switch t.kind {
	case avroNull:
		return nil
	case avroFixed:
		return r.bytes(int64(t.size))
	case avroEnum:
		if i := r.long(); r.require(i >= 0 && i < int64(len(t.symbols))) {
			return t.symbols[i]
		}
		return nil
	case avroOptional, avroUnion:
		return r.union(t)
	}
	switch t.schema.Type {
	case connect.TypeBoolean:
		b := r.bytes(1)[0]
		return r.require(b <= 1) && b == 1
	case connect.TypeFloat32:
		return math.Float32frombits(binary.LittleEndian.Uint32(r.bytes(4)))
	case connect.TypeFloat64:
		return math.Float64frombits(binary.LittleEndian.Uint64(r.bytes(8)))
	case connect.TypeString:
		return string(r.bytes(r.long()))
	case connect.TypeBytes:
		return r.bytes(r.long())
	case connect.TypeArray:
		items := []any{}
		r.blocks(func() { items = append(items, r.value(t.children[0])) })
		return items
	case connect.TypeMap:
		entries := connect.Map{}
		r.blocks(func() {
			entries = append(entries, connect.Entry{Key: r.value(t.children[0]), Value: r.value(t.children[1])})
		})
		return entries
	case connect.TypeStruct:
		values := make([]any, len(t.children))
		for i := 0; i < len(values) && !r.hasFailed; i++ {
			values[i] = r.value(t.children[i])
		}
		return &connect.Struct{Schema: t.schema, Values: values}
	}
	value, fits := integer(t.schema.Type, r.long())
	r.require(fits)
	return value
}

func (r *avroReader) blocks(readItem func()) {
	for count := r.long(); count != 0; count = r.long() {
		if count < 0 { // the block's size follows
			count = -count
			r.long()
		}
		r.require(count > 0 && count <= itemsMax)
		for ; count > 0 && !r.hasFailed; count-- {
			readItem()
		}
	}
}

func (r *avroReader) union(t *avroType) any {
	i := r.long()
	if !r.require(i >= 0 && i < int64(len(t.children))) {
		return nil
	}
	value := r.value(t.children[i])
	if t.kind == avroOptional || value == nil || !r.require(r.spend(len(t.children)) == nil) {
		return value
	}
	values := make([]any, len(t.schema.Fields))
	values[slices.IndexFunc(t.schema.Fields, func(f connect.Field) bool { return f.Schema == t.children[i].schema })] = value
	return &connect.Struct{Schema: t.schema, Values: values}
}
