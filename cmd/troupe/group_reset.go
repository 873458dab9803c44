package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/internal/client/offsets"
	"github.com/troupe-broker/troupe/internal/client/position"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/admin"
)

// resetFlags are the flags of the command.
type resetFlags struct {
	clientFlags
	resetter
	to         string
	topics     []string
	partitions []int32
	dryRun     bool
	newGroup   bool
}

// resetter resets one type of group.
type resetter struct {
	plan   func(*admin.Client, context.Context, string, ...admin.ResetTarget) ([]admin.Reset, error)
	commit func(*admin.Client, context.Context, string, []admin.Reset) error
	// parent is the command for that type, and column the title of the offsets so far.
	parent, column string
}

var (
	groupResetter = resetter{(*admin.Client).PlanReset, (*admin.Client).CommitResets, "group", "COMMITTED"}
	queueResetter = resetter{(*admin.Client).PlanQueueReset, (*admin.Client).CommitQueueResets, "queue", "START"}
)

func newGroupReset() *cobra.Command {
	s := resetFlags{resetter: groupResetter}
	return s.command(&cobra.Command{
		Short: "Reset the offsets of a consumer group that has no active members",
		Long: `Reset the offsets of a consumer group that has no active members, so that its consumers resume from there.

--to takes start (or earliest), end (or latest), an offset, +N or -N (N records after or before the committed offset), a time like
2026-11-20T12:00:00.000, a Unix time like @1795176000000, or how long ago, like 1h30m. A time without a zone is in UTC. A Unix time
far beyond the end offsets needs no @. Any other out-of-range offset is moved to the nearest valid one, with a warning if
that skips records.

The flags of kafka-consumer-groups work too, such as --to-earliest, --to-datetime and --shift-by. They need --execute or --dry-run.`,
		Example: `  troupe group reset billing --topic orders --to start
  troupe group reset billing --topic orders --to 1h --dry-run
  troupe group reset billing --topic orders --partition 3 --to -100`,
	}, "show what would be committed, and commit nothing")
}

// command completes a command that has its help.
func (s *resetFlags) command(c *cobra.Command, dryRunHelp string) *cobra.Command {
	c.Use = "reset GROUP"
	c.Args = cobra.ExactArgs(1)
	c.RunE = func(c *cobra.Command, args []string) error {
		to, err := parsePosition(s.to)
		if err != nil {
			return err
		}
		if len(s.topics) == 0 || slices.Contains(s.topics, "") {
			return usagef("say which topic: --topic TOPIC")
		}
		targets := make([]resetTarget, len(s.topics))
		for i, topic := range s.topics {
			targets[i] = resetTarget{admin.ResetTarget{To: to}, s.to}
			targets[i].Topic, targets[i].Partitions, err = withPartition(topic, s.partitions)
			if err != nil {
				return err
			}
		}
		return s.withGroup(c, args[0], s.newGroup, func(a *admin.Client) error {
			return s.reset(c, a, args[0], s.dryRun, &s.printer, targets)
		})
	}
	f := s.attach(c).Flags()
	f.StringArrayVar(&s.topics, "topic", nil, "the `topic`, or a partition of it, like orders/3; may be repeated")
	f.Int32SliceVar(&s.partitions, "partition", nil, "only these partitions")
	f.StringVar(&s.to, "to", "", "the `place` to reset to: start, end, an offset, +N, -N or a time")
	f.BoolVar(&s.dryRun, "dry-run", false, dryRunHelp)
	f.BoolVar(&s.newGroup, "new-group", false, newGroupHelp)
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
		return admin.Position{}, usagef("--to %s: write start, end, an offset, +N, -N, %s", text, position.TimeForms)
	case at.Kind == offsets.AtStart:
		return admin.AtStart(), nil
	case at.Kind == offsets.AtEnd:
		return admin.AtEnd(), nil
	case at.Kind == offsets.AtTime:
		return admin.AtTime(time.UnixMilli(at.N)), nil
	}
	return admin.AtOffset(at.N), nil
}

// resetTarget is a target with its position as it was typed.
type resetTarget struct {
	admin.ResetTarget
	typed string
}

// review compares a target with its rows in a plan. It returns a warning if the plan is not what
// was typed, and turns an offset that can only be a Unix time into that time.
func (t *resetTarget) review(plan []admin.Reset, now time.Time) (warning string) {
	spec, _ := position.Parse(t.typed, time.UTC, now) // it has been parsed before
	var highest, skipped int64
	isAllBeyond, isNew := true, false
	for _, r := range plan {
		if r.Topic != t.Topic || len(t.Partitions) > 0 && !slices.Contains(t.Partitions, r.Partition) {
			continue
		}
		highest = max(highest, r.To)
		switch {
		case spec.Kind == offsets.AtOffset && r.To >= spec.N:
			isAllBeyond = false
		case r.Committed == nil:
			isNew = isNew || r.To > 0
		default:
			skipped += max(r.To-*r.Committed, 0)
		}
	}
	loss := "skips " + text.Plural(skipped, "unread record")
	if isNew {
		loss = "skips all unread records"
	}
	switch meant := position.Reconsider(spec, highest); {
	case strings.HasPrefix(t.typed, "+"):
	case meant != spec && isAllBeyond:
		at := time.UnixMilli(meant.N).UTC()
		warning = fmt.Sprintf("%s is beyond the offsets of %s, and is taken as the Unix time %s", t.typed, t.Topic, at.Format(time.RFC3339Nano))
		if at.After(now) {
			warning += ", which is in the future: the group continues at the end, and " + loss
		}
		t.To = admin.AtTime(at)
	case skipped == 0 && !isNew:
	case spec.Kind == offsets.AtOffset:
		warning = fmt.Sprintf("offset %d is beyond the end of a partition of %s: the group continues at that end, and %s", spec.N, t.Topic, loss)
	case spec.Kind == offsets.AtTime && spec.N > now.UnixMilli():
		warning = fmt.Sprintf("%s is in the future (a time without a zone is in UTC): the group continues at the end of %s, and %s",
			strings.TrimPrefix(t.typed, "@"), t.Topic, loss)
	}
	return warning
}

// planReset returns the offsets to commit, and prints the warnings about them.
func (s resetter) planReset(c *cobra.Command, a *admin.Client, name string, typed []resetTarget) ([]admin.Reset, error) {
	var targets []admin.ResetTarget
	for _, t := range typed {
		targets = append(targets, t.ResetTarget)
	}
	rows, err := s.plan(a, c.Context(), name, targets...)
	if err != nil {
		return nil, err
	}
	isChanged := false
	for i, t := range typed {
		if warning := t.review(rows, time.Now()); warning != "" {
			printEscaped(c.ErrOrStderr(), "warning: %s\n", warning)
		}
		isChanged = isChanged || t.To != targets[i].To
		targets[i].To = t.To
	}
	if isChanged {
		return s.plan(a, c.Context(), name, targets...)
	}
	return rows, nil
}

// reset commits the targets and prints the offsets. With dry it commits nothing.
func (s resetter) reset(c *cobra.Command, a *admin.Client, name string, dry bool, p *printer, targets []resetTarget) error {
	rows, err := s.planReset(c, a, name, targets)
	if err == nil && !dry {
		err = s.commit(a, c.Context(), name, rows)
	}
	if errors.Is(err, admin.ErrGroupHasMembers) && len(rows) == 0 {
		return fmt.Errorf("%w (see 'troupe %s describe %s')", err, s.parent, name)
	}
	if err != nil {
		return err
	}
	if slices.ContainsFunc(rows, func(r admin.Reset) bool { return r.Streams && r.To < *r.Committed }) {
		printEscaped(c.ErrOrStderr(), "%s is a stream application: its stores keep their rows, so records that it reads again count twice. "+
			"'troupe streams reset %s' empties them.\n", name, name)
	}
	return p.print(c.OutOrStdout(), rows, "TOPIC PARTITION "+s.column+" TO", func(row func(...any)) {
		for _, r := range rows {
			row(r.Topic, r.Partition, formatOrDash(r.Committed, "%d"), r.To)
		}
	})
}
