package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe-broker/troupe/internal/client/fault"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/admin"
)

func newPartition() *cobra.Command {
	return commandGroup("partition", "List and reassign partitions, and elect leaders", `  troupe partition list orders
  troupe partition move orders/3 --to 2,3,1 --wait
  troupe partition elect --all`,
		newPartitionList(), newPartitionMove(), newPartitionRelease(), newPartitionElect())
}

func newPartitionList() *cobra.Command {
	var b clientFlags
	var troubled, moving, explicit bool
	c := b.attach(&cobra.Command{
		Use: "list [TOPIC...]", Short: "List partitions with leader and replicas",
		Example: "  troupe partition list --troubled",
		RunE: func(c *cobra.Command, names []string) error {
			topics, wanted, err := parseTopics(names)
			if err != nil {
				return err
			}
			return b.withOperator(c.Context(), func(client *admin.Client) error {
				list, err := client.ListPartitions(c.Context(), topics...)
				if err != nil {
					return err
				}
				if len(list.Failed) > 0 {
					return list.Failed[0]
				}
				if list.Stale {
					fmt.Fprintln(c.ErrOrStderr(), "troupe: there is no controller, so the list may be out of date: see 'troupe cluster status'")
				}
				if troubled || moving {
					list.Partitions = append(list.Partitions, list.Deleted...)
				}
				all := slices.DeleteFunc(list.Partitions, func(s admin.Partition) bool {
					return !wanted(s.Topic, s.Partition) || troubled && !isTroubled(s) || moving && !s.Moving() || explicit && !s.Explicit
				})
				if b.json {
					return b.print(c.OutOrStdout(), all, "", nil)
				}
				return partitionTable(c.OutOrStdout(), all)
			})
		},
	})
	c.Flags().BoolVar(&troubled, "troubled", false, "only offline or under-replicated partitions")
	c.Flags().BoolVar(&moving, "moving", false, "only partitions that are being reassigned")
	c.Flags().BoolVar(&explicit, "explicit", false, "only partitions with manually assigned replicas")
	return c
}

// splitPartition splits TOPIC/NUMBER or TOPIC:NUMBER: topic names have neither / nor :. The number
// is -1 for a whole topic.
func splitPartition(name string) (topic string, number int32, err error) {
	at := strings.IndexAny(name, ":/")
	if at < 0 && name != "" {
		return name, -1, nil
	}
	n, err := strconv.ParseInt(name[at+1:], 10, 32)
	if err != nil || n < 0 || at <= 0 {
		return "", 0, usagef("%s is no partition: write topic and number, like orders/3", name)
	}
	return name[:at], int32(n), nil
}

// withPartition parses a topic, or a partition in its place. chosen are the partitions of the
// --partition flag.
func withPartition(name string, chosen []int32) (topic string, partitions []int32, err error) {
	topic, number, err := splitPartition(name)
	switch {
	case err != nil || number < 0:
		return topic, chosen, err
	case len(chosen) > 0:
		return "", nil, usagef("%s and --partition name partitions twice: choose one", name)
	}
	return topic, []int32{number}, nil
}

// parseTopics parses topics and partitions. wanted returns true for the partitions of a topic that
// is named as a whole, and for partitions that are named.
func parseTopics(names []string) (topics []string, wanted func(topic string, partition int32) bool, err error) {
	whole, single := map[string]bool{}, kadm.TopicsSet{}
	for _, name := range names {
		topic, number, err := splitPartition(name)
		if err != nil {
			return nil, nil, err
		}
		if !slices.Contains(topics, topic) {
			topics = append(topics, topic)
		}
		if number < 0 {
			whole[topic] = true
		} else {
			single.Add(topic, number)
		}
	}
	return topics, func(topic string, partition int32) bool {
		return len(names) == 0 || whole[topic] || single.Lookup(topic, partition)
	}, nil
}

// parsePartition parses a partition, written TOPIC/NUMBER or TOPIC:NUMBER.
func parsePartition(name string) (topic string, number int32, err error) {
	topic, number, err = splitPartition(name)
	if err == nil && number < 0 {
		err = usagef("%s is a topic and no partition: write topic and number, like orders/3", name)
	}
	return topic, number, err
}

func parsePartitions(names []string) (kadm.TopicsSet, error) {
	set := kadm.TopicsSet{}
	for _, name := range names {
		topic, number, err := parsePartition(name)
		if err != nil {
			return nil, err
		}
		set.Add(topic, number)
	}
	return set, nil
}

// moveFlags are the flags of the command.
type moveFlags struct {
	clientFlags
	to           []int32
	cancel, wait bool
	keep         bool
}

func newPartitionMove() *cobra.Command {
	var m moveFlags
	c := m.attach(&cobra.Command{
		Use: "move PARTITION...", Short: "Reassign partition replicas to other nodes", Args: cobra.MinimumNArgs(1),
		Long: `Reassign partition replicas to other nodes. A partition is written TOPIC/NUMBER; its preferred leader is the first node.

The new replicas catch up first, then the old ones are removed. Another move replaces one in progress, and --cancel cancels it. Rack
repair then skips these partitions until you run 'troupe partition release'. Balancing the cluster or draining a node can still move
them.`,
		Example: `  troupe partition move orders/3 --to 2,3,1 --wait
  troupe partition move orders/3 --cancel`,
		RunE: func(c *cobra.Command, args []string) error {
			if m.cancel == (len(m.to) > 0) {
				return usagef("say where to: --to NODE,NODE, or --cancel")
			}
			set, err := parsePartitions(args)
			if err != nil {
				return err
			}
			return m.withOperator(c.Context(), func(a *admin.Client) error { return m.run(c.Context(), a, c.OutOrStdout(), set) })
		},
	})
	c.Flags().Int32SliceVar(&m.to, "to", nil, "the `nodes` for the replicas, the preferred leader first")
	c.Flags().BoolVar(&m.cancel, "cancel", false, "cancel a move in progress")
	c.Flags().BoolVar(&m.keep, "keep-replicas", false, "refuse to change the replication factor")
	c.Flags().BoolVar(&m.wait, "wait", false, "wait until the move is done")
	return c
}

func (m *moveFlags) run(ctx context.Context, client *admin.Client, out io.Writer, set kadm.TopicsSet) error {
	var moves []admin.Move
	for _, t := range set.Sorted() {
		for _, n := range t.Partitions {
			moves = append(moves, admin.Move{Topic: t.Topic, Partition: n, Replicas: m.to})
		}
	}
	results, err := client.StartMoves(ctx, moves, admin.MoveOptions{KeepReplicaCount: m.keep})
	if err == nil {
		err = refusedMoves(results)
	}
	if err == nil && m.wait {
		err = client.AwaitMoves(ctx, moves, nil)
	}
	if err == nil {
		err = m.printJSON(out, moveResult{Moves: results, Done: m.wait})
	}
	return err
}

func newPartitionRelease() *cobra.Command {
	var b clientFlags
	var all bool
	c := b.attach(&cobra.Command{
		Use: "release [TOPIC|PARTITION...]", Short: "Let rack repair move manually assigned partitions again",
		Long: `Let rack repair move partitions again. It skips partitions whose replicas were assigned manually, either in a move or when the
topic or the partitions were created. A partition is written TOPIC/NUMBER. The command itself moves nothing.`,
		Example: `  troupe partition release orders
  troupe partition release --all`,
		RunE: func(c *cobra.Command, names []string) error {
			if all == (len(names) > 0) {
				return usagef("say which: topics, partitions like orders/3, or --all")
			}
			return b.withOperator(c.Context(), func(client *admin.Client) error {
				released, err := releasePartitions(c.Context(), client, names)
				if err != nil {
					return err
				}
				b.printf(c.OutOrStdout(), "%s released\n", text.Plural(len(released), "partition"))
				return b.printJSON(c.OutOrStdout(), map[string][]string{"released": released})
			})
		},
	})
	c.Flags().BoolVar(&all, "all", false, "all partitions with manually assigned replicas")
	return c
}

// releasePartitions releases the explicit placements among topics and partitions, or all without
// names. It returns the names of these partitions.
func releasePartitions(ctx context.Context, client *admin.Client, names []string) ([]string, error) {
	topics, wanted, err := parseTopics(names)
	if err != nil {
		return nil, err
	}
	list, err := client.ListPartitions(ctx, topics...)
	if err != nil {
		return nil, err
	}
	if len(list.Failed) > 0 {
		return nil, list.Failed[0]
	}
	for _, name := range names {
		topic, number, _ := splitPartition(name) // parseTopics has checked it
		if number >= 0 && !slices.ContainsFunc(list.Partitions, func(s admin.Partition) bool { return s.Topic == topic && s.Partition == number }) {
			return nil, fmt.Errorf("there is no partition %s: see 'troupe partition list %s'", name, topic)
		}
	}
	explicit := slices.DeleteFunc(list.Partitions, func(s admin.Partition) bool { return !s.Explicit || !wanted(s.Topic, s.Partition) })
	results, err := client.ReleasePartitions(ctx, explicit)
	if err != nil {
		return nil, err
	}
	released := make([]string, len(explicit))
	for i, s := range explicit {
		released[i] = s.Name()
	}
	return released, refusedMoves(results)
}

func newPartitionElect() *cobra.Command {
	var b clusterAddress
	var all, unclean bool
	c := &cobra.Command{
		Use: "elect [PARTITION...]", Short: "Give leadership back to the preferred replicas",
		Long: `Give leadership back to the preferred replicas, the first in each list. A partition is written TOPIC/NUMBER.
Partitions that are already led by their preferred replica are unchanged.

With --unclean a partition without a leader may elect a replica that is alive but not in sync: acknowledged records may be lost.`,
		Example: `  troupe partition elect --all
  troupe partition elect orders/3 --unclean`,
		RunE: func(c *cobra.Command, args []string) error {
			if all == (len(args) > 0) {
				return usagef("say which: partitions like orders/3, or --all")
			}
			set, err := parsePartitions(args)
			if err != nil {
				return err
			}
			how := kadm.ElectPreferredReplica
			if unclean {
				how = kadm.ElectLiveReplica
			}
			if all {
				set = nil
			}
			return b.withAdmin(c.Context(), func(a *kadm.Client) error { return elect(c, a, how, set) })
		},
	}
	b.flag(c)
	c.Flags().BoolVar(&all, "all", false, "all partitions")
	c.Flags().BoolVar(&unclean, "unclean", false, "elect a replica that is not in sync if there is no leader; records may be lost")
	return c
}

func elect(c *cobra.Command, a *kadm.Client, how kadm.ElectLeadersHow, set kadm.TopicsSet) error {
	results, err := a.ElectLeaders(c.Context(), how, set)
	if err != nil {
		return err
	}
	byName := map[string]kadm.ElectLeadersResult{}
	for topic, partitions := range results {
		for n, r := range partitions {
			byName[fmt.Sprintf("%s/%d", topic, n)] = r
		}
	}
	return reportEach(c, slices.Sorted(maps.Keys(byName)), func(name string) error {
		r := byName[name]
		switch {
		case errors.Is(r.Err, kerr.ElectionNotNeeded):
			return nil
		case how == kadm.ElectLiveReplica && errors.Is(r.Err, kerr.EligibleLeadersNotAvailable):
			return fmt.Errorf("it has no replica on a running node: start one of the nodes that 'troupe partition list %s' names. "+
				"If these are lost, give up the records: start a node with such a --node-id and an empty directory, "+
				"then elect again; or delete the topic (%w)", name, r.Err)
		case r.Err == nil:
			fmt.Fprintf(c.OutOrStdout(), "%s has a new leader\n", name)
		}
		return fault.WithBrokerMessage(r.Err, r.ErrMessage)
	})
}
