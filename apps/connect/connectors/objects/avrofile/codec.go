// Package avrofile writes Connect's records as Avro container files, and reads them back. It is no
// stable API.
package avrofile

import (
	"bytes"
	"compress/bzip2"
	"errors"
	"fmt"
	"io"

	"github.com/klauspost/compress/flate"
	"github.com/klauspost/compress/zstd"
	"github.com/twmb/avro/ocf"
)

const (
	magic     = "Obj\x01"
	syncBytes = 16
	schemaKey = "avro.schema"
	codecKey  = "avro.codec"
	// blockBytesMax bounds a block that is read, before and after it is unpacked.
	blockBytesMax = 64 << 20
)

// codec compresses blocks.
type codec interface {
	Compress(block []byte) ([]byte, error)
	DecompressBounded(block []byte, bytesMax int64) ([]byte, error)
	Close() error
}

func newCodec(name string) (codec, error) {
	switch name {
	case "", "null":
		return plain{}, nil
	case "bzip2":
		return bzip{}, nil
	case "deflate":
		return ocf.DeflateCodec(flate.DefaultCompression).(codec), nil
	case "snappy":
		return ocf.SnappyCodec().(codec), nil
	case "zstandard":
		return ocf.MustZstdCodec([]zstd.EOption{zstd.WithEncoderConcurrency(1)}, []zstd.DOption{zstd.WithDecoderConcurrency(1)}).(codec), nil
	}
	return nil, fmt.Errorf("the codec %.40q is not supported: write the file with deflate, snappy or zstandard", name)
}

type plain struct{}

func (plain) Compress(block []byte) ([]byte, error) { return block, nil }

func (plain) DecompressBounded(block []byte, _ int64) ([]byte, error) { return block, nil }

func (plain) Close() error { return nil }

// bzip can only read.
type bzip struct{ plain }

func (bzip) Compress([]byte) ([]byte, error) { return nil, errors.ErrUnsupported }

func (bzip) DecompressBounded(block []byte, bytesMax int64) ([]byte, error) {
	data, err := io.ReadAll(io.LimitReader(bzip2.NewReader(bytes.NewReader(block)), bytesMax+1))
	if int64(len(data)) > bytesMax {
		return nil, errBlock
	}
	return data, err
}
