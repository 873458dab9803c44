package logscan

import (
	"context"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/bounded"
)

// Fetcher reads one fetch at a time, for a caller that interleaves partitions.
type Fetcher struct{ reader reader }

// NewFetcher returns a fetcher that fails unless the topic has this ID. It ignores the request's
// Spans, and needs its Bound. It must be closed.
func NewFetcher(kafka *kgo.Client, q Request, topicID [16]byte) *Fetcher {
	return &Fetcher{reader{request: q, kafka: kafka, bounds: bounded.NewReader(kafka), topicID: topicID}}
}

// Close gives the fetcher's part of the memory to other readers.
func (f *Fetcher) Close() { f.reader.bounds.Close() }

// Fetch returns the first records of a span, possibly none, and the offset at which to continue.
func (f *Fetcher) Fetch(ctx context.Context, span Span) ([]*kgo.Record, int64, error) {
	records, next, err := f.reader.advance(ctx, span.Partition, span.Start)
	for len(records) > 0 && records[len(records)-1].Offset >= span.End {
		records = records[:len(records)-1]
	}
	return records, min(next, span.End), err
}

// HasSeenGap reports whether compaction may have removed records from the last fetch. Markers and
// aborted records are no gaps, although Fetch leaves them out.
func (f *Fetcher) HasSeenGap() bool { return f.reader.hasSeenGap }
