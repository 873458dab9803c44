package main

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/admin"
)

// jobCommand is purge, cancel or retry.
type jobCommand struct {
	clientFlags
	options admin.JobOptions
	yes     bool
	change  func(*admin.Client, context.Context, string, admin.JobOptions) (admin.JobChanges, error)
	// done is the past participle of the command.
	done string
	// ends is set if the command ends jobs.
	ends bool
}

const (
	jobHelp    = "JOB is the topic, partition and offset that 'troupe queue peek' shows: jobs/0@42, or jobs 0 42."
	ofOneTopic = "only the jobs in this `topic`"
)

func newQueuePurge() *cobra.Command {
	s := jobCommand{change: (*admin.Client).PurgeQueue, done: "purged", ends: true}
	c := s.command(&cobra.Command{
		Use: "purge GROUP", Short: "End all waiting jobs of a queue, while its workers keep running",
		Long: `End all waiting jobs of a queue, including delayed ones. Jobs in flight stay with their workers. The
purged jobs become dead letters, unless the queue has no dead-letter topic or --discard is given.

In a terminal it asks first. Jobs that are sent after the question are not purged.`,
		Example: "  troupe queue purge jobs --dry-run\n  troupe queue purge jobs --discard --yes",
		Args:    cobra.ExactArgs(1),
	})
	c.Flags().StringVar(&s.options.Topic, "topic", "", ofOneTopic)
	c.Flags().BoolVarP(&s.yes, "yes", "y", false, "skip the confirmation prompt")
	return c
}

func newQueueCancel() *cobra.Command {
	s := jobCommand{change: (*admin.Client).CancelJob, done: "cancelled", ends: true}
	return s.command(&cobra.Command{
		Use: "cancel GROUP JOB", Short: "End one waiting job of a queue", Args: cobra.MinimumNArgs(2),
		Long: `End one waiting job. It becomes a dead letter, unless the queue has no dead-letter topic or --discard is
given. A job that is finished or in flight cannot be cancelled.

` + jobHelp,
		Example: "  troupe queue cancel jobs jobs/0@42",
	})
}

func newQueueRetry() *cobra.Command {
	s := jobCommand{change: (*admin.Client).RetryJobs, done: "made ready"}
	c := s.command(&cobra.Command{
		Use: "retry GROUP [JOB]", Short: "Retry failed jobs now, without waiting for their backoff",
		Long: `End the backoff of one failed job, or of all. Their delivery counts stay, and a job that its producer has
delayed still waits for its time. For dead jobs, use 'troupe queue redrive'.

` + jobHelp,
		Example: "  troupe queue retry jobs\n  troupe queue retry jobs jobs/0@42", Args: cobra.MinimumNArgs(1),
	})
	c.Flags().StringVar(&s.options.Topic, "topic", "", ofOneTopic)
	return c
}

func (s *jobCommand) command(c *cobra.Command) *cobra.Command {
	c.RunE = func(c *cobra.Command, args []string) error {
		switch hasTopic := c.Flags().Changed("topic"); {
		case hasTopic && s.options.Topic == "":
			return usagef("--topic is empty: leave it out for all topics")
		case hasTopic && len(args) > 1:
			return usagef("--topic and a job do not go together")
		case len(args) > 1:
			id, err := admin.ParseJobID(strings.Join(args[1:], " "))
			if err != nil {
				return usagef("%v", err)
			}
			s.options.Job = &id
		}
		return s.withOperator(c.Context(), func(a *admin.Client) error { return s.run(c, a, args[0]) })
	}
	if s.ends {
		c.Flags().BoolVar(&s.options.Discard, "discard", false, "write no dead letters")
	}
	c.Flags().BoolVar(&s.options.DryRun, "dry-run", false, "count the jobs, and change nothing")
	return s.attach(c)
}

func (s *jobCommand) run(c *cobra.Command, a *admin.Client, group string) error {
	ctx, o, letters := c.Context(), s.options, s.lettersText(c.Context(), a, group)
	if s.ends && o.Job == nil && !o.DryRun && !s.yes {
		preview, err := s.change(a, ctx, group, admin.JobOptions{Topic: o.Topic, Discard: o.Discard, DryRun: true})
		if err != nil {
			return err
		}
		question := fmt.Sprintf("Purge %s of %s%s?", text.Plural(preview.Jobs, "job"), group, letters)
		if preview.Jobs > 0 && !confirmed(c, question) {
			return errors.New("nothing is purged")
		}
		o.Preview = &preview
	}
	n, err := s.change(a, ctx, group, o)
	if err != nil && n.Jobs == 0 {
		return err
	}
	out, done := c.OutOrStdout(), s.done
	if o.DryRun {
		done = "would be " + done
	}
	if n.Jobs > 0 {
		done += letters
	}
	s.printf(out, "%s %s\n", text.Plural(n.Jobs, "job"), done)
	if n.InFlight > 0 {
		s.printf(out, "%s in flight, left to the workers\n", text.Plural(n.InFlight, "job"))
	}
	return errors.Join(err, s.printJSON(out,
		map[string]any{"group": group, "jobs": n.Jobs, "in_flight": n.InFlight, "dry_run": o.DryRun}))
}

// lettersText names the place of the jobs that the command ends. It is empty if that is unknown.
func (s *jobCommand) lettersText(ctx context.Context, a *admin.Client, group string) string {
	if !s.ends {
		return ""
	}
	switch q, err := a.DescribeQueue(ctx, group); {
	case err != nil || q.SettingsErr != nil:
		return ""
	case s.options.Discard || q.DeadLetterTopic() == "":
		return " (no dead letters)"
	default:
		return " (dead letters in " + q.DeadLetterTopic() + ")"
	}
}
