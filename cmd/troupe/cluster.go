package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/format/when"
	"github.com/troupe-broker/troupe/sdk/admin"
)

func newCluster() *cobra.Command {
	return commandGroup("cluster", "Inspect, rebalance and recover a cluster, or run one locally", `  troupe cluster up 3
  troupe cluster status
  troupe cluster status --watch`,
		newClusterUp(), newClusterRecover(), newClusterStatus(), newClusterWhatIf(), newClusterBalance(), newClusterUpgrade())
}

// listRowsMax is how many partitions with problems, and how many topics with few replicas, are
// shown on a screen.
const listRowsMax = 10

func newClusterStatus() *cobra.Command {
	var b clientFlags
	var watch bool
	var every time.Duration
	c := b.attach(&cobra.Command{
		Use: "status", Short: "Show nodes, the controller, leaders and under-replicated partitions", Args: cobra.NoArgs,
		Long: `Show nodes, the controller, leaders and under-replicated partitions, on one screen.

A node is alive, drained (alive, but gets no new replicas), fenced (registered, but sends no heartbeats) or gone (not registered,
though replicas are assigned to it). In the metadata quorum it is the leader, a voter or an observer. Topics with fewer replicas
than configured are listed below. The internal topics of groups and transactions get more replicas automatically when nodes join.

Without a majority of the metadata quorum, nodes that do not answer are unreachable, the other figures are out of date, and the exit
code is 1. With --watch the screen is redrawn until Ctrl-C; with --json as well, each refresh prints a line.`,
		Example: "  troupe cluster status --bootstrap localhost:9092,localhost:9093 --watch",
		RunE: func(c *cobra.Command, _ []string) error {
			if every <= 0 {
				return usagef("--interval %s: write a time like 1s", every)
			}
			err := b.withClient(c.Context(), func(kafka *kgo.Client) error {
				client, colour := admin.NewClient(kafka), painter(isTerminal(c.OutOrStdout()))
				show := func(ctx context.Context, out io.Writer) error {
					cluster, err := client.DescribeCluster(ctx)
					if err != nil {
						return withRemedy(err)
					}
					short, _ := client.ShortTopics(ctx, cluster) // without an answer none is shown
					state := summarize(cluster, short)
					switch {
					case b.json && watch:
						return json.NewEncoder(jsonWriter{out}).Encode(state)
					case b.json:
						err = b.print(out, state, "", nil)
					default:
						err = state.draw(out, colour)
					}
					if err == nil && !watch {
						err = withRemedy(cluster.CheckMajority())
					}
					return err
				}
				if !watch {
					return show(c.Context(), c.OutOrStdout())
				}
				ctx, stop := signal.NotifyContext(c.Context(), syscall.SIGINT, syscall.SIGTERM)
				defer stop()
				return redraw(ctx, every, c.OutOrStdout(), show)
			})
			return explainSilence(err)
		},
	})
	c.Flags().BoolVarP(&watch, "watch", "w", false, "refresh until interrupted")
	c.Flags().Var(when.Flag(&every, time.Second), "interval", "how long to wait between two refreshes")
	return c
}

// redraw calls show at each interval until the context ends. It prints an error and continues,
// because the next call may succeed.
func redraw(ctx context.Context, every time.Duration, out io.Writer, show func(context.Context, io.Writer) error) error {
	tick := time.NewTicker(every)
	defer tick.Stop()
	for {
		var screen bytes.Buffer
		err := show(ctx, &screen)
		if ctx.Err() != nil {
			return nil
		}
		if err != nil {
			printEscaped(&screen, "no answer: %v\n", err)
		}
		if isTerminal(out) {
			fmt.Fprint(out, "\x1b[H\x1b[2J")
		}
		if _, err := out.Write(screen.Bytes()); err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
	}
}

// Colours of a terminal.
const (
	red   = "31"
	green = "32"
	bold  = "1"
)

// painter is true for an output that shows colours.
type painter bool

// paint returns a line in a colour, which may be empty.
func (shows painter) paint(line, with string) string {
	if !shows || with == "" {
		return line
	}
	return "\x1b[" + with + "m" + line + "\x1b[0m"
}

// draw prints the state of the cluster.
func (p *clusterState) draw(out io.Writer, colour painter) error {
	fmt.Fprintln(out, colour.paint(fmt.Sprintf("cluster %s  controller %s", p.Cluster, p.controller()), bold))
	if p.NoMajority != "" {
		fmt.Fprintln(out, colour.paint("no majority, so the figures are out of date: "+p.NoMajority, red))
	}
	if note := p.upgradeNote(); note != "" {
		fmt.Fprintln(out, note)
	}
	fmt.Fprintln(out)
	lineColours := []string{bold}
	for _, m := range p.Nodes {
		lineColours = append(lineColours, map[bool]string{true: "", false: red}[m.State == admin.Alive])
	}
	if err := drawColoured(out, colour, lineColours, func(out io.Writer) error { return nodeTable(out, p.Nodes) }); err != nil {
		return err
	}
	fmt.Fprintln(out)
	health := green
	if p.UnderReplicated+p.Leaderless > 0 || p.NoMajority != "" {
		health = red
	}
	fmt.Fprintln(out, colour.paint(fmt.Sprintf("topics %d  partitions %d  under-replicated %d  without a leader %d  moving %d",
		p.Topics, p.Partitions, p.UnderReplicated, p.Leaderless, p.Moving), health))
	err := drawFirst(out, colour, p.Troubled, partitionTable, "'troupe partition list --troubled'")
	if err == nil {
		err = drawFirst(out, colour, p.Short, shortTable, "'troupe cluster status --json'")
	}
	return err
}

// drawFirst prints the first rows of a list, and how to see the others.
func drawFirst[T any](out io.Writer, colour painter, all []T, fill func(io.Writer, []T) error, others string) error {
	shown := all[:min(len(all), listRowsMax)]
	if len(shown) == 0 {
		return nil
	}
	fmt.Fprintln(out)
	if err := drawColoured(out, colour, []string{bold}, func(out io.Writer) error { return fill(out, shown) }); err != nil {
		return err
	}
	if more := len(all) - len(shown); more > 0 {
		fmt.Fprintf(out, "and %d more: see %s\n", more, others)
	}
	return nil
}

// drawColoured prints a table whose lines have the given colours. Lines beyond them have none.
func drawColoured(out io.Writer, colour painter, lineColours []string, fill func(io.Writer) error) error {
	var plain bytes.Buffer
	if err := fill(&plain); err != nil {
		return err
	}
	for i, line := range strings.Split(strings.TrimSuffix(plain.String(), "\n"), "\n") {
		lineColour := ""
		if i < len(lineColours) {
			lineColour = lineColours[i]
		}
		fmt.Fprintln(out, colour.paint(line, lineColour))
	}
	return nil
}

func (p *clusterState) controller() string {
	if p.Controller < 0 {
		return "none"
	}
	return fmt.Sprintf("%d (term %d)", p.Controller, p.Term)
}
