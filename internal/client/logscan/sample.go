package logscan

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/offsets"
)

// A sample has the last sampleOffsets of up to samplePartitions partitions.
const (
	sampleOffsets    = 32
	samplePartitions = 16
)

// NewestKeys returns the keys and partitions of some of a topic's last records, which show where
// its producers put keys now. It leaves out partitions without a leader.
func NewestKeys(ctx context.Context, kafka *kgo.Client, topic string) (sample []*kgo.Record, err error) {
	b, err := offsets.ListBounds(ctx, kadm.NewClient(kafka), false, topic)
	if err != nil {
		return nil, err
	}
	q := Request{Topic: topic, SkipDeleted: true, FetchBytes: 64 << 10}
	for p := int32(0); int(p) < len(b.End[topic]) && len(q.Spans) < samplePartitions; p++ {
		span := Span{p, b.Offset(p, offsets.Spec{Kind: offsets.BeforeEnd, N: sampleOffsets}), b.In(b.End, p)}
		if b.Problem(p) == nil && span.Start < span.End {
			q.Spans = append(q.Spans, span)
		}
	}
	err = Read(ctx, kafka, q, func(r *kgo.Record) error {
		if len(r.Key) > 0 {
			sample = append(sample, &kgo.Record{Key: slices.Clone(r.Key), Partition: r.Partition})
		}
		return nil
	})
	return sample, err
}
