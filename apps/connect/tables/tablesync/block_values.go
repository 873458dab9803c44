package tablesync

import (
	"encoding/binary"
	"math"
	"unicode/utf8"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// A value in a block has no type of its own, since the table's shape has the types. It begins with
// a byte of flags. Integers are varints, and lengths and counts are unsigned varints.
const (
	hasValue = 1 << iota
	hasExact
)

// appendValue appends a value that can be null. It fails for one that does not fit its schema.
func appendValue(dst []byte, s *connect.Schema, value any) (_ []byte, fits bool) {
	if value == nil {
		return append(dst, 0), true
	}
	dst = append(dst, hasValue)
	switch v := value.(type) {
	case int8:
		return binary.AppendVarint(dst, int64(v)), s.Type == connect.TypeInt8
	case int16:
		return binary.AppendVarint(dst, int64(v)), s.Type == connect.TypeInt16
	case int32:
		return binary.AppendVarint(dst, int64(v)), s.Type == connect.TypeInt32
	case int64:
		return binary.AppendVarint(dst, v), s.Type == connect.TypeInt64
	case float32:
		return binary.AppendUvarint(dst, uint64(math.Float32bits(v))), s.Type == connect.TypeFloat32
	case float64:
		return binary.AppendUvarint(dst, math.Float64bits(v)), s.Type == connect.TypeFloat64
	case bool:
		return append(dst, bit(v)), s.Type == connect.TypeBoolean
	case string:
		return appendBytes(dst, v), s.Type == connect.TypeString && utf8.ValidString(v)
	case []byte:
		return appendBytes(dst, v), s.Type == connect.TypeBytes
	}
	return appendParts(dst, s, value)
}

func bit(isSet bool) byte {
	if isSet {
		return 1
	}
	return 0
}

func appendBytes[T string | []byte](dst []byte, value T) []byte {
	return append(binary.AppendUvarint(dst, uint64(len(value))), value...)
}

func appendParts(dst []byte, s *connect.Schema, value any) (_ []byte, fits bool) {
	switch v := value.(type) {
	case []any:
		dst, fits = binary.AppendUvarint(dst, uint64(len(v))), s.Type == connect.TypeArray
		for i := 0; i < len(v) && fits; i++ {
			dst, fits = appendValue(dst, s.Items, v[i])
		}
	case connect.Map:
		dst, fits = binary.AppendUvarint(dst, uint64(len(v))), s.Type == connect.TypeMap
		for i := 0; i < len(v) && fits; i++ {
			dst, fits = appendValue(dst, s.Keys, v[i].Key)
			if fits {
				dst, fits = appendValue(dst, s.Items, v[i].Value)
			}
		}
	case *connect.Struct:
		fits = s.Type == connect.TypeStruct && v != nil && len(v.Values) == len(s.Fields)
		for i := 0; i < len(s.Fields) && fits; i++ {
			dst, fits = appendValue(dst, s.Fields[i].Schema, v.Values[i])
		}
	}
	return dst, fits
}

// valueReader reads the values of a block. After a fault it has no bytes left, and returns zeros.
type valueReader struct {
	rest      []byte
	isDamaged bool
}

func (r *valueReader) require(holds bool) {
	if !holds {
		*r = valueReader{isDamaged: true}
	}
}

func (r *valueReader) unsigned() uint64 {
	n, size := binary.Uvarint(r.rest)
	r.rest = r.rest[max(size, 0):]
	r.require(size > 0)
	return n
}

// integer reads a number that must fit some bits.
func (r *valueReader) integer(bits int) int64 {
	zigzag := r.unsigned()
	r.require(zigzag>>bits == 0)
	return int64(zigzag>>1) ^ -int64(zigzag&1)
}

// count reads a number of bytes or items. Each takes a byte at least, which bounds the memory.
func (r *valueReader) count() int {
	n := r.unsigned()
	r.require(n <= uint64(len(r.rest)))
	return int(min(n, uint64(len(r.rest))))
}

// bytes returns a part of the block, which is never nil.
func (r *valueReader) bytes() []byte {
	n := r.count()
	if n == 0 {
		return []byte{}
	}
	part := r.rest[:n:n]
	r.rest = r.rest[n:]
	return part
}

// part reads a value within another, which has no exact text.
func (r *valueReader) part(s *connect.Schema) any {
	flags := r.unsigned()
	r.require(flags <= hasValue)
	if flags != hasValue {
		return nil
	}
	return r.value(s)
}

func (r *valueReader) value(s *connect.Schema) any {
	switch s.Type {
	case connect.TypeInt8:
		return int8(r.integer(8))
	case connect.TypeInt16:
		return int16(r.integer(16))
	case connect.TypeInt32:
		return int32(r.integer(32))
	case connect.TypeInt64:
		return r.integer(64)
	case connect.TypeFloat32:
		return math.Float32frombits(uint32(r.unsigned()))
	case connect.TypeFloat64:
		return math.Float64frombits(r.unsigned())
	case connect.TypeBoolean:
		return r.unsigned() != 0
	case connect.TypeString:
		text := r.bytes()
		r.require(utf8.Valid(text))
		return string(text)
	case connect.TypeBytes:
		return r.bytes()
	}
	return r.parts(s)
}

// parts grows its result item by item, since nested counts could each claim the whole block.
func (r *valueReader) parts(s *connect.Schema) any {
	switch s.Type {
	case connect.TypeArray:
		items := []any{}
		for n := r.count(); len(items) < n && !r.isDamaged; {
			items = append(items, r.part(s.Items))
		}
		return items
	case connect.TypeMap:
		entries := connect.Map{}
		for n := r.count(); len(entries) < n && !r.isDamaged; {
			key := r.part(s.Keys)
			entries = append(entries, connect.Entry{Key: key, Value: r.part(s.Items)})
		}
		return entries
	}
	fields := &connect.Struct{Schema: s, Values: make([]any, len(s.Fields))}
	for i, f := range s.Fields {
		fields.Values[i] = r.part(f.Schema)
	}
	return fields
}
