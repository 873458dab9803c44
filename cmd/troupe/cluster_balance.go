package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os/signal"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/admin"
)

// balanceFlags are the flags of the command.
type balanceFlags struct {
	clientFlags
	dryRun   bool
	throttle string
}

func newClusterBalance() *cobra.Command {
	var b balanceFlags
	c := b.attach(&cobra.Command{
		Use: "balance", Short: "Rebalance data, traffic and leaders across the nodes", Args: cobra.NoArgs,
		Long: `Move replicas and leaders until each node is within 10 % of the mean in bytes, traffic and leaders, as far as racks and the sizes of
partitions allow. Before that, each partition is spread over the racks, and each topic over the nodes. A cluster that is already
balanced is left alone. Drained nodes get nothing.

--throttle limits how fast each node copies. The command is refused while a node is down, a replica is out of sync, or other moves are in
progress, and pauses if that happens later. Ctrl-C cancels the moves that are not finished.

With the setting auto.balance.enable the cluster does all this automatically: see docs/operate/balance.md.`,
		Example: `  troupe cluster balance --dry-run
  troupe cluster balance --throttle 100MiB`,
		RunE: func(c *cobra.Command, _ []string) error {
			options, err := b.options()
			if err != nil {
				return err
			}
			return b.withOperator(c.Context(), func(client *admin.Client) error {
				return withBalanceRemedy(b.run(c.Context(), client, c.OutOrStdout(), options))
			})
		},
	})
	c.Flags().BoolVar(&b.dryRun, "dry-run", false, "show the plan, the bytes to copy and the estimated time, without moving anything")
	c.Flags().StringVar(&b.throttle, "throttle", "", "maximum `size` that each node copies per second (balance.max.bytes.per.second; 50MiB)")
	return c
}

func (b *balanceFlags) options() (admin.BalanceOptions, error) {
	rate, err := parseThrottle(b.throttle)
	return admin.BalanceOptions{Throttle: rate}, err
}

// parseThrottle returns the bytes a second of a --throttle; 0 if it is not given.
func parseThrottle(typed string) (int64, error) {
	if typed == "" {
		return 0, nil
	}
	rate, err := strconv.ParseInt(typed, 10, 64)
	if err != nil {
		rate, _ = text.ParseBytes(strings.TrimSuffix(typed, "/s")) // 0 is refused below
	}
	if rate < 1024 {
		return 0, usagef("--throttle %s: write a size of 1KiB or more, like 100MiB", typed)
	}
	return rate, nil
}

// balanceResult is the result of the command as JSON.
type balanceResult struct {
	// BalancePlan is the plan from before any move.
	*admin.BalancePlan
	// Result is absent for a dry run.
	Result *admin.BalanceProgress `json:"result,omitempty"`
}

func (b *balanceFlags) run(ctx context.Context, client *admin.Client, out io.Writer, options admin.BalanceOptions) error {
	plan, err := client.PlanBalance(ctx, options)
	if err != nil {
		return err
	}
	if !b.json {
		if err := drawBalancePlan(out, plan, b.dryRun); err != nil {
			return err
		}
	}
	if b.dryRun {
		return b.printJSON(out, balanceResult{BalancePlan: plan})
	}
	ctx, stop := signal.NotifyContext(ctx, stopSignals()...)
	defer stop()
	began := time.Now()
	result, err := client.ApplyBalance(ctx, plan, options, b.showProgress(out))
	switch {
	case err == nil && result.Moves > 0:
		b.printf(out, "done: %s moved and %s copied in %s\n", text.Plural(result.Done, "partition"), text.Bytes(result.Copied),
			text.Duration(time.Since(began)))
	case err == nil:
	case result.Moves == 0 || errors.Is(err, admin.ErrBalanceAutomatic) || errors.Is(err, admin.ErrPlanOutdated):
		return err
	default:
		if ctx.Err() != nil {
			err = errors.New("interrupted")
		}
		stop() // a second signal ends the process
		if failure := cancelBalance(ctx, client); failure != nil {
			return fmt.Errorf("%w; the moves in progress continue under their throttle, since they cannot be cancelled: %w", err, failure)
		}
		return fmt.Errorf("%w; %d of %d moves are done, and the others are cancelled", err, result.Done, result.Moves)
	}
	return b.printJSON(out, balanceResult{plan, &result})
}

// cancelBalance cancels the moves of a balance whose context may have ended.
func cancelBalance(ctx context.Context, client *admin.Client) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 20*time.Second)
	defer cancel()
	return client.CancelBalance(ctx)
}

// progressLineInterval is the least time between two lines of progress.
const progressLineInterval = 2 * time.Second

func (b *balanceFlags) showProgress(out io.Writer) func(admin.BalanceProgress) {
	var last string
	var lastAt time.Time
	return func(p admin.BalanceProgress) {
		line := fmt.Sprintf("%s of %s moves are done, %s of %s are copied", text.Count(p.Done), text.Count(p.Moves), text.Bytes(p.Copied),
			text.Bytes(p.Bytes))
		switch {
		case p.Err != nil:
			line = fmt.Sprintf("trying again: %v", p.Err)
		case p.Paused != "":
			line = "paused: " + p.Paused
		}
		if p.Done < p.Moves && line != last && time.Since(lastAt) >= progressLineInterval {
			b.printf(out, "%s\n", line)
			last, lastAt = line, time.Now()
		}
	}
}

func withBalanceRemedy(err error) error {
	switch {
	case errors.Is(err, admin.ErrBalanceAutomatic):
		return fmt.Errorf("%w: watch it with 'troupe partition list --moving', or set auto.balance.enable=false", err)
	case errors.Is(err, admin.ErrPlanOutdated):
		return fmt.Errorf("%w; run the command again for a new plan", err)
	case errors.Is(err, admin.ErrUnsettled):
		return fmt.Errorf("%w: see 'troupe doctor' and 'troupe partition list --moving', and try again", err)
	}
	return err
}

// drawBalancePlan prints the nodes before and after the plan, its largest moves if wanted, and its
// sum.
func drawBalancePlan(out io.Writer, plan *admin.BalancePlan, withMoves bool) error {
	err := table(out, "NODE RACK BYTES TRAFFIC LEADS REPLICAS", func(row func(...any)) {
		for _, n := range plan.Nodes {
			was, will := n.Before, n.After
			row(n.ID, dash(n.Rack), beforeAndAfter(text.Bytes(was.Bytes), text.Bytes(will.Bytes)),
				beforeAndAfter(text.Bytes(was.Traffic)+"/s", text.Bytes(will.Traffic)+"/s"),
				beforeAndAfter(text.Count(was.Leaders), text.Count(will.Leaders)), beforeAndAfter(text.Count(was.Replicas), text.Count(will.Replicas)))
		}
	})
	if err == nil && withMoves {
		err = drawFirst(out, painter(false), plan.Moves, balanceMovesTable, "--json")
	}
	fmt.Fprintln(out)
	switch {
	case len(plan.Moves) > 0:
		fmt.Fprintf(out, "%s, %s to copy: about %s at %s/s for each node\n", text.Plural(len(plan.Moves), "move"), text.Bytes(plan.Bytes),
			text.Duration(plan.Duration), text.Bytes(plan.Throttle))
	case plan.IsEven:
		fmt.Fprintln(out, "the cluster is balanced")
	default:
		fmt.Fprintln(out, "no move is worth making")
	}
	if len(plan.Pinned) > 0 {
		printEscaped(out, "these topics stay, since a move would stop writes with acks=all: %s\n"+
			"lower their min.insync.replicas to their number of replicas, or give them more replicas\n", strings.Join(plan.Pinned, ", "))
	} else if !plan.IsEven && len(plan.Full) > 0 {
		for _, id := range plan.Full {
			fmt.Fprintf(out, "node %d gets no replicas, since less than a tenth of its disk is free\n", id)
		}
	} else if !plan.IsEven {
		fmt.Fprintln(out, "racks, free space or large partitions keep the nodes from being even")
	}
	if plan.Unsettled != "" {
		printEscaped(out, "no move can start now: %s\n", plan.Unsettled)
	}
	return err
}

func balanceMovesTable(out io.Writer, moves []admin.BalanceMove) error {
	return table(out, "PARTITION FROM TO COPIES", func(row func(...any)) {
		for _, m := range moves {
			copies := text.Bytes(m.Bytes)
			if !slices.ContainsFunc(m.Replicas, func(id int32) bool { return !slices.Contains(m.From, id) }) {
				copies = "nothing: a new leader"
			}
			row(fmt.Sprintf("%s/%d", m.Topic, m.Partition), joinInt32s(m.From), joinInt32s(m.Replicas), copies)
		}
	})
}

// beforeAndAfter returns a value before and after, or one if they are equal.
func beforeAndAfter(before, after string) string {
	if before == after {
		return before
	}
	return before + " → " + after
}
