//go:build integration

package replay

import (
	"fmt"
	"strings"

	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/schema"
)

// Key is the key of all records.
type Key struct{ ID string }

// Value is the value of all records. At is the event time of an input that has it in its values.
type Value struct{ N, At int64 }

// closerPrefix begins the keys of closers. These are records after the end of the input, which move
// time on in every task. Every step passes them on with their key, and no result of theirs counts.
const closerPrefix = "end"

func (k Key) isCloser() bool { return strings.HasPrefix(k.ID, closerPrefix) }

var (
	keyFormats   = []string{"text", "JSON", "MessagePack", "Avro"}
	valueFormats = []string{"text", "JSON", "MessagePack", "Avro", "JSON Schema"}

	textKeys = sdk.Codec[Key]{
		Encode: func(k Key) ([]byte, error) { return []byte(k.ID), nil },
		Decode: func(b []byte) (Key, error) { return Key{string(b)}, nil },
	}
	textValues = sdk.Codec[Value]{
		Encode: func(v Value) ([]byte, error) { return fmt.Append(nil, v.N, v.At), nil },
		Decode: func(b []byte) (v Value, err error) {
			_, err = fmt.Sscan(string(b), &v.N, &v.At)
			return v, err
		},
	}
)

func codecOf[T any](format string, text sdk.Codec[T], registry *schema.Registry) sdk.Codec[T] {
	switch format {
	case "JSON":
		return sdk.JSON[T]()
	case "MessagePack":
		return sdk.MessagePack[T]()
	case "Avro":
		return schema.Avro[T](registry, schema.RecordNameStrategy())
	case "JSON Schema":
		return schema.JSON[T](registry, schema.Subject(fmt.Sprintf("json-%T", *new(T))))
	}
	return text
}
