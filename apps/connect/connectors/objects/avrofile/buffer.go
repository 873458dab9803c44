package avrofile

import (
	"crypto/sha256"
	"encoding/binary"
	"reflect"
	"slices"

	"github.com/troupe-broker/troupe/apps/connect/worker/convert"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// Buffer collects records of one schema, or without any.
type Buffer struct {
	Schema *connect.Schema
	// Codec is null, deflate, snappy or zstandard.
	Codec string
	// HasMetadata keeps the properties of Kafka Connect in the file's schema.
	HasMetadata bool

	avro *convert.AvroCodec
	data []byte
	// starts has the place of each record in data.
	starts []int32
}

// Fits reports whether a record has the schema.
func (b *Buffer) Fits(d connect.Data) bool {
	if b.Schema != d.Schema && reflect.DeepEqual(b.Schema, d.Schema) {
		b.Schema = d.Schema
	}
	return b.Schema == d.Schema
}

// Add adds a record that fits.
func (b *Buffer) Add(d connect.Data) error {
	if b.avro == nil {
		avro, err := convert.NewAvroCodec(b.Schema, b.HasMetadata)
		if err != nil {
			return err
		}
		b.avro = avro
	}
	data, err := b.avro.Append(b.data, d.Value)
	if err == nil {
		b.starts = append(b.starts, int32(len(b.data)))
		b.data = data
	}
	return err
}

// Undo removes the record that was just added.
func (b *Buffer) Undo() {
	last := len(b.starts) - 1
	b.data = b.data[:b.starts[last]]
	b.starts = b.starts[:last]
}

// Size returns the bytes in memory.
func (b *Buffer) Size() int {
	const compiledFactor = 16
	if b.avro == nil {
		return 0
	}
	return len(b.data) + 4*len(b.starts) + compiledFactor*len(b.avro.Text)
}

// Encode returns the file. The same records always give the same bytes.
func (b *Buffer) Encode() ([]byte, error) {
	const blockBytes = 64000
	c, err := newCodec(b.Codec)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	sum := sha256.Sum256(b.data)
	out := binary.AppendVarint([]byte(magic), 2)
	for _, item := range [...]string{schemaKey, b.avro.Text, codecKey, b.Codec} {
		out = appendBytes(out, []byte(item))
	}
	out = append(append(out, 0), sum[:syncBytes]...)
	for starts := append(slices.Clip(b.starts), int32(len(b.data))); len(starts) > 1; {
		count, _ := slices.BinarySearch(starts[:min(len(starts)-1, emptyRecordsMax)], starts[0]+blockBytes)
		block, err := c.Compress(b.data[starts[0]:starts[count]])
		if err != nil {
			return nil, err
		}
		out = append(appendBytes(binary.AppendVarint(out, int64(count)), block), sum[:syncBytes]...)
		starts = starts[count:]
	}
	return out, nil
}

func appendBytes(dst, data []byte) []byte {
	return append(binary.AppendVarint(dst, int64(len(data))), data...)
}
