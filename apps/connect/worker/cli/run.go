package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/apps/connect/shared/foreground"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablestatus"
	"github.com/troupe-broker/troupe/apps/connect/worker/definition"
	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/internal/format/when"
	"github.com/troupe-broker/troupe/sdk/connect/worker"
)

const (
	// runPatience is how long "run" waits for brokers at its start.
	runPatience  = 2 * time.Minute
	pollInterval = 100 * time.Millisecond
)

type runFlags struct {
	taskFlags
	untilIdle time.Duration
	isJSON    bool
}

// Run returns the command that runs connectors in the foreground.
func Run(p Program) *cobra.Command {
	var r runFlags
	c := &cobra.Command{
		Use: "run FILE...", Short: "Run connectors in the foreground", Args: cobra.MinimumNArgs(1),
		Long: `Run the connectors in files of JSON, YAML or properties; - is the standard input. Their offsets are kept in the brokers, so the
next run continues where this one has ended. A task that fails starts again.

It ends at Ctrl-C, or when there are sources, all of them have finished, and the sinks have read everything. It then prints a summary,
and its exit code is 1 if a task is failed, or a synced table is stopped or blocked.

Settings can use any variable as ${env:NAME}, and files in the working directory as ${file:PATH:KEY}.`,
		Example: strings.ReplaceAll(`  PROGRAM run orders.yaml
  PROGRAM run source.json sink.json --until-idle 5s`, "PROGRAM", p.Name),
		RunE: r.run,
	}
	r.add(c, p, runPatience, "warn")
	f := c.Flags()
	f.StringArrayVar(&r.options.Directories, "allow-dir", nil,
		"a `directory` in which connectors may use files, besides the working directory")
	f.Var(when.Flag(&r.untilIdle, 0), "until-idle",
		"also end once nothing was copied for this long, and the sinks have read everything or failed")
	f.BoolVar(&r.isJSON, "json", false, "write the summary as JSON")
	return c
}

func (r *runFlags) run(c *cobra.Command, paths []string) error {
	if r.untilIdle <= 0 && c.Flags().Changed("until-idle") {
		return usagef("--until-idle %v: write a duration above 0, such as 5s", r.untilIdle)
	}
	shown := NewProgress(c.ErrOrStderr())
	r.options.Name = "run"
	r.options.Directories = append([]string{"."}, r.options.Directories...)
	r.options.SecretVariables = []string{"*"}
	if err := r.complete(shown); err != nil {
		return err
	}
	connectors, err := loadRunning(c, paths)
	if err != nil {
		return err
	}
	flush, err := r.startTraces()
	if err != nil {
		return err
	}
	defer flush()
	r.options.Client, err = r.dial(c.Context(), nil)
	if err != nil {
		return err
	}
	defer CloseClient(r.options.Client)
	ctx := r.program.StopOnSignal(c)
	foreground, err := worker.Run(ctx, r.options, connectors...)
	if err != nil {
		return err
	}
	r.follow(ctx, foreground, shown)
	last := foreground.Close()
	shown.Clear()
	return errors.Join(printSummary(c.OutOrStdout(), last, r.isJSON), Failures(last))
}

// loadRunning returns the settings in files, and refuses connectors that are not to run.
func loadRunning(c *cobra.Command, paths []string) (all []map[string]string, err error) {
	connectors, err := definition.Load(paths, c.InOrStdin())
	for _, connector := range connectors {
		if connector.State != "" && connector.State != worker.Running {
			err = errors.Join(err, fmt.Errorf("%s: the connector is to be %.40s, which takes a worker", connector.Place, connector.State))
		}
		if connector.IsUnnamed {
			connector.Settings[foreground.UnnamedMark] = "true"
		}
		all = append(all, connector.Settings)
	}
	return all, err
}

// follow shows the progress until the connectors are done, or ctx ends.
func (r *runFlags) follow(ctx context.Context, foreground *worker.Foreground, shown *Progress) {
	end := ending{untilIdle: r.untilIdle}
	for {
		now, statuses := time.Now(), foreground.Statuses()
		shown.update(now, statuses)
		switch end.judge(now, statuses) {
		case endNow:
			return
		case endIfCaughtUp:
			if foreground.IsCaughtUp(ctx) && end.judge(time.Now(), foreground.Statuses()) != goOn {
				return
			}
		}
		if !delay.For(ctx, pollInterval) {
			return
		}
	}
}

// verdict is whether a run ends.
type verdict int

const (
	goOn verdict = iota
	// endIfCaughtUp needs a new measurement: the lag in a status can be older than the last record.
	endIfCaughtUp
	endNow
)

// ending decides when a run is over.
type ending struct {
	// untilIdle is 0 if only finished sources end the run.
	untilIdle time.Duration
	// copied is the number of records at the time active. That is the last one at which it changed,
	// or at which a task was still starting.
	copied int64
	active time.Time
}

func (e *ending) judge(now time.Time, statuses []worker.Status) verdict {
	var copied int64
	var sources, finished int
	var isStarting, isSinkFailed bool
	for _, s := range statuses {
		total := totalOf(s)
		copied += total.Records + total.Skipped
		isStarting = isStarting || hasState(s, worker.Unassigned)
		isSinkFailed = isSinkFailed || s.Type == "sink" && total.State == worker.Failed
		if s.Type != "sink" {
			phases := SyncedTables(s).Counts() // a source pauses before it reads a table again
			isStarting = isStarting || phases[tablestatus.Waiting]+phases[tablestatus.Reading] > 0
			sources++
		}
		if total.State == finishedState {
			finished++
		}
	}
	if copied != e.copied || isStarting || e.active.IsZero() {
		e.copied = copied
		e.active = now
	}
	isIdle := e.untilIdle > 0 && now.Sub(e.active) >= e.untilIdle
	switch {
	case isIdle && isSinkFailed: // it may never catch up
		return endNow
	case isIdle, sources > 0 && finished == sources && !isStarting && !isSinkFailed:
		return endIfCaughtUp
	}
	return goOn
}

func hasState(s worker.Status, state string) bool {
	return slices.ContainsFunc(s.Tasks, func(t worker.TaskStatus) bool { return t.State == state })
}

// Failures returns the errors of the failed tasks, or else of synced tables that need an operator.
func Failures(statuses []worker.Status) error {
	var errs []error
	for _, s := range statuses {
		for _, t := range s.Tasks {
			if t.State == worker.Failed {
				errs = append(errs, fmt.Errorf("task %d of %s has failed: %s", t.ID, s.Name, t.Error))
			}
		}
	}
	if trouble := SyncedTables(statuses...).Trouble(); trouble != "" && errs == nil {
		return errors.New(trouble)
	}
	return errors.Join(errs...)
}
