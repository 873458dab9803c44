package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/internal/client/mirrors"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/internal/format/when"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// mirrorPromotion is `troupe mirror promote` or `failover`.
type mirrorPromotion struct {
	mirrorCommand
	job      protocol.MirrorJob
	dry, yes bool
	timeout  time.Duration
}

func (m *mirrorPromotion) command(c *cobra.Command) *cobra.Command {
	m.define(c, func(args []string) error { return m.promote(args[0]) })
	m.check = func() error { return cmp.Or(refuseEmptyLists(c, "topic", "group"), m.refuseQuestion(!m.yes && !m.dry)) }
	c.Flags().StringSliceVar(&m.job.Topics, "topic", nil, "only this `topic`, where * is a wildcard; may be repeated")
	c.Flags().BoolVar(&m.dry, "dry-run", false, "show what would happen now, and change nothing")
	c.Flags().BoolVarP(&m.yes, "yes", "y", false, "skip the confirmation prompt")
	return c
}

func newMirrorPromote() *cobra.Command {
	m := &mirrorPromotion{job: protocol.MirrorJob{Op: protocol.MirrorPromote}}
	c := m.command(&cobra.Command{
		Use: "promote NAME", Short: "Finish copying and make the mirrored topics writable", Args: cobra.ExactArgs(1),
		Long: `Copy the remaining records, check that nobody writes to the source, and make the topics writable. Stop the producers first.

The command waits until that is done, and can be repeated. If you interrupt it, no further promotion starts. With --topic
and --group it moves one service: a group's last offsets are copied once it has no members at the source, and none after that.

A Troupe source then refuses producers of the promoted topics, if the mirror's user may change their settings.`,
		Example: `  troupe mirror promote old --dry-run
  troupe mirror promote old --yes
  troupe mirror promote old --topic invoices --group billing --yes`,
	})
	c.Flags().StringSliceVar(&m.job.Groups, "group", nil, "only this `group`, where * is a wildcard; may be repeated")
	c.Flags().Var(when.Flag(&m.job.Quiet, 2*time.Second), "quiet-for",
		"how long the source must have been without new records")
	c.Flags().BoolVar(&m.job.KeepSourceWritable, "keep-source-writable", false,
		"let a Troupe source go on taking writes, as when the target is only a clone")
	c.Flags().Var(when.Flag(&m.timeout, 0), "timeout", "give up after this long; 0 waits forever")
	return c
}

func newMirrorFailover() *cobra.Command {
	m := &mirrorPromotion{job: protocol.MirrorJob{Op: protocol.MirrorFailover}}
	return m.command(&cobra.Command{
		Use: "failover NAME", Short: "Make the topics writable without the source, and show what may be missing", Args: cobra.ExactArgs(1),
		Long: `Make the topics writable as they are when the source is lost, and show what may be missing.

With a Troupe source, every transaction is either complete or absent, with its group offsets, except in topics that the
report names as left behind. With a Kafka source, transactions that may be incomplete are listed.
The mirror ends, unless --topic is given.

It opens every topic that it can. The exit code is 1 if it had to skip a topic, or the settings or state of a group.
A dry run exits with 1 if this cluster lacks anything to take over, including users.`,
		Example: "  troupe mirror failover east --dry-run\n  troupe mirror failover east --yes",
	})
}

func (m *mirrorPromotion) promote(name string) error {
	m.job.Mirror = name
	if m.dry || !m.yes {
		if err := m.runPromotion(true); err != nil || m.dry {
			return err
		}
		if err := m.confirm(false, "This cannot be undone. Go on?"); err != nil {
			return err
		}
	}
	return m.runPromotion(false)
}

func (m *mirrorPromotion) runPromotion(dry bool) error {
	ctx, job := m.c.Context(), m.job
	if m.timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeoutCause(ctx, m.timeout, fmt.Errorf("the promotion has not ended within %s", text.Duration(m.timeout)))
		defer cancel()
	}
	job.DryRun = dry
	result, err := m.run(ctx, job)
	if err != nil && ctx.Err() != nil {
		return mirrors.MayTakeEffect(&job, err)
	}
	if result.Promotion == nil {
		return err
	}
	printErr := m.printPromotion(result, dry)
	gaps := len(protocol.KnownGaps(result.Gaps))
	switch {
	case dry && !m.dry && job.Op == protocol.MirrorFailover: // the question is still asked
		return printErr
	case err == nil && m.dry && gaps > 0:
		err = fmt.Errorf("this cluster is not ready to take over: it has %s. --yes goes on anyway",
			text.Plural(gaps, "gap"))
	}
	return errors.Join(printErr, err)
}

func (m *mirrorPromotion) printPromotion(result protocol.MirrorResult, dry bool) error {
	p, out := result.Promotion, m.c.OutOrStdout()
	if m.json {
		p.Topics = notNull(p.Topics)
		p.Groups = notNull(p.Groups)
		return m.printJSON(out, struct {
			*protocol.MirrorPromotion
			Ends []printedEnd         `json:"ends,omitempty"`
			Gaps []protocol.MirrorGap `json:"gaps,omitempty"`
		}{p, printedEnds(p.Ends), result.Gaps})
	}
	topics, groups := "Writable now:", "Moved, with their last offsets:"
	if dry {
		topics, groups = "Would become writable:", "Would move:"
	}
	if len(p.Topics) > 0 || len(m.job.Groups) == 0 {
		printEscaped(out, "%s %s\n", topics, namesOf("topic", p.Topics))
	}
	if len(p.Groups) > 0 {
		printEscaped(out, "%s %s\n", groups, namesOf("group", p.Groups))
	}
	m.printEnds(p.Ends)
	m.printList("It would wait, because:", p.Waiting)
	if p.Loss != nil {
		m.printLoss(p.Loss)
	}
	m.printList("Note:", withoutGaps(p.Notes, result.Gaps))
	if dry {
		m.printGaps(result.Gaps)
	} else {
		m.printList("Before clients start here:", mirrors.GapLines(result.Gaps))
	}
	return nil
}

// namesOf returns a count with the first names.
func namesOf(noun string, names []string) string {
	if len(names) == 0 {
		return "no " + noun
	}
	return fmt.Sprintf("%s (%s)", text.Plural(len(names), noun), text.Clip(strings.Join(names, ", "), 400))
}

func (m *mirrorPromotion) printLoss(loss *protocol.MirrorLoss) {
	lines := []string{"Unknown: the topics had failed over already, or some topic has never caught up and may lack old records too."}
	if !loss.CompleteAt.IsZero() {
		lines[0] = fmt.Sprintf("Records that the source took after %s (%s ago).", loss.CompleteAt.UTC().Format(time.RFC3339),
			text.Duration(time.Since(loss.CompleteAt)))
	}
	if loss.Records > 0 {
		lines = append(lines, fmt.Sprintf("At least %s, which the source is known to have had.", text.Plural(loss.Records, "record")))
	}
	if loss.SetAside > 0 {
		lines = append(lines, fmt.Sprintf("%s of them had arrived after the last cut: 'troupe salvage' reads them after the failover.", text.Count(loss.SetAside)))
	}
	m.printList("What may be missing:", lines)
	if loss.WholeTransactions {
		printEscaped(m.c.OutOrStdout(), "\nEach transaction is whole or absent, with its group offsets.\n")
	}
	var torn []string
	for _, x := range loss.MayBeTorn {
		torn = append(torn, fmt.Sprintf("%s (producer %d): committed in %s; aborted in %s", cmp.Or(x.ID, "an unknown transactional ID"), x.ProducerID,
			namesOf("partition", x.Committed), namesOf("partition", x.Aborted)))
	}
	m.printList("The last transactions of these producers may be torn:", torn)
}
