package admin

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/internal/protocol/lag"
	"github.com/troupe-broker/troupe/sdk/vitals"
)

const (
	// recordInterval is the least time between two measurements of a recorder.
	recordInterval = 4 * time.Second
	// recordGap is the pause from which a recorder's lines have a gap.
	recordGap = time.Minute
	// recordedMax is the most topics, and the most groups, of which a recorder keeps a history.
	recordedMax = 500
)

// Recorder keeps a history for a cluster that reports none, such as Kafka. It measures with
// ordinary requests, and only when a history is asked for: what is written, the size of the logs,
// and lag. It has what one user may see, so users must not share one. The zero value is ready.
type Recorder struct {
	mu   sync.Mutex
	last *measurement
	ends map[partitionRef]*vitals.Ends

	nodes  map[int32]*recordedNode
	topics map[string]*vitals.Series
	groups map[string]*vitals.Series
	lag    vitals.Series
	newest vitals.Reply
}

type recordedNode struct{ traffic, disk vitals.Series }

// WithRecorder returns a client whose methods for history use r if the cluster reports none.
func (c *Client) WithRecorder(r *Recorder) *Client {
	with := *c
	with.recorder = r
	return &with
}

// answer measures if that is due, and replies as nodes would.
func (r *Recorder) answer(ctx context.Context, c *Client, q vitals.Query) ([]nodeReply, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.last == nil || time.Since(r.last.at) >= recordInterval {
		m, err := c.measureCluster(ctx)
		if err != nil {
			return nil, err
		}
		r.record(m)
	}
	switch {
	case q.Trends:
		return []nodeReply{{Reply: r.newest}}, nil
	case q.Node:
		return r.nodeReplies(), nil
	}
	var reply nodeReply
	if s := r.topics[q.Topic]; s != nil {
		reply.Traffic = s.Clone()
	}
	if s := r.groups[q.Group]; s != nil && q.Topic == "" {
		reply.Lag = s.Clone()
	}
	return []nodeReply{reply}, nil
}

// nodeReplies gives all lag to the first node, since a recorder does not know the coordinators.
func (r *Recorder) nodeReplies() (replies []nodeReply) {
	for _, id := range slices.Sorted(maps.Keys(r.nodes)) {
		reply := vitals.Reply{Traffic: r.nodes[id].traffic.Clone(), Disk: r.nodes[id].disk.Clone()}
		replies = append(replies, nodeReply{Reply: reply, node: kmsg.DescribeClusterResponseBroker{NodeID: id}})
	}
	if len(replies) == 0 {
		return nil
	}
	replies[0].Lag = r.lag.Clone()
	replies[0].Lagging = map[string]vitals.Series{}
	names := slices.SortedFunc(maps.Keys(r.groups), func(a, b string) int {
		return cmp.Or(cmp.Compare(r.newest.Groups[b].Records, r.newest.Groups[a].Records), cmp.Compare(a, b))
	})
	for _, name := range names[:min(len(names), vitals.LaggingGroups)] {
		replies[0].Lagging[name] = r.groups[name].Clone()
	}
	return replies
}

// record adds a measurement to all series.
func (r *Recorder) record(m *measurement) {
	if r.last == nil {
		r.ends = map[partitionRef]*vitals.Ends{}
		r.nodes = map[int32]*recordedNode{}
		r.topics = map[string]*vitals.Series{}
		r.groups = map[string]*vitals.Series{}
	} else if m.at.Sub(r.last.at) > recordGap {
		r.recordPause(r.last.at.Add(recordInterval).Unix())
		r.last = nil
	}
	r.newest = vitals.Reply{Topics: map[string]vitals.Rates{}, Groups: map[string]vitals.GroupLag{}}
	r.recordTraffic(m)
	r.recordLag(m)
	r.last = m
}

// recordPause ends all lines at a time.
func (r *Recorder) recordPause(at int64) {
	all := slices.Concat([]*vitals.Series{&r.lag}, slices.Collect(maps.Values(r.topics)), slices.Collect(maps.Values(r.groups)))
	for _, n := range r.nodes {
		all = append(all, &n.traffic, &n.disk)
	}
	for _, s := range all {
		s.Set(at, vitals.Unknown())
	}
	clear(r.ends)
}

// recordTraffic records the growth of partitions since the last measurement, and the size of logs.
func (r *Recorder) recordTraffic(m *measurement) {
	topics, nodes := m.ratesSince(r.last)
	values := func(rates vitals.Rates) vitals.Values {
		v := vitals.Values{-1, -1, float32(rates.RecordsIn), -1}
		if len(m.used) > 0 {
			v[0] = float32(rates.BytesIn)
		}
		return v
	}
	maps.DeleteFunc(r.nodes, func(id int32, _ *recordedNode) bool { return !slices.Contains(m.nodes, id) })
	for _, id := range m.nodes {
		if r.nodes[id] == nil {
			r.nodes[id] = &recordedNode{}
		}
		if used, known := m.used[id]; known {
			r.nodes[id].disk.Set(m.step(), vitals.Values{-1, -1, float32(used)})
		}
		if r.last != nil {
			r.nodes[id].traffic.Set(r.last.step(), values(nodes[id]))
		}
	}
	if r.last == nil {
		return
	}
	maps.DeleteFunc(r.topics, func(name string, _ *vitals.Series) bool { return !hasKey(topics, name) })
	for name, rates := range topics {
		if rates.RecordsIn > 0 {
			r.newest.Topics[name] = rates
		}
		setRecorded(r.topics, name, r.last.step(), values(rates))
	}
}

// recordLag records how far groups are behind. The age of a record counts from when the recorder
// has first seen it.
func (r *Recorder) recordLag(m *measurement) {
	maps.DeleteFunc(r.ends, func(p partitionRef, _ *vitals.Ends) bool { return !hasKey(m.partitions, p) })
	maps.DeleteFunc(r.groups, func(name string, _ *vitals.Series) bool { return !hasKey(m.committed, name) })
	var total vitals.Values
	for name, offsets := range m.committed {
		var sum vitals.GroupLag
		for p, offset := range offsets {
			state, known := m.partitions[p]
			if !known {
				sum.AtLeast = true
				continue
			}
			if r.ends[p] == nil {
				r.ends[p] = &vitals.Ends{}
			}
			r.ends[p].Set(m.at, state.end)
			if unread := lag.Of(lag.Position{Committed: offset, Start: state.start, End: state.end}); unread.Waits {
				at, known := r.ends[p].Arrival(unread.Next)
				sum.Records += unread.Records
				sum.Seconds = max(sum.Seconds, m.at.Sub(at).Seconds())
				sum.AtLeast = sum.AtLeast || !known
			}
		}
		if s := setRecorded(r.groups, name, m.step(), vitals.Values{float32(sum.Records), float32(sum.Seconds)}); s != nil {
			sum.Growth = s.Fine.Slope(m.step(), 60)
		}
		r.newest.Groups[name] = sum
		total = vitals.Values{total[0] + float32(sum.Records), max(total[1], float32(sum.Seconds))}
	}
	r.lag.Set(m.step(), total)
}

// setRecorded sets the values of a series and returns it; nil if there are too many.
func setRecorded(all map[string]*vitals.Series, name string, at int64, v vitals.Values) *vitals.Series {
	if all[name] == nil && len(all) < recordedMax {
		all[name] = &vitals.Series{}
	}
	if all[name] != nil {
		all[name].Set(at, v)
	}
	return all[name]
}

func hasKey[K comparable, V any](m map[K]V, key K) bool {
	_, has := m[key]
	return has
}
