package main

import (
	"context"
	"fmt"
	"io"
	"slices"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

func newNodeDrain() *cobra.Command {
	var b clusterAddress
	var p printer
	var force, wait bool
	c := &cobra.Command{
		Use: "drain NODE", Short: "Move all replicas of a node to other nodes", Args: cobra.ExactArgs(1),
		Long: `Move all replicas and leaderships of a node to other nodes, so that it can be stopped and removed for good. From then on it gets
no new replicas, until 'troupe node undrain'. It also works for a node that is down.

The replicas go to the nodes with the fewest replicas, if possible in other racks than the rest of the partition. Until a partition
has moved, it has as many replicas in sync as before. If no node is left for a partition, the command is refused. With --force such a
partition continues with one replica less, but not with fewer than its min.insync.replicas.`,
		Example: `  troupe node drain 2 --wait
  troupe partition list --moving`,
		RunE: func(c *cobra.Command, args []string) error {
			id, err := nodeID(args[0])
			if err != nil {
				return err
			}
			return b.withClient(c.Context(), func(client *kgo.Client) error {
				return drain(c.Context(), client, c.OutOrStdout(), id, force, wait, &p)
			})
		},
	}
	b.flag(c)
	p.flag(c)
	c.Flags().BoolVar(&force, "force", false, "let partitions continue with fewer replicas if no node is left for them")
	c.Flags().BoolVar(&wait, "wait", false, "wait until everything has moved, and show how much is left")
	return c
}

// drain plans twice. The first plan refuses what is impossible before anything changes. The second
// one includes partitions that were created meanwhile.
func drain(ctx context.Context, client *kgo.Client, out io.Writer, id int32, force, wait bool, p *printer) error {
	state, _, err := inspectAndPlanDrain(ctx, client, id, force)
	if err == nil {
		err = cordon(ctx, client, state, id, true)
	}
	if err != nil {
		return err
	}
	state, moves, err := inspectAndPlanDrain(ctx, client, id, force)
	if err == nil {
		p.printf(out, "node %d gets no new replicas; %d partitions move to other nodes\n", id, len(moves))
		err = startMoves(ctx, client, moves)
	}
	if err != nil {
		return fmt.Errorf("%w; node %d gets no new replicas until 'troupe node undrain %d'", err, id, id)
	}
	if wait {
		err = waitForMoves(ctx, client, func(s *partitionState) bool { return !slices.Contains(s.Replicas, id) }, func(left int) {
			p.printf(out, "%d of %d partitions are left\n", left, len(moves))
		})
	}
	if err == nil && wait {
		p.printf(out, "node %d has no replicas any more: %s\n", id, state.removalHint(id))
	}
	if err == nil {
		err = p.printJSON(out, moveResult{Node: &id, Moves: moveRows(moves), Done: wait})
	}
	return err
}

// removalHint returns what to do with a node without replicas.
func (p *clusterState) removalHint(id int32) string {
	if p.findNode(id).State == alive {
		return fmt.Sprintf("it can be stopped, and then removed with 'troupe node remove %d'", id)
	}
	return fmt.Sprintf("it can be removed with 'troupe node remove %d'", id)
}

// inspectAndPlanDrain gets the state of the cluster and plans the reassignments.
func inspectAndPlanDrain(ctx context.Context, client *kgo.Client, id int32, force bool) (*clusterState, []reassignment, error) {
	state, err := describeWorkingCluster(ctx, client)
	if err == nil {
		_, err = state.requireNode(id)
	}
	if err == nil && force {
		err = state.loadMinISR(ctx, client)
	}
	if err != nil {
		return nil, nil, err
	}
	moves, err := state.planDrain(id, force)
	return state, moves, err
}

// planDrain plans where the replicas of a node go. Each new replica takes the place of the old one
// in the list, so that preferred leaders are spread like the replicas.
func (p *clusterState) planDrain(id int32, force bool) ([]reassignment, error) {
	var moves []reassignment
	var obstacles drainObstacles
	load, racks := map[int32]int{}, map[int32]string{}
	for _, m := range p.Nodes {
		racks[m.Node] = m.Rack
		if m.State == alive && !m.Cordoned && m.Node != id {
			load[m.Node] = m.Replicas
		}
	}
	down := !p.isAlive(id)
	for i := range p.all {
		s := &p.all[i]
		to := s.targetReplicas()
		at := slices.Index(to, id)
		if at < 0 {
			continue
		}
		n, ok := leastLoaded(load, racks, to, id)
		switch {
		case down && slices.Equal(s.ISR, []int32{id}) && !slices.ContainsFunc(s.Replicas, p.isAlive):
			obstacles.noneAlive = append(obstacles.noneAlive, s.name())
			continue
		case down && slices.Equal(s.ISR, []int32{id}):
			obstacles.onlyCopy = append(obstacles.onlyCopy, s.name())
			continue
		case ok:
			to[at] = n
			load[n]++
		case !force:
			obstacles.noNode = append(obstacles.noNode, s.name())
			continue
		case len(to) == 1:
			obstacles.singleReplica = append(obstacles.singleReplica, s.name())
			continue
		case len(to)-1 < p.minISR[s.Topic]:
			obstacles.belowMinISR = append(obstacles.belowMinISR, s.name())
			continue
		default:
			to = slices.Delete(to, at, at+1)
		}
		moves = append(moves, reassignment{s.Topic, s.Partition, to})
	}
	return moves, obstacles.firstError(id, len(load))
}

func (p *clusterState) isAlive(id int32) bool {
	n := p.findNode(id)
	return n != nil && n.State == alive
}

// drainObstacles are the partitions that cannot leave a node, by reason.
type drainObstacles struct{ noneAlive, onlyCopy, noNode, singleReplica, belowMinISR []string }

// firstError returns the first reason, with its remedy, or nil if there is none.
func (o *drainObstacles) firstError(id int32, others int) error {
	switch {
	case len(o.noneAlive) > 0:
		return fmt.Errorf("%d partitions (%s first) have no replica on a running node: start node %d or another of their nodes. "+
			"If these are lost, give up the records: start a node with --node-id %d and an empty directory, "+
			"then run 'troupe partition elect --unclean %s'; or delete the topic", len(o.noneAlive), o.noneAlive[0], id, id, o.noneAlive[0])
	case len(o.onlyCopy) > 0:
		return fmt.Errorf("of %d partitions (%s first) node %d, which is down, has the only replica in sync: start it, or give up the records that only it has with 'troupe partition elect --unclean %s'",
			len(o.onlyCopy), o.onlyCopy[0], id, o.onlyCopy[0])
	case len(o.noNode) > 0:
		return fmt.Errorf("%d partitions (%s first) have nowhere to go: %d other nodes are alive and take replicas; start another node, or use --force to continue with fewer replicas",
			len(o.noNode), o.noNode[0], others)
	case len(o.singleReplica) > 0:
		return fmt.Errorf("%d partitions (%s first) have no other replica and nowhere to go: start another node, or delete their topics", len(o.singleReplica), o.singleReplica[0])
	case len(o.belowMinISR) > 0:
		return fmt.Errorf("%d partitions (%s first) would have fewer replicas than their min.insync.replicas: start another node, or lower that first",
			len(o.belowMinISR), o.belowMinISR[0])
	}
	return nil
}

// leastLoaded returns the node with the fewest replicas that has none of the partition yet. It
// prefers a rack without other replicas of the partition.
func leastLoaded(load map[int32]int, racks map[int32]string, taken []int32, leaving int32) (best int32, ok bool) {
	crowded := func(n int32) bool {
		return slices.ContainsFunc(taken, func(other int32) bool { return other != leaving && racks[other] == racks[n] })
	}
	better := func(n, than int32) bool {
		if crowded(n) != crowded(than) {
			return crowded(than)
		}
		return load[n] < load[than] || load[n] == load[than] && n < than
	}
	for n := range load {
		if !slices.Contains(taken, n) && (!ok || better(n, best)) {
			best, ok = n, true
		}
	}
	return best, ok
}

func newNodeUndrain() *cobra.Command {
	var b clusterAddress
	var p printer
	c := &cobra.Command{
		Use: "undrain NODE", Short: "Take a drained node into use again", Args: cobra.ExactArgs(1),
		Long: `Take a drained node into use again: it may get new replicas, and reassignments away from it are cancelled. Replicas that
have moved already stay where they are; 'troupe partition move' brings them back.`,
		Example: "  troupe node undrain 2",
		RunE: func(c *cobra.Command, args []string) error {
			id, err := nodeID(args[0])
			if err != nil {
				return err
			}
			return b.withClient(c.Context(), func(client *kgo.Client) error { return undrain(c.Context(), client, c.OutOrStdout(), id, &p) })
		},
	}
	b.flag(c)
	p.flag(c)
	return c
}

func undrain(ctx context.Context, client *kgo.Client, out io.Writer, id int32, p *printer) error {
	state, err := describeWorkingCluster(ctx, client)
	if err == nil {
		_, err = state.requireNode(id)
	}
	if err == nil {
		err = cordon(ctx, client, state, id, false)
	}
	if err != nil {
		return err
	}
	var cancelled []reassignment
	for _, s := range state.all {
		if slices.Contains(s.Removing, id) {
			cancelled = append(cancelled, reassignment{topic: s.Topic, partition: s.Partition})
		}
	}
	p.printf(out, "node %d gets new replicas again; %d reassignments away from it are cancelled\n", id, len(cancelled))
	if err := startMoves(ctx, client, cancelled, kerr.NoReassignmentInProgress); err != nil {
		return err
	}
	return p.printJSON(out, moveResult{Node: &id, Moves: moveRows(cancelled), Done: true})
}
