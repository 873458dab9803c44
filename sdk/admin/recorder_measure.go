package admin

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe-broker/troupe/internal/client/panics"
	"github.com/troupe-broker/troupe/sdk/vitals"
)

type topicPartition struct {
	topic     string
	partition int32
}

// measurement is what ordinary requests show of a cluster at one time. It leaves out what the user
// may not see, and the part of nodes that do not answer.
type measurement struct {
	at         time.Time
	nodes      []int32
	partitions map[topicPartition]measuredPartition
	// used has the bytes of each node's logs.
	used      map[int32]int64
	committed map[string]map[topicPartition]int64
}

// measuredPartition is a partition at its leader.
type measuredPartition struct {
	leader            int32
	start, end, bytes int64
}

// step returns the time of the measurement in a series.
func (m *measurement) step() int64 { return m.at.Unix() / vitals.FineStep * vitals.FineStep }

// measureCluster takes a measurement with a constant number of requests to each node.
func (c *Client) measureCluster(ctx context.Context) (*measurement, error) {
	ctx, cancel := context.WithTimeout(ctx, 2*nodeTimeout)
	defer cancel()
	metadata, err := c.kadm.Metadata(ctx)
	if err != nil {
		return nil, fmt.Errorf("ask for the topics: %w", err)
	}
	m := &measurement{at: time.Now(), nodes: metadata.Brokers.NodeIDs(), partitions: map[topicPartition]measuredPartition{},
		used: map[int32]int64{}}
	ctx, cancel = context.WithTimeout(ctx, nodeTimeout)
	defer cancel()
	// Each of these returns what it has along with an error.
	var starts, ends kadm.ListedOffsets
	var dirs kadm.DescribedAllLogDirs
	var asked panics.Group
	asked.Go(func() { starts, _ = c.kadm.ListStartOffsets(ctx) })
	asked.Go(func() { ends, _ = c.kadm.ListEndOffsets(ctx) })
	asked.Go(func() { dirs, _ = c.kadm.DescribeAllLogDirs(ctx, nil) })
	asked.Go(func() { m.committed = c.allCommitted(ctx) })
	asked.Wait()
	ends.Each(func(o kadm.ListedOffset) {
		if t := metadata.Topics[o.Topic]; o.Err == nil && !t.IsInternal {
			start, _ := starts.Lookup(o.Topic, o.Partition)
			m.partitions[topicPartition{o.Topic, o.Partition}] = measuredPartition{leader: t.Partitions[o.Partition].Leader, start: start.Offset, end: o.Offset}
		}
	})
	dirs.Each(func(d kadm.DescribedLogDir) {
		d.Topics.Each(func(replica kadm.DescribedLogDirPartition) {
			m.used[d.Broker] += replica.Size
			key := topicPartition{replica.Topic, replica.Partition}
			if p, known := m.partitions[key]; known && p.leader == d.Broker {
				p.bytes = replica.Size
				m.partitions[key] = p
			}
		})
	})
	return m, nil
}

// allCommitted returns the committed offsets of the groups that have some.
func (c *Client) allCommitted(ctx context.Context) map[string]map[topicPartition]int64 {
	all := map[string]map[topicPartition]int64{}
	listed, _ := c.kadm.ListGroups(ctx)
	for name, group := range c.kadm.FetchManyOffsets(ctx, listed.Groups()...) {
		group.Fetched.Each(func(o kadm.OffsetResponse) {
			if o.Err != nil || o.At < 0 {
				return
			}
			if all[name] == nil {
				all[name] = map[topicPartition]int64{}
			}
			all[name][topicPartition{o.Topic, o.Partition}] = o.At
		})
	}
	return all
}

// ratesSince returns what was written to each topic and at each leader. before may be nil.
func (m *measurement) ratesSince(before *measurement) (topics map[string]vitals.Rates, nodes map[int32]vitals.Rates) {
	topics, nodes = map[string]vitals.Rates{}, map[int32]vitals.Rates{}
	if before == nil {
		return topics, nodes
	}
	seconds := m.at.Sub(before.at).Seconds()
	for key, p := range m.partitions {
		old, known := before.partitions[key]
		if !known {
			old = p
		}
		records := float64(max(p.end-old.end, 0)) / seconds
		add := func(r vitals.Rates) vitals.Rates {
			r.RecordsIn += records
			if records > 0 && old.leader == p.leader && (old.bytes > 0 || old.end == 0) {
				r.BytesIn += float64(max(p.bytes-old.bytes, 0)) / seconds
			}
			return r
		}
		topics[key.topic] = add(topics[key.topic])
		nodes[p.leader] = add(nodes[p.leader])
	}
	return topics, nodes
}
