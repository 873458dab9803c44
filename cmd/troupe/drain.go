package main

import (
	"cmp"
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/sdk/admin"
)

func newNodeDrain() *cobra.Command {
	var b clientFlags
	var force, wait bool
	c := b.attach(&cobra.Command{
		Use: "drain NODE", Short: "Move all replicas off a node before decommissioning it", Args: cobra.ExactArgs(1),
		Long: `Move all replicas and leaderships of a node to other nodes, so that you can decommission it. From then on it gets
no new replicas, until 'troupe node undrain'. It also works for a node that is down.

The replicas go to the nodes with the fewest replicas, if possible in other racks than the rest of the partition. Until a partition
has moved, it has as many replicas in sync as before. If no node is left for a partition, the command is refused. With --force such a
partition continues with one replica fewer, but not with fewer than its min.insync.replicas.`,
		Example: `  troupe node drain 2 --wait
  troupe partition list --moving`,
		RunE: func(c *cobra.Command, args []string) error {
			id, err := nodeID(args[0])
			if err != nil {
				return err
			}
			return b.withClient(c.Context(), func(client *kgo.Client) error {
				return drain(c.Context(), admin.NewClient(client), c.OutOrStdout(), id, force, wait, &b.printer)
			})
		},
	})
	c.Flags().BoolVar(&force, "force", false,
		"if no other node can take a replica, reduce the replica count, or purge a deleted topic")
	c.Flags().BoolVar(&wait, "wait", false, "wait until everything has moved, and show how much is left")
	return c
}

func drain(ctx context.Context, client *admin.Client, out io.Writer, id int32, force, wait bool, p *printer) error {
	result, err := client.Drain(ctx, id, admin.DrainOptions{Force: force})
	if !result.Cordoned {
		return withRemedy(err)
	}
	for _, name := range result.Purged {
		p.printf(out, "the deleted topic %s is purged, since it cannot leave the node\n", name)
	}
	if err == nil || len(result.Moves) > 0 {
		p.printf(out, "node %d gets no new replicas; %d partitions move to other nodes\n", id, len(result.Moves))
	}
	if err := cmp.Or(withRemedy(err), refusedMoves(result.Moves)); err != nil {
		return fmt.Errorf("%w; node %d gets no new replicas until 'troupe node undrain %d'", err, id, id)
	}
	if wait {
		progress := func(left int) { p.printf(out, "%d of %d partitions are left\n", left, len(result.Moves)) }
		if err := client.AwaitDrain(ctx, id, progress); err != nil {
			return withRemedy(err)
		}
		p.printf(out, "node %d has no replicas any more: %s\n", id, removalHint(ctx, client.WhatIf, id, result.State))
	}
	return p.printJSON(out, moveResult{Node: &id, Moves: result.Moves, Done: wait})
}

func newNodeUndrain() *cobra.Command {
	var b clientFlags
	return b.attach(&cobra.Command{
		Use: "undrain NODE", Short: "Return a drained node to service", Args: cobra.ExactArgs(1),
		Long: `Return a drained node to service: it can receive new replicas, and reassignments away from it are cancelled. Replicas that
have moved already stay where they are; 'troupe partition move' brings them back.`,
		Example: "  troupe node undrain 2",
		RunE: func(c *cobra.Command, args []string) error {
			id, err := nodeID(args[0])
			if err != nil {
				return err
			}
			return b.withOperator(c.Context(), func(a *admin.Client) error { return undrain(c.Context(), a, c.OutOrStdout(), id, &b.printer) })
		},
	})
}

func undrain(ctx context.Context, client *admin.Client, out io.Writer, id int32, p *printer) error {
	cancelled, err := client.Undrain(ctx, id)
	if err == nil || len(cancelled) > 0 {
		p.printf(out, "node %d gets new replicas again; %d reassignments away from it are cancelled\n", id, len(cancelled))
	}
	if err := cmp.Or(err, refusedMoves(cancelled)); err != nil {
		return err
	}
	return p.printJSON(out, moveResult{Node: &id, Moves: cancelled, Done: true})
}
