package admin

import (
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/internal/protocol"
)

// Partition is the leader and the replicas of a partition.
type Partition struct {
	Topic     string  `json:"topic"`
	Partition int32   `json:"partition"`
	Leader    int32   `json:"leader"` // -1: none
	Epoch     int32   `json:"leader_epoch"`
	Replicas  []int32 `json:"replicas"`           // in the order of preference: see PreferredLeader
	ISR       []int32 `json:"isr"`                // the replicas in sync
	Adding    []int32 `json:"adding,omitempty"`   // by a move in progress
	Removing  []int32 `json:"removing,omitempty"` // by a move in progress
	// Explicit is set if an operator has named the replicas. The rack
	// repair does not move them until [Client.ReleasePartitions].
	Explicit bool `json:"explicit,omitempty"`
	// Repairing is set if the move in progress is the cluster's own, for a better spread over racks.
	Repairing bool `json:"repairing,omitempty"`

	// preferred is the preferred leader while the cluster has preferred.racks; otherwise nil.
	preferred *int32
}

// PreferredLeader returns the replica that leads after a preferred election, -1 if there is no
// replica. It is the first one, or with preferred.racks the first one in the best rack.
func (s Partition) PreferredLeader() int32 {
	switch {
	case s.preferred != nil:
		return *s.preferred
	case len(s.Replicas) > 0:
		return s.Replicas[0]
	}
	return -1
}

// Name returns topic and number, like orders/3.
func (s Partition) Name() string { return fmt.Sprintf("%s/%d", s.Topic, s.Partition) }

// IsDeleted reports whether the partition is of a topic that is deleted and not yet purged. Topic
// then has its alias, NAME~ID.
func (s Partition) IsDeleted() bool { return protocol.IsAlias(s.Topic) }

// Moving reports whether a move is in progress.
func (s Partition) Moving() bool { return len(s.Adding)+len(s.Removing) > 0 }

// Leaderless reports whether the partition has no leader.
func (s Partition) Leaderless() bool { return s.Leader < 0 }

// UnderReplicated reports whether a replica is out of sync.
func (s Partition) UnderReplicated() bool { return len(s.OutOfSync()) > 0 }

// OutOfSync returns the replicas that should be in sync and are not. Replicas that a move is
// adding do not count.
func (s Partition) OutOfSync() (nodes []int32) {
	for _, n := range s.Replicas {
		if !slices.Contains(s.ISR, n) && !slices.Contains(s.Adding, n) {
			nodes = append(nodes, n)
		}
	}
	return nodes
}

// targetReplicas returns a partition's replicas, or those after its reassignment.
func (s Partition) targetReplicas() []int32 {
	return slices.DeleteFunc(slices.Clone(s.Replicas), func(n int32) bool { return slices.Contains(s.Removing, n) })
}

// originReplicas returns a partition's replicas, or those before its reassignment.
func (s Partition) originReplicas() []int32 {
	return slices.DeleteFunc(slices.Clone(s.Replicas), func(n int32) bool { return slices.Contains(s.Adding, n) })
}

// PartitionList is the result of [Client.ListPartitions].
type PartitionList struct {
	Partitions []Partition   // by topic and number
	Deleted    []Partition   // those of deleted topics, if no topic was named
	Failed     []*TopicError // topics that could not be listed, such as missing ones
	Stale      bool          // there is no controller, so the list may be out of date

	// storedIDs are as in metadata.
	storedIDs map[string][16]byte
}

// ListPartitions returns the partitions of the topics, of all topics if none is named.
func (c *Client) ListPartitions(ctx context.Context, topics ...string) (PartitionList, error) {
	from, _, err := chooseNode(ctx, c.kafka)
	if err != nil {
		return PartitionList{}, err
	}
	list, err := listPartitions(ctx, from, topics...)
	if err != nil {
		return PartitionList{}, err
	}
	list.Partitions, list.Deleted = splitDeleted(list.Partitions)
	var quorum Cluster
	list.Stale = quorum.loadQuorum(ctx, from) == nil && quorum.Controller < 0
	return list, nil
}

// splitDeleted separates the partitions of deleted topics from the others, and keeps their order.
func splitDeleted(all []Partition) (live, deleted []Partition) {
	for _, s := range all {
		if s.IsDeleted() {
			deleted = append(deleted, s)
		}
	}
	return slices.DeleteFunc(all, Partition.IsDeleted), deleted
}

// allPartitions returns every stored partition in Partitions, or an error if a topic could not be
// listed.
func allPartitions(ctx context.Context, from kmsg.Requestor) (PartitionList, error) {
	list, err := listPartitions(ctx, from)
	if len(list.Failed) > 0 {
		return PartitionList{}, list.Failed[0]
	}
	return list, err
}

// listPartitions returns the partitions of the topics, of all topics if none is named, with their
// reassignments. All topics include the deleted ones, whose replicas a drain has to move too.
func listPartitions(ctx context.Context, from kmsg.Requestor, topics ...string) (PartitionList, error) {
	forTopics, forMoves := metadataRequest(topics...), movesRequest()
	forTopics.UnknownTags.Set(protocol.WithDeletedTag, nil)
	forMoves.UnknownTags.Set(protocol.WithDeletedTag, nil)
	listed, err := forTopics.RequestWith(ctx, from)
	if err != nil {
		return PartitionList{}, fmt.Errorf("ask for the topics: %w", err)
	}
	moves, err := forMoves.RequestWith(ctx, from)
	if err == nil {
		err = responseError(moves.ErrorCode, moves.ErrorMessage)
	}
	if err != nil {
		return PartitionList{}, fmt.Errorf("ask for the reassignments: %w", err)
	}
	m := metadataIn(listed)
	m.addMoves(moves)
	var failed []*TopicError
	for _, t := range m.topics {
		if t.Err != nil {
			failed = append(failed, &TopicError{t.Name, t.Err})
			t.Logs = nil
		}
	}
	return PartitionList{Partitions: m.partitionStates(), Failed: failed, storedIDs: m.storedIDs}, nil
}
