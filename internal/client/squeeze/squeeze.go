// Package squeeze writes records that fit their topic only when they are compressed.
//
// A broker applies max.message.bytes after compression, and franz-go applies its limit before. So
// such a record needs a client without that limit, and a batch of its own.
package squeeze

import (
	"bytes"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/link"
)

const (
	// batchOverhead and headerOverhead bound the framing of a batch with one record, and of a header.
	batchOverhead, headerOverhead = 128, 10
	batchHeaderBytes              = 61
	recordFramingBytes            = 20
	requestBytesMax               = 1 << 30
)

// SizeOf returns at least the size of an uncompressed batch that has only this record.
func SizeOf(r *kgo.Record) int { return batchOverhead + link.BytesOf(r, headerOverhead) }

// Unlimited returns the options of a client that leaves the size of batches to the broker.
func Unlimited() []kgo.Opt {
	return []kgo.Opt{kgo.ProducerBatchMaxBytes(requestBytesMax), kgo.BrokerMaxWriteBytes(requestBytesMax),
		kgo.MaxBufferedBytes(0)}
}

// Compressor makes batches fit a topic. It tries its usual codec, then gzip, which every client
// reads, and then zstd. The last two use their best level, as the first producer may have done.
type Compressor struct {
	// BatchBytes is the topic's limit.
	BatchBytes int
	// Usual is nil to leave a batch that fits uncompressed.
	Usual kgo.Compressor
}

// Compress implements kgo.Compressor.
func (c Compressor) Compress(dst *bytes.Buffer, src []byte, flags ...kgo.CompressFlag) (
	[]byte, kgo.CompressionCodecType) {
	best, bestType := src, kgo.CodecNone
	try := func(compressor kgo.Compressor, dst *bytes.Buffer) {
		if out, outType := compressor.Compress(dst, src, flags...); out != nil && len(out) < len(best) {
			best, bestType = out, outType
		}
	}
	if c.Usual != nil {
		try(c.Usual, dst)
	}
	for _, codec := range []kgo.CompressionCodec{
		kgo.GzipCompression().WithLevel(9), kgo.ZstdCompression().WithLevel(4),
	} {
		if len(best) <= c.BatchBytes-batchHeaderBytes {
			break
		}
		if compressor, err := kgo.DefaultCompressor(codec); err == nil {
			try(compressor, new(bytes.Buffer))
		}
	}
	return best, bestType
}

// MayFit predicts whether a record fits a limit once it is compressed. It allows for the framing,
// so it can refuse a record within a few bytes of the limit.
func (c Compressor) MayFit(r *kgo.Record, batchBytes int) bool {
	content := append(bytes.Clone(r.Key), r.Value...)
	for _, h := range r.Headers {
		content = append(append(content, h.Key...), h.Value...)
	}
	packed, _ := c.Compress(new(bytes.Buffer), content)
	return recordFramingBytes+batchHeaderBytes+headerOverhead*len(r.Headers)+len(packed) <= batchBytes
}
