package record

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/snappy"
	"github.com/klauspost/compress/zstd"
	"github.com/pierrec/lz4/v4"
)

// The batches in testdata were sent by Java's producer and librdkafka: 60 records each.
func TestBatchesOfOtherLibrariesAreRead(t *testing.T) {
	files, _ := filepath.Glob("testdata/*.batch")
	if len(files) != 8 {
		t.Fatalf("%d files", len(files))
	}
	for _, file := range files {
		raw, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		b, refusal := CheckProduced(raw, 7)
		if refusal != nil {
			t.Fatalf("%s: %v", file, refusal)
		}
		if c, err := Inspect(b, StreamBufferBytes); err != nil || c.Count != 60 || c.NonSequential || c.HasNullKey || c.MaxTimestamp != b.MaxTimestamp() {
			t.Errorf("%s: %+v, %v", file, c, err)
		}
		n := 0
		for r, err := range All(b, plainMax) {
			if n++; err != nil || string(r.Key) != fmt.Sprintf("user-%d", n) || !bytes.Contains(r.Value, []byte("request served")) {
				t.Fatalf("%s: record %d is %q: %v", file, n, r.Key, err)
			}
		}
	}
}

// reframed returns a batch with the records of another, as another library has compressed them.
func reframed(of Batch, c Codec, frame []byte) Batch {
	b := append(slices.Clone(of[:HeaderSize]), frame...)
	binary.BigEndian.PutUint32(b[8:], uint32(len(b)-12))
	b[22] = byte(c)
	b.UpdateChecksum()
	return b
}

// pieces compresses bytes as a stream, with flushes in between.
func pieces(t *testing.T, src []byte, w interface {
	io.WriteCloser
	Flush() error
}) {
	t.Helper()
	for part := range slices.Chunk(src, len(src)/5+1) {
		if _, err := w.Write(part); err != nil {
			t.Fatal(err)
		}
		if err := w.Flush(); err != nil {
			t.Fatal(err)
		}
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
}

// Frames need not have the size of their content, and may come in several pieces. They only have to
// be decompressible, even to a hundred times their size.
func TestFramesOfStreamingEncodersAreRead(t *testing.T) {
	for _, records := range []int{10, 20_000} {
		build := NewBuilder(0)
		for i := range records {
			build.Add(int64(1000+i), []byte("key"), []byte(strings.Repeat("the same again ", 5)))
		}
		plain := built(build)
		half := len(plain.Records()) / 2
		var out bytes.Buffer
		frame := func(write func()) []byte {
			out.Reset()
			write()
			return bytes.Clone(out.Bytes())
		}
		zip := func(src []byte) []byte {
			return frame(func() { pieces(t, src, gzip.NewWriter(&out)) })
		}
		zstds := func(src []byte, o ...zstd.EOption) []byte {
			z, err := zstd.NewWriter(&out, o...)
			if err != nil {
				t.Fatal(err)
			}
			return frame(func() { pieces(t, src, z) })
		}
		lz4s := func(o ...lz4.Option) []byte {
			z := lz4.NewWriter(&out)
			if err := z.Apply(o...); err != nil {
				t.Fatal(err)
			}
			return frame(func() { pieces(t, plain.Records(), z) })
		}
		xerials := func(src []byte) []byte {
			z, err := Compress(Snappy, 0, nil, src)
			if err != nil {
				t.Fatal(err)
			}
			return z
		}
		all := plain.Records()
		for what, c := range map[string]struct {
			codec Codec
			frame []byte
		}{
			"gzip":                             {Gzip, zip(all)},
			"gzip of two members":              {Gzip, slices.Concat(zip(all[:half]), zip(all[half:]))},
			"gzip with something after it":     {Gzip, append(zip(all), "something"...)},
			"zstd":                             {Zstd, zstds(all)},
			"zstd with a checksum":             {Zstd, zstds(all, zstd.WithEncoderCRC(true))},
			"zstd with a large window":         {Zstd, zstds(all, zstd.WithWindowSize(64<<20))},
			"zstd of two frames":               {Zstd, slices.Concat(zstds(all[:half]), zstds(all[half:]))},
			"lz4":                              {Lz4, lz4s()},
			"lz4 with its size":                {Lz4, lz4s(lz4.SizeOption(uint64(len(all))), lz4.BlockSizeOption(lz4.Block256Kb))},
			"lz4 with checksums":               {Lz4, lz4s(lz4.BlockChecksumOption(true), lz4.ChecksumOption(true))},
			"lz4 with something after it":      {Lz4, append(lz4s(), "something"...)},
			"snappy in one block":              {Snappy, snappy.Encode(nil, all)},
			"snappy in Java's framing":         {Snappy, xerials(all)},
			"snappy in two of Java's streams":  {Snappy, slices.Concat(xerials(all[:half]), xerials(all[half:]))},
			"snappy that ends with no records": {Snappy, slices.Concat(xerials(all), xerials(nil))},
		} {
			b := reframed(plain, c.codec, c.frame)
			if got, err := Inspect(b, 1<<30); err != nil || int(got.Count) != records || got.Bytes != int64(len(all)) {
				t.Errorf("%s, %d records: %+v, %v", what, records, got, err)
			}
			if got, err := b.DecompressRecords(nil, len(all)); err != nil || !bytes.Equal(got, all) {
				t.Errorf("%s, %d records: %d bytes of %d, %v", what, records, len(got), len(all), err)
			}
			if !strings.Contains(what, "after") && !strings.Contains(what, "ends") {
				for _, cut := range []int{1, len(c.frame) / 3, len(c.frame) - len(c.frame)/10 - 1} {
					if got, err := Inspect(reframed(plain, c.codec, c.frame[:cut]), 1<<30); err == nil {
						t.Errorf("%s, %d records, cut to %d of %d bytes: %+v", what, records, cut, len(c.frame), got)
					}
				}
			}
		}
	}
}

// The sizes that a frame claims take no memory: neither that of its content nor those of its
// window, blocks or records.
func TestClaimedSizesTakeNoMemory(t *testing.T) {
	batch := records(nil)
	// window and content claim 128 MiB and 1 GiB in zstd, block 1 GiB in snappy, record a record of
	// as much, key and headers such a key and as many headers.
	window := []byte{0x28, 0xb5, 0x2f, 0xfd, 0x00, 0x88, 1, 0, 0}
	content := []byte{0x28, 0xb5, 0x2f, 0xfd, 0xe0, 0, 0, 0, 0x40, 0, 0, 0, 0, 1, 0, 0}
	block := binary.AppendUvarint(nil, 1<<30)
	record := binary.AppendVarint(nil, 1<<30)
	key := append(binary.AppendVarint([]byte{100, 0, 0, 0}, 1<<30), make([]byte, 100)...)
	headers := append(binary.AppendVarint([]byte{100, 0, 0, 0, 1, 1}, 1<<30), make([]byte, 99)...)
	for what, b := range map[string]Batch{
		"a window":  reframed(batch, Zstd, window),
		"a content": reframed(batch, Zstd, content),
		"a block":   reframed(batch, Snappy, append(block, "abc"...)),
		"a record":  reframed(batch, None, record),
		"a key":     reframed(batch, None, key),
		"headers":   reframed(batch, None, headers),
	} {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		_, err := Inspect(b, 1<<30)
		_, _ = b.DecompressRecords(nil, 1<<30)
		runtime.ReadMemStats(&after)
		if spent := after.TotalAlloc - before.TotalAlloc; err == nil || spent > 32<<20 {
			t.Errorf("%s: %d MiB were allocated, %v", what, spent>>20, err)
		}
	}
}

// A stream takes little memory, however large the decompressed batch is, even if it is a single
// record.
func TestStreamsAreSmall(t *testing.T) {
	const size = 64 << 20
	for c := Gzip; c <= Zstd; c++ {
		build := NewBuilder(0)
		build.Codec = c
		build.Add(1, []byte("k"), make([]byte, size))
		b := built(build)
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		got, err := Inspect(b, 1<<30)
		runtime.ReadMemStats(&after)
		if spent := after.TotalAlloc - before.TotalAlloc; err != nil || got.Bytes < size || spent > 16<<20 {
			t.Errorf("%s: %+v, %v, %d MiB were allocated", c, got, err, spent>>20)
		}
		if _, err := Inspect(b, size/2); !errors.Is(err, ErrTooLarge) {
			t.Errorf("%s beyond its bound: %v", c, err)
		}
	}
}

// A key stays valid while the value after it is decompressed. Compaction would otherwise take a
// record for one of another key.
func TestStreamKeysOutlastTheirValues(t *testing.T) {
	for _, codec := range []Codec{None, Gzip, Snappy, Lz4, Zstd} {
		for _, size := range []int{100, 50_000, 3 * StreamBufferBytes} {
			b, count := NewBuilder(0), 8*StreamBufferBytes/size
			b.Codec = codec
			for i := range count {
				b.Add(0, fmt.Append(nil, "key-", i), bytes.Repeat([]byte("v"), size))
			}
			batch, err := b.Build(nil)
			if err != nil {
				t.Fatal(err)
			}
			s, read := OpenStream(batch, 1<<30), 0
			s.KeepKeys = true
			for e := (Entry{}); s.Next(&e) && string(e.Key) == fmt.Sprint("key-", read); {
				read++
			}
			if read != count {
				t.Errorf("%s, values of %d bytes: key %d of %d is wrong (%v)", codec, size, read, count, s.Err())
			}
			s.Close()
		}
	}
}
