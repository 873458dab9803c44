package admin

import (
	"fmt"
	"slices"

	policy "github.com/troupe-broker/troupe/internal/placement"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// Obstacle is why a partition cannot leave a node.
type Obstacle string

// Obstacles to a drain, in the order in which they are reported.
const (
	// NoReplicaAlive means that all nodes of the partition are down.
	NoReplicaAlive Obstacle = "no replica alive"
	// OnlyReplicaInSync means that the node is down and has the only replica in sync.
	OnlyReplicaInSync Obstacle = "only replica in sync"
	// NoNodeLeft means that every candidate has a replica already: see [DrainOptions].
	NoNodeLeft Obstacle = "no node left"
	// LastReplica means that Force would leave no replica.
	LastReplica Obstacle = "last replica"
	// BelowMinISR means that Force would leave fewer replicas than min.insync.replicas.
	BelowMinISR Obstacle = "below min.insync.replicas"
)

// DrainError is the first obstacle to a drain, with the partitions that it holds back.
type DrainError struct {
	Node       int32
	Obstacle   Obstacle
	Partitions []Partition
	Candidates int // how many other nodes are alive and take replicas
}

// Error describes the obstacle and names the first partition.
func (e *DrainError) Error() string {
	which := fmt.Sprintf("%d partitions", len(e.Partitions))
	if len(e.Partitions) > 0 {
		first := e.Partitions[0].Name()
		if name, _, isDeleted := protocol.SplitAlias(first); isDeleted {
			first = "the deleted topic " + name
		}
		which += fmt.Sprintf(" (%s first)", first)
	}
	switch e.Obstacle {
	case NoReplicaAlive:
		return which + " have no replica on a running node"
	case OnlyReplicaInSync:
		return fmt.Sprintf("of %s node %d, which is down, has the only replica in sync", which, e.Node)
	case LastReplica:
		return which + " have no other replica and nowhere to go"
	case BelowMinISR:
		return which + " would have fewer replicas than their min.insync.replicas"
	}
	return fmt.Sprintf("%s have nowhere to go: %d other nodes are alive and take replicas", which, e.Candidates)
}

// planDrain plans where the replicas of a node go. Each new replica takes the place of the old one
// in the list, so that preferred leaders are spread like the replicas.
func (p *Cluster) planDrain(id int32, force bool, minISR map[string]int, loads *partitionLoads) ([]Move, error) {
	var moves []Move
	blocked := map[Obstacle][]Partition{}
	topics, candidates := p.topicsWithout(id, loads)
	down := !p.isAlive(id)
	for _, s := range p.StoredPartitions() {
		to := s.targetReplicas()
		at := slices.Index(to, id)
		if at < 0 {
			// A rack repair may be cancelled, so the drain makes the move its own.
			if s.Repairing && slices.Contains(s.Removing, id) {
				moves = append(moves, Move{s.Topic, s.Partition, to})
			}
			continue
		}
		replaced := topics[s.Topic].Replace(to, id, loads.bytesOf(s))
		switch {
		case down && slices.Equal(s.ISR, []int32{id}) && !slices.ContainsFunc(s.Replicas, p.isAlive):
			blocked[NoReplicaAlive] = append(blocked[NoReplicaAlive], s)
			continue
		case down && slices.Equal(s.ISR, []int32{id}):
			blocked[OnlyReplicaInSync] = append(blocked[OnlyReplicaInSync], s)
			continue
		case replaced != nil:
			to = replaced
		case !force && !s.IsDeleted(): // deleting a topic is a way past this obstacle
			blocked[NoNodeLeft] = append(blocked[NoNodeLeft], s)
			continue
		case len(to) == 1:
			blocked[LastReplica] = append(blocked[LastReplica], s)
			continue
		case len(to)-1 < minISR[s.Topic]:
			blocked[BelowMinISR] = append(blocked[BelowMinISR], s)
			continue
		default:
			to = slices.Delete(to, at, at+1)
		}
		moves = append(moves, Move{s.Topic, s.Partition, to})
	}
	for _, o := range []Obstacle{NoReplicaAlive, OnlyReplicaInSync, NoNodeLeft, LastReplica, BelowMinISR} {
		if force { // see strandedDeleted
			blocked[o] = slices.DeleteFunc(blocked[o], Partition.IsDeleted)
		}
		if len(blocked[o]) > 0 {
			return nil, &DrainError{Node: id, Obstacle: o, Partitions: blocked[o], Candidates: candidates}
		}
	}
	return moves, nil
}

// strandedDeleted returns the aliases of the deleted topics that a forced plan leaves on a node.
func (p *Cluster) strandedDeleted(id int32, moves []Move) (aliases []string) {
	moved := map[partitionRef]bool{}
	for _, m := range moves {
		moved[partitionRef{m.Topic, m.Partition}] = true
	}
	for _, s := range p.deleted {
		if slices.Contains(s.targetReplicas(), id) && !moved[partitionRef{s.Topic, s.Partition}] {
			aliases = append(aliases, s.Topic)
		}
	}
	return slices.Compact(aliases)
}

func (p *Cluster) isAlive(id int32) bool {
	n := p.Node(id)
	return n != nil && n.State == Alive
}

// topicsWithout returns the placement policy of each topic while a node leaves, and how many other
// nodes take replicas.
func (p *Cluster) topicsWithout(leaving int32, loads *partitionLoads) (topics map[string]*policy.Topic[int32], candidates int) {
	var nodes []policy.Node[int32]
	for _, m := range p.Nodes {
		n := policy.Node[int32]{ID: m.ID, Rack: m.Rack, State: policy.Closed, Room: loads.roomOn(m.ID), Replicas: m.Replicas}
		if m.State == Alive && !m.Cordoned && m.ID != leaving {
			n.State = policy.Open
			candidates++
		}
		nodes = append(nodes, n)
	}
	replicas := map[string][][]int32{}
	for _, s := range p.StoredPartitions() {
		replicas[s.Topic] = append(replicas[s.Topic], s.targetReplicas())
	}
	layout := policy.NewLayout(nodes)
	topics = make(map[string]*policy.Topic[int32], len(replicas))
	for name, partitions := range replicas {
		topics[name] = layout.Topic(partitions)
	}
	return topics, candidates
}
