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
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe-broker/troupe/internal/client/deadletter"
	"github.com/troupe-broker/troupe/internal/client/offsets"
	"github.com/troupe-broker/troupe/internal/client/position"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/sdk/admin"
)

// resetFlags are the flags of the command.
type resetFlags struct {
	commitFlags
	resetter
	to         string
	topics     []string
	partitions []int32
	allTopics  bool
}

// commitFlags are the flags of all commands that set a group's offsets.
type commitFlags struct {
	clientFlags
	dryRun, newGroup, yes bool
}

func (f *commitFlags) attach(c *cobra.Command, dryRunHelp string) *cobra.Command {
	c.Flags().BoolVar(&f.dryRun, "dry-run", false, dryRunHelp)
	c.Flags().BoolVar(&f.newGroup, "new-group", false, newGroupHelp)
	c.Flags().BoolVar(&f.yes, "yes", false, "skip unread records even for a time or an offset beyond the end, or rewind GROUP.redrive")
	return f.clientFlags.attach(c)
}

const commitDryRunHelp = "show what would be committed, and commit nothing"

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
that skips records. A time in the future that would skip unread records needs --yes.

The flags of kafka-consumer-groups work too, such as --to-earliest, --to-datetime and --shift-by. They need --execute or --dry-run.`,
		Example: `  troupe group reset billing --topic orders --to start
  troupe group reset billing --all-topics --to 1h --dry-run
  troupe group reset billing --topic orders --partition 3 --to -100`,
	}, commitDryRunHelp)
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
		if s.allTopics && len(s.topics)+len(s.partitions) > 0 {
			return usagef("--all-topics does not go with --topic or --partition")
		}
		hasTopics := s.allTopics || len(s.topics) > 0
		if !hasTopics || slices.Contains(s.topics, "") {
			return usagef("say which topic: --topic TOPIC, or --all-topics")
		}
		targets, err := s.targets(s.topics, to)
		if err != nil {
			return err
		}
		return s.withGroup(c, args[0], s.newGroup, func(a *admin.Client) (err error) {
			if s.allTopics {
				targets, err = s.allTargets(c, a, args[0], to)
			}
			if err != nil {
				return err
			}
			return s.reset(c, a, args[0], &s.commitFlags, targets)
		})
	}
	f := s.attach(c, dryRunHelp).Flags()
	f.StringArrayVar(&s.topics, "topic", nil, "the `topic`, or a partition of it, like orders/3; may be repeated")
	f.Int32SliceVar(&s.partitions, "partition", nil, "only these partitions")
	f.StringVar(&s.to, "to", "", "the `place` to reset to: start, end, an offset, +N, -N or a time")
	f.BoolVar(&s.allTopics, "all-topics", false, "every topic in which the group has an offset")
	return c
}

// targets returns the targets for some values of --topic.
func (s *resetFlags) targets(topics []string, to admin.Position) (all []resetTarget, err error) {
	for _, topic := range topics {
		t := resetTarget{admin.ResetTarget{To: to}, s.to}
		t.Topic, t.Partitions, err = withPartition(topic, s.partitions)
		if err != nil {
			return nil, err
		}
		all = append(all, t)
	}
	return all, nil
}

// allTargets returns the targets for --all-topics.
func (s *resetFlags) allTargets(c *cobra.Command, a *admin.Client, name string, to admin.Position) (
	[]resetTarget, error,
) {
	g, err := a.DescribeGroup(c.Context(), name)
	if err != nil {
		return nil, err
	}
	if len(g.Partitions) == 0 {
		return nil, fmt.Errorf("%s has no offsets: name a topic with --topic", name)
	}
	return s.targets(g.Topics(), to)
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

// clockSkewMax is how far the "now" of another machine may be ahead.
const clockSkewMax = time.Minute

// resetDoubt is how a plan differs from what was typed.
type resetDoubt struct {
	warning string
	// skips is set if the group loses its place before unread records.
	skips bool
	// isFuture is set for a time that has not come, such as one that lacks its zone.
	isFuture bool
}

// review compares a target with its rows in a plan. It turns an offset that can only be a Unix time
// into that time.
func (t *resetTarget) review(plan []admin.Reset, now time.Time) (d resetDoubt) {
	spec, _ := position.Parse(t.typed, time.UTC, now) // it has been parsed before
	var highest, skipped int64
	isAllBeyond := true
	for _, r := range plan {
		if r.Topic != t.Topic || len(t.Partitions) > 0 && !slices.Contains(t.Partitions, r.Partition) {
			continue
		}
		highest = max(highest, r.To)
		if spec.Kind == offsets.AtOffset && r.To >= spec.N {
			isAllBeyond = false
			continue
		}
		skipped += r.Skipped()
		if r.Committed != nil && r.Skipped() > 0 {
			d.skips = true
		}
	}
	loss := "skips " + text.Plural(skipped, "unread record")
	switch meant := position.Reconsider(spec, highest); {
	case strings.HasPrefix(t.typed, "+"):
	case meant != spec && isAllBeyond:
		at := time.UnixMilli(meant.N).UTC()
		d.warning = fmt.Sprintf("%s is beyond the offsets of %s, and is taken as the Unix time %s",
			t.typed, t.Topic, at.Format(time.RFC3339Nano))
		t.To = admin.AtTime(at)
		if !at.After(now) {
			return resetDoubt{warning: d.warning}
		}
		d.warning += ", which is in the future: the group continues at the end, and " + loss
		d.isFuture = at.Sub(now) > clockSkewMax
		return d
	case skipped == 0:
	case spec.Kind == offsets.AtOffset:
		d.warning = fmt.Sprintf("offset %d is beyond the end of a partition of %s: "+
			"the group continues at that end, and %s", spec.N, t.Topic, loss)
		return d
	case spec.Kind == offsets.AtTime && spec.N > now.UnixMilli():
		d.warning = fmt.Sprintf("%s is in the future (a time without a zone is in UTC): "+
			"the group continues at the end of %s, and %s", strings.TrimPrefix(t.typed, "@"), t.Topic, loss)
		d.isFuture = time.UnixMilli(spec.N).Sub(now) > clockSkewMax
		return d
	}
	return resetDoubt{}
}

// confirm prints the warning, and returns an error unless the reset may go on. Only a time stops a
// script: with an offset, it has asked to skip the records before it.
func (f *commitFlags) confirm(c *cobra.Command, d resetDoubt) error {
	if d.warning != "" {
		printEscaped(c.ErrOrStderr(), "warning: %s\n", d.warning)
	}
	if !d.skips || f.yes {
		return nil
	}
	asks := !f.dryRun && printsToTerminal(c)
	if d.isFuture || (asks && !confirmed(c, "Skip them?")) {
		return errors.New("nothing is changed: to skip these records, reset to end, or add --yes")
	}
	return nil
}

// planReset returns the offsets to commit, and prints the warnings about them.
func (s resetter) planReset(c *cobra.Command, a *admin.Client, name string, f *commitFlags, typed []resetTarget) (
	[]admin.Reset, error,
) {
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
		if err := f.confirm(c, t.review(rows, time.Now())); err != nil {
			return nil, err
		}
		isChanged = isChanged || t.To != targets[i].To
		targets[i].To = t.To
	}
	if isChanged {
		return s.plan(a, c.Context(), name, targets...)
	}
	return rows, nil
}

// protectRedrive refuses to rewind the progress of a redrive.
func (f *commitFlags) protectRedrive(c *cobra.Command, group string) error {
	if !strings.HasSuffix(group, protocol.RedriveSuffix) {
		return nil
	}
	return f.withAdmin(c.Context(), func(a *kadm.Client) error {
		if err := deadletter.ProtectProgress(c.Context(), a, group); err != nil {
			return fmt.Errorf("%w: add --yes if you want that", err)
		}
		return nil
	})
}

func isNoAdvance(r admin.Reset) bool { return r.Committed != nil && r.To <= *r.Committed }

// reset commits the targets and prints the offsets. A dry run commits nothing.
func (s resetter) reset(c *cobra.Command, a *admin.Client, name string, f *commitFlags, targets []resetTarget) error {
	rows, err := s.planReset(c, a, name, f, targets)
	if err == nil && !f.yes && slices.ContainsFunc(rows, isNoAdvance) {
		err = f.protectRedrive(c, name)
	}
	if err == nil && !f.dryRun {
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
	return f.print(c.OutOrStdout(), rows, "TOPIC PARTITION "+s.column+" TO", func(row func(...any)) {
		for _, r := range rows {
			row(r.Topic, r.Partition, formatOrDash(r.Committed, "%d"), r.To)
		}
	})
}
