package admin

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/internal/client/panics"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// loadShared sets the partitions of the share groups among some groups, or their errors. It lists
// their records if peek is set. A coordinator that is late does not count as silent, since it waits
// for the leaders of the partitions.
func (c *collector) loadShared(ctx context.Context, groups []*groupFacts, timeout time.Duration, peek *PeekOptions) {
	var query protocol.QueueQuery
	if peek != nil {
		query = protocol.QueueQuery{MaxRecords: int32(peek.Count), From: peek.From, State: protocol.RecordState(peek.State)}
	}
	byName, names := groupsByCoordinator(groups, func(g *groupFacts) bool { return g.kind == shareKind })
	var asked panics.Group
	for node, names := range names {
		q := kmsg.NewPtrDescribeShareGroupOffsetsRequest()
		q.UnknownTags.Set(protocol.QueueTag, query.Encode())
		for _, name := range names {
			q.Groups = append(q.Groups, kmsg.DescribeShareGroupOffsetsRequestGroup{GroupID: name, Topics: c.peekedTopics(peek)})
		}
		asked.Go(func() {
			r := &kmsg.DescribeShareGroupOffsetsResponse{}
			broker, err := c.broker(node)
			if err == nil {
				r, err = q.RequestWith(ctx, timedNode{broker, timeout})
			}
			for i, name := range names {
				byName[name].commitsErr = cmp.Or[error](err, kerr.CoordinatorNotAvailable)
				if err == nil && i < len(r.Groups) && r.Groups[i].GroupID == name {
					byName[name].setShared(&r.Groups[i])
				}
			}
		})
	}
	asked.Wait()
}

// peekedTopics returns the partitions that the options name; nil stands for all.
func (c *collector) peekedTopics(peek *PeekOptions) []kmsg.DescribeShareGroupOffsetsRequestGroupTopic {
	if peek == nil || peek.Topic == "" {
		return nil
	}
	partitions := slices.Compact(slices.Sorted(slices.Values(peek.Partitions)))
	if len(partitions) == 0 {
		partitions = indexesByTopic(c.partitionsOf(peek.Topic))[peek.Topic]
	}
	return []kmsg.DescribeShareGroupOffsetsRequestGroupTopic{{Topic: peek.Topic, Partitions: partitions}}
}

func (g *groupFacts) setShared(r *kmsg.DescribeShareGroupOffsetsResponseGroup) {
	g.commitsErr = responseError(r.ErrorCode, r.ErrorMessage)
	g.shared = nil
	for _, t := range r.Topics {
		for i := range t.Partitions {
			g.shared = append(g.shared, queuePartitionOf(t.Topic, &t.Partitions[i]))
		}
	}
	slices.SortFunc(g.shared, func(a, b QueuePartition) int {
		return partitionRef{a.Topic, a.Partition}.compare(partitionRef{b.Topic, b.Partition})
	})
}

func queuePartitionOf(topic string, d *kmsg.DescribeShareGroupOffsetsResponseGroupTopicPartition) QueuePartition {
	p := QueuePartition{Topic: topic, Partition: d.Partition, Err: responseError(d.ErrorCode, d.ErrorMessage)}
	if p.Err != nil || d.StartOffset < 0 {
		return p
	}
	var s protocol.QueueState
	field, isReported := protocol.Field(&d.UnknownTags, protocol.QueueTag)
	if err := json.Unmarshal(field, &s); isReported && err != nil {
		p.Err = fmt.Errorf("the broker's report cannot be read: %w", err)
		return p
	}
	p.Start = new(d.StartOffset)
	if d.Lag >= 0 {
		p.Lag = new(d.Lag)
	}
	if !isReported {
		return p
	}
	t := s.Totals
	p.Records = &RecordCounts{Ready: s.Ready, Delayed: s.Delayed, Blocked: s.Blocked, InFlight: s.InFlight, DeadPending: s.DeadPending,
		Rejected: t.Rejected, Exhausted: t.Exhausted, Expired: t.Expired, Deleted: t.Deleted, DeletedAt: timeOrZero(t.DeletedMillis),
		Cancelled: t.Cancelled, Unschedulable: t.Unschedulable, Evicted: t.Evicted, HeldBytes: s.HeldBytes,
		Malformed: t.Malformed, Indexing: s.Indexing, IndexFull: s.IndexFull, DeadLetterProblem: s.DeadLetterProblem}
	if s.OldestMillis >= 0 {
		p.Records.OldestSeconds = float64(max(s.NowMillis-s.OldestMillis, 0)) / 1000
	}
	for _, r := range s.Records {
		p.listed = append(p.listed, QueuedRecord{Topic: topic, Partition: d.Partition, Offset: r.Offset, State: RecordState(r.State),
			Priority: int(r.Priority), Deliveries: int(r.Deliveries), Until: timeOrZero(r.UntilMillis), Member: r.Member})
	}
	return p
}

// lastMillis is the end of the year 9999, after which JSON has no times.
const lastMillis = 253_402_300_799_999

// timeOrZero returns the zero time for 0, which stands for never.
func timeOrZero(millis int64) time.Time {
	if millis <= 0 {
		return time.Time{}
	}
	return time.UnixMilli(min(millis, lastMillis)).UTC()
}
