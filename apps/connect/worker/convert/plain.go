package convert

import (
	"context"
	"encoding/binary"
	"fmt"
	"strconv"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// unusedRegistryTLS is often copied to converters that never connect to a registry.
const unusedRegistryTLS = registryPrefix + "ssl.*"

// plainConverter has no state and one schema.
type plainConverter struct {
	schema *connect.Schema
	encode func(connect.Data) ([]byte, error)
	decode func([]byte) (any, error)
}

func (c plainConverter) Encode(_ context.Context, _ string, d connect.Data) ([]byte, error) {
	if d.Value == nil {
		return nil, nil
	}
	return c.encode(d)
}

func (c plainConverter) Decode(_ context.Context, _ string, data []byte, _ []connect.Header) (connect.Data, error) {
	if data == nil {
		return connect.Data{}, nil
	}
	value, err := c.decode(data)
	return connect.Data{Schema: c.schema, Value: value}, err
}

func plainClass(name string, t connect.Type, encode func(connect.Data) ([]byte, error), decode func([]byte) (any, error)) *class {
	c := plainConverter{&connect.Schema{Type: t, Optional: true}, encode, decode}
	return &class{Name: "org.apache.kafka.connect." + name, Settings: connect.Ignored("schemas.enable", unusedRegistryTLS), IsComplete: true,
		New: func(connect.Use) (connect.Converter, error) { return c, nil }}
}

func stringClass() *class {
	c := plainClass("storage.StringConverter", connect.TypeString,
		func(d connect.Data) ([]byte, error) { return appendJavaText([]byte{}, d.Schema, d.Value), nil },
		func(data []byte) (any, error) { return string(data), nil })
	c.Settings = append(c.Settings, connect.Setting{Name: "converter.encoding", Aliases: []string{"encoding"}, Default: "UTF-8",
		Choices: []string{"UTF-8", "UTF8"}, Doc: "The encoding of the text."})
	for _, prefix := range []string{"", "key.", "value."} {
		c.Settings = append(c.Settings, only(prefix+"serializer.encoding", "UTF-8"), only(prefix+"deserializer.encoding", "UTF-8"))
	}
	return c
}

func bytesClass() *class {
	encode := func(d connect.Data) ([]byte, error) {
		switch v := d.Value.(type) {
		case []byte:
			if v == nil {
				return []byte{}, nil
			}
			return v, nil
		case string:
			return []byte(v), nil
		}
		return nil, fmt.Errorf("only bytes and strings pass ByteArrayConverter, and this has the type %v: use JsonConverter", typeOf(d.Value))
	}
	return plainClass("converters.ByteArrayConverter", connect.TypeBytes, encode, func(data []byte) (any, error) { return data, nil })
}

func numberClasses() []*class {
	return []*class{numberClass[int16]("Short"), numberClass[int32]("Integer"), numberClass[int64]("Long"), numberClass[float32]("Float"),
		numberClass[float64]("Double"), numberClass[bool]("Boolean")}
}

// numberClass returns the converter of a type of fixed size, in big-endian order.
func numberClass[T any](name string) *class {
	var zero T
	t, size := typeOf(zero), binary.Size(zero)
	encode := func(d connect.Data) ([]byte, error) {
		if typeOf(d.Value) != t {
			return nil, fmt.Errorf("%sConverter takes the type %v, not %v: add the transform Cast", name, t, typeOf(d.Value))
		}
		return binary.Append(nil, binary.BigEndian, d.Value)
	}
	decode := func(data []byte) (any, error) {
		if len(data) != size {
			return nil, fmt.Errorf("%sConverter reads %d bytes, not %d", name, size, len(data))
		}
		var value T
		_, err := binary.Decode(data, binary.BigEndian, &value)
		return value, err
	}
	return plainClass("converters."+name+"Converter", t, encode, decode)
}

// appendJavaText writes as Java's toString does, such as Struct{id=1}, so that keys keep their
// partitions. Bytes, for which Java writes an address, stay as they are. The schema can be nil.
func appendJavaText(dst []byte, s *connect.Schema, value any) []byte {
	var keys, items *connect.Schema
	if s != nil {
		keys, items = s.Keys, s.Items
	}
	separator := ""
	switch v := value.(type) {
	case nil:
		return append(dst, "null"...)
	case string:
		return append(dst, v...)
	case int64:
		return strconv.AppendInt(dst, v, 10)
	case float32:
		return AppendJavaFloat(dst, float64(v), 32)
	case float64:
		return AppendJavaFloat(dst, v, 64)
	case []byte:
		if unscaled, scale, ok := Decimal(connect.Data{Schema: s, Value: value}); ok {
			return append(dst, DecimalText(unscaled, scale)...)
		}
		return append(dst, v...)
	case []any:
		dst = append(dst, '[')
		for _, item := range v {
			dst = appendJavaText(append(dst, separator...), items, item)
			separator = ", "
		}
		return append(dst, ']')
	case connect.Map:
		dst = append(dst, '{')
		for _, e := range v {
			dst = appendJavaText(append(appendJavaText(append(dst, separator...), keys, e.Key), '='), items, e.Value)
			separator = ", "
		}
		return append(dst, '}')
	case *connect.Struct:
		dst = append(dst, "Struct{"...)
		for i, f := range v.Schema.Fields {
			if v.Values[i] != nil {
				dst = appendJavaText(append(dst, separator+f.Name+"="...), f.Schema, v.Values[i])
				separator = ","
			}
		}
		return append(dst, '}')
	}
	return fmt.Append(dst, value)
}
