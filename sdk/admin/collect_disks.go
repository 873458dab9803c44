package admin

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/sdk/vitals"
)

// logDir is a data directory. Only Kafka has several.
type logDir struct {
	path       string
	size, free int64 // of its file system; size is not positive if they are unknown
	offline    bool
}

// nodeDisks are a node's data directories, with the replicas that were asked for.
type nodeDisks struct {
	dirs  []logDir
	sizes map[partitionRef]int64
	// free is the least free space of a directory with such a replica; -1 if it is unknown.
	free int64
}

// logDirsRequest asks for the replicas of partitions, or for all if there are none. All include
// those of deleted topics.
func logDirsRequest(partitions []partitionRef) *kmsg.DescribeLogDirsRequest {
	q := kmsg.NewPtrDescribeLogDirsRequest()
	q.UnknownTags.Set(protocol.WithDeletedTag, nil)
	for topic, indexes := range indexesByTopic(partitions) {
		q.Topics = append(q.Topics, kmsg.DescribeLogDirsRequestTopic{Topic: topic, Partitions: indexes})
	}
	return q
}

func disksIn(r *kmsg.DescribeLogDirsResponse) (nodeDisks, error) {
	if err := kerr.ErrorForCode(r.ErrorCode); err != nil {
		return nodeDisks{}, err
	}
	disks := nodeDisks{sizes: map[partitionRef]int64{}, free: -1}
	for _, d := range r.Dirs {
		disks.dirs = append(disks.dirs, logDir{d.Dir, d.TotalBytes, d.UsableBytes, d.ErrorCode == kerr.KafkaStorageError.Code})
		for _, t := range d.Topics {
			for _, p := range t.Partitions {
				disks.sizes[partitionRef{t.Topic, p.Partition}] += p.Size
				if disks.free < 0 || d.UsableBytes < disks.free {
					disks.free = d.UsableBytes
				}
			}
		}
	}
	return disks, nil
}

// describeDisks asks the nodes that have replicas of topics. Without topics it asks every node for
// all of its replicas.
func (c *collector) describeDisks(ctx context.Context, topics ...string) map[int32]nodeDisks {
	held := map[int32][]partitionRef{}
	if len(topics) == 0 {
		for node := range c.addresses {
			held[node] = nil
		}
	}
	for _, p := range c.partitionsOf(slices.Compact(slices.Sorted(slices.Values(topics)))...) {
		for _, node := range c.log(p).Replicas {
			if c.addresses[node] != "" {
				held[node] = append(held[node], p)
			}
		}
	}
	all := map[int32]nodeDisks{}
	request := func(held []partitionRef) kmsg.Request { return logDirsRequest(held) }
	for node, r := range requestEach[*kmsg.DescribeLogDirsResponse](ctx, c, held, request) {
		if disks, err := disksIn(r); err != nil {
			c.skip("Disks are unknown: %v", err)
		} else {
			all[node] = disks
		}
	}
	return all
}

// loadTiers adds what the nodes report of their replicas of tiered topics. No names means all
// topics.
func (c *collector) loadTiers(ctx context.Context, topics ...string) {
	request := func(string) kmsg.Request { return queryRequest(vitals.Query{Tiers: true, Only: topics}) }
	for _, response := range requestEach[*kmsg.DescribeClusterResponse](ctx, c, c.addresses, request) {
		reply, _ := replyIn(response) // empty from Kafka, and without the right
		for topic, replicas := range reply.Tiers {
			for _, r := range replicas {
				if l := c.log(partitionRef{topic, r.Partition}); l != nil && (l.Tiers == nil || r.Leads) {
					l.Tiers = &Tiers{Local: r.Local, Remote: r.Remote, Waiting: r.Waiting}
				}
			}
		}
	}
}
