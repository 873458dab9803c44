package record

import (
	"fmt"
	"io"
	"slices"
	"sync"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/snappy"
	"github.com/klauspost/compress/zstd"
	"github.com/pierrec/lz4/v4"
)

// Compress appends the compressed src to dst. The level is that of Kafka's compression.*.level. A
// level that the codec does not have becomes its default or its nearest; snappy has none. Snappy
// gets Java's framing, without which Java clients cannot read it.
func Compress(c Codec, level int, dst, src []byte) ([]byte, error) {
	if c == None {
		return append(dst, src...), nil
	}
	out := &limitedBuffer{bytes: dst, limit: noLimit}
	z, err := compressor(c, level, out)
	if err != nil {
		return nil, err
	}
	if _, err := z.Write(src); err != nil {
		return nil, err
	}
	err = z.Close()
	return out.bytes, err
}

// limitedBuffer is a buffer that grows up to a limit.
type limitedBuffer struct {
	bytes []byte
	limit int
}

const noLimit = 1<<63 - 1

func (o *limitedBuffer) Write(p []byte) (int, error) {
	if len(p) > o.limit-len(o.bytes) {
		return 0, ErrTooLarge
	}
	o.bytes = append(o.bytes, p...)
	return len(p), nil
}

// encoder is an encoder of one codec at one level.
type encoder interface {
	io.WriteCloser
	Reset(w io.Writer)
}

// pooledEncoder returns an encoder to its pool when it is closed, even after an error.
type pooledEncoder struct {
	encoder
	pool *sync.Pool
}

func (l pooledEncoder) Close() error {
	err := l.encoder.Close()
	l.Reset(nil) // do not keep the caller's memory
	l.pool.Put(l.encoder)
	return err
}

// The pools fill on first use, and the garbage collector empties them: an idle broker holds no
// memory for codecs.
var (
	gzips   [10]sync.Pool // by level: 0 the default, 1 to 9
	lz4s    [10]sync.Pool // by level: 0 fast, 1 to 9 high
	zstds   [5]sync.Pool  // by zstd.EncoderLevel
	snappys sync.Pool
)

// compressor returns a writer that compresses into w. Its Close finishes the output.
func compressor(c Codec, level int, w io.Writer) (io.WriteCloser, error) {
	pool, build := encoderPool(c, level)
	if build == nil {
		return nil, fmt.Errorf("%w: %d", ErrCodec, c)
	}
	e, _ := pool.Get().(encoder)
	if e == nil {
		var err error
		e, err = build()
		if err != nil {
			return nil, err
		}
	}
	e.Reset(w)
	return pooledEncoder{e, pool}, nil
}

// encoderPool returns the pool for a codec and level, and a function that creates an encoder.
func encoderPool(c Codec, level int) (*sync.Pool, func() (encoder, error)) {
	switch c {
	case Gzip:
		n := level
		if level < gzip.BestSpeed || level > gzip.BestCompression {
			n, level = 0, gzip.DefaultCompression
		}
		return &gzips[n], func() (encoder, error) { return gzip.NewWriterLevel(nil, level) }
	case Snappy:
		return &snappys, func() (encoder, error) { return &xerialWriter{}, nil }
	case Lz4: // Kafka's default level, 9, is the fast compressor; all others are the high one
		n := min(level, 9)
		if level < 1 || level == 9 {
			n = 0
		}
		return &lz4s[n], func() (encoder, error) { return newLz4(n) }
	case Zstd: // above SpeedBestCompression, an encoder takes 100 MB
		if level == DefaultLevel {
			level = 3
		}
		l := min(zstd.EncoderLevelFromZstd(level), zstd.SpeedBestCompression)
		return &zstds[l], func() (encoder, error) { return newZstdEncoder(l) }
	}
	return nil, nil
}

// newLz4 returns a writer with blocks of 64 KiB, like Java's.
func newLz4(n int) (encoder, error) {
	level := lz4.Fast
	if n > 0 {
		level = lz4.CompressionLevel(1 << (8 + n)) // lz4.Level1 is 1<<9
	}
	z := lz4.NewWriter(nil)
	return z, z.Apply(lz4.BlockSizeOption(lz4.Block64Kb), lz4.ChecksumOption(false), lz4.CompressionLevelOption(level))
}

// newZstdEncoder returns an encoder with a window of 1 MiB, which is about a batch and needs little
// memory. It writes no checksum, since the batch has one.
func newZstdEncoder(l zstd.EncoderLevel) (encoder, error) {
	return zstd.NewWriter(nil, zstd.WithEncoderLevel(l), zstd.WithEncoderConcurrency(1), zstd.WithLowerEncoderMem(true),
		zstd.WithWindowSize(1<<20), zstd.WithEncoderCRC(false))
}

// xerialWriter writes snappy in Java's framing.
type xerialWriter struct {
	w             io.Writer
	headerWritten bool
	pending       []byte // less than a block
	block         []byte
}

// Reset begins another stream.
func (x *xerialWriter) Reset(w io.Writer) {
	x.w = w
	x.headerWritten = false
	x.pending = x.pending[:0]
}

func (x *xerialWriter) Write(p []byte) (int, error) {
	n := len(p)
	for len(x.pending)+len(p) >= xerialBlock {
		room := xerialBlock - len(x.pending)
		x.pending = append(x.pending, p[:room]...)
		p = p[room:]
		if err := x.flush(); err != nil {
			return 0, err
		}
	}
	x.pending = append(x.pending, p...)
	return n, nil
}

// Close writes the rest.
func (x *xerialWriter) Close() error {
	if len(x.pending) == 0 && x.headerWritten {
		return nil
	}
	return x.flush()
}

func (x *xerialWriter) flush() error {
	head := x.block[:0]
	if !x.headerWritten {
		head = append(head, xerialHeader...)
		x.headerWritten = true
	}
	if len(x.pending) > 0 {
		at, most := len(head)+4, snappy.MaxEncodedLen(len(x.pending))
		head = slices.Grow(head, 4+most)
		// The buffer is long enough, so Encode writes in place.
		size := len(snappy.Encode(head[at:at+most], x.pending))
		head = append(head, byte(size>>24), byte(size>>16), byte(size>>8), byte(size))[:at+size]
	}
	x.block = head
	x.pending = x.pending[:0]
	_, err := x.w.Write(head)
	return err
}
