package main

import (
	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/sdk/admin"
)

func newQueuePause() *cobra.Command {
	return queuePauseCommand(true, &cobra.Command{
		Use: "pause GROUP", Short: "Stop delivering a queue's jobs, while its workers keep running",
		Long: `Stop delivering a queue's jobs until 'troupe queue resume'. Workers stay connected and finish the jobs
that they have. Producers can still send jobs, and delays and TTLs keep running.`,
		Example: "  troupe queue pause jobs",
	})
}

func newQueueResume() *cobra.Command {
	return queuePauseCommand(false, &cobra.Command{
		Use: "resume GROUP", Short: "Deliver the jobs of a paused queue again", Example: "  troupe queue resume jobs",
		SuggestFor: []string{"unpause"},
	})
}

func queuePauseCommand(pauses bool, c *cobra.Command) *cobra.Command {
	var b clientFlags
	var o admin.PauseOptions
	c.Args = cobra.ExactArgs(1)
	c.RunE = connected(b.withOperator, func(c *cobra.Command, a *admin.Client, args []string) error {
		set, done, outcome := a.ResumeQueue, "resumed", "is not paused"
		if pauses {
			set, done, outcome = a.PauseQueue, "paused", "is paused already"
		}
		changed, err := set(c.Context(), args[0], o)
		switch {
		case err != nil:
			return err
		case changed && o.DryRun:
			outcome = "would be " + done
		case changed:
			outcome = "is " + done
		}
		b.printf(c.OutOrStdout(), "%s %s\n", args[0], outcome)
		return b.printJSON(c.OutOrStdout(),
			map[string]any{"group": args[0], "paused": pauses, "changed": changed, "dry_run": o.DryRun})
	})
	c.Flags().BoolVar(&o.DryRun, "dry-run", false, "validate the change, and change nothing")
	return b.attach(c)
}
