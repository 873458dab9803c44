// Package convert has the converters of Kafka Connect, and the JSON and the decimals that
// connectors share with them. It is no stable API.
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
