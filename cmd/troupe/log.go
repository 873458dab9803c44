package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/apps/recordfile"
	"github.com/troupe-broker/troupe/apps/segment"
	"github.com/troupe-broker/troupe/node"
	"github.com/troupe-broker/troupe/persistence/record"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

func newLog() *cobra.Command {
	return commandGroup("log", "Inspect the data directory of a stopped broker", `  troupe log verify --data troupe-data
  troupe log segments --data troupe-data --json`,
		newLogSegments(), newLogVerify(), newLogDump())
}

// dataDirFlags are the flags that select files of a data directory.
type dataDirFlags struct{ data, topic string }

func (d *dataDirFlags) flag(c *cobra.Command) {
	c.Flags().StringVar(&d.data, "data", "troupe-data", "the data `directory`")
	c.Flags().StringVar(&d.topic, "topic", "", "only the topic with this `name` or id")
}

// open calls do with the directory's partitions.
func (d *dataDirFlags) open(c *cobra.Command, do func(files vfs.FS, all []segment.Partition) error) error {
	return d.files(func(files vfs.FS) error {
		all, err := d.partitions(c, files, segment.Journal{})
		if err != nil {
			return err
		}
		return do(files, all)
	})
}

// partitions returns those that the flags select.
func (d *dataDirFlags) partitions(c *cobra.Command, files vfs.FS, j segment.Journal) ([]segment.Partition, error) {
	all, err := j.ListPartitions(files)
	all = withoutDeleted(files, all)
	if err == nil && c.Flags().Changed("topic") {
		all, err = selectTopic(files, all, d.topic)
	}
	if err != nil {
		return nil, err
	}
	if len(all) == 0 {
		fmt.Fprintln(c.ErrOrStderr(), "troupe: the data directory has no partitions")
	}
	noteTiers(c.ErrOrStderr(), files, all)
	return all, nil
}

// files calls do with the directory. Meanwhile it holds the directory's lock, so that no broker can
// start on it.
func (d *dataDirFlags) files(do func(files vfs.FS) error) error {
	path, err := filepath.Abs(d.data)
	if err != nil {
		return err
	}
	files, err := openDataDir(path)
	if err != nil {
		return err
	}
	lock, err := node.Lock(files)
	if err != nil {
		return fmt.Errorf("the data directory %s: %w", path, err)
	}
	defer lock.Close()
	return do(files)
}

// openDataDir returns the files of a data directory, without a lock.
func openDataDir(path string) (vfs.FS, error) {
	files, err := vfs.OS(path)
	if err == nil {
		_, err = node.ReadFormat(files)
	}
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%s is no data directory of Troupe: name one with --data", path)
	}
	if err != nil {
		return nil, fmt.Errorf("the data directory %s: %w", path, err)
	}
	return files, nil
}

func newLogSegments() *cobra.Command {
	var d dataDirFlags
	var p printer
	c := &cobra.Command{
		Use: "segments", Short: "List the files of every partition", Args: cobra.NoArgs,
		Example: "  troupe log segments --data troupe-data",
		RunE: func(c *cobra.Command, _ []string) error {
			return d.open(c, func(_ vfs.FS, all []segment.Partition) error {
				rows := []segment.Segment{}
				for _, one := range all {
					rows = append(rows, one.Segments...)
				}
				return p.print(c.OutOrStdout(), rows, "FILE BASE BYTES", func(row func(...any)) {
					for _, s := range rows {
						row(s.Path, s.Base, s.Size)
					}
				})
			})
		},
	}
	d.flag(c)
	p.flag(c)
	return c
}

func newLogVerify() *cobra.Command {
	var d dataDirFlags
	var p printer
	c := &cobra.Command{
		Use: "verify", Short: "Check every batch and every record", Args: cobra.NoArgs,
		Long: `Check every batch and every record. That includes those that a killed broker has only in its journal.
It fails if there is damage, or if the journal cannot be read.

Invalid bytes at the end of a partition that were not synced do not count as damage: they were never acknowledged, or the journal
has them, and the broker repairs them when it starts.`,
		Example: "  troupe log verify --data troupe-data --json",
		RunE: func(c *cobra.Command, _ []string) error {
			return d.openWithJournal(c, func(files vfs.FS, all []segment.Partition) error {
				reports, damaged, err := verifyAll(files, all)
				if err != nil {
					return err
				}
				err = p.print(c.OutOrStdout(), reports, "PARTITION SEGMENTS BATCHES RECORDS BYTES FIRST NEXT", func(row func(...any)) {
					for _, r := range reports {
						row(r.Partition, r.Segments, r.Batches, r.Records, r.Bytes, r.First, r.Next)
					}
				})
				if !p.json {
					printDamage(c.ErrOrStderr(), reports)
				}
				if damaged && err == nil {
					return errReported
				}
				return err
			})
		},
	}
	d.flag(c)
	p.flag(c)
	return c
}

func verifyAll(files vfs.FS, all []segment.Partition) (reports []segment.Report, damaged bool, err error) {
	reports = []segment.Report{}
	synced, err := segment.RecoveryPoints(files)
	if err != nil {
		return nil, false, err
	}
	for _, one := range all {
		r, err := segment.Verify(files, one, synced[one.Name()], segment.DecompressedBytesMax)
		if err != nil {
			return nil, false, err
		}
		damaged = damaged || len(r.Damage) > 0
		reports = append(reports, r)
	}
	return reports, damaged, nil
}

func printDamage(to io.Writer, reports []segment.Report) {
	for _, r := range reports {
		for _, d := range r.Damage {
			fmt.Fprintf(to, "damaged: %s\n", d)
		}
		if r.Tail != "" {
			fmt.Fprintf(to, "unfinished: %s\n", r.Tail)
		}
	}
}

// dumpedBatch is a batch's header as JSON, with its records if they are asked for.
type dumpedBatch struct {
	Partition  string `json:"partition"`
	At         int64  `json:"at"`
	Base       int64  `json:"base_offset"`
	Last       int64  `json:"last_offset"`
	Epoch      int32  `json:"leader_epoch"`
	Count      int32  `json:"count"`
	Bytes      int    `json:"bytes"`
	Codec      string `json:"codec"`
	Attributes uint16 `json:"attributes"`
	MaxTime    string `json:"max_timestamp"`
	Producer   int64  `json:"producer_id"`
	ProdEpoch  int16  `json:"producer_epoch"`
	Sequence   int32  `json:"base_sequence"`
	// Txn is "part" for a batch of records, "commit" or "abort" for a marker.
	Txn     string         `json:"transaction,omitempty"`
	Records []dumpedRecord `json:"records,omitempty"`
}

type dumpedRecord struct {
	Offset    int64               `json:"offset"`
	Timestamp int64               `json:"timestamp"`
	Key       *string             `json:"key"`
	KeyB64    string              `json:"key_base64,omitempty"`
	Value     *string             `json:"value"`
	ValueB64  string              `json:"value_base64,omitempty"`
	Headers   []recordfile.Header `json:"headers,omitempty"`
}

func newLogDump() *cobra.Command {
	var d dataDirFlags
	var records bool
	c := &cobra.Command{
		Use: "dump", Short: "Print every batch as a line of JSON", Args: cobra.NoArgs,
		Example: "  troupe log dump --records --topic orders | jq .records",
		RunE: func(c *cobra.Command, _ []string) error {
			return d.openWithJournal(c, func(files vfs.FS, all []segment.Partition) error {
				var incomplete error
				for _, p := range all {
					switch err := dumpAll(c, files, p, records); {
					case errors.Is(err, errReported):
						incomplete = err
					case err != nil:
						return err
					}
				}
				return incomplete
			})
		},
	}
	d.flag(c)
	c.Flags().BoolVar(&records, "records", false, "print keys, values and headers too")
	return c
}

// dumpAll prints a partition's batches, and reports where its segments cannot be read. It
// returns errReported if it has left anything out.
func dumpAll(c *cobra.Command, files vfs.FS, p segment.Partition, records bool) (incomplete error) {
	out := json.NewEncoder(jsonWriter{c.OutOrStdout()})
	for _, s := range p.Segments {
		err := s.Walk(files, func(at int64, b record.Batch) error {
			line, err := dump(p.Name(), at, b, records)
			return errors.Join(err, out.Encode(line))
		})
		if flaw, ok := errors.AsType[*segment.Corruption](err); ok {
			fmt.Fprintf(c.ErrOrStderr(), "%s: %v; the rest of the file is not shown\n", s.Path, flaw)
			incomplete = errReported
			continue
		}
		if err != nil {
			return err
		}
	}
	return incomplete
}

func dump(partition string, at int64, b record.Batch, records bool) (dumpedBatch, error) {
	d := dumpedBatch{Partition: partition, At: at, Base: b.BaseOffset(), Last: b.LastOffset(), Epoch: b.LeaderEpoch(), Count: b.Count(), Bytes: len(b),
		Codec: b.Attributes().Codec().String(), Attributes: uint16(b.Attributes()), MaxTime: time.UnixMilli(b.MaxTimestamp()).UTC().Format(time.RFC3339Nano),
		Producer: b.ProducerID(), ProdEpoch: b.ProducerEpoch(), Sequence: b.BaseSequence(), Txn: txnRole(b)}
	if !records {
		return d, nil
	}
	plain, err := b.DecompressRecords(nil, segment.DecompressedBytesMax)
	if err != nil {
		return d, err
	}
	var rec record.Record
	reader := record.NewReader(b, plain)
	for reader.Next(&rec) {
		r := dumpedRecord{Offset: b.BaseOffset() + int64(rec.OffsetDelta), Timestamp: rec.Timestamp}
		r.Key, r.KeyB64 = recordfile.TextOrBase64(rec.Key)
		r.Value, r.ValueB64 = recordfile.TextOrBase64(rec.Value)
		for h := (record.Header{}); rec.Headers.Next(&h); {
			value, b64 := recordfile.TextOrBase64(h.Value)
			r.Headers = append(r.Headers, recordfile.Header{Name: string(h.Key), Value: value, ValueB64: b64})
		}
		d.Records = append(d.Records, r)
	}
	return d, reader.Err()
}

// txnRole returns what a batch is to a transaction, empty if it belongs to none.
func txnRole(b record.Batch) string {
	switch a := b.Attributes(); {
	case !a.Has(record.Transactional):
		return ""
	case !a.Has(record.Control):
		return "part"
	}
	if m, err := record.ParseControl(b); err == nil && m.Type == record.Commit {
		return "commit"
	}
	return "abort"
}
