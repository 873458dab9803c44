package columnar

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/andybalholm/brotli"
	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/snappy"
	"github.com/klauspost/compress/zstd"
	"github.com/parquet-go/parquet-go/format"
	"github.com/pierrec/lz4/v4"
)

var errPageSize = errors.New("a page is damaged, or unpacks to more than it declares")

// unpacker checks the real sizes of pages with bounded memory.
type unpacker struct {
	gzip gzip.Reader
	zstd *zstd.Decoder
	out  []byte
}

func (u *unpacker) close() {
	if u.zstd != nil {
		u.zstd.Close()
	}
}

// check returns an error unless a page unpacks to at most size bytes.
func (u *unpacker) check(codec format.CompressionCodec, packed []byte, size int) error {
	if len(packed) == 0 || codec == format.Uncompressed {
		return nil
	}
	var fits bool
	switch codec {
	case format.Snappy: // its decoder obeys the length at the start
		length, n := binary.Uvarint(packed)
		fits = n > 0 && length <= uint64(size)
	case format.Gzip:
		fits = u.gzip.Reset(bytes.NewReader(packed)) == nil && endsWithin(&u.gzip, size)
	case format.Brotli:
		fits = endsWithin(brotli.NewReader(bytes.NewReader(packed)), size)
	default:
		_, err := u.unpack(codec, packed, u.room(size))
		return err
	}
	if !fits {
		return errPageSize
	}
	return nil
}

// unpack writes a page into out, and returns its size.
func (u *unpacker) unpack(codec format.CompressionCodec, packed, out []byte) (n int, err error) {
	switch codec {
	case format.Uncompressed:
		copy(out, packed)
		n = len(packed)
	case format.Snappy:
		n, err = snappy.DecodedLen(packed)
		if err == nil && n <= len(out) {
			_, err = snappy.Decode(out, packed)
		}
	case format.Gzip:
		err = u.gzip.Reset(bytes.NewReader(packed))
		if err == nil {
			n, err = readWhole(&u.gzip, out)
		}
	case format.Brotli:
		n, err = readWhole(brotli.NewReader(bytes.NewReader(packed)), out)
	case format.Lz4Raw:
		n, err = lz4.UncompressBlock(packed, out)
	case format.Zstd:
		if u.zstd == nil {
			// The options are valid.
			u.zstd, _ = zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecodeAllCapLimit(true))
		}
		var page []byte
		page, err = u.zstd.DecodeAll(packed, slices.Clip(out)[:0])
		copy(out, page)
		n = len(page)
	default:
		return 0, fmt.Errorf("the codec %s is not supported: write the file with snappy, zstd or gzip", codec)
	}
	if err != nil || n > len(out) {
		return 0, errPageSize
	}
	return n, nil
}

// readWhole reads a stream that has exactly the length of out.
func readWhole(in io.Reader, out []byte) (int, error) {
	if _, err := io.ReadFull(in, out); err != nil || !endsWithin(in, 0) {
		return 0, errPageSize
	}
	return len(out), nil
}

// room returns a buffer that has no capacity beyond its size.
func (u *unpacker) room(size int) []byte {
	u.out = slices.Grow(u.out[:0], size)
	return u.out[:size:size]
}

func endsWithin(in io.Reader, size int) bool {
	_, err := io.CopyN(io.Discard, in, int64(size)+1)
	return err == io.EOF
}
