package sdk

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"encoding/json/jsontext"
	jsonv2 "encoding/json/v2"
	"fmt"
	"math"

	"github.com/vmihailenco/msgpack/v5"
	"google.golang.org/protobuf/proto"
)

// Codec converts between the values of a topic and their bytes. Any two functions make a codec.
// Package schema has codecs for a schema registry.
//
// An error of Decode means that the record is at fault, unless it is marked with RetryAfter or
// Stop. Groups, tables, Read and streams then wait and decode the record again, or end.
type Codec[V any] struct {
	Encode func(V) ([]byte, error)
	Decode func([]byte) (V, error)
}

// JSON encodes values with encoding/json.
func JSON[V any]() Codec[V] { return marshalling[V](marshalJSON, json.Unmarshal) }

// marshalJSON writes \ufffd for a byte that is not UTF-8, where json.Marshal writes the character
// itself. A key's bytes must not change between releases: otherwise a key that was cut within a
// character would move to another partition, and lose its row in a stream's store.
func marshalJSON(value any) ([]byte, error) {
	encoded, err := json.Marshal(value)
	if err != nil || !bytes.Contains(encoded, []byte("\ufffd")) {
		return encoded, err
	}
	if _, err := jsonv2.Marshal(value, json.DefaultOptionsV1(), jsontext.AllowInvalidUTF8(false)); err == nil {
		return encoded, nil
	}
	return bytes.ReplaceAll(encoded, []byte("\ufffd"), []byte(`\ufffd`)), nil
}

// MessagePack encodes values as MessagePack.
func MessagePack[V any]() Codec[V] { return marshalling[V](msgpack.Marshal, msgpack.Unmarshal) }

func marshalling[V any](marshal func(any) ([]byte, error), unmarshal func([]byte, any) error) Codec[V] {
	return Codec[V]{
		Encode: func(v V) ([]byte, error) { return marshal(v) },
		Decode: func(b []byte) (v V, err error) {
			err = unmarshal(b, &v)
			return v, err
		},
	}
}

// Protobuf encodes messages as Protocol Buffers. V is a pointer to a generated type.
func Protobuf[V proto.Message]() Codec[V] {
	return Codec[V]{
		Encode: func(v V) ([]byte, error) { return proto.Marshal(v) },
		Decode: func(b []byte) (V, error) {
			var none V
			v := none.ProtoReflect().New().Interface().(V)
			return v, proto.Unmarshal(b, v)
		},
	}
}

// Bytes passes bytes through. They are not copied: do not change a value until it is written.
func Bytes() Codec[[]byte] {
	same := func(b []byte) ([]byte, error) { return b, nil }
	return Codec[[]byte]{Encode: same, Decode: same}
}

// String stores text as it is.
func String() Codec[string] {
	return Codec[string]{
		Encode: func(s string) ([]byte, error) { return []byte(s), nil },
		Decode: func(b []byte) (string, error) { return string(b), nil },
	}
}

// Long stores a number as Java's LongSerializer does: in 8 bytes, big-endian.
func Long() Codec[int64] { return bigEndian[int64]("Long") }

// Integer stores a number as Java's IntegerSerializer does: in 4 bytes, big-endian.
func Integer() Codec[int32] { return bigEndian[int32]("Integer") }

// Double stores a number as Java's DoubleSerializer does: in the 8 bytes of IEEE 754, big-endian.
func Double() Codec[float64] {
	codec := bigEndian[float64]("Double")
	encode := codec.Encode
	codec.Encode = func(v float64) ([]byte, error) {
		if math.IsNaN(v) { // Java writes all NaNs alike
			v = math.Float64frombits(0x7ff8 << 48)
		}
		return encode(v)
	}
	return codec
}

// bigEndian returns the codec of the Java type with a name.
func bigEndian[V int32 | int64 | float64](name string) Codec[V] {
	size := binary.Size(V(0))
	return Codec[V]{
		Encode: func(v V) ([]byte, error) { return binary.Append(nil, binary.BigEndian, v) },
		Decode: func(b []byte) (v V, err error) {
			if len(b) != size {
				return 0, fmt.Errorf("a Java %s has %d bytes, and %.24q has %d: use the codec that has written it", name, size, b, len(b))
			}
			_, err = binary.Decode(b, binary.BigEndian, &v)
			return v, err
		},
	}
}
