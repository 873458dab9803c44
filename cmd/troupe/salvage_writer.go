package main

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
	"github.com/troupe-broker/troupe/persistence/record"
)

// recordOverheadMax bounds the bytes of a record besides its key, value and headers.
const recordOverheadMax = 36

// salvageWriter writes salvaged records in order, one batch at a time, so that no record is written
// after a batch that is refused. It cuts the batches itself: the client would measure them before
// compression, and refuse a record that fits only compressed. Such a record is a batch of its own.
type salvageWriter struct {
	client    *kgo.Client
	topic     string
	partition int32
	limits    topicLimits

	batch      []salvagedRecord
	batchBytes int          // at least the size of the records in batch
	written    atomic.Int64 // acknowledged records
}

type salvagedRecord struct {
	*kgo.Record
	from segment.Position
}

// writeAll stops at the first batch that is refused, or not acknowledged within deliveryTimeout.
func (w *salvageWriter) writeAll(ctx context.Context, source *segment.Salvage) error {
	room := int(min(w.limits.storedBytes(), newTopicBatchBytes)) - record.HeaderSize
	err := source.Each(func(r *record.Record, from segment.Position) error {
		size := recordOverheadMax + len(r.Key) + len(r.Value) + len(r.Headers.Raw())
		if w.batchBytes+size > room {
			if err := w.flush(ctx); err != nil {
				return err
			}
		}
		w.batch = append(w.batch, salvagedRecord{clientRecord(r, w.partition), from})
		w.batchBytes += size
		return nil
	})
	// The records before an unreadable batch are written too.
	return errors.Join(err, w.flush(ctx))
}

// flush writes the batch and waits for the result. The batch is empty afterwards.
func (w *salvageWriter) flush(ctx context.Context) error {
	batch := w.batch
	w.batch = nil
	w.batchBytes = 0
	if len(batch) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeoutCause(ctx, deliveryTimeout, fmt.Errorf("no batch was acknowledged for %s", deliveryTimeout))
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
func (w *salvageWriter) explain(at segment.Position, err error) error {
	var setting string
	switch {
	case errors.Is(err, kerr.MessageTooLarge):
		setting = "max.message.bytes"
	case errors.Is(err, kerr.RecordListTooLarge):
		setting = "segment.bytes"
	default:
		return fmt.Errorf("the record at offset %d of %s: %w", at.Offset, at.Path, err)
	}
	return fmt.Errorf("the record at offset %d of %s does not fit the topic's %s: raise it with 'troupe topic alter %s --config %s=N' "+
		"and go on from that file with --from %d, or leave the record out with --from %d (%w)",
		at.Offset, at.Path, setting, w.topic, setting, at.Offset, at.Offset+1, err)
}

// fittingCompressor compresses only batches that would be larger than batchBytes.
type fittingCompressor struct{ batchBytes int }

// Compress tries gzip first, because every client reads it. It uses the highest levels, because the
// first producer may have. The broker judges a batch that is still too large.
func (c fittingCompressor) Compress(_ *bytes.Buffer, src []byte, _ ...kgo.CompressFlag) ([]byte, kgo.CompressionCodecType) {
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
