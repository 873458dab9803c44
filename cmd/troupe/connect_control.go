package main

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/apps/connect/worker/rest/client"
	"github.com/troupe-broker/troupe/internal/format/text"
)

// newConnectState returns a command that changes the state of connectors.
func newConnectState(verb, result, short string, change func(*client.Client, context.Context, string) error) *cobra.Command {
	return withWorker(&cobra.Command{
		Use: verb + " CONNECTOR...", Short: short, Args: cobra.MinimumNArgs(1),
		Example: "  troupe connect " + verb + " orders",
	}, func(w workerCall, names []string) error {
		return w.each(names, result, func(ctx context.Context, name string) error {
			// A task that changes its state has no facts for a moment. The change reports any error.
			status, _ := w.Status(ctx, name)
			if err := change(w.Client, ctx, name); err != nil || verb == "resume" {
				return err
			}
			if status.Facts["while stopped"] != "" {
				printEscaped(w.command.ErrOrStderr(), "%s: %s\n", name, status.Facts["while stopped"])
			}
			return nil
		})
	})
}

func newConnectRestart() *cobra.Command {
	var task int
	var onlyFailed bool
	c := withWorker(&cobra.Command{
		Use: "restart CONNECTOR...", Short: "Restart connector tasks immediately", Args: cobra.MinimumNArgs(1),
		Example: `  troupe connect restart orders
  troupe connect restart orders --task 1`,
	}, func(w workerCall, names []string) error {
		hasTask := w.command.Flags().Changed("task")
		if hasTask && (onlyFailed || task < 0) {
			return usagef("--task is a number from 0 on, and does not go with --failed")
		}
		return w.each(names, "restarted", func(ctx context.Context, name string) error {
			if hasTask {
				return w.RestartTask(ctx, name, task)
			}
			return w.Restart(ctx, name, onlyFailed)
		})
	})
	c.Flags().IntVar(&task, "task", 0, "only the task with this `number`")
	c.Flags().BoolVar(&onlyFailed, "failed", false, "only failed tasks")
	return c
}

type connectDeletion struct {
	purges bool
	yes    bool
}

func newConnectDelete() *cobra.Command {
	var d connectDeletion
	c := withWorker(&cobra.Command{
		Use: "delete CONNECTOR...", Short: "Delete connectors", Args: cobra.MinimumNArgs(1),
		Long: `Delete connectors. Their offsets are kept, so a new connector with the same name resumes from there. Resources that they created in
the external system are kept too, such as a replication slot, which makes PostgreSQL retain WAL. --purge removes both.

Topics and copied data are never deleted.`,
		Example: `  troupe connect delete orders
  troupe connect delete orders --purge`,
	}, d.run)
	c.Flags().BoolVar(&d.purges, "purge", false, "also delete the offsets and external resources, such as a replication slot")
	c.Flags().BoolVar(&d.yes, "yes", false, "skip the confirmation prompt")
	return c
}

func (d *connectDeletion) run(w workerCall, names []string) error {
	if !d.purges {
		return w.each(names, "deleted; its offsets stay", func(_ context.Context, name string) error { return d.deleteOnly(w, name) })
	}
	if !d.yes && !confirmed(w.command, "Delete "+text.List(names)+" with the offsets? A new connector would start from the beginning.") {
		return errors.New("nothing is deleted")
	}
	return w.each(names, "deleted with its offsets", w.Purge)
}

// deleteOnly shows what stays in the other system. It asks first, since only a connector that
// exists can be purged.
func (d *connectDeletion) deleteOnly(w workerCall, name string) error {
	status, err := w.Status(w.ctx, name)
	if err != nil {
		return err
	}
	if len(status.Facts) == 0 {
		return w.Delete(w.ctx, name)
	}
	notes := w.command.ErrOrStderr()
	printEscaped(notes, "%s leaves this in the other system:\n", name)
	for _, fact := range slices.Sorted(maps.Keys(status.Facts)) {
		printEscaped(notes, "  %s: %s\n", fact, status.Facts[fact])
	}
	printEscaped(notes, "To remove that too, run this instead, or later after creating the connector again:\n  %s\n",
		w.suggest("delete", name, "--purge"))
	if !d.yes && !confirmed(w.command, "Delete "+name+" and leave it?") {
		return errors.New(name + " is not deleted")
	}
	return w.Delete(w.ctx, name)
}
