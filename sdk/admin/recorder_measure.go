package admin

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/sdk/vitals"
)

// measurement is what ordinary requests show of a cluster at one time. It leaves out what the user
// may not see, and the part of nodes that do not answer.
type measurement struct {
	at         time.Time
	nodes      []int32
	partitions map[partitionRef]measuredPartition
	// used has the bytes of each node's logs.
	used      map[int32]int64
	committed map[string]map[partitionRef]int64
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
	var facts collector
	if err := facts.open(ctx, c.kafka, metadataRequest()); err != nil {
		return nil, err
	}
	groups, _ := facts.listGroups(ctx) // those of the other nodes count
	facts.loadCommitted(ctx, groups)
	m := &measurement{at: time.Now(), nodes: slices.Sorted(maps.Keys(facts.addresses)), partitions: map[partitionRef]measuredPartition{},
		used: map[int32]int64{}, committed: map[string]map[partitionRef]int64{}}
	for _, g := range groups {
		if len(g.committed) > 0 {
			m.committed[g.name] = g.committed
		}
	}
	partitions := slices.DeleteFunc(facts.everyPartition(), func(p partitionRef) bool { return facts.byName[p.topic].Internal })
	facts.loadOffsets(ctx, partitions)
	// The disks come last, because a broker without that request is not asked again.
	disks := facts.describeDisks(ctx)
	for _, p := range partitions {
		if l := facts.log(p); l.End >= 0 {
			m.partitions[p] = measuredPartition{leader: l.Leader, start: l.Start, end: l.End, bytes: disks[l.Leader].sizes[p]}
		}
	}
	for node, d := range disks {
		for _, size := range d.sizes {
			m.used[node] += size
		}
	}
	return m, nil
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
