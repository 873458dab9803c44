package read

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/internal/client/panics"
)

// Timestamps with a meaning of their own, and isolation levels.
const (
	latest, earliest               = -1, -2
	readUncommitted, readCommitted = 0, 1
)

// listing is a request for an offset of each partition.
type listing struct {
	timestamp int64
	isolation int8
	store     func(p *Partition, offset int64)
}

// list sends requests to all leaders at the same time. A failure becomes the Err of its partitions.
func (t *Topic) list(ctx context.Context, listings ...listing) error {
	byLeader := map[int32]map[int32]*Partition{}
	for _, p := range t.Partitions {
		if p.Err != nil {
			continue
		}
		if byLeader[p.Leader] == nil {
			byLeader[p.Leader] = map[int32]*Partition{}
		}
		byLeader[p.Leader][p.ID] = p
	}
	var all panics.Group
	for node, partitions := range byLeader {
		broker, err := t.broker(node, false)
		all.Go(func() {
			for i := 0; err == nil && i < len(listings); i++ {
				err = t.listAt(ctx, broker, partitions, listings[i])
			}
			if err == nil {
				return
			}
			failure := nodeError(node, err)
			for _, p := range partitions {
				p.Err = failure
			}
		})
	}
	all.Wait()
	return ctx.Err()
}

func nodeError(node int32, err error) error {
	if errors.Is(err, context.DeadlineExceeded) {
		return fmt.Errorf("node %d does not answer", node)
	}
	return fmt.Errorf("node %d does not answer: %w", node, err)
}

func (t *Topic) listAt(ctx context.Context, broker *kgo.Broker, partitions map[int32]*Partition, l listing) error {
	timeout := nodeTimeout
	if l.timestamp >= 0 { // the node searches its logs
		timeout = fetchTimeout
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	topic := kmsg.ListOffsetsRequestTopic{Topic: t.Topic}
	for id := range partitions {
		topic.Partitions = append(topic.Partitions,
			kmsg.ListOffsetsRequestTopicPartition{Partition: id, CurrentLeaderEpoch: -1, Timestamp: l.timestamp, MaxNumOffsets: 1})
	}
	request := kmsg.NewPtrListOffsetsRequest()
	request.IsolationLevel = l.isolation
	request.Topics = []kmsg.ListOffsetsRequestTopic{topic}
	response, err := request.RequestWith(ctx, broker)
	if err != nil {
		return err
	}
	for _, topic := range response.Topics {
		for _, listed := range topic.Partitions {
			if p := partitions[listed.Partition]; p != nil && p.Err == nil {
				p.Err = kerr.ErrorForCode(listed.ErrorCode)
				if p.Err == nil {
					l.store(p, listed.Offset)
				}
			}
		}
	}
	return nil
}

// At returns the cursor at an offset of each partition, or at its nearest one.
func (t *Topic) At(offset int64) Cursor {
	c := t.newCursor()
	for _, p := range t.Partitions {
		if p.Err == nil {
			c.offsets[p.ID] = min(max(offset, p.Start), t.end(p))
		}
	}
	return c
}

// HighestEnd returns the highest end offset of the partitions.
func (t *Topic) HighestEnd() (highest int64) {
	for _, p := range t.Partitions {
		highest = max(highest, p.End)
	}
	return highest
}

// AtTime returns the cursor before the first record of each partition that is not older than a
// time.
func (t *Topic) AtTime(ctx context.Context, at time.Time) (Cursor, error) {
	c := t.newCursor()
	err := t.list(ctx, listing{max(at.UnixMilli(), 0), readUncommitted, func(p *Partition, offset int64) {
		if offset < 0 || offset > t.end(p) {
			offset = t.end(p)
		}
		c.offsets[p.ID] = offset
	}})
	return c, err
}
