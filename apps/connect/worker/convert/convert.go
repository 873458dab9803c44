// Package convert has the converters of Kafka Connect, and the JSON and the decimals that
// connectors share with them. It is no stable API.
//
// # Registry formats
//
// Avro, Protobuf and JSON Schema preserve the names, versions, parameters and defaults of schemas,
// so sinks still recognize change events and their types. The schema ID is written at the start of
// the data, and is read from there or from a header.
//
// # Protobuf
//
// Metadata that Protobuf cannot express goes into the options confluent.field_meta and
// confluent.message_meta, as params that begin with "connect.". Repeated fields cannot hold null,
// so a nullable array or map gets a second field, NAME_nulls. It lists the positions of null items,
// or -1 if the whole value is null. Other readers see only the non-null items.
//
// # JSON Schema
//
// Properties are optional unless "required", and one that the schema lacks is a loss. Connect's
// schemas cannot express recursion, unions of several types, allOf, free-form objects or references
// to other subjects. Such records are read whole, as plain JSON.
package convert

import "github.com/troupe-broker/troupe/sdk/connect"

type class = connect.Class[connect.Converter]

// Classes returns all converters. The first is the default.
func Classes() []*connect.Class[connect.Converter] {
	all := append([]*class{jsonClass(), stringClass(), bytesClass(), avroClass(), protobufClass(), jsonSchemaClass()}, numberClasses()...)
	return append(all, binaryClass(all))
}

// cache is a map that starts anew when its entries would weigh more than cacheBytesMax.
type cache[K comparable, V any] struct {
	entries map[K]V
	bytes   int
}

const (
	cacheBytesMax = 32 << 20
	// bufferBytesMax is the size of the largest buffer that a converter keeps between records.
	bufferBytesMax = 1 << 20
)

func (c *cache[K, V]) put(key K, value V, bytes int) {
	const entryBytes = 256
	if c.entries == nil || c.bytes+bytes > cacheBytesMax {
		*c = cache[K, V]{entries: map[K]V{}}
	}
	c.entries[key] = value
	c.bytes += bytes + entryBytes
}
