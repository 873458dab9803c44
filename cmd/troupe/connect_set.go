package main

import (
	"context"
	"strings"

	"github.com/spf13/cobra"
)

func newConnectSet() *cobra.Command {
	return withWorker(&cobra.Command{
		Use: "set CONNECTOR NAME=VALUE...", Short: "Change some settings of a connector", Args: cobra.MinimumNArgs(2),
		Long: `Change some settings of a connector, and restart its tasks. Its other settings and its offsets stay.
A later 'create --replace' replaces all settings with those of its file.`,
		Example: "  troupe connect set orders snapshot.mode=when_needed",
	}, func(w workerCall, args []string) error {
		changes := map[string]*string{}
		for i, setting := range args[1:] {
			name, value, hasValue := strings.Cut(setting, "=")
			if !hasValue || name == "" {
				return usagef("setting %d is not of the form NAME=VALUE", i+1)
			}
			changes[name] = &value
		}
		return w.each(args[:1], "updated", func(ctx context.Context, name string) error {
			_, err := w.Patch(ctx, name, changes)
			return err
		})
	})
}
