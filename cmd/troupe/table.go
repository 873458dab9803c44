package main

import (
	"context"
	"errors"
	"io"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/apps/connect/tables/tablecli"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablediff"
	"github.com/troupe-broker/troupe/node"
	"github.com/troupe-broker/troupe/sdk/connect/builtin"
)

func newTable() *cobra.Command {
	p := tablecli.Program{Connectors: builtin.Connectors, Brokers: connectBrokers, NamesCluster: namesCluster,
		StartBroker: startSyncBroker, Lock: lockFolder,
		StopOnSignal: func(c *cobra.Command) context.Context { return stopOnSignal(c.Context(), c.ErrOrStderr(), nil) }}
	c := commandGroup("table", "Keep tables equal in another database or in Iceberg, and compare them",
		`  troupe table sync postgres://app@db/shop postgres://app@reports/shop
  troupe table diff postgres://app@db/shop postgres://app@reports/shop
  troupe table reread orders`,
		withUsageErrors(tablecli.Sync(p)), withUsageErrors(tablecli.Status(p)), withUsageErrors(tablecli.Reread(p)),
		newTableDiff())
	c.Long = c.Short + ".\n\nStart with docs/connect/table-sync.md."
	for _, command := range c.Commands() {
		if f := command.Flags().Lookup("bootstrap"); f != nil {
			f.Usage = strings.Replace(f.Usage, "localhost:9092", "an embedded broker", 1)
		}
	}
	return c
}

func newTableDiff() *cobra.Command {
	const exitDiffers = exitWith(4)
	c := tablediff.Command()
	run := c.RunE
	c.RunE = func(c *cobra.Command, args []string) error {
		err := run(c, args)
		if _, isUsage := errors.AsType[tablediff.UsageError](err); isUsage {
			return usageError{err}
		}
		if errors.Is(err, tablediff.ErrDiffers) {
			return exitDiffers
		}
		return err
	}
	return c
}

// namesCluster reports whether a command has an address for brokers. --dir outranks the
// environment.
func namesCluster(c *cobra.Command) (bool, error) {
	has := func(flag string) bool { return c.Flags().Lookup(flag).Value.String() != "" }
	_, err := os.Stat("client.properties")
	isNamed := has("bootstrap") || has("command-config") || os.Getenv(bootstrapVariable) != "" || err == nil
	switch given := connectionFlags(c); {
	case len(given) > 0 && has("dir"):
		return false, usagef("%s is for a cluster, and --dir for an embedded broker: leave out one", given[0])
	case len(given) > 0 && !isNamed:
		return false, usagef("%s is for a cluster, which needs -b HOST:PORT; a database's login is in its URL", given[0])
	}
	return isNamed && !has("dir"), nil
}

func startSyncBroker(ctx context.Context, settings map[string]string, logs io.Writer) (tablecli.Broker, error) {
	config, err := node.NewConfig(settings)
	if err != nil {
		return nil, err
	}
	return node.StartContext(ctx, config, logs)
}

func lockFolder(path string) (io.Closer, error) {
	_, lock, err := node.OpenDirectory(path)
	if errors.Is(err, node.ErrInUse) {
		return nil, tablecli.ErrLocked
	}
	return lock, err
}
