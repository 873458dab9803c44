package convert

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/troupe-broker/troupe/sdk/connect"
)

func (f *protoField) wireType() protowire.Type {
	switch f.Kind {
	case protoreflect.FloatKind, protoreflect.Fixed32Kind, protoreflect.Sfixed32Kind:
		return protowire.Fixed32Type
	case protoreflect.DoubleKind, protoreflect.Fixed64Kind, protoreflect.Sfixed64Kind:
		return protowire.Fixed64Type
	case protoreflect.StringKind, protoreflect.BytesKind, protoreflect.MessageKind:
		return protowire.BytesType
	case protoreflect.GroupKind:
		return protowire.StartGroupType
	}
	return protowire.VarintType
}

// appendValue writes a value that has the type of the message's schema.
func (m *protoMessage) appendValue(dst []byte, value any) ([]byte, error) {
	fields, err := m.unpack(value)
	if err != nil {
		return nil, err
	}
	for i, f := range m.fields {
		switch v := fields[i].(type) {
		case nil:
			if f.zeroed != nil {
				f.zeroed.add(f.Name, zeroedNull)
			}
		case []any:
			dst, err = f.appendItems(dst, v)
		case connect.Map:
			entries := make([]any, len(v))
			for k, e := range v {
				entries[k] = &connect.Struct{Schema: f.item, Values: []any{e.Key, e.Value}}
			}
			dst, err = f.appendItems(dst, entries)
		default:
			dst, err = f.appendSingle(dst, v)
		}
		if err != nil {
			return nil, inField(f.Name, err)
		}
	}
	return dst, nil
}

// appendSingle leaves out the zero of a field without presence.
func (f *protoField) appendSingle(dst []byte, value any) ([]byte, error) {
	tagged := protowire.AppendTag(dst, f.Number, f.wireType())
	out, err := f.appendItem(tagged, value)
	if err == nil && !f.HasPresence && !slices.ContainsFunc(out[len(tagged):], func(b byte) bool { return b != 0 }) {
		return out[:len(dst)], nil
	}
	return out, err
}

func (f *protoField) appendItems(dst []byte, items []any) (_ []byte, err error) {
	isPacked := f.IsPacked && len(items) > 0
	if isPacked {
		dst = protowire.AppendTag(dst, f.Number, protowire.BytesType)
	}
	start := len(dst)
	for _, item := range items {
		item, err = checked(f.item, item, false)
		if err == nil && item == nil {
			err = errors.New("an array of Protobuf cannot hold null without optional.for.nullables=true")
		}
		if err != nil {
			return nil, err
		}
		if !isPacked {
			dst = protowire.AppendTag(dst, f.Number, f.wireType())
		}
		dst, err = f.appendItem(dst, item)
		if err != nil {
			return nil, err
		}
	}
	if isPacked {
		dst = insertLength(dst, start)
	}
	return dst, nil
}

// insertLength puts the length of dst[start:] before it.
func insertLength(dst []byte, start int) []byte {
	var buffer [10]byte
	return slices.Insert(dst, start, protowire.AppendVarint(buffer[:0], uint64(len(dst)-start))...)
}

func (f *protoField) appendItem(dst []byte, value any) ([]byte, error) {
	switch f.wireType() {
	case protowire.BytesType, protowire.StartGroupType:
		return f.appendDelimited(dst, value)
	}
	bits, err := f.bits(value)
	switch f.wireType() {
	case protowire.Fixed32Type:
		return protowire.AppendFixed32(dst, uint32(bits)), err
	case protowire.Fixed64Type:
		return protowire.AppendFixed64(dst, bits), err
	}
	return protowire.AppendVarint(dst, bits), err
}

func (f *protoField) appendDelimited(dst []byte, value any) ([]byte, error) {
	switch f.Kind {
	case protoreflect.StringKind:
		return protowire.AppendString(dst, value.(string)), checkText(value.(string))
	case protoreflect.BytesKind:
		return protowire.AppendBytes(dst, value.([]byte)), nil
	}
	out, err := f.message.appendValue(dst, value)
	switch {
	case err != nil:
		return nil, err
	case f.Kind == protoreflect.GroupKind:
		return protowire.AppendTag(out, f.Number, protowire.EndGroupType), nil
	}
	return insertLength(out, len(dst)), nil
}

// bits returns a number, a boolean or a symbol as the wire has it.
func (f *protoField) bits(value any) (uint64, error) {
	switch v := value.(type) {
	case bool:
		return protowire.EncodeBool(v), nil
	case float32:
		return uint64(math.Float32bits(v)), nil
	case float64:
		return math.Float64bits(v), nil
	case string:
		for _, symbol := range f.Symbols {
			if symbol.Name == v {
				return uint64(symbol.Number), nil
			}
		}
		return 0, fmt.Errorf("%.60q is no symbol of %s", v, f.Enum)
	}
	n, _ := Int64(value)
	switch {
	case f.Kind == protoreflect.Sint32Kind, f.Kind == protoreflect.Sint64Kind:
		return protowire.EncodeZigZag(n), nil
	case (f.Kind == protoreflect.Uint32Kind || f.Kind == protoreflect.Fixed32Kind) && n != int64(uint32(n)), f.isUnsigned64() && n < 0:
		return 0, fmt.Errorf("%d is no %v", n, f.Kind)
	}
	return uint64(n), nil
}

func (f *protoField) isUnsigned64() bool {
	return f.Kind == protoreflect.Uint64Kind || f.Kind == protoreflect.Fixed64Kind
}

// scalar returns the value for the bits or the bytes on the wire.
func (f *protoField) scalar(bits uint64, data []byte) (any, error) {
	n := int64(bits)
	switch f.Kind {
	case protoreflect.StringKind:
		return string(data), nil
	case protoreflect.BytesKind:
		return slices.Clip(data), nil
	case protoreflect.BoolKind:
		return bits != 0, nil
	case protoreflect.FloatKind:
		return math.Float32frombits(uint32(bits)), nil
	case protoreflect.DoubleKind:
		return math.Float64frombits(bits), nil
	case protoreflect.EnumKind:
		return f.symbol(int32(bits)), nil
	case protoreflect.Int32Kind, protoreflect.Sfixed32Kind:
		n = int64(int32(bits))
	case protoreflect.Uint32Kind:
		n = int64(uint32(bits))
	case protoreflect.Sint32Kind, protoreflect.Sint64Kind:
		n = protowire.DecodeZigZag(bits)
	}
	value, fits := integer(f.item.Type, n)
	if !fits || f.isUnsigned64() && n < 0 {
		return nil, fmt.Errorf("the number is too large for an %v", f.item.Type)
	}
	return value, nil
}

// symbol returns the name of an enum's value, or its digits if the schema lacks it.
func (f *protoField) symbol(number int32) any {
	if f.item.Type != connect.TypeString {
		value, _ := integer(f.item.Type, int64(number))
		return value
	}
	for _, symbol := range f.Symbols {
		if symbol.Number == number {
			return symbol.Name
		}
	}
	return strconv.Itoa(int(number))
}
