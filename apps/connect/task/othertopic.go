package task

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// readBacklog is the function ReadBacklog of a sink's task.
func (u *run) readBacklog(ctx context.Context, topic, group string, visit func([]byte) error) error {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Minute) // an abandoned transaction ends sooner
	defer cancel()
	starts, ends, err := u.findBacklog(ctx, topic, group)
	if err != nil || len(ends) == 0 {
		return err
	}
	consumer, err := u.env.Cluster.NewKafka(kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: starts}),
		kgo.ConsumeResetOffset(kgo.NoResetOffset()), kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.KeepControlRecords())
	if err != nil {
		return err
	}
	defer consumer.Close()
	for len(ends) > 0 && err == nil {
		fetches := consumer.PollFetches(ctx)
		err = fetches.Err()
		for r := range fetches.RecordsAll() {
			if r.Offset+1 >= ends[r.Partition] {
				delete(ends, r.Partition)
			}
			if err == nil && !r.Attrs.IsControl() {
				err = visit(r.Value)
			}
		}
	}
	return err
}

// findBacklog returns the bounds of the partitions in which a group lags.
func (u *run) findBacklog(ctx context.Context, topic, group string) (map[int32]kgo.Offset, map[int32]int64, error) {
	admin := u.env.Cluster.Admin
	first, startErr := admin.ListStartOffsets(ctx, topic)
	last, err := admin.ListEndOffsets(ctx, topic)
	if err := cmp.Or(startErr, err, first.Error(), last.Error()); errors.Is(err, kerr.UnknownTopicOrPartition) {
		return nil, nil, connect.ErrNoTopic
	} else if err != nil {
		return nil, nil, err
	}
	committed, err := admin.FetchOffsets(ctx, group)
	if err := cmp.Or(err, committed.Error()); err != nil && !errors.Is(err, kerr.GroupIDNotFound) {
		return nil, nil, fmt.Errorf("the group %s: %w", group, err)
	}
	starts, ends := map[int32]kgo.Offset{}, map[int32]int64{}
	for p, end := range last[topic] {
		next := max(committed[topic][p].At, 0)
		if next < first[topic][p].Offset {
			return nil, nil, fmt.Errorf("records that the group %s has not read are deleted", group)
		}
		if next < end.Offset {
			starts[p] = kgo.NewOffset().At(next)
			ends[p] = end.Offset
		}
	}
	return starts, ends, nil
}
