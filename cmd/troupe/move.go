package main

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// reassignment is a partition with its new replicas. nil replicas cancel a reassignment.
type reassignment struct {
	topic     string
	partition int32
	replicas  []int32
}

// moveRow is a reassignment as JSON.
type moveRow struct {
	Topic     string  `json:"topic"`
	Partition int32   `json:"partition"`
	Replicas  []int32 `json:"replicas"` // null: the reassignment is cancelled
}

func moveRows(moves []reassignment) []moveRow {
	rows := make([]moveRow, len(moves))
	for i, m := range moves {
		rows[i] = moveRow{m.topic, m.partition, m.replicas}
	}
	return rows
}

// moveResult is the result of a command as JSON.
type moveResult struct {
	// Node is the node whose replicas move, absent if the command was not about a node.
	Node  *int32    `json:"node,omitempty"`
	Moves []moveRow `json:"moves"`
	Done  bool      `json:"done"` // the command has waited until all replicas have moved
}

// targetReplicas returns a partition's replicas, or those after its reassignment.
func (s *partitionState) targetReplicas() []int32 {
	return slices.DeleteFunc(slices.Clone(s.Replicas), func(n int32) bool { return slices.Contains(s.Removing, n) })
}

// startMoves starts reassignments and returns an error if one is refused. Errors in ignored do not
// count.
func startMoves(ctx context.Context, client *kgo.Client, moves []reassignment, ignored ...error) error {
	var q kadm.AlterPartitionAssignmentsReq
	for _, m := range moves {
		q.Assign(m.topic, m.partition, m.replicas)
	}
	results, err := kadm.NewClient(client).AlterPartitionAssignments(ctx, q)
	if err != nil {
		return err
	}
	var refused []string
	for _, f := range results.Sorted() {
		if f.Err != nil && !slices.Contains(ignored, f.Err) {
			refused = append(refused, fmt.Sprintf("%s/%d: %v", f.Topic, f.Partition, withBrokerMessage(f.Err, f.ErrMessage)))
		}
	}
	if len(refused) > 0 {
		return fmt.Errorf("%d of %d moves are refused, the first is %s", len(refused), len(moves), refused[0])
	}
	return nil
}

// movePollInterval is the delay between two looks at the reassignments.
const movePollInterval = 250 * time.Millisecond

// waitForMoves waits until done returns true for every partition. It calls report whenever the
// number of the others changes.
func waitForMoves(ctx context.Context, client *kgo.Client, done func(*partitionState) bool, report func(left int)) error {
	for last := -1; ; {
		all, err := listPartitions(ctx, client)
		if err != nil {
			return err
		}
		left := len(slices.DeleteFunc(all, func(s partitionState) bool { return done(&s) }))
		if left != last {
			report(left)
		}
		if left == 0 {
			return nil
		}
		last = left
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(movePollInterval):
		}
	}
}
