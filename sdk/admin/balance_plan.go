package admin

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe-broker/troupe/sdk/admin/internal/balance"
	"github.com/troupe-broker/troupe/sdk/vitals"
)

// BalanceOptions are the options of [Client.PlanBalance] and [Client.Balance].
type BalanceOptions struct {
	// Throttle is the bytes of stored records that each node copies in a second; new records come on
	// top. 0 stands for the setting balance.max.bytes.per.second.
	Throttle int64
}

// BalancePlan has the moves that spread replicas over racks, and topics, bytes, traffic and leaders
// evenly over nodes.
type BalancePlan struct {
	// Nodes are the nodes that are alive and not drained.
	Nodes []NodeBalance `json:"nodes"`
	Moves []BalanceMove `json:"moves"` // the largest first
	// Bytes is the number of bytes that all moves copy, and Duration how long that takes at
	// Throttle.
	Bytes    int64         `json:"bytes"`
	Duration time.Duration `json:"duration"`
	Throttle int64         `json:"throttle"`
	// IsEven is false if racks, free space, large partitions or Pinned keep the nodes uneven.
	IsEven bool `json:"even"`
	// Pinned are the topics whose replicas would have to move and stay, because they are fewer than
	// min.insync.replicas. A new replica would stop writes with acks=all until it is in sync.
	Pinned []string `json:"pinned,omitempty"`
	// Full are the nodes that get no replicas, because less than a tenth of their disk is free.
	Full []int32 `json:"full,omitempty"`
	// Unsettled is the reason why no move can start now; empty if moves can start.
	Unsettled string `json:"unsettled,omitempty"`
}

// NodeBalance is what a plan changes for a node.
type NodeBalance struct {
	ID     int32    `json:"node"`
	Rack   string   `json:"rack"`
	Before NodeLoad `json:"before"`
	After  NodeLoad `json:"after"`
}

// NodeLoad is what a node carries.
type NodeLoad struct {
	Bytes int64 `json:"bytes"`
	// Traffic is the bytes in a second, to and from clients and other replicas, over some minutes.
	Traffic  int64 `json:"traffic"`
	Leaders  int64 `json:"leaders"`
	Replicas int64 `json:"replicas"`
}

// BalanceMove is a move of a plan. Its preferred leader is elected at its end.
type BalanceMove struct {
	Move
	From []int32 `json:"from"`
	// Bytes is the number of bytes that the new replicas copy. Records in the object store are not
	// copied.
	Bytes int64 `json:"bytes"`
}

func (m *BalanceMove) key() partitionRef { return partitionRef{m.Topic, m.Partition} }

// added returns the nodes that get a replica.
func (m *BalanceMove) added() []int32 {
	return slices.DeleteFunc(slices.Clone(m.Replicas), func(id int32) bool { return slices.Contains(m.From, id) })
}

// PlanBalance returns what [Client.Balance] would do now. It changes nothing. Moves in progress
// count as done.
//
// It needs DESCRIBE and DESCRIBE_CONFIGS on all topics and on the cluster. For Kafka the error is
// [ErrNotReported].
func (c *Client) PlanBalance(ctx context.Context, options BalanceOptions) (*BalancePlan, error) {
	state, err := c.describeBalance(ctx)
	if err != nil {
		return nil, err
	}
	plan, err := c.planBalance(ctx, state, options)
	if err == nil {
		plan.Unsettled = state.unsettled(state.isThrottled)
	}
	return plan, err
}

// diskReserve is the share of a disk that a balance leaves free.
const diskReserve = 0.1

func (c *Client) planBalance(ctx context.Context, state *balanceState, options BalanceOptions) (*BalancePlan, error) {
	loads, err := c.askForLoads(ctx, vitals.Query{Report: true, Partitions: true, Sizes: true})
	if err != nil {
		return nil, fmt.Errorf("ask for the sizes of partitions: %w", err)
	}
	input := balance.Cluster{Racks: map[int32]string{}, Ranks: state.ranks}
	for _, m := range state.Nodes {
		input.Racks[m.ID] = m.Rack
	}
	for _, id := range state.takingReplicas() {
		if err := loads.checkComplete(id); err != nil {
			return nil, err
		}
		if loads.reports[id].Store == nil && loads.hasStore() {
			return nil, refuse(ErrUnsettled, "node %d has no object store, and could not serve tiered partitions: "+
				"start it with the remote.storage.url of the others", id)
		}
		input.Nodes = append(input.Nodes, balance.Node{ID: id, Room: loads.roomOn(id)})
	}
	for _, s := range state.movablePartitions() {
		traffic := loads.traffic[s.key()]
		p := balance.Partition{Topic: s.Topic, Replicas: s.plannedFrom(), Leader: s.Leader, Bytes: loads.bytesOf(s), Cost: loads.tailOn(s.Leader, s),
			Written: traffic.SteadyWritten, Read: traffic.SteadyRead}
		if len(p.Replicas) == 0 {
			return nil, refuse(ErrUnsettled, "%s has no replica", s.Name())
		}
		if s.Moving() && !s.Repairing {
			p.Leader = state.preferredLeader(p.Replicas)
		}
		input.Partitions = append(input.Partitions, p)
	}
	return c.planWithoutStalls(ctx, state, input, cmp.Or(options.Throttle, state.throttle))
}

// roomOn returns how many bytes a node may get. A node that reports no disk has room for anything.
func (l *partitionLoads) roomOn(node int32) int64 {
	if r := l.reports[node]; r != nil && r.Disk.Size > 0 {
		return r.Disk.Free - int64(diskReserve*float64(r.Disk.Size))
	}
	return math.MaxInt64
}

// hasStore reports whether any node has an object store.
func (l *partitionLoads) hasStore() bool {
	for _, r := range l.reports {
		if r != nil && r.Store != nil {
			return true
		}
	}
	return false
}

// planWithoutStalls returns a plan in which no move stops writes. It asks for the settings of
// topics only if there is something to copy.
func (c *Client) planWithoutStalls(ctx context.Context, state *balanceState, input balance.Cluster, throttle int64) (*BalancePlan, error) {
	plan := newBalancePlan(state, input, throttle)
	if len(plan.topicsOf(func(m *BalanceMove) bool { return len(m.added()) > 0 })) == 0 {
		return plan, nil
	}
	minISR, err := c.loadMinISR(ctx, state.Cluster)
	if err != nil {
		return nil, err
	}
	pinned := plan.topicsOf(func(m *BalanceMove) bool { return len(m.added()) > 0 && len(m.From) < minISR[m.Topic] })
	if len(pinned) == 0 {
		return plan, nil
	}
	for i, s := range state.movablePartitions() {
		p := &input.Partitions[i]
		p.IsPinned = len(p.Replicas) < minISR[s.Topic]
	}
	plan = newBalancePlan(state, input, throttle)
	plan.Pinned = pinned
	return plan, nil
}

// topicsOf returns the topics of some of the moves, sorted.
func (p *BalancePlan) topicsOf(matches func(*BalanceMove) bool) []string {
	topics := map[string]bool{}
	for i := range p.Moves {
		if matches(&p.Moves[i]) {
			topics[p.Moves[i].Topic] = true
		}
	}
	return slices.Sorted(maps.Keys(topics))
}

// checkComplete returns an error unless a node has reported the sizes of all its replicas.
func (l *partitionLoads) checkComplete(node int32) error {
	switch report := l.reports[node]; {
	case report == nil:
		return refuse(ErrUnsettled, "node %d does not answer", node)
	case report.HidesTopics:
		return refuse(kerr.TopicAuthorizationFailed, "a balance needs DESCRIBE on all topics, and this user lacks it on some")
	}
	for _, size := range l.sizes[node] {
		if size.Bytes < 0 {
			return refuse(ErrUnsettled, "node %d has not measured all its replicas yet", node)
		}
	}
	return nil
}

// newBalancePlan plans for input, whose partitions are the movable ones of state.
func newBalancePlan(state *balanceState, input balance.Cluster, throttle int64) *BalancePlan {
	planned := balance.New(input)
	plan := &BalancePlan{Nodes: []NodeBalance{}, Moves: []BalanceMove{}, Throttle: throttle, IsEven: planned.IsEven}
	loadOf := func(l balance.Load) NodeLoad {
		return NodeLoad{l[balance.Bytes], l[balance.Traffic], l[balance.Leaders], l[balance.Replicas]}
	}
	for i, n := range input.Nodes {
		plan.Nodes = append(plan.Nodes, NodeBalance{n.ID, input.Racks[n.ID], loadOf(planned.Before[i]), loadOf(planned.After[i])})
	}
	for _, n := range input.Nodes {
		if n.Room <= 0 {
			plan.Full = append(plan.Full, n.ID)
		}
	}
	copied, most, partitions := map[int32]int64{}, int64(0), state.movablePartitions()
	for _, m := range planned.Moves {
		s, p := &partitions[m.Partition], &input.Partitions[m.Partition]
		move := BalanceMove{Move: Move{s.Topic, s.Partition, m.Replicas}, From: p.Replicas}
		for _, id := range move.added() {
			move.Bytes += p.Cost
			copied[id] += p.Cost
			most = max(most, copied[id])
		}
		plan.Bytes += move.Bytes
		plan.Moves = append(plan.Moves, move)
	}
	slices.SortStableFunc(plan.Moves, func(a, b BalanceMove) int { return cmp.Compare(b.Bytes, a.Bytes) })
	if len(plan.Moves) > 0 {
		const secondsMax = math.MaxInt64 / int64(time.Second)
		plan.Duration = time.Duration(min(most/throttle+1, secondsMax)) * time.Second
	}
	return plan
}
