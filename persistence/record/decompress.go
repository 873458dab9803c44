package record

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"
	"github.com/pierrec/lz4/v4"
)

const (
	// zstdWindow is the largest window whose decoder is kept. zstd's levels up to 19 need no larger
	// one.
	zstdWindow = 8 << 20
	// zstdWindowMax is the largest window that Java's decoder accepts, and so the largest that all
	// consumers can read.
	zstdWindowMax = 128 << 20
	// unaccountedBytes is how much memory a decoder may use without acquiring it.
	unaccountedBytes = 1 << 20
)

// decoders decompress one batch after another. Each codec's decoder is created at first use.
type decoders struct {
	source      bytes.Reader
	gzip        gzipReader
	lz4         lz4Reader
	zstd        *zstd.Decoder
	largeWindow bool // zstd has a window above zstdWindow
	snappy      snappyReader
	open        bool
	acquired    int64 // from decoderMemory
}

// decodeAll decompresses into room in one piece, which is faster, if the codec can do that and room
// is large enough. Its errors do not count: libraries have many errors for too little room.
func (d *decoders) decodeAll(c Codec, src, room []byte) ([]byte, bool) {
	if c != Zstd || len(src) > len(room) || d.initZstd() != nil {
		return nil, false
	}
	plain, err := d.zstd.DecodeAll(src, room[:0:len(room)])
	return plain, err == nil && len(plain) <= len(room)
}

func (d *decoders) initZstd() (err error) {
	if d.zstd == nil {
		d.zstd, err = zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderLowmem(true), zstd.WithDecodeAllCapLimit(true),
			zstd.WithDecoderMaxWindow(zstdWindowMax))
	}
	return err
}

// stream begins to decompress in pieces, up to most bytes in all. It waits until there is memory
// for that. close must follow.
func (d *decoders) stream(c Codec, src []byte, most int64) (io.Reader, error) {
	need := memoryNeeded(c, src)
	d.acquired = min(need, most)
	if d.acquired <= unaccountedBytes {
		d.acquired = 0
	}
	acquire(decoderMemory, d.acquired)
	d.open = true
	d.source.Reset(src)
	switch c {
	case Gzip:
		return &d.gzip, d.gzip.reset(&d.source)
	case Snappy:
		return &d.snappy, d.snappy.reset(src)
	case Lz4:
		return &d.lz4, d.lz4.reset(&d.source)
	case Zstd:
		return d.zstdStream(src, need)
	}
	return nil, fmt.Errorf("%w: %d", ErrCodec, c)
}

// memoryNeeded is how much memory the codec needs for a batch besides the stream's buffer,
// according to the batch.
func memoryNeeded(c Codec, src []byte) int64 {
	switch c {
	case Snappy:
		return snappyMemory(src)
	case Lz4:
		return 2 * lz4BlockSize(src)
	case Zstd:
		var h zstd.Header
		if h.Decode(src) != nil {
			return 0
		}
		if h.SingleSegment {
			return int64(min(h.FrameContentSize, zstdWindowMax))
		}
		return int64(min(h.WindowSize, zstdWindowMax))
	}
	return 0
}

// zstdStream decompresses with a window of so many bytes. If the window is large it first tries
// without one, since most batches are smaller than their window.
func (d *decoders) zstdStream(src []byte, window int64) (io.Reader, error) {
	if window > zstdWindow {
		if plain, ok := d.decodeAll(Zstd, src, make([]byte, zstdWindow)); ok {
			return bytes.NewReader(plain), nil
		}
		d.largeWindow = true
	}
	if err := d.initZstd(); err != nil {
		return nil, err
	}
	return d.zstd, d.zstd.ResetWithOptions(&d.source, zstd.WithDecoderMaxWindow(uint64(max(window, zstdWindow))))
}

// close releases the caller's memory, and decoders that are too large to be kept.
func (d *decoders) close() {
	if !d.open {
		return
	}
	d.open = false
	if d.largeWindow {
		d.zstd.Close()
		d.zstd = nil
		d.largeWindow = false
	}
	if d.zstd != nil {
		_ = d.zstd.ResetWithOptions(nil, zstd.WithDecoderMaxWindow(zstdWindowMax))
	}
	d.lz4.release()
	d.snappy = snappyReader{}
	d.source.Reset(nil)
	if d.acquired > 0 {
		decoderMemory.Release(d.acquired)
	}
}

// gzipReader reads gzip as Java does: one member after another. It ignores trailing bytes that are
// no member.
type gzipReader struct {
	source *bytes.Reader
	z      gzip.Reader
}

func (m *gzipReader) reset(source *bytes.Reader) error {
	m.source = source
	if err := m.z.Reset(source); err != nil {
		return asUnexpectedEOF(err)
	}
	m.z.Multistream(false)
	return nil
}

func (m *gzipReader) Read(p []byte) (int, error) {
	for {
		n, err := m.z.Read(p)
		if n > 0 || err != io.EOF {
			return n, err
		}
		if m.source.Len() == 0 || m.reset(m.source) != nil {
			return 0, io.EOF
		}
	}
}

// asUnexpectedEOF turns io.EOF in the middle of something into an error.
func asUnexpectedEOF(err error) error {
	if errors.Is(err, io.EOF) {
		return io.ErrUnexpectedEOF
	}
	return err
}

// lz4Magic begins every frame. The library also reads an older format, which no Kafka client does.
const lz4Magic = 0x184D2204

// Portable reports whether every client can decompress the batch. Java's client cannot read LZ4
// frames with blocks that depend on earlier ones, which some other libraries write.
func (b Batch) Portable() bool {
	const independent = 1 << 5
	records := b.Records()
	return b.Attributes().Codec() != Lz4 || len(records) > 4 && records[4]&independent != 0
}

// lz4BlockSize is the largest size of a frame's blocks: 64 KiB, 256 KiB, 1 MiB or 4 MiB.
func lz4BlockSize(frame []byte) int64 {
	if len(frame) < 6 {
		return 0
	}
	return 64 << 10 << (2 * (frame[5] >> 4 & 3))
}

// lz4Reader reads an LZ4 frame. It ignores trailing bytes that are no frame.
type lz4Reader struct {
	z       *lz4.Reader
	readAny bool // something was read
	done    bool // everything was read: z can be used again
}

func (f *lz4Reader) reset(source *bytes.Reader) error {
	var magic [4]byte
	if n, _ := source.ReadAt(magic[:], 0); n < len(magic) || binary.LittleEndian.Uint32(magic[:]) != lz4Magic {
		return lz4.ErrInvalidFrame
	}
	if f.z == nil {
		f.z = lz4.NewReader(nil)
	}
	f.z.Reset(source)
	f.readAny = false
	f.done = false
	return nil
}

func (f *lz4Reader) Read(p []byte) (int, error) {
	n, err := f.z.Read(p)
	f.readAny = f.readAny || n > 0
	if f.readAny && errors.Is(err, lz4.ErrInvalidFrame) {
		return n, io.EOF
	}
	f.done = err == io.EOF
	return n, err
}

// release releases the source. It drops a reader that has failed, which may be in any state.
func (f *lz4Reader) release() {
	if f.z != nil && f.done {
		f.z.Reset(nil)
		return
	}
	f.z = nil
}
