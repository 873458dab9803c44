package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/apps/connect/tables/tablestatus"
	"github.com/troupe-broker/troupe/apps/connect/worker/rest/client"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/connect/worker"
)

func newConnectList() *cobra.Command {
	return withWorker(&cobra.Command{
		Use: "list", Short: "List the connectors of a group of workers", Args: cobra.NoArgs,
		Long: `List the connectors of a group of workers. STATE is FAILED if any task has failed. TASKS counts running tasks. RECORDS counts the
records copied since the tasks were last moved or restarted, and LAG is the number of offsets that a sink has not made durable.`,
		Example: "  troupe connect list --url localhost:8083",
	}, func(w workerCall, _ []string) error {
		all, err := w.List(w.ctx)
		if err != nil {
			return err
		}
		head := "NAME TYPE STATE TASKS RECORDS LAG ERROR"
		return w.print(w.command.OutOrStdout(), append([]client.Connector{}, all...), head, func(row func(...any)) {
			for _, c := range all {
				row(connectorRow(c.Status)...)
			}
		})
	})
}

func connectorRow(s client.Status) []any {
	state, failure := s.Connector.State, s.Connector.Trace
	var trouble, loss string
	var synced tablestatus.Syncs
	var running, records int64
	for _, t := range s.Tasks {
		records += t.Records
		loss = cmp.Or(loss, tablestatus.DescribeLoss(t.Details))
		switch t.State {
		case worker.Running:
			running++
			synced.Add(t.Details)
			trouble = cmp.Or(trouble, t.Details[tablestatus.Outage], t.Details[tablestatus.BlockedWrite],
				recentError(t))
		case worker.Failed:
			state = worker.Failed
			failure = cmp.Or(failure, t.Trace)
		}
	}
	failure, _, _ = strings.Cut(cmp.Or(failure, synced.Trouble(), trouble, loss), "\n")
	return []any{s.Name, s.Type, state, fmt.Sprintf("%d/%d", running, len(s.Tasks)), records, sinkLag(s), dash(text.Clip(failure, 100))}
}

// recentError returns that of a running task, which may be waiting for its next timeout.
func recentError(t client.TaskStatus) string {
	ago := max(time.Since(t.LastErrorTime), 0)
	if t.LastError == "" || ago > time.Minute {
		return ""
	}
	return text.Duration(ago) + " ago: " + t.LastError
}

func sinkLag(s client.Status) any {
	if s.Lag == nil {
		return "-"
	}
	return *s.Lag
}

func newConnectStatus() *cobra.Command {
	return withWorker(&cobra.Command{
		Use: "status CONNECTOR", Aliases: []string{"describe"}, Short: "Show a connector's tasks, errors and settings", Args: cobra.ExactArgs(1),
		Example: "  troupe connect status orders",
	}, func(w workerCall, args []string) (err error) {
		var c client.Connector
		c.Status, err = w.Status(w.ctx, args[0])
		if err == nil {
			c.Info, err = w.Info(w.ctx, args[0])
		}
		if err != nil {
			return err
		}
		if w.json {
			var synced tablestatus.Syncs
			for _, t := range c.Status.Tasks {
				synced.Add(t.Details)
			}
			return w.printJSON(w.command.OutOrStdout(), struct {
				client.Connector
				Tables []tablestatus.Row `json:"synced_tables,omitempty"`
			}{c, synced.Rows(time.Now())})
		}
		return printConnector(w.command.OutOrStdout(), c)
	})
}

func printConnector(out io.Writer, c client.Connector) error {
	s := c.Status
	printEscaped(out, "%s: %s, %s", s.Name, s.Type, s.Connector.State)
	if s.Lag != nil {
		fmt.Fprintf(out, ", lag %d", *s.Lag)
	}
	fmt.Fprintln(out)
	if s.Connector.Trace != "" {
		printEscaped(out, "error: %s\n", s.Connector.Trace)
	}
	for _, name := range slices.Sorted(maps.Keys(s.Facts)) {
		printEscaped(out, "%s: %s\n", name, s.Facts[name])
	}
	if err := printConnectorTasks(out, s.Tasks); err != nil {
		return err
	}
	fmt.Fprintln(out)
	return table(out, "SETTING VALUE", func(row func(...any)) {
		for _, name := range slices.Sorted(maps.Keys(c.Info.Config)) {
			row(name, c.Info.Config[name])
		}
	})
}

func printConnectorTasks(out io.Writer, tasks []client.TaskStatus) error {
	if len(tasks) == 0 {
		return nil
	}
	fmt.Fprintln(out)
	err := table(out, "TASK STATE WORKER RECORDS SKIPPED FAILURES", func(row func(...any)) {
		for _, t := range tasks {
			if t.IsFinished {
				t.State = "FINISHED"
			}
			row(t.ID, t.State, dash(t.Worker), t.Records, t.Skipped, t.Failures)
		}
	})
	tables := tablestatus.Tables{}
	var synced tablestatus.Syncs
	for _, t := range tasks {
		for _, name := range slices.Sorted(maps.Keys(tables.Add(synced.Add(t.Details)))) {
			printEscaped(out, "task %d, %s: %s\n", t.ID, name, t.Details[name])
		}
		if t.LastError != "" {
			ago := text.Duration(max(time.Since(t.LastErrorTime), 0))
			printEscaped(out, "task %d, last error %s ago: %v\n", t.ID, ago, errors.New(t.LastError))
		} else if t.Trace != "" {
			printEscaped(out, "task %d, error: %v\n", t.ID, errors.New(t.Trace))
		}
	}
	if len(synced.Tables) > 0 {
		fmt.Fprintln(out)
		err = cmp.Or(err, synced.Print(out, time.Now()))
	}
	return cmp.Or(err, printSinkTables(out, tables))
}

func printSinkTables(out io.Writer, tables tablestatus.Tables) error {
	if len(tables) == 0 {
		return nil
	}
	fmt.Fprintln(out)
	return table(out, "TABLE COMMITTED WAITING BEHIND", func(row func(...any)) {
		for _, t := range tables.Sorted() {
			committed := "-"
			if !t.Committed.IsZero() {
				committed = t.Committed.Format(time.RFC3339)
			}
			row(t.Name, committed, t.Waiting, text.Duration(t.Behind(time.Now())))
		}
	})
}

func newConnectPlugins() *cobra.Command {
	return withWorker(&cobra.Command{
		Use: "plugins [CLASS]", Short: "List a worker's connectors, converters and transforms, or the settings of one",
		Args: cobra.MaximumNArgs(1),
		Example: `  troupe connect plugins
  troupe connect plugins JsonConverter`,
	}, func(w workerCall, args []string) error {
		if len(args) > 0 {
			return w.printDefinitions(args[0])
		}
		all, err := w.Plugins(w.ctx, false)
		if err != nil {
			return err
		}
		return w.print(w.command.OutOrStdout(), all, "TYPE CLASS ALIASES", func(row func(...any)) {
			for _, p := range all {
				row(p.Type, p.Class, dash(strings.Join(p.Aliases, ", ")))
			}
		})
	})
}

func (w workerCall) printDefinitions(class string) error {
	all, err := w.Definitions(w.ctx, class)
	if err != nil {
		return err
	}
	out := w.command.OutOrStdout()
	for _, d := range all {
		kind := strings.ToLower(d.Type)
		if d.IsRequired {
			kind += ", required"
		} else if d.Default != nil && *d.Default != "" {
			kind += ", default " + *d.Default
		}
		w.printf(out, "%s (%s)\n", d.Name, kind)
		if d.Documentation != "" {
			w.printf(out, "    %s\n", d.Documentation)
		}
	}
	if len(all) == 0 {
		w.printf(out, "%s has no settings\n", class)
	}
	return w.printJSON(out, all)
}
