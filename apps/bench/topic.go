package bench

import (
	"context"
	"encoding/binary"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/logscan"
	"github.com/troupe-broker/troupe/internal/client/offsets"
)

const (
	// sampleOffsets is how many of a partition's newest offsets are read. Some are markers.
	sampleOffsets = 4
	sampleTimeout = 10 * time.Second
)

// HasOtherRecords reports whether a partition of a topic ends with records that no benchmark has
// written. It is false if the topic cannot be read, since a benchmark needs no such right.
func HasOtherRecords(ctx context.Context, client *kgo.Client, topic string) (found bool) {
	ctx, cancel := context.WithTimeout(ctx, sampleTimeout)
	defer cancel()
	bounds, err := offsets.ListBounds(ctx, kadm.NewClient(client), false, topic)
	if err != nil {
		return false
	}
	q := logscan.Request{Topic: topic, SkipDeleted: true, FetchBytes: 1}
	for p := range bounds.End[topic] {
		if end := bounds.In(bounds.End, p); bounds.Problem(p) == nil {
			start := max(bounds.In(bounds.Start, p), end-sampleOffsets)
			q.Spans = append(q.Spans, logscan.Span{Partition: p, Start: start, End: end})
		}
	}
	_ = logscan.Read(ctx, client, q, func(r *kgo.Record) error {
		found = !isOfBenchmark(r)
		if found {
			return context.Canceled
		}
		return nil
	})
	return found
}

// isOfBenchmark recognizes a record by the time with which its value begins.
func isOfBenchmark(r *kgo.Record) bool {
	if r.Key != nil || len(r.Value) < 8 {
		return false
	}
	due := time.Unix(0, int64(binary.BigEndian.Uint64(r.Value)))
	return r.Timestamp.Sub(due).Abs() < 24*time.Hour
}
