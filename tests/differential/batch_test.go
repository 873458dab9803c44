//go:build integration

package differential

import (
	"bytes"
	"compress/gzip"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/klauspost/compress/snappy"
	"github.com/klauspost/compress/zstd"
	"github.com/pierrec/lz4/v4"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// now is the time at which the test began, in milliseconds.
var now = time.Now().UnixMilli()

// stored is a record as a broker stores it. Times are in milliseconds; -1 means no time.
type stored struct {
	offset, time int64
	key, value   []byte
	headers      []kmsg.Header
	how          string // how it was sent, for error messages
}

func (s stored) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "offset %d time %d key %s value %s", s.offset, s.time, shown(s.key), shown(s.value))
	for _, h := range s.headers {
		fmt.Fprintf(&b, " %q=%s", h.Key, shown(h.Value))
	}
	return b.String()
}

// shown formats a key or value such that null differs from empty, and long values from each other.
func shown(b []byte) string {
	switch {
	case b == nil:
		return "null"
	case len(b) > 40:
		return fmt.Sprintf("%q... (%d bytes, hash %x)", b[:20], len(b), hash(b))
	}
	return fmt.Sprintf("%q", b)
}

// hash returns the FNV-1a hash of b.
func hash(b []byte) uint64 {
	h := uint64(14695981039346656037)
	for _, c := range b {
		h = (h ^ uint64(c)) * 1099511628211
	}
	return h
}

// randomRecords returns mostly a few records, sometimes many small ones, and sometimes large
// values.
func randomRecords(r *rand.Rand) []stored {
	n := 1 + r.IntN(5)
	if r.IntN(10) == 0 {
		n = 1 + r.IntN(2000)
	}
	records := make([]stored, n)
	for i := range records {
		s := &records[i]
		s.time = now - r.Int64N(100_000)
		s.key = field(r, 20)
		s.value = field(r, 100)
		if n < 10 && r.IntN(10) == 0 {
			s.value = field(r, 300_000)
		}
		for range r.IntN(4) / 2 * r.IntN(3) {
			s.headers = append(s.headers, kmsg.Header{Key: string(printable(r, r.IntN(10))), Value: field(r, 30)})
		}
	}
	return records
}

// field returns null, an empty value, text that compresses well, or random bytes that do not.
func field(r *rand.Rand, most int) []byte {
	switch r.IntN(8) {
	case 0:
		return nil
	case 1:
		return []byte{}
	case 2:
		b := make([]byte, r.IntN(most))
		for i := range b {
			b[i] = byte(r.Uint32())
		}
		return b
	}
	return bytes.Repeat(printable(r, 1+r.IntN(10)), 1+r.IntN(most/10))
}

// printable returns n random letters.
func printable(r *rand.Rand, n int) []byte {
	b := make([]byte, n)
	for i := range b {
		b[i] = byte('a' + r.IntN(26))
	}
	return b
}

// batch encodes records as a batch of format 2, with the changes of this kind.
func (k *kind) batch(r *rand.Rand, codec int8, records []stored) []byte {
	b := kmsg.RecordBatch{PartitionLeaderEpoch: -1, Magic: 2, Attributes: int16(codec), LastOffsetDelta: int32(len(records) - 1), FirstTimestamp: records[0].time,
		ProducerID: -1, ProducerEpoch: -1, FirstSequence: -1, NumRecords: int32(len(records))}
	var plain []byte
	for i, s := range records {
		b.MaxTimestamp = max(b.MaxTimestamp, s.time)
		one := kmsg.Record{TimestampDelta64: s.time - b.FirstTimestamp, OffsetDelta: int32(i), Key: s.key, Value: s.value, Headers: s.headers}
		// AppendTo also writes the length, which is 0 here and takes one byte.
		one.Length = int32(len(one.AppendTo(nil)) - 1)
		plain = one.AppendTo(plain)
	}
	if k.spoil != nil {
		plain = k.spoil(r, &b, plain)
	}
	b.Records = compress(r, codec, plain)
	out := b.AppendTo(nil)
	binary.BigEndian.PutUint32(out[8:], uint32(len(out)-12))
	seal(out)
	if k.damage != nil {
		out = k.damage(r, out)
	}
	return out
}

// compress compresses as the clients' libraries do, with random options: frames with and without
// sizes and checksums, in one piece or in several.
func compress(r *rand.Rand, codec int8, plain []byte) []byte {
	var out bytes.Buffer
	switch codec {
	case 0:
		return plain
	case 1:
		half := len(plain) / (1 + r.IntN(2))
		for _, part := range [][]byte{plain[:half], plain[half:]} {
			z, _ := gzip.NewWriterLevel(&out, 1+r.IntN(9))
			z.Comment = string(printable(r, r.IntN(3)))
			must(z.Write(part))
			check(z.Close())
		}
	case 2:
		if r.IntN(2) == 0 {
			return snappy.Encode(nil, plain)
		}
		out.WriteString("\x82SNAPPY\x00\x00\x00\x00\x01\x00\x00\x00\x01")
		for size := 1 + r.IntN(64<<10); len(plain) > 0; plain = plain[min(size, len(plain)):] {
			block := snappy.Encode(nil, plain[:min(size, len(plain))])
			out.Write(binary.BigEndian.AppendUint32(nil, uint32(len(block))))
			out.Write(block)
		}
	case 3:
		z := lz4.NewWriter(&out)
		check(z.Apply(lz4.BlockSizeOption([]lz4.BlockSize{lz4.Block64Kb, lz4.Block256Kb, lz4.Block1Mb, lz4.Block4Mb}[r.IntN(4)]), lz4.ChecksumOption(r.IntN(2) == 0),
			lz4.BlockChecksumOption(r.IntN(2) == 0)))
		must(z.Write(plain))
		check(z.Close())
	case 4:
		z, err := zstd.NewWriter(&out, zstd.WithEncoderConcurrency(1), zstd.WithEncoderCRC(r.IntN(2) == 0), zstd.WithEncoderLevel(zstd.EncoderLevel(1+r.IntN(4))))
		check(err)
		if r.IntN(3) == 0 { // a frame with the content's size
			return z.EncodeAll(plain, nil)
		}
		for part := range slices.Chunk(plain, 1+r.IntN(50_000)) {
			must(z.Write(part))
		}
		check(z.Close())
	}
	return out.Bytes()
}

// must panics if a write fails.
func must(_ int, err error) { check(err) }

// check panics on an error. The encoders write to memory and cannot fail.
func check(err error) {
	if err != nil {
		panic(err)
	}
}
