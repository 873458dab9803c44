package admin

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/internal/protocol"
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
// In Troupe, the partitions become [Partition.Explicit].
//
// The error is that of the request as a whole. Each result has it too.
func (c *Client) StartMoves(ctx context.Context, moves []Move, options MoveOptions) ([]MoveResult, error) {
	return c.requestMoves(ctx, moves, options, "")
}

// ReleasePartitions ends the explicit placement of partitions, so that the rack repair may move
// them again. It moves nothing itself. Only Topic and Partition of each count. Results and error
// are as for [Client.StartMoves]; for Kafka it is [ErrNotReported].
func (c *Client) ReleasePartitions(ctx context.Context, partitions []Partition) ([]MoveResult, error) {
	moves := make([]Move, len(partitions))
	for i, s := range partitions {
		moves[i] = Move{s.Topic, s.Partition, []int32{}}
	}
	return c.requestMoves(ctx, moves, MoveOptions{}, protocol.ReleasePartitions)
}

// moveTimeout is how long the controller may take to accept moves.
const moveTimeout = 15 * time.Second

// requestMoves sends moves with a value of protocol.PlacementTag, or without one if it is empty. Of
// two moves of one partition, the last counts.
func (c *Client) requestMoves(ctx context.Context, moves []Move, options MoveOptions, intent string) ([]MoveResult, error) {
	results := make([]MoveResult, len(moves))
	if len(moves) == 0 {
		return results, nil
	}
	var wanted kadm.AlterPartitionAssignmentsReq
	for _, m := range moves {
		wanted.Assign(m.Topic, m.Partition, m.Replicas)
	}
	q := kmsg.NewPtrAlterPartitionAssignmentsRequest()
	q.TimeoutMillis = int32(moveTimeout.Milliseconds())
	q.AllowReplicationFactorChange = !options.KeepReplicaCount
	if intent != "" {
		q.UnknownTags.Set(protocol.PlacementTag, []byte(intent))
	}
	for topic, partitions := range wanted {
		t := kmsg.AlterPartitionAssignmentsRequestTopic{Topic: topic}
		for index, replicas := range partitions {
			t.Partitions = append(t.Partitions, kmsg.AlterPartitionAssignmentsRequestTopicPartition{Partition: index, Replicas: replicas})
		}
		q.Topics = append(q.Topics, t)
	}
	var refusals map[partitionRef]error
	r, err := q.RequestWith(ctx, c.kafka)
	if err == nil {
		refusals, err = refusedMovesIn(r, intent)
	}
	for i, m := range moves {
		results[i] = MoveResult{m, cmp.Or(err, refusals[partitionRef{m.Topic, m.Partition}])}
	}
	return results, err
}

// refusedMovesIn returns the error of each partition, or that of the whole response.
func refusedMovesIn(r *kmsg.AlterPartitionAssignmentsResponse, intent string) (map[partitionRef]error, error) {
	switch err := kerr.ErrorForCode(r.ErrorCode); {
	case errors.Is(err, kerr.ClusterAuthorizationFailed):
		return nil, &kadm.AuthError{Err: err}
	case err != nil:
		return nil, &kadm.ErrAndMessage{Err: err, ErrMessage: stringOrEmpty(r.ErrorMessage)}
	}
	if _, isKnown := protocol.Field(&r.UnknownTags, protocol.PlacementTag); !isKnown && intent == protocol.ReleasePartitions {
		return nil, refuse(ErrNotReported, "only a cluster of Troupe has explicit placements")
	}
	refusals := map[partitionRef]error{}
	for _, t := range r.Topics {
		for _, p := range t.Partitions {
			refusals[partitionRef{t.Topic, p.Partition}] = responseError(p.ErrorCode, p.ErrorMessage)
		}
	}
	return refusals, nil
}

// AwaitMoves waits until none of the partitions is moving: its move is done, cancelled or was
// refused. progress may be nil. It gets the number of moves left, at first and after each change.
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
		left := len(slices.DeleteFunc(all.Partitions, done))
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
