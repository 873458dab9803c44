package main

import (
	"context"
	"fmt"
	"strconv"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func newNode() *cobra.Command {
	return commandGroup("node", "List, drain and remove the nodes of a cluster", `  troupe node list
  troupe node drain 2 --wait && troupe node remove 2`,
		newNodeList(), newNodeDrain(), newNodeUndrain(), newNodeRemove())
}

func newNodeList() *cobra.Command {
	var b clusterAddress
	var p printer
	c := &cobra.Command{
		Use: "list", Short: "List nodes with their leaderships, replicas and versions", Args: cobra.NoArgs,
		Example: "  troupe node list --json",
		RunE: func(c *cobra.Command, _ []string) error {
			return b.withClient(c.Context(), func(client *kgo.Client) error {
				state, err := describeCluster(c.Context(), client)
				if err != nil {
					return err
				}
				if err := state.requireMajority(); err != nil {
					fmt.Fprintf(c.ErrOrStderr(), "troupe: %v\n", err)
				}
				return p.print(c.OutOrStdout(), state.Nodes, nodeColumns+" VERSION LEVEL", func(row func(...any)) {
					for _, m := range state.Nodes {
						row(append(m.cells(), dash(m.Version), m.level())...)
					}
				})
			})
		},
	}
	b.flag(c)
	p.flag(c)
	return c
}

// level returns the node's feature level as tables show it.
func (m *nodeState) level() string {
	if m.Level == 0 {
		return "-"
	}
	return strconv.Itoa(int(m.Level))
}

// nodeID parses a node's number.
func nodeID(text string) (int32, error) {
	n, err := strconv.ParseInt(text, 10, 32)
	if err != nil || n < 0 {
		return 0, usagef("%s is no node: write its number, like 2", text)
	}
	return int32(n), nil
}

// requireNode returns a node, or an error if there is none.
func (p *clusterState) requireNode(id int32) (*nodeState, error) {
	if m := p.findNode(id); m != nil {
		return m, nil
	}
	return nil, fmt.Errorf("there is no node %d: 'troupe node list' shows those there are", id)
}

func newNodeRemove() *cobra.Command {
	var b clusterAddress
	var force bool
	c := &cobra.Command{
		Use: "remove NODE", Short: "Take a stopped node out of the cluster", Args: cobra.ExactArgs(1),
		Long: `Take a stopped node out of the cluster. A node that still takes part is refused: stop it first.

A node with replicas is refused too, because its partitions would lack them for ever: 'troupe node drain' moves them, even while the
node is down. --force removes the node all the same.`,
		Example: "  troupe node remove 2",
		RunE: func(c *cobra.Command, args []string) error {
			id, err := nodeID(args[0])
			if err != nil {
				return err
			}
			return b.withClient(c.Context(), func(client *kgo.Client) error { return remove(c.Context(), client, id, force) })
		},
	}
	b.flag(c)
	c.Flags().BoolVar(&force, "force", false, "remove it though partitions have replicas on it")
	return c
}

func remove(ctx context.Context, client *kgo.Client, id int32, force bool) error {
	state, err := describeWorkingCluster(ctx, client)
	if err != nil {
		return err
	}
	m, err := state.requireNode(id)
	switch {
	case err != nil:
		return err
	case m.State == alive && describeClusterAt(ctx, client, m.Address) == nil:
		return fmt.Errorf("node %d does not answer, but is not fenced yet: if it is stopped, try again after broker.session.timeout.ms", id)
	case m.State == alive:
		return fmt.Errorf("node %d takes part in the cluster: stop it before you remove it", id)
	case m.Replicas > 0 && !force:
		return fmt.Errorf("node %d has replicas of %d partitions: move them with 'troupe node drain %d', or use --force to leave the partitions without them", id, m.Replicas, id)
	}
	q := kmsg.NewPtrUnregisterBrokerRequest()
	q.BrokerID = id
	r, err := q.RequestWith(ctx, client)
	if err != nil {
		return err
	}
	return withBrokerMessage(kerr.ErrorForCode(r.ErrorCode), stringOrEmpty(r.ErrorMessage))
}
