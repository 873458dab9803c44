package main

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/deadletter"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/sdk"
)

// redriveFlags are the flags of the command.
type redriveFlags struct {
	clientFlags
	options      sdk.RedriveOptions
	since, until string
	// isOfQueue is set if the group must be a share group.
	isOfQueue bool
}

const redriveHelp = `Only dead letters that exist when the command starts are redriven. None is redriven twice, even after an interruption: the offsets
of the group GROUP.redrive track the progress. Records that a filter excludes remain for a later run. Nothing is deleted from the
dead-letter topic. A record with several dead letters returns once. In a compacted topic, a dead letter is skipped for
good if its key has a newer value, unless --replace-newer is given. The command stops if other groups read a topic and
could get its records again, unless --repeat-for-others is given.

A time is a timestamp like 2026-11-20T12:00:00Z, or how long ago, like 1h30m.`

func newGroupRedrive() *cobra.Command {
	var s redriveFlags
	return s.command(&cobra.Command{
		Short: "Send a group's dead letters back to their original topics",
		Long: `Return the dead letters of the Go client, Spring, Kafka Streams or Kafka Connect to the partitions that they
came from, as new records. The group can keep running.

` + redriveHelp,
		Example: `  troupe group redrive billing --dry-run
  troupe group redrive billing
  troupe group redrive billing --reason "connection refused" --since 2h
  troupe group redrive connect-warehouse --dead-letters dlq-warehouse`,
	}, "TOPIC.dead-letters, TOPIC-dlt or TOPIC.DLT")
}

// command completes a command that has its help. usual names the topics with the letters.
func (s *redriveFlags) command(c *cobra.Command, usual string) *cobra.Command {
	c.Use = "redrive GROUP"
	c.Args = cobra.ExactArgs(1)
	c.RunE = func(c *cobra.Command, args []string) error {
		var sinceErr, untilErr error
		s.options.Since, sinceErr = parseMoment("--since", s.since)
		s.options.Until, untilErr = parseMoment("--until", s.until)
		if err := errors.Join(sinceErr, untilErr); err != nil {
			return err
		}
		return s.withClient(c.Context(), func(probe *kgo.Client) error {
			if s.isOfQueue {
				if err := checkQueue(c, probe, args[0]); err != nil {
					return err
				}
			}
			return s.run(c, seedsOf(probe), args[0])
		})
	}
	f := s.attach(c).Flags()
	f.StringSliceVar(&s.options.DeadLetters, "dead-letters", nil, "the dead-letter `topics`, if they are not "+usual)
	f.StringVar(&s.options.Reason, "reason", "", "only dead letters whose reason or error contains this `text`")
	if s.isOfQueue {
		f.BoolVar(&s.options.IgnoreBadTimes, "ignore-bad-times", false,
			"run jobs at once whose delivery time was unreadable or too distant")
		c.Long += "\n\nCancelled and purged jobs return only with --reason cancelled or --reason purged."
	} else {
		f.StringVar(&s.options.Connector, "connector", "", "the sink connector, if GROUP is not connect-`NAME`")
	}
	f.StringVar(&s.since, "since", "", "only dead letters from this `time` on")
	f.StringVar(&s.until, "until", "", "only dead letters before this `time`")
	f.BoolVar(&s.options.ReplaceNewer, "replace-newer", false, "in a compacted topic, return records whose keys have newer values too")
	f.BoolVar(&s.options.RepeatForOthers, "repeat-for-others", false,
		"go on although other groups could get the records again")
	f.BoolVar(&s.options.IncludeRestored, "include-restored", false,
		"also return dead letters that were restored without their own topic")
	f.BoolVar(&s.options.DryRun, "dry-run", false, "show what would be redriven, without writing anything")
	return c
}

func (s *redriveFlags) run(c *cobra.Command, address, group string) error {
	client, err := s.connectSDK(c.Context(), address)
	if err != nil {
		return err
	}
	defer client.Close()
	result := redriveResult{Group: group, DryRun: s.options.DryRun, Reasons: []*reasonRow{}}
	shown := time.Now()
	s.options.Report = func(letter sdk.Letter) {
		result.add(letter)
		if letter.Err != nil {
			printEscaped(c.ErrOrStderr(), "offset %d of %s/%d cannot be returned: %v\n",
				letter.LetterOffset, letter.DeadLetters, letter.LetterPartition, letter.Err)
		}
		if time.Since(shown) > 2*time.Second {
			shown = time.Now()
			s.printf(c.ErrOrStderr(), "%d letters so far\n", result.Letters)
		}
	}
	s.options.Skipped = result.addSkipped
	s.options.Withheld = func(sdk.Letter) { result.Withheld++ }
	s.options.Note = func(note string) { printEscaped(c.ErrOrStderr(), "note: %s\n", note) }
	_, err = client.Redrive(c.Context(), group, s.options)
	if errors.Is(err, sdk.ErrFenced) {
		err = fmt.Errorf("another redrive of %s has begun, and returns the other letters", group)
	}
	if errors.Is(err, sdk.ErrOtherGroups) {
		err = fmt.Errorf("%w: add --repeat-for-others if that does no harm", err)
	}
	if err != nil && result.Letters+result.Superseded == 0 {
		return err
	}
	if result.Failed > 0 {
		err = errors.Join(err, fmt.Errorf("%s cannot be returned, and will be tried again by the next redrive",
			text.Plural(result.Failed, "letter")))
	}
	return errors.Join(err, s.show(c, result))
}

// redriveResult is the output of the command.
type redriveResult struct {
	Group   string       `json:"group"`
	DryRun  bool         `json:"dry_run"`
	Letters int          `json:"letters"` // returned, or to be returned
	Failed  int          `json:"failed"`
	Reasons []*reasonRow `json:"reasons"`
	// Withheld counts the cancelled and purged jobs that were left out.
	Withheld int `json:"withheld,omitempty"`
	// Repeated and Superseded count the letters that were skipped.
	Repeated   int `json:"repeated,omitempty"`
	Superseded int `json:"superseded,omitempty"`
	// distant counts the Letters whose delivery time was too distant.
	distant int
	// addressed counts the Letters that other share groups skip.
	addressed int
}

// reasonRow counts the letters of a topic with one reason.
type reasonRow struct {
	Topic   string `json:"topic"`
	Letters int    `json:"letters"`
	Reason  string `json:"reason"`
	// Error is the beginning of the handler's error.
	Error string `json:"error,omitempty"`
}

// reasonsMax is the number of rows after which further reasons share a row.
const reasonsMax = 20

func (r *redriveResult) addSkipped(letter sdk.Letter) {
	if letter.Repeated {
		r.Repeated++
	} else {
		r.Superseded++
	}
}

func (r *redriveResult) add(letter sdk.Letter) {
	if letter.Err != nil {
		r.Failed++
		return
	}
	r.Letters++
	if letter.Addressed {
		r.addressed++
	}
	if letter.Reason == protocol.DeadDistantTime {
		r.distant++
	}
	const others = "(other reasons)"
	failure := fmt.Sprintf("%.120s", letter.HandlerError)
	for _, row := range r.Reasons {
		isSame := row.Reason == letter.Reason && row.Error == failure
		if row.Topic == letter.Topic && (isSame || row.Reason == others) {
			row.Letters++
			return
		}
	}
	if len(r.Reasons) >= reasonsMax {
		letter.Reason = others
		failure = ""
	}
	r.Reasons = append(r.Reasons, &reasonRow{letter.Topic, 1, letter.Reason, failure})
}

func (s *redriveFlags) show(c *cobra.Command, result redriveResult) error {
	out := c.OutOrStdout()
	skipped, remedy := "skipped", ""
	if result.DryRun {
		skipped, remedy = "would be skipped", "; --replace-newer returns them too"
	}
	if result.Superseded > 0 {
		defer s.printf(out, "%d %s, because their keys have newer values%s\n", result.Superseded, skipped, remedy)
	}
	if result.Repeated > 0 {
		defer s.printf(out, "%d %s, because their records have other dead letters\n", result.Repeated, skipped)
	}
	if result.Withheld > 0 {
		defer s.printf(out, "%s left out; use --reason cancelled or --reason purged to return such jobs\n",
			text.Plural(result.Withheld, "cancelled or purged job"))
	}
	if result.Letters == 0 {
		if result.Failed+result.Withheld+result.Superseded == 0 {
			s.printf(out, "%s has no dead letters to return\n", result.Group)
		}
		return s.printJSON(out, result)
	}
	err := s.print(out, result, "TOPIC LETTERS REASON", func(row func(...any)) {
		for _, r := range result.Reasons {
			reason := fmt.Sprintf("%.120s", r.Reason)
			if r.Error != "" {
				reason += " Error: " + r.Error
			}
			row(r.Topic, r.Letters, reason)
		}
	})
	others := "other groups"
	if result.addressed == result.Letters {
		others = "other queues skip them, but consumer groups"
	}
	if result.DryRun {
		s.printf(out, "%d would be returned; %s of these topics would get them again too\n", result.Letters, others)
	} else {
		s.printf(out, "%d returned; %s of these topics get them again too\n", result.Letters, others)
	}
	if result.distant > 0 && !s.options.IgnoreBadTimes {
		s.printf(out, "%s will die again if the delay is still above the queue's maximum; "+
			"raise that, or use --ignore-bad-times to run such jobs at once\n", text.Plural(result.distant, "job"))
	}
	return err
}

const forceRedriveHelp = "also for GROUP.redrive, although its dead letters can then be redriven again"

func protectRedrive(c *cobra.Command, a *kadm.Client, group string, force bool) error {
	if err := deadletter.ProtectProgress(c.Context(), a, group); err != nil && !force {
		return fmt.Errorf("%w: add --force if you want that", err)
	}
	return nil
}

// forgetRedrive deletes the offsets of a redrive's group, with which a broker refuses to delete
// it. It reports whether it has done so. The group may end with its offsets.
func forgetRedrive(c *cobra.Command, a *kadm.Client, group string, force bool) (bool, error) {
	if !force || deadletter.ProtectProgress(c.Context(), a, group) == nil {
		return false, nil
	}
	committed, err := a.FetchOffsets(c.Context(), group)
	if err != nil {
		return false, err
	}
	deleted, err := a.DeleteOffsets(c.Context(), group, committed.Partitions())
	return true, cmp.Or(err, deleted.Error())
}
