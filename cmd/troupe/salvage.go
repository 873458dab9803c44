package main

import (
	"context"
	"fmt"
	"io"
	"path/filepath"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/apps/salvage"
	"github.com/troupe-broker/troupe/apps/segment"
	"github.com/troupe-broker/troupe/internal/client/origin"
	"github.com/troupe-broker/troupe/persistence/aside"
)

func newSalvage() *cobra.Command {
	return commandGroup("salvage", "Recover records that a replica set aside because its leader lacked them", `  troupe salvage list --data troupe-data
  troupe salvage produce orders/0 troupe-data/aside/orders/0-*.log`,
		newSalvageList(), newSalvageProduce())
}

// asideFile is a file with records that were set aside, and its path on this machine.
type asideFile struct {
	aside.File
	Path string `json:"path"`
}

func newSalvageList() *cobra.Command {
	var data string
	var p printer
	c := &cobra.Command{
		Use: "list", Short: "List the records that a node has set aside", Args: cobra.NoArgs,
		Long: `List the records that a node has set aside. The node may be running.

A replica sets committed records aside if its leader lacks them: after an unclean election, or if the leader has started from an
older copy of its data directory. The files stay until you delete them.`,
		Example: "  troupe salvage list --data troupe-data",
		RunE: func(c *cobra.Command, _ []string) error {
			all, err := listAside(data)
			if err != nil {
				return err
			}
			return p.print(c.OutOrStdout(), all, "PARTITION FIRST NEXT FILE", func(row func(...any)) {
				for _, f := range all {
					row(fmt.Sprintf("%s/%d", f.Topic, f.Partition), f.First, f.Next, f.Path)
				}
			})
		},
	}
	c.Flags().StringVar(&data, "data", "troupe-data", "the data `directory`")
	p.flag(c)
	return c
}

func listAside(data string) ([]asideFile, error) {
	files, err := openDataDir(data)
	if err != nil {
		return nil, err
	}
	found, err := aside.List(files)
	all := []asideFile{}
	for _, f := range found {
		all = append(all, asideFile{f, filepath.Join(data, f.Path())})
	}
	return all, err
}

// salvageFlags are the flags of the command that produces.
type salvageFlags struct {
	produceFlags
	printer printer
	force   bool
	segment.Selection
}

func newSalvageProduce() *cobra.Command {
	f := salvageFlags{produceFlags: produceFlags{compression: "none", acks: "all"}}
	c := &cobra.Command{
		Use: "produce TOPIC FILE...", Short: "Produce the records in set-aside files or log segments to a topic", Args: cobra.MinimumNArgs(2),
		Long: `Write the records of files that were set aside, or of the segments in a data directory, to a topic.

Records keep their keys, values, headers and timestamps, and get new offsets. TOPIC/3 writes to partition 3. Records of aborted
transactions are left out. Nothing is written if the records would replace newer values in a compacted topic,
or if retention would delete them at once: write them to a separate topic instead.
Several replicas may have set the same records aside. Write them once, and then delete the files.

Leave segments in their data directory: a killed node's newest records are read from its journal.`,
		Example: `  troupe salvage produce orders/0 n1/aside/orders/0-100-200-*.log
  troupe salvage produce orders-lost --from 100 old-n1/topics/5b5ef9a0-6c4e-4cf7-9f50-1f2f2f0a8b11/0/*.log`,
		RunE: func(c *cobra.Command, args []string) error { return f.run(c, args[0], args[1:]) },
	}
	f.flag(c)
	f.printer.flag(c)
	c.Flags().BoolVar(&f.force, "force", false,
		"write even over newer values or Troupe's own state, or if retention will delete the records")
	c.Flags().Int64Var(&f.From, "from", 0, "leave out the records below this `offset`, in every file")
	c.Flags().BoolVar(&f.OpenTransactions, "open-transactions", false, "include transactions whose end is not in the files")
	return c
}

func (f *salvageFlags) run(c *cobra.Command, name string, paths []string) error {
	topic, partition, err := splitPartition(name)
	if err != nil {
		return err
	}
	f.partition = partition
	source, err := segment.OpenSalvage(paths, f.Selection)
	if err != nil {
		return err
	}
	defer source.Close()
	w, err := f.dialWriter(c.Context(), topic)
	if err != nil {
		return err
	}
	defer w.Client().Close()
	if !f.force {
		if err := w.Check(c.Context(), source); err != nil {
			return fmt.Errorf("%w. --force skips this check", err)
		}
	}
	err = w.WriteAll(c.Context(), source)
	written := w.Written()
	if written > 0 { // the first record may have created the topic
		if err := origin.AddFiles(c.Context(), w.Client(), topic, paths); err != nil {
			fmt.Fprintln(c.ErrOrStderr(), "warning:", err)
		}
	}
	if err != nil {
		return fmt.Errorf("%d records were written, then: %w", written, err)
	}
	f.printer.printf(c.OutOrStdout(), "%d records written to %s\n", written, name)
	if source.Aborted+source.Open > 0 {
		f.printer.printf(c.OutOrStdout(), "left out: %d of aborted transactions, %d of transactions without an end (see --open-transactions)\n",
			source.Aborted, source.Open)
	}
	printSalvageWarnings(c.ErrOrStderr(), source)
	counts := map[string]int64{"written": written, "aborted": source.Aborted, "open": source.Open, "cut": source.Cut,
		"marker_only": source.MarkerOnly}
	err = f.printer.printJSON(c.OutOrStdout(), counts)
	if err == nil && len(source.Damage) > 0 {
		return errReported
	}
	return err
}

func printSalvageWarnings(out io.Writer, source *segment.Salvage) {
	if source.Cut > 0 {
		fmt.Fprintf(out, "warning: %d transactions may have begun before these records: their first part is in the topic, "+
			"and is aborted there; read it with --read-committed=false\n", source.Cut)
	}
	if source.MarkerOnly > 0 {
		fmt.Fprintf(out, "warning: %d committed transactions have only their marker here, and were not written. Their records are in the topic, "+
			"and may be aborted there: the log says \"transaction aborted\" with the first offset. Read them with --read-committed=false, "+
			"or name the segments of a directory that has the marker, with --from that offset\n", source.MarkerOnly)
	}
	for _, folder := range source.WithoutJournal {
		fmt.Fprintf(out, "warning: %s: %v\n", folder, segment.ErrNoJournal)
	}
	for _, damage := range source.Damage {
		fmt.Fprintf(out, "not read to its end: %s\n", damage)
	}
}

func (f *salvageFlags) dialWriter(ctx context.Context, topic string) (*salvage.Writer, error) {
	options, err := f.options(topic)
	if err != nil {
		return nil, err
	}
	limits, err := f.topicLimits(ctx, topic)
	if err != nil {
		return nil, err
	}
	dial := func(more ...kgo.Opt) (*kgo.Client, error) { return f.dial(ctx, more...) }
	return salvage.NewWriter(dial, options, salvage.Target{Topic: topic, Partition: f.partition,
		BatchBytes: limits.storedBytes(), IsCompacted: limits.keyRequired, Expires: limits.expires,
		Patience: deliveryTimeout})
}
