package admin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe-broker/troupe/internal/client/fault"
	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/sdk/vitals"
)

// DrainOptions are the options of [Client.Drain].
type DrainOptions struct {
	// Force lets a partition continue with one replica less if no node is left for it, but not
	// with fewer than its min.insync.replicas. It also purges the deleted topics that cannot leave.
	Force bool
}

// DrainResult is what [Client.Drain] has done, even if it has failed.
type DrainResult struct {
	// Cordoned is set if the node gets no new replicas until [Client.Undrain].
	Cordoned bool
	State    NodeState // of the node when the moves were planned
	Moves    []MoveResult
	// Purged names the deleted topics that Force has purged.
	Purged []string `json:",omitempty"`
}

// Drain keeps new replicas away from a node and starts to move its replicas to other nodes: to the
// racks with the fewest replicas of the partition, and there to nodes with free space and few
// replicas of the topic. The node may be down. If a partition cannot leave, nothing moves and the
// error is a [*DrainError].
//
// Drain plans twice. The first plan refuses what is impossible before anything changes. The second
// one includes partitions that were created meanwhile.
func (c *Client) Drain(ctx context.Context, node int32, options DrainOptions) (DrainResult, error) {
	state, _, err := c.inspectAndPlanDrain(ctx, node, options.Force, &partitionLoads{})
	if err == nil {
		err = cordon(ctx, c.kafka, state, node, true)
	}
	if err != nil {
		return DrainResult{}, err
	}
	result := DrainResult{Cordoned: true}
	state, moves, err := c.inspectAndPlanDrain(ctx, node, options.Force, c.knownSizes(ctx))
	if err != nil {
		return result, err
	}
	result.State = state.Node(node).State
	for _, alias := range state.strandedDeleted(node, moves) {
		name, _, _ := protocol.SplitAlias(alias)
		if err := c.PurgeTopic(ctx, alias); err != nil {
			return result, fmt.Errorf("purge the deleted topic %s: %w", name, err)
		}
		result.Purged = append(result.Purged, name)
		moves = slices.DeleteFunc(moves, func(m Move) bool { return m.Topic == alias })
	}
	result.Moves, err = c.requestMoves(ctx, moves, MoveOptions{}, protocol.PlannedMoves)
	return result, err
}

// AwaitDrain waits until a node has no replicas. progress may be nil. It gets the number of
// replicas left, at first and after each change.
func (c *Client) AwaitDrain(ctx context.Context, node int32, progress func(left int)) error {
	return c.awaitPartitions(ctx, func(s Partition) bool { return !slices.Contains(s.Replicas, node) }, progress)
}

// Undrain lets a node get new replicas again, and cancels the moves away from it. It returns a
// result for each of them. Replicas that have moved already stay where they are.
func (c *Client) Undrain(ctx context.Context, node int32) ([]MoveResult, error) {
	state, _, err := c.describeForChange(ctx, node)
	if err == nil {
		err = cordon(ctx, c.kafka, state, node, false)
	}
	if err != nil {
		return nil, err
	}
	var cancelled []Move
	for _, s := range state.StoredPartitions() {
		if slices.Contains(s.Removing, node) && !s.Repairing {
			cancelled = append(cancelled, Move{Topic: s.Topic, Partition: s.Partition})
		}
	}
	results, err := c.StartMoves(ctx, cancelled, MoveOptions{})
	for i := range results {
		if errors.Is(results[i].Err, kerr.NoReassignmentInProgress) {
			results[i].Err = nil // the move has ended meanwhile
		}
	}
	return results, err
}

// knownSizes returns the sizes of disks and replicas as far as nodes report them. A drain also
// works without them, as on Kafka.
func (c *Client) knownSizes(ctx context.Context) *partitionLoads {
	loads, err := c.askForLoads(ctx, vitals.Query{Report: true, Sizes: true})
	if err != nil {
		return &partitionLoads{}
	}
	return loads
}

// inspectAndPlanDrain gets the state of the cluster and plans the moves.
func (c *Client) inspectAndPlanDrain(ctx context.Context, id int32, force bool, loads *partitionLoads) (*Cluster, []Move, error) {
	state, _, err := c.describeForChange(ctx, id)
	var minISR map[string]int
	if err == nil && force {
		minISR, err = c.loadMinISR(ctx, state)
	}
	if err != nil {
		return nil, nil, err
	}
	moves, err := state.planDrain(id, force, minISR, loads)
	return state, moves, err
}

// loadMinISR asks for min.insync.replicas of each topic.
func (c *Client) loadMinISR(ctx context.Context, p *Cluster) (map[string]int, error) {
	topics := partitionSet(p.Partitions).topics()
	if len(topics) == 0 {
		return nil, nil
	}
	configs, err := c.kadm.DescribeTopicConfigs(ctx, topics...)
	if err != nil {
		return nil, fmt.Errorf("ask for the topics' min.insync.replicas: %w", err)
	}
	minISR := map[string]int{}
	for _, r := range configs {
		if r.Err != nil {
			return nil, fmt.Errorf("ask for the min.insync.replicas of %s: %w", r.Name, fault.WithBrokerMessage(r.Err, r.ErrMessage))
		}
		for _, config := range r.Configs {
			if config.Key == "min.insync.replicas" {
				minISR[r.Name], _ = strconv.Atoi(config.MaybeValue())
			}
		}
	}
	return minISR, nil
}
