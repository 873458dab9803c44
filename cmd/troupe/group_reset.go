package main

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/internal/client/offsets"
	"github.com/troupe-broker/troupe/sdk/admin"
)

// resetFlags are the flags of the command.
type resetFlags struct {
	clientFlags
	topic, to  string
	partitions []int32
	dryRun     bool
}

func newGroupReset() *cobra.Command {
	var s resetFlags
	c := s.attach(&cobra.Command{
		Use: "reset GROUP", Short: "Commit other offsets for a group without members", Args: cobra.ExactArgs(1),
		Long: `Commit other offsets for a group without members, so that its members continue from there when they return.

--to takes start, end, an offset, +N or -N (N records after or before the committed offset), a time like 2026-11-20T12:00:00Z, or how
long ago, like 1h30m. An offset outside of a partition becomes the nearest one in it.`,
		Example: `  troupe group reset billing --topic orders --to start
  troupe group reset billing --topic orders --to 1h --dry-run
  troupe group reset billing --topic orders --partition 3 --to -100`,
		RunE: func(c *cobra.Command, args []string) error {
			to, err := parsePosition(s.to)
			if err != nil {
				return err
			}
			if s.topic == "" {
				return usagef("say which topic: --topic TOPIC")
			}
			s.topic, s.partitions, err = withPartition(s.topic, s.partitions)
			if err != nil {
				return err
			}
			return s.withOperator(c.Context(), func(a *admin.Client) error {
				return resetGroup(c, a, args[0], s.dryRun, &s.printer, admin.ResetTarget{Topic: s.topic, Partitions: s.partitions, To: to})
			})
		},
	})
	f := c.Flags()
	f.StringVar(&s.topic, "topic", "", "the `topic`, or a partition of it, like orders/3")
	f.Int32SliceVar(&s.partitions, "partition", nil, "only these partitions")
	f.StringVar(&s.to, "to", "", "where to: a `place`")
	f.BoolVar(&s.dryRun, "dry-run", false, "show what would be committed, and commit nothing")
	return c
}

// parsePosition parses the value of --to.
func parsePosition(text string) (admin.Position, error) {
	if text == "" {
		return admin.Position{}, usagef("say where to: --to start, end, an offset, +N, -N, or a time")
	}
	signed := text[0] == '+' || text[0] == '-'
	if n, err := strconv.ParseInt(text, 10, 64); err == nil && signed {
		return admin.ShiftBy(n), nil
	}
	at, err := parseOffsetSpec("--to", text)
	switch {
	case err != nil || signed:
		return admin.Position{}, usagef(
			"--to %s: write start, end, an offset, +N, -N, a time like 2026-11-20T12:00:00Z, or how long ago, like 1h30m", text)
	case at.Kind == offsets.AtStart:
		return admin.AtStart(), nil
	case at.Kind == offsets.AtEnd:
		return admin.AtEnd(), nil
	case at.Kind == offsets.AtTime:
		return admin.AtTime(time.UnixMilli(at.N)), nil
	}
	return admin.AtOffset(at.N), nil
}

// resetGroup commits the targets and prints the offsets. With dry it commits nothing.
func resetGroup(c *cobra.Command, a *admin.Client, name string, dry bool, p *printer, targets ...admin.ResetTarget) error {
	reset := a.ResetGroup
	if dry {
		reset = a.PlanReset
	}
	rows, err := reset(c.Context(), name, targets...)
	if errors.Is(err, admin.ErrGroupHasMembers) && len(rows) == 0 {
		return fmt.Errorf("%w (see 'troupe group describe %s')", err, name)
	}
	if err != nil {
		return err
	}
	if slices.ContainsFunc(rows, func(r admin.Reset) bool { return r.Streams && r.To < *r.Committed }) {
		printEscaped(c.ErrOrStderr(), "%s is a stream application: its stores keep their rows, so records that it reads again count twice. "+
			"'troupe streams reset %s' empties them.\n", name, name)
	}
	return p.print(c.OutOrStdout(), rows, "TOPIC PARTITION COMMITTED TO", func(row func(...any)) {
		for _, r := range rows {
			row(r.Topic, r.Partition, formatOrDash(r.Committed, "%d"), r.To)
		}
	})
}
