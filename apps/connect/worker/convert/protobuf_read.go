package convert

import (
	"slices"
	"strconv"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// protoReader reads one payload. Its schema is not recursive, which bounds the depth.
type protoReader struct {
	allowance
	found *recordLosses
}

// message notes the fields that the schema lacks as losses, by their numbers.
func (r *protoReader) message(m *protoMessage, data []byte) (any, error) {
	if err := r.spend(1 + len(m.fields)); err != nil {
		return nil, err
	}
	fields := make([]any, len(m.fields))
	for len(data) > 0 {
		number, typ, size := protowire.ConsumeField(data)
		if size < 0 {
			return nil, errMisfit
		}
		if i, isKnown := m.byNumber[number]; isKnown {
			_, _, tagSize := protowire.ConsumeTag(data)
			if err := r.field(m, i, fields, typ, data[tagSize:size]); err != nil {
				return nil, inField(m.fields[i].Name, err)
			}
		} else {
			r.found.add(strconv.Itoa(int(number)), skippedField)
		}
		data = data[size:]
	}
	for i, f := range m.fields {
		var err error
		fields[i], err = r.complete(f, fields[i])
		if err != nil {
			return nil, inField(f.Name, err)
		}
	}
	return m.pack(fields)
}

// field reads one occurrence. Those of a repeated field are collected in a *[]any. Those of a
// single message are joined as bytes, since Protobuf merges them.
func (r *protoReader) field(m *protoMessage, i int, fields []any, typ protowire.Type, data []byte) (err error) {
	f := m.fields[i]
	isPacked := f.IsRepeated && typ == protowire.BytesType && f.message == nil && f.wireType() != typ
	switch {
	case typ != f.wireType() && !isPacked:
		return errMisfit
	case f.IsRepeated:
		if fields[i] == nil {
			fields[i] = new([]any)
		}
		return r.items(f, fields[i].(*[]any), isPacked, data)
	}
	if f.Oneof != "" && fields[i] == nil { // it replaces the other branches
		if err := r.spend(len(fields) / 8); err != nil {
			return err
		}
		for k, other := range m.fields {
			if other.Oneof == f.Oneof {
				fields[k] = nil
			}
		}
	}
	bits, content, _ := f.cut(data)
	switch earlier, isMerged := fields[i].([]byte); {
	case f.message == nil:
		fields[i], err = f.scalar(bits, content)
	case isMerged:
		fields[i] = append(earlier, content...)
	default:
		fields[i] = slices.Clip(content)
	}
	return err
}

func (r *protoReader) items(f *protoField, items *[]any, isPacked bool, data []byte) (err error) {
	if isPacked {
		data, _ = protowire.ConsumeBytes(data)
	}
	for len(data) > 0 {
		bits, content, size := f.cut(data)
		if size < 0 || len(*items) >= itemsMax {
			return errMisfit
		}
		var item any
		if f.message == nil {
			item, err = f.scalar(bits, content)
		} else {
			item, err = r.message(f.message, content)
		}
		if err != nil {
			return err
		}
		*items = append(*items, item)
		data = data[size:]
	}
	return nil
}

// cut returns the first value of data. size is negative if there is none.
func (f *protoField) cut(data []byte) (bits uint64, content []byte, size int) {
	switch f.wireType() {
	case protowire.VarintType:
		bits, size = protowire.ConsumeVarint(data)
	case protowire.Fixed64Type:
		bits, size = protowire.ConsumeFixed64(data)
	case protowire.Fixed32Type:
		short, size := protowire.ConsumeFixed32(data)
		return uint64(short), nil, size
	case protowire.BytesType:
		content, size = protowire.ConsumeBytes(data)
	default:
		content, size = protowire.ConsumeGroup(f.Number, data)
	}
	return bits, content, size
}

// complete returns the value of a field from what field has collected.
func (r *protoReader) complete(f *protoField, collected any) (any, error) {
	switch {
	case f.IsRepeated:
		items := []any{}
		if collected != nil {
			items = *collected.(*[]any)
		}
		if f.schema.Type == connect.TypeArray {
			return items, nil
		}
		entries := make(connect.Map, len(items))
		for i, item := range items {
			pair := item.(*connect.Struct).Values
			entries[i] = connect.Entry{Key: pair[0], Value: pair[1]}
		}
		return entries, nil
	case collected == nil:
		return f.absent, nil
	case f.message != nil:
		return r.message(f.message, collected.([]byte))
	}
	return collected, nil
}
