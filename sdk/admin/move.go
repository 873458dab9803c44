package admin

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/internal/client/fault"
)

// Move is a partition with its new replicas.
type Move struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	// Replicas has the preferred leader first. nil cancels the move in progress.
	Replicas []int32 `json:"replicas"`
}

// MoveResult is a move that was requested.
type MoveResult struct {
	Move
	Err error `json:"-"` // nil: the cluster has accepted it
}

// MoveOptions are the options of [Client.StartMoves].
type MoveOptions struct {
	// KeepReplicaCount refuses a move that changes how many replicas a partition has.
	KeepReplicaCount bool
}

// StartMoves starts moves and returns a result for each, in the same order. The new replicas catch
// up first, then the old ones are removed. A move replaces one in progress.
//
// The error is that of the request as a whole. Each result has it too.
func (c *Client) StartMoves(ctx context.Context, moves []Move, options MoveOptions) ([]MoveResult, error) {
	var q kadm.AlterPartitionAssignmentsReq
	for _, m := range moves {
		q.Assign(m.Topic, m.Partition, m.Replicas)
	}
	if options.KeepReplicaCount {
		ctx = kadm.ForbidAlterRf(ctx)
	}
	answers, err := c.kadm.AlterPartitionAssignments(ctx, q)
	results := make([]MoveResult, len(moves))
	for i, m := range moves {
		a := answers[m.Topic][m.Partition]
		results[i] = MoveResult{m, cmp.Or(err, fault.WithBrokerMessage(a.Err, a.ErrMessage))}
	}
	return results, err
}

// AwaitMoves waits until none of the partitions is moving: its move is done, cancelled or was
// refused. progress may be nil. It gets the number of those left, at first and after each change.
func (c *Client) AwaitMoves(ctx context.Context, moves []Move, progress func(left int)) error {
	var set kadm.TopicsSet
	for _, m := range moves {
		set.Add(m.Topic, m.Partition)
	}
	return c.awaitPartitions(ctx, func(s Partition) bool { return !set.Lookup(s.Topic, s.Partition) || !s.Moving() }, progress)
}

// movePollInterval is the delay between two looks at the reassignments.
const movePollInterval = 250 * time.Millisecond

// awaitPartitions waits until done returns true for every partition.
func (c *Client) awaitPartitions(ctx context.Context, done func(Partition) bool, progress func(left int)) error {
	for last := -1; ; {
		all, err := allPartitions(ctx, c.kafka)
		if err != nil {
			return err
		}
		left := len(slices.DeleteFunc(all, done))
		if left != last && progress != nil {
			progress(left)
		}
		if left == 0 {
			return nil
		}
		last = left
		if !delay.For(ctx, movePollInterval) {
			return ctx.Err()
		}
	}
}
