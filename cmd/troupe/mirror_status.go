package main

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/internal/client/mirrors"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// printedStatus is a mirror's status in the output of --json.
type printedStatus struct {
	protocol.MirrorStatus
	Ends []printedEnd `json:"ends,omitempty"`
}

func newMirrorList() *cobra.Command {
	var m mirrorCommand
	return m.define(&cobra.Command{Use: "list", Short: "List the mirrors with their lag", Args: cobra.NoArgs, Example: "  troupe mirror list"},
		func([]string) error {
			all, err := m.client.Status(m.c.Context(), "")
			if err != nil {
				return err
			}
			printed := make([]printedStatus, len(all))
			for i, s := range all {
				printed[i] = printedStatus{s, printedEnds(s.Ends)}
			}
			return m.print(m.c.OutOrStdout(), printed, "MIRROR STATE SOURCE TOPICS LAG BEHIND TIME-LEFT PROBLEMS", func(row func(...any)) {
				for _, s := range all {
					lag, behind := lagCells(s.MirrorLag, !s.HasEnded() && !s.At.IsZero())
					row(s.Name, s.State, s.Source, len(s.Topics), lag, behind, cmp.Or(mirrors.TimeLeft(s), "-"), len(mirrors.Problems(s)))
				}
			})
		})
}

func newMirrorStatus() *cobra.Command {
	var m mirrorCommand
	return m.define(&cobra.Command{
		Use: "status NAME", Short: "Show the lag of a mirror, its topics and its groups", Args: cobra.ExactArgs(1),
		Long: `Show the lag of a mirror in records and in time, how long it needs to catch up, and its topics and groups.

LAG counts the source's offsets that cannot be read here yet. BEHIND is the time since the copy last had all records.`,
		Example: "  troupe mirror status old\n  troupe mirror status old --json",
	}, func(args []string) error {
		all, err := m.client.Status(m.c.Context(), args[0])
		switch {
		case err != nil:
			return err
		case len(all) != 1 || all[0].Name != args[0]:
			return fmt.Errorf("there is no mirror %s: 'troupe mirror list' shows all", args[0])
		case m.json:
			return m.printJSON(m.c.OutOrStdout(), printedStatus{all[0], printedEnds(all[0].Ends)})
		}
		return m.printStatus(all[0])
	})
}

func (m *mirrorCommand) printStatus(s protocol.MirrorStatus) error {
	out := m.c.OutOrStdout()
	printEscaped(out, "%s: %s, from %s\n", s.Name, s.State, s.Source)
	if !s.HasEnded() && !s.At.IsZero() {
		more := ""
		if s.BytesPerSecondMax > 0 {
			more = " of at most " + text.Bytes(s.BytesPerSecondMax) + "/s"
		}
		if left := mirrors.TimeLeft(s); left != "" {
			more += "; time left: " + left
		}
		lag := text.Plural(s.LagRecords, "record")
		if s.SourceError != "" {
			lag = "unknown (" + lag + " when the source last answered)"
		}
		printEscaped(out, "lag %s, %s behind; %s/s%s\n", lag, text.Duration(s.Behind()),
			text.Bytes(s.BytesPerSecond), more)
		if s.AwaitingCut > 0 {
			printEscaped(out, "%s of them are copied, and can be read once all topics have reached a cut of the source\n", text.Count(s.AwaitingCut))
		}
	}
	printEscaped(out, "\n")
	err := table(out, "TOPIC STATE PARTITIONS LAG BEHIND", func(row func(...any)) {
		for _, t := range s.Topics {
			lag, behind := lagCells(t.MirrorLag, t.IsCopy && t.State != protocol.MirrorPromoted && !s.At.IsZero())
			if t.State == protocol.MirrorStopped && t.LagRecords == 0 { // it is not known
				lag = "-"
			}
			row(t.Name, t.State, t.Partitions, lag, behind)
		}
	})
	if len(s.Groups) > 0 {
		printEscaped(out, "\n")
		err = cmp.Or(err, table(out, "GROUP STATE AT-SOURCE", func(row func(...any)) {
			for _, g := range s.Groups {
				row(g.Name, g.State, map[bool]string{true: "has members", false: "empty"}[g.AtSource])
			}
		}))
	}
	m.printEnds(s.Ends)
	m.printList("Problems:", mirrors.Problems(s))
	m.printGaps(s.Gaps)
	return err
}

func (m *mirrorCommand) printGaps(gaps []protocol.MirrorGap) {
	if !m.json {
		m.printList(mirrors.GapsTitle(gaps)+":", mirrors.GapLines(gaps))
	}
}

// withoutGaps leaves out the sentences that a broker repeats for older commands.
func withoutGaps(sentences []string, gaps []protocol.MirrorGap) []string {
	lines := mirrors.GapLines(gaps)
	return slices.DeleteFunc(slices.Clone(sentences), func(s string) bool { return slices.Contains(lines, s) })
}

// lagCells returns dashes for a lag that is not measured.
func lagCells(lag protocol.MirrorLag, isMeasured bool) (records, behind string) {
	if !isMeasured {
		return "-", "-"
	}
	return text.Count(lag.LagRecords), text.Duration(lag.Behind())
}

const notReady = "the compared records are equal, but this cluster is not ready to take over"

// errNotReady ends a command with exitNotReady.
var errNotReady = errors.New(notReady)

func newMirrorVerify() *cobra.Command {
	var m mirrorCommand
	var topics []string
	var hasOwnCode bool
	c := m.define(&cobra.Command{
		Use: "verify NAME", Short: "Compare every record, the settings and the offsets of both sides", Args: cobra.ExactArgs(1),
		Long: `Compare every record that both sides have, the partitions and settings of the topics, and the offsets of groups without members.
It reads both clusters once, while the mirror keeps running. The exit code is 1 if anything differs,
or if this cluster lacks something else to take over, such as a user or the settings of a group.
With --exit-code, it is 4 if the copy is equal but this cluster is not ready to take over.`,
		Example: "  troupe mirror verify old\n  troupe mirror verify old --topic orders",
	}, func(args []string) error {
		result, err := m.run(m.c.Context(), protocol.MirrorJob{Op: protocol.MirrorVerify, Mirror: args[0], Topics: topics})
		if err != nil {
			m.printGaps(result.Gaps)
			return err
		}
		v, out := result.Verification, m.c.OutOrStdout()
		v.Differences = notNull(v.Differences)
		differences := withoutGaps(v.Differences, result.Gaps)
		m.printf(out, "compared %s with %s, and %s: %s equal, %s not copied yet, %s\n", text.Plural(v.Topics, "topic"), text.Plural(v.Partitions, "partition"),
			text.Plural(v.Groups, "group"), text.Plural(v.Records, "record"), text.Count(v.Behind), text.Plural(len(v.Differences), "difference"))
		warnings := m.client.CaptureWarnings(m.c.Context(), args[0])
		if !m.json {
			m.printList("Differences:", differences)
			m.printList("Warnings:", warnings)
		}
		m.printGaps(result.Gaps)
		switch {
		case len(differences) > 0:
			err = errors.New("the copy differs from its source")
		case len(v.Differences) > 0 && hasOwnCode:
			err = errNotReady
		case len(v.Differences) > 0:
			err = errors.New(notReady)
		}
		return errors.Join(m.printJSON(out, struct {
			*protocol.MirrorVerification
			Gaps     []protocol.MirrorGap `json:"gaps,omitempty"`
			Warnings []string             `json:"warnings,omitempty"`
		}{v, result.Gaps, warnings}), err)
	})
	m.check = func() error { return refuseEmptyLists(c, "topic") }
	c.Flags().StringSliceVar(&topics, "topic", nil, "compare only this `topic`, where * is a wildcard; may be repeated")
	c.Flags().BoolVar(&hasOwnCode, "exit-code", false, "exit with 4 instead of 1 if the copy is equal but not ready to take over")
	return c
}
