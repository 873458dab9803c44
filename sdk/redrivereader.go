package sdk

import (
	"cmp"
	"context"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/fault"
	"github.com/troupe-broker/troupe/internal/client/logscan"
)

// scan calls each for the committed records of a partition from the offset start until before end.
// It returns kerr.OffsetOutOfRange if the partition has no offset start.
func (c *Client) scan(ctx context.Context, topic string, partition int32, start, end int64, each func(*kgo.Record) error) error {
	if start >= end {
		return nil
	}
	reader, err := kgo.NewClient(c.options...)
	if err != nil {
		return err
	}
	defer reader.Close()
	spans := []logscan.Span{{Partition: partition, Start: start, End: end}}
	var eachErr error
	err = logscan.Read(ctx, reader, logscan.Request{Topic: topic, Spans: spans, Committed: true, Bound: c.bound},
		func(r *kgo.Record) error {
			eachErr = each(r)
			return eachErr
		})
	if err != nil && ctx.Err() != nil {
		err = ctx.Err()
	}
	return cmp.Or(eachErr, fault.WithRemedy(err))
}
