package admin

import (
	"context"
	"maps"
	"slices"

	"github.com/troupe-broker/troupe/sdk/vitals"
)

// NodeTraffic is what clients write to a node and fetch from it, now and after a loss. The values
// are bytes in a second, as the means of about the last five minutes.
type NodeTraffic struct {
	Node     int32 `json:"node"`
	In       int64 `json:"in"`
	InAfter  int64 `json:"in_after"`
	Out      int64 `json:"out"`
	OutAfter int64 `json:"out_after"`
}

// servedTraffic has what each node has served of each partition.
type servedTraffic map[partitionRef]map[int32]vitals.PartitionTraffic

// loadServedTraffic returns none for nodes that do not report it.
func (c *Client) loadServedTraffic(ctx context.Context) servedTraffic {
	replies, _, _ := c.askAnswering(ctx, vitals.Query{Partitions: true})
	served := servedTraffic{}
	for _, r := range replies {
		for topic, partitions := range r.Partitions {
			for _, p := range partitions {
				at := partitionRef{topic, p.Partition}
				if served[at] == nil {
					served[at] = map[int32]vitals.PartitionTraffic{}
				}
				served[at][r.node.NodeID] = p
			}
		}
	}
	return served
}

// trafficAfter moves writes to each partition's next leader, which is its first in-sync replica
// that is left. Reads stay on a replica that is left, and otherwise go there too.
func (m *lossModel) trafficAfter(lost []int32) (all []NodeTraffic) {
	if len(m.served) == 0 {
		return nil
	}
	byNode := map[int32]*NodeTraffic{}
	for _, id := range m.left(slices.Sorted(maps.Keys(m.isAlive)), lost) {
		all = append(all, NodeTraffic{Node: id})
	}
	for i := range all {
		byNode[all[i].Node] = &all[i]
	}
	of := func(id int32) *NodeTraffic { // the traffic of a node that is gone counts nowhere
		if byNode[id] == nil {
			byNode[id] = &NodeTraffic{}
		}
		return byNode[id]
	}
	for _, s := range m.partitions {
		next := m.nextLeader(s, lost)
		for id, t := range m.served[s.key()] {
			of(s.Leader).In += t.SteadyWritten
			of(next).InAfter += t.SteadyWritten
			if !slices.Contains(s.Replicas, id) || !m.isAlive[id] {
				id = s.Leader
			}
			of(id).Out += t.SteadyRead
			if slices.Contains(lost, id) {
				id = next
			}
			of(id).OutAfter += t.SteadyRead
		}
	}
	return all
}

// nextLeader returns -1 if no in-sync replica is left.
func (m *lossModel) nextLeader(s Partition, lost []int32) int32 {
	for _, id := range m.left(append([]int32{s.Leader}, s.Replicas...), lost) {
		if slices.Contains(s.ISR, id) {
			return id
		}
	}
	return -1
}
