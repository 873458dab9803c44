package tablecli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"time"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/apps/connect/tables/tableaddress"
	"github.com/troupe-broker/troupe/apps/connect/worker/cli"
	"github.com/troupe-broker/troupe/apps/connect/worker/convert"
	"github.com/troupe-broker/troupe/apps/connect/worker/plan"
	"github.com/troupe-broker/troupe/apps/connect/worker/state"
	"github.com/troupe-broker/troupe/apps/connect/worker/task"
	"github.com/troupe-broker/troupe/internal/format/when"
	"github.com/troupe-broker/troupe/sdk/connect/worker"
)

// syncCommand is a run of "table sync".
type syncCommand struct {
	place
	addresses       tableaddress.Flags
	prints, removes bool
	isNewSource     bool
	usesBlocks      bool
	untilIdle       time.Duration
	logLevel, types string
	allowedColumns  []string

	pipeline *pipeline
	out      *printer
	// env serves the connectors' functions outside their tasks. It has no brokers.
	env *task.Environment
	// expected counts the tables that the checks have found in the source.
	expected int
	// omissions has the checks' notes on what the copies lack.
	omissions []string
	// sourceMayDiffer is set unless the name or the state shows the same source as before.
	sourceMayDiffer bool
}

// Sync returns the command "sync".
func Sync(p Program) *cobra.Command {
	s := &syncCommand{place: place{Program: p}}
	c := &cobra.Command{
		Use: "sync SOURCE TARGET", Short: "Copy tables and keep them equal, also through migrations",
		Args: cobra.ExactArgs(2),
		Long: `Copy the tables of SOURCE to TARGET, and then follow their changes and migrations until Ctrl-C. SOURCE is
the URL of a PostgreSQL, MySQL or MariaDB database. TARGET is such a URL, or a directory or REST catalog for
Iceberg tables. Grants and server settings are checked first.

The state is kept on the cluster that you name, or else by an embedded broker in a folder. The same command continues
from there. The exit code is 1 if a table is stopped or blocked at the end.

A PostgreSQL source retains WAL while the sync is stopped. When you are done, run the same command with --remove.`,
		Example: `  troupe table sync postgres://app@db/shop postgres://app@reports/shop
  troupe table sync mysql://app@db/shop ./lake --tables orders,customers --until-idle 5s
  troupe table sync postgres://app@db/shop mysql://app@reports/shop --print > sync.yaml`,
		RunE: s.run,
	}
	s.addFlags(c, "the `name` of the sync, for its slot, topics and folder; by default it follows from the addresses")
	s.addClusterFlags(c, 2*time.Minute)
	f := c.Flags()
	s.addresses.Add(f)
	f.BoolVar(&s.prints, "print", false, "only print the two connectors, for connect run, connect create or apply")
	f.BoolVar(&s.removes, "remove", false, "remove the sync's slot, publication and state; the copies stay")
	f.BoolVar(&s.isNewSource, "new-source", false, "with --name: let another SOURCE than before replace the copies")
	f.BoolVar(&s.usesBlocks, "blocks", false,
		"with a cluster or --print: send rows in blocks, which is quicker, but only the sync can read its topics")
	f.Var(when.Flag(&s.untilIdle, 0), "until-idle", "end once all tables are copied, and none has changed for this long")
	f.StringArrayVar(&s.allowedColumns, "allow-columns", nil,
		"copy these `columns`, although they were excluded or resemble excluded ones")
	f.StringVar(&s.types, "types", "",
		"the `kind` of the copies' types between PostgreSQL servers: source (for a new sync, the default) or wide")
	f.StringVar(&s.logLevel, "log-level", "error", "the least `level` of the log's lines: debug, info, warn or error")
	return c
}

func (s *syncCommand) run(c *cobra.Command, args []string) error {
	switch {
	case s.untilIdle <= 0 && c.Flags().Changed("until-idle"):
		return usagef("--until-idle %v: write a duration above 0, such as 5s", s.untilIdle)
	case s.prints && s.removes, (s.prints || s.removes) && s.untilIdle > 0:
		return usagef("choose one of --print, --remove and --until-idle")
	}
	pair, err := s.addresses.Parse(args[0], args[1])
	if err == nil {
		s.pipeline, err = newPipeline(pair, s.name)
	}
	if err == nil {
		err = cmp.Or(s.pipeline.setTypes(s.types), s.pipeline.allowColumns(s.allowedColumns))
	}
	if err != nil {
		return cli.Usage(err)
	}
	if s.usesBlocks {
		s.pipeline.useBlocks()
	}
	if s.prints {
		return s.pipeline.print(c.OutOrStdout(), s.isJSON)
	}
	usesCluster, err := s.usesCluster(c)
	if err := cmp.Or(err, s.prepare(c)); err != nil {
		return err
	}
	if usesCluster {
		return s.withCluster(c.Context(), func(cluster *state.Cluster) error {
			return s.runOnCluster(s.StopOnSignal(c), cluster)
		})
	}
	s.pipeline.useBlocks() // nobody else can read the folder's topics
	return s.runInFolder(s.StopOnSignal(c))
}

// prepare sets up the output and the environment of the connectors.
func (s *syncCommand) prepare(c *cobra.Command) error {
	var level slog.Level
	if level.UnmarshalText([]byte(s.logLevel)) != nil {
		return usagef("--log-level %s: write debug, info, warn or error", s.logLevel)
	}
	s.out = newPrinter(c.OutOrStdout(), c.ErrOrStderr(), s.isJSON)
	log := slog.New(slog.NewTextHandler(s.out.progress, &slog.HandlerOptions{Level: level}))
	slog.SetDefault(log)
	// With references in the settings, not even a hash of a password is stored.
	secrets := plan.Secrets{Directories: s.pipeline.directories()}
	for name, value := range s.pipeline.variables() {
		if err := os.Setenv(name, value); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		secrets.Variables = append(secrets.Variables, name)
	}
	s.env = &task.Environment{Cluster: &state.Cluster{Group: s.group}, Log: log,
		Catalog: &plan.Catalog{Connectors: s.Connectors(), Converters: convert.Classes(), Group: s.group,
			Directories: secrets.Directories, Secrets: secrets, Log: log}}
	return nil
}

// runConnectors returns when the sync has ended. tend gets each view of the tables.
func (s *syncCommand) runConnectors(ctx context.Context, cluster *state.Cluster, where string, tend tender) error {
	p, catalog := s.pipeline, s.env.Catalog
	s.out.say("start", "Syncing %s to %s as %s, with its state %s.", p.Source, p.Target, p.name, where)
	if p.hasSlot() {
		s.out.say("note", "In the source it creates a replication slot and publications named %s, and an event "+
			"trigger if it may. Tables without a key get REPLICA IDENTITY FULL. --remove undoes that.",
			p.name.slot())
	} else {
		s.out.say("note", "It reads the source's binlog, and creates nothing there.")
	}
	for _, note := range s.omissions {
		s.out.say("note", "%s", note)
	}
	foreground, err := worker.Run(ctx, worker.Options{Client: cluster.Client, Connectors: catalog.Connectors,
		Group: s.group, Name: "sync", Directories: catalog.Directories, SecretVariables: catalog.Secrets.Variables,
		Log: s.env.Log}, p.capture.Shown(), p.sink.Shown())
	if err != nil {
		return err
	}
	err = s.follow(ctx, foreground, tend)
	last := foreground.Close()
	s.out.say("end", "The sync has ended. The same command continues it.")
	if p.hasSlot() {
		s.out.say("note", "Until then the slot %s retains WAL, which can fill the source's disk. "+
			"If you are done, run the command with --remove.", p.name.slot())
	}
	return errors.Join(err, cli.Failures(last))
}

// removeFromSource deletes what the capture has created. It fails if there was no such sync, since
// a mistyped address would otherwise leave a slot unnoticed.
func (s *syncCommand) removeFromSource(ctx context.Context, hasState bool) error {
	held, err := claimSource(ctx, s.pipeline, true)
	if err != nil {
		return err
	}
	defer held.release()
	p, err := s.env.Catalog.Plan(s.pipeline.capture.Shown())
	if err != nil {
		return err
	}
	if p.Connector.Remove != nil {
		if err := p.Connector.Remove(ctx, task.Outside(s.env, p)); err != nil {
			return errors.New("SOURCE: " + p.Redact(err.Error()))
		}
	}
	switch remains, err := hasSlot(ctx, s.pipeline); {
	case err != nil:
		return err
	case remains:
		return fmt.Errorf("the slot %s belongs to another database or connector: check SOURCE and --group",
			s.pipeline.name.slot())
	case held.foundSlot:
		s.out.say("removed", "Removed the slot %s and its publications.", s.pipeline.name.slot())
	case !hasState:
		return fmt.Errorf("there is no sync %s: give the addresses, --name, --dir and -b that it ran with", s.pipeline.name)
	}
	return nil
}
