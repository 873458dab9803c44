// Package salvage writes the records of segments, or of files that a replica has set aside, to a
// topic.
package salvage

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/apps/segment"
	"github.com/troupe-broker/troupe/internal/client/manifest"
	"github.com/troupe-broker/troupe/persistence/record"
)

// recordOverheadMax bounds the bytes of a record besides its key, value and headers.
const recordOverheadMax = 36

// batchBytesMax bounds a batch of several records.
const batchBytesMax = 1 << 20

// Target is the topic that gets the records.
type Target struct {
	Topic string
	// Partition is -1 if the client chooses it.
	Partition int32
	// BatchBytes is the size of the largest batch that the topic takes, after compression.
	BatchBytes  int64
	IsCompacted bool
	// Expires reports whether a timestamp is older than the topic's retention.
	Expires func(millis int64) bool
	// Patience is the longest wait for a broker's progress.
	Patience time.Duration
}

// Writer writes salvaged records in order, one batch at a time, so that no record is written
// after a batch that is refused. It cuts the batches itself: the client would measure them before
// compression, and refuse a record that fits only compressed. Such a record is a batch of its own.
type Writer struct {
	client *kgo.Client
	dial   manifest.Client
	target Target

	batch      []salvagedRecord
	batchBytes int          // at least the size of the records in batch
	written    atomic.Int64 // acknowledged records
}

// NewWriter connects a client with the options of a producer. The caller closes [Writer.Client].
func NewWriter(dial manifest.Client, producer []kgo.Opt, target Target) (*Writer, error) {
	// The client's limits apply before compression.
	client, err := dial(append(producer, kgo.WithCompressor(fittingCompressor{int(target.BatchBytes)}),
		kgo.ProducerBatchMaxBytes(segment.DecompressedBytesMax),
		kgo.BrokerMaxWriteBytes(segment.DecompressedBytesMax))...)
	if err != nil {
		return nil, err
	}
	return &Writer{client: client, dial: dial, target: target}, nil
}

// Client returns the client that writes.
func (w *Writer) Client() *kgo.Client { return w.client }

// Written counts the acknowledged records.
func (w *Writer) Written() int64 { return w.written.Load() }

type salvagedRecord struct {
	*kgo.Record
	from segment.Position
}

// WriteAll stops at the first batch that is refused, or not acknowledged in time.
func (w *Writer) WriteAll(ctx context.Context, source *segment.Salvage) error {
	room := int(min(w.target.BatchBytes, batchBytesMax)) - record.HeaderSize
	err := source.Each(func(r *record.Record, from segment.Position) error {
		size := recordOverheadMax + len(r.Key) + len(r.Value) + len(r.Headers.Raw())
		if w.batchBytes+size > room {
			if err := w.flush(ctx); err != nil {
				return err
			}
		}
		w.batch = append(w.batch, salvagedRecord{clientRecord(r, w.target.Partition), from})
		w.batchBytes += size
		return nil
	})
	// The records before an unreadable batch are written too.
	return errors.Join(err, w.flush(ctx))
}

// flush writes the batch and waits for the result. The batch is empty afterwards.
func (w *Writer) flush(ctx context.Context) error {
	batch := w.batch
	w.batch = nil
	w.batchBytes = 0
	if len(batch) == 0 {
		return nil
	}
	late := fmt.Errorf("no batch was acknowledged for %s", w.target.Patience)
	ctx, cancel := context.WithTimeoutCause(ctx, w.target.Patience, late)
	defer cancel()
	results := make([]error, len(batch))
	for i, r := range batch {
		w.client.Produce(ctx, r.Record, func(_ *kgo.Record, err error) {
			results[i] = err
			if err == nil {
				w.written.Add(1)
			}
		})
	}
	if w.client.Flush(ctx) != nil {
		return context.Cause(ctx)
	}
	for i, err := range results {
		if err != nil && ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if err != nil {
			return w.explain(batch[i].from, err)
		}
	}
	return nil
}

// explain adds the position of a refused record to its error, and the remedy if it is too large.
func (w *Writer) explain(at segment.Position, err error) error {
	var setting string
	switch {
	case errors.Is(err, kerr.MessageTooLarge):
		setting = "max.message.bytes"
	case errors.Is(err, kerr.RecordListTooLarge):
		setting = "segment.bytes"
	default:
		return fmt.Errorf("the record at offset %d of %s: %w", at.Offset, at.Path, err)
	}
	return fmt.Errorf("the record at offset %d of %s does not fit the topic's %s: "+
		"raise it with 'troupe topic alter %s --config %s=N' "+
		"and go on from that file with --from %d, or leave the record out with --from %d (%w)",
		at.Offset, at.Path, setting, w.target.Topic, setting, at.Offset, at.Offset+1, err)
}

// fittingCompressor compresses only batches that would be larger than batchBytes.
type fittingCompressor struct{ batchBytes int }

// Compress tries gzip first, because every client reads it. It uses the highest levels, because the
// first producer may have. The broker judges a batch that is still too large.
func (c fittingCompressor) Compress(_ *bytes.Buffer, src []byte, _ ...kgo.CompressFlag) (
	[]byte, kgo.CompressionCodecType,
) {
	room := c.batchBytes - record.HeaderSize
	if len(src) <= room {
		return src, kgo.CodecNone
	}
	if out, err := record.Compress(record.Gzip, 9, nil, src); err == nil && len(out) <= room {
		return out, kgo.CodecGzip
	}
	if out, err := record.Compress(record.Zstd, 22, nil, src); err == nil && len(out) < len(src) {
		return out, kgo.CodecZstd
	}
	return src, kgo.CodecNone
}

// clientRecord returns a record for the client. It shares the bytes of r.
func clientRecord(r *record.Record, partition int32) *kgo.Record {
	out := &kgo.Record{Key: r.Key, Value: r.Value, Partition: partition}
	if r.Timestamp >= 0 {
		out.Timestamp = time.UnixMilli(r.Timestamp)
	}
	var h record.Header
	for headers := r.Headers; headers.Next(&h); {
		out.Headers = append(out.Headers, kgo.RecordHeader{Key: string(h.Key), Value: h.Value})
	}
	return out
}
