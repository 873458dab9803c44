package sdk

import (
	"cmp"
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/fault"
)

// scan calls each for the committed records of a partition from the offset start until before end.
// It returns kerr.OffsetOutOfRange if the partition has no offset start.
func (c *Client) scan(ctx context.Context, topic string, partition int32, start, end int64, each func(*kgo.Record) error) error {
	if start >= end {
		return nil
	}
	// The markers of transactions show the progress past aborted records.
	reader, err := kgo.NewClient(slices.Concat(c.options, []kgo.Opt{
		kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: {partition: kgo.NewOffset().At(start)}}),
		kgo.ConsumeResetOffset(kgo.NoResetOffset()), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.KeepControlRecords(),
	})...)
	if err != nil {
		return err
	}
	defer reader.Close()
	for {
		var fetches kgo.Fetches
		err := c.persist(ctx, func(ctx context.Context) error {
			fetches = reader.PollFetches(ctx)
			if fetches.NumRecords() > 0 {
				return nil
			}
			return fault.WithRemedy(cmp.Or(fetches.Err(), error(kerr.OffsetNotAvailable)))
		})
		if err != nil {
			return err
		}
		for r := range fetches.RecordsAll() {
			if r.Offset < end && !r.Attrs.IsControl() {
				if err := each(r); err != nil {
					return err
				}
			}
			if r.Offset >= end-1 {
				return nil
			}
		}
	}
}
