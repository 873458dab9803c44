package sdk

import (
	"bytes"
	"context"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
)

// isLarge reports whether franz-go may refuse a record that its topic takes: it applies the limit
// before compression, and with a margin. Such a record gets a transaction of its own.
func (r *redrive) isLarge(record *kgo.Record) bool {
	const batchOverhead, headerOverhead = 128, 10
	if record == nil {
		return false
	}
	size := batchOverhead + len(record.Key) + len(record.Value)
	for _, h := range record.Headers {
		size += headerOverhead + len(h.Key) + len(h.Value)
	}
	return size > int(r.batchLimit(record.Topic))
}

// openPool sets the producer. That for large records leaves their limit to the broker.
func (r *redrive) openPool() {
	const requestBytesMax = 1 << 30
	versions := kversion.Stable()
	// Later versions depend on features of the cluster.
	versions.SetMaxKeyVersion(int16(kmsg.TxnOffsetCommit), 3)
	versions.SetMaxKeyVersion(int16(kmsg.EndTxn), 4)
	options := []kgo.Opt{kgo.MaxVersions(versions), kgo.ProducerBatchMaxBytesFn(r.batchLimit),
		kgo.BrokerMaxWriteBytes(requestBytesMax), kgo.MaxBufferedBytes(0),
		kgo.WithLogger(nil)} // franz-go would log the abort after a refusal as a fatal error
	if r.squeezer != (squeezer{}) {
		options = append(options, kgo.ProducerBatchMaxBytes(requestBytesMax), kgo.WithCompressor(r.squeezer))
	}
	r.pool = newTxnPool(r.client, r.name(), options...)
}

// suitPool replaces the producer unless it suits a record.
func (r *redrive) suitPool(ctx context.Context, record *kgo.Record) error {
	var wanted squeezer
	if r.isLarge(record) {
		const batchHeaderBytes = 61
		wanted.room = max(int(r.batchLimit(record.Topic))-batchHeaderBytes, 1)
	}
	if wanted == r.squeezer {
		return nil
	}
	r.squeezer = wanted
	r.pool.close()
	r.openPool()
	return r.client.persist(ctx, r.fencePredecessor)
}

// squeezer compresses with gzip, which every client reads, or with zstd if the records then need
// more than room bytes. Both use their best level, as the first producer may have done.
type squeezer struct{ room int }

// Compress implements kgo.Compressor.
func (s squeezer) Compress(_ *bytes.Buffer, src []byte, flags ...kgo.CompressFlag) ([]byte, kgo.CompressionCodecType) {
	best, bestType := src, kgo.CodecNone
	for _, codec := range []kgo.CompressionCodec{
		kgo.GzipCompression().WithLevel(9), kgo.ZstdCompression().WithLevel(4),
	} {
		compressor, err := kgo.DefaultCompressor(codec)
		if err != nil || len(best) <= s.room {
			break
		}
		if out, outType := compressor.Compress(new(bytes.Buffer), src, flags...); out != nil && len(out) < len(best) {
			best = out
			bestType = outType
		}
	}
	return best, bestType
}
