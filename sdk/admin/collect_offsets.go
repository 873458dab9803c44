package admin

import (
	"cmp"
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/internal/client/offsets"
)

// logBounds are the log start, the last stable offset and the high watermark of a partition.
type logBounds struct{ start, stable, end int64 }

// earliest and latest return the timestamps that stand for a partition's ends in ListOffsets.
func earliest(partitionRef) int64 { return -2 }
func latest(partitionRef) int64   { return -1 }

// listOffsets returns the offsets for a timestamp of ListOffsets, as far as leaders have them.
// A leader's refusal becomes the error of the log.
func (c *collector) listOffsets(ctx context.Context, partitions []partitionRef, committed bool,
	timestamp func(partitionRef) int64) map[partitionRef]int64 {
	responses := requestEach[*kmsg.ListOffsetsResponse](ctx, c, c.byLeader(partitions), func(led []partitionRef) kmsg.Request {
		return listOffsetsRequest(led, committed, timestamp)
	})
	listed := map[partitionRef]int64{}
	for node, r := range responses {
		for _, t := range r.Topics {
			for _, p := range t.Partitions {
				at := partitionRef{t.Topic, p.Partition}
				switch l := c.log(at); {
				case l == nil || l.Leader != node:
				case p.ErrorCode != 0:
					l.Err = kerr.ErrorForCode(p.ErrorCode)
					c.skip("Offsets of %s are unknown: %v", t.Topic, l.Err)
				case p.Offset >= 0:
					listed[at] = p.Offset
				}
			}
		}
	}
	return listed
}

func listOffsetsRequest(partitions []partitionRef, committed bool, timestamp func(partitionRef) int64) *kmsg.ListOffsetsRequest {
	q := kmsg.NewPtrListOffsetsRequest()
	if committed {
		q.IsolationLevel = 1
	}
	for topic, indexes := range indexesByTopic(partitions) {
		t := kmsg.ListOffsetsRequestTopic{Topic: topic}
		for _, index := range indexes {
			p := kmsg.NewListOffsetsRequestTopicPartition()
			p.Partition = index
			p.Timestamp = timestamp(partitionRef{topic, index})
			t.Partitions = append(t.Partitions, p)
		}
		q.Topics = append(q.Topics, t)
	}
	return q
}

// loadOffsets sets the start and the end of logs, or else their errors. It does not ask a leader
// that is fenced.
func (c *collector) loadOffsets(ctx context.Context, partitions []partitionRef) {
	var led []partitionRef
	for _, p := range partitions {
		if l := c.log(p); c.addresses[l.Leader] == "" {
			l.Err = kerr.LeaderNotAvailable
		} else {
			led = append(led, p)
		}
	}
	starts := c.listOffsets(ctx, led, false, earliest)
	ends := c.listOffsets(ctx, led, false, latest)
	for _, p := range led {
		l := c.log(p)
		if start, ok := starts[p]; ok {
			l.Start = start
		}
		if end, ok := ends[p]; ok {
			l.End = end
		}
		if l.Start < 0 || l.End < 0 {
			l.Err = cmp.Or(l.Err, c.silent[l.Leader], offsets.ErrNotListed)
		}
	}
}

// bounds returns the bounds of the partitions whose leaders answer. Each partition is named once.
func (c *collector) bounds(ctx context.Context, partitions []partitionRef) map[partitionRef]logBounds {
	starts := c.listOffsets(ctx, partitions, false, earliest)
	// The end comes first, so that only an open transaction keeps the stable offset below it.
	ends := c.listOffsets(ctx, partitions, false, latest)
	stable := c.listOffsets(ctx, partitions, true, latest)
	all := map[partitionRef]logBounds{}
	for p, end := range ends {
		start, hasStart := starts[p]
		if lso, ok := stable[p]; ok && hasStart {
			all[p] = logBounds{start, min(lso, end), end}
		}
	}
	return all
}
