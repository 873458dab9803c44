package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/apps/connect/worker/definition"
	"github.com/troupe-broker/troupe/apps/connect/worker/rest/client"
	"github.com/troupe-broker/troupe/sdk/connect/worker"
)

func newConnectOffsets() *cobra.Command {
	return commandGroup("offsets", "Show, set and reset connector offsets", `  troupe connect offsets show orders
  troupe connect stop orders && troupe connect offsets reset orders && troupe connect resume orders`,
		newConnectOffsetsShow(), newConnectOffsetsReset(), newConnectOffsetsSet())
}

func newConnectOffsetsShow() *cobra.Command {
	return withWorker(&cobra.Command{
		Use: "show CONNECTOR", Short: "Show the committed offsets of a connector", Args: cobra.ExactArgs(1),
		Example: "  troupe connect offsets show orders --json > offsets.json",
	}, func(w workerCall, args []string) error {
		all, err := w.Offsets(w.ctx, args[0])
		if err != nil {
			return err
		}
		return w.print(w.command.OutOrStdout(), client.Offsets{Offsets: all}, "PARTITION OFFSET", func(row func(...any)) {
			for _, o := range all {
				partition, _ := json.Marshal(o.Partition) // both were JSON
				offset, _ := json.Marshal(o.Offset)
				row(string(partition), string(offset))
			}
		})
	})
}

func newConnectOffsetsReset() *cobra.Command {
	var yes bool
	c := withWorker(&cobra.Command{
		Use: "reset CONNECTOR", Short: "Delete the offsets of a stopped connector, so that it copies everything again", Args: cobra.ExactArgs(1),
		Example: "  troupe connect offsets reset orders",
	}, func(w workerCall, args []string) error {
		if err := w.checkStopped(args[0]); err != nil {
			return err
		}
		if !yes && !confirmed(w.command, "Delete the offsets of "+args[0]+"? It will copy everything again.") {
			return errors.New("the offsets stay")
		}
		return w.each(args, "offsets reset", w.ResetOffsets)
	})
	c.Flags().BoolVar(&yes, "yes", false, "skip the confirmation prompt")
	return c
}

func newConnectOffsetsSet() *cobra.Command {
	return withWorker(&cobra.Command{
		Use: "set CONNECTOR FILE", Short: "Set offsets of a stopped connector", Args: cobra.ExactArgs(2),
		Long: `Set offsets of a stopped connector. FILE has JSON as 'offsets show --json' writes it; - is the standard input. A null offset deletes
that partition's offset. Partitions that are not in the file are unchanged.`,
		Example: `  troupe connect offsets set orders offsets.json
  echo '{"offsets":[{"partition":{"kafka_topic":"orders","kafka_partition":0},"offset":{"kafka_offset":42}}]}' |
    troupe connect offsets set archive -`,
	}, func(w workerCall, args []string) error {
		content, err := definition.ReadText(args[1], w.command.InOrStdin())
		if err != nil {
			return err
		}
		offsets, err := parseConnectorOffsets(content)
		if err != nil {
			return fmt.Errorf("%s: %w", args[1], err)
		}
		if err := w.checkStopped(args[0]); err != nil {
			return err
		}
		return w.each(args[:1], "offsets set", func(ctx context.Context, name string) error { return w.AlterOffsets(ctx, name, offsets) })
	})
}

// parseConnectorOffsets refuses an entry without "offset", which would delete one.
func parseConnectorOffsets(content string) (all []client.Offset, err error) {
	const form = `write {"offsets":[{"partition":{…},"offset":{…}}]}`
	var file struct {
		Offsets []map[string]map[string]any `json:"offsets"`
	}
	decoder := json.NewDecoder(strings.NewReader(content))
	decoder.UseNumber()
	if err := decoder.Decode(&file); err != nil {
		return nil, fmt.Errorf("%s (%w)", form, err)
	}
	for i, entry := range file.Offsets {
		if _, hasOffset := entry["offset"]; !hasOffset || entry["partition"] == nil {
			return nil, fmt.Errorf("entry %d lacks its partition or its offset: %s", i+1, form)
		}
		all = append(all, client.Offset{Partition: entry["partition"], Offset: entry["offset"]})
	}
	if len(all) == 0 || decoder.More() {
		return nil, errors.New(form)
	}
	return all, nil
}

// checkStopped names the command that stops a connector, if it is not. One that is still stopping
// is refused too.
func (w workerCall) checkStopped(name string) error {
	status, err := w.Status(w.ctx, name)
	if err == nil && status.Connector.State != worker.Stopped {
		return fmt.Errorf("%s is %s, and only a stopped connector can get other offsets: %s",
			name, status.Connector.State, w.suggest("stop", name))
	}
	return err
}
