package main

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/apps/purge"
	"github.com/troupe-broker/troupe/internal/client/offsets"
	"github.com/troupe-broker/troupe/internal/client/position"
)

func newTopicDeleteRecords() *cobra.Command {
	var b clientFlags
	var dryRun bool
	c := b.attach(&cobra.Command{
		Use: "delete-records POSITION...", Short: "Delete records before an offset or time, or purge a topic", Args: cobra.MinimumNArgs(1),
		Long: `Delete records before an offset or time, or purge a topic. This cannot be undone. The record at the position itself is kept.

A position is TOPIC/PARTITION=PLACE, or TOPIC=PLACE for all partitions of a topic. A place is end, an offset, -N (the last N records
stay), a time like 2026-11-20T12:00:00Z or @1795176000000, or how long ago, like 1h30m. An offset beyond the end is refused, and so
is a time in the future. An open transaction is never cut: end and -N stop before it, and another place after its beginning is refused.
The result is printed for each partition.`,
		Example: `  troupe topic delete-records orders/3=1500 --dry-run
  troupe topic delete-records orders=end`,
		RunE: func(c *cobra.Command, args []string) error {
			var cuts []recordCut
			for _, arg := range args {
				cut, err := parseRecordCut(arg)
				if err != nil {
					return err
				}
				cuts = append(cuts, cut)
			}
			return b.withClient(c.Context(), func(client *kgo.Client) error {
				a := kadm.NewClient(client)
				before, bounds, err := resolveCuts(c.Context(), a, cuts)
				if err != nil {
					return err
				}
				if err := refuseCopies(c.Context(), client, "delete its records", slices.Sorted(maps.Keys(bounds))...); err != nil {
					return err
				}
				if err := spareOpenTransactions(c, a, cuts, before); err != nil {
					return err
				}
				apply := offsets.DeleteBefore
				if dryRun {
					apply = offsets.PreviewDeletion
				}
				deleted := apply(c.Context(), a, before)
				err = b.printDeletions(c, bounds, deleted)
				for _, warning := range purge.GroupWarnings(c.Context(), client, deleted) {
					printEscaped(c.ErrOrStderr(), "troupe: warning: %s\n", warning)
				}
				return cmp.Or(purge.ExplainProtection(c.Context(), a, deleted), err)
			})
		},
	})
	c.Flags().BoolVar(&dryRun, "dry-run", false, "show what would be deleted, and delete nothing")
	return c
}

// deletionRow is the result of a deletion in a partition. A number that is unknown is -1.
type deletionRow struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	OldStart  int64  `json:"old_start"`
	Start     int64  `json:"start"`
	Deleted   int64  `json:"deleted"`
	Problem   string `json:"problem,omitempty"`
}

func (p *printer) printDeletions(c *cobra.Command, bounds map[string]*offsets.Bounds, deleted kadm.DeleteRecordsResponses) error {
	var rows []deletionRow
	for _, d := range deleted.Sorted() {
		b := bounds[d.Topic]
		row := deletionRow{Topic: d.Topic, Partition: d.Partition, OldStart: b.In(b.Start, d.Partition), Start: -1, Deleted: -1}
		if d.Err != nil {
			row.Problem = d.Err.Error()
		} else {
			row.Start = max(d.LowWatermark, row.OldStart)
			row.Deleted = row.Start - row.OldStart
		}
		rows = append(rows, row)
	}
	err := p.print(c.OutOrStdout(), rows, "TOPIC PARTITION OLD-START START DELETED", func(row func(...any)) {
		for _, r := range rows {
			row(r.Topic, r.Partition, r.OldStart, orDash(r.Start), orDash(r.Deleted), r.Problem)
		}
	})
	return cmp.Or(err, deleted.Error())
}

// recordCut is the place before which records are deleted. partition is -1 for all.
type recordCut struct {
	topic     string
	partition int32
	place     offsets.Spec
}

func parseRecordCut(arg string) (cut recordCut, err error) {
	name, place, _ := strings.Cut(arg, "=")
	if place == "" {
		return cut, usagef("%s: write TOPIC/PARTITION=PLACE or TOPIC=PLACE", arg)
	}
	cut.topic, cut.partition, err = splitPartition(name)
	if err == nil {
		cut.place, err = parseOffsetSpec(name+":", place)
	}
	if err == nil && cut.place.Kind == offsets.AtTime {
		if strings.HasPrefix(place, "-") {
			return cut, usagef("%s: a duration has no minus: write 1h for an hour ago, or -N to keep the last N records", arg)
		}
		if cut.place.N > time.Now().UnixMilli() {
			return cut, usagef("%s: the time is in the future: write =end to delete all records", arg)
		}
	}
	return cut, err
}

// resolveCuts returns the offsets of the cuts and their topics, or an error if a cut is wrong.
func resolveCuts(ctx context.Context, a *kadm.Client, cuts []recordCut) (kadm.Offsets, map[string]*offsets.Bounds, error) {
	places := map[string][]offsets.Spec{}
	for _, cut := range cuts {
		places[cut.topic] = append(places[cut.topic], cut.place)
	}
	bounds, before := map[string]*offsets.Bounds{}, kadm.Offsets{}
	for topic := range places {
		b, err := offsets.ListBounds(ctx, a, false, topic, places[topic]...)
		// Package kadm lists a topic's error as that of partition -1.
		if err := cmp.Or(err, b.End[topic][-1].Err); err != nil {
			return nil, nil, explainTopicError(topic, err)
		}
		bounds[topic] = b
	}
	for _, cut := range cuts {
		b, first, last := bounds[cut.topic], cut.partition, cut.partition
		if cut.partition < 0 {
			first, last = 0, max(int32(len(b.End[cut.topic]))-1, 0)
		}
		for p := first; p <= last; p++ {
			at, end := b.Offset(p, cut.place), b.In(b.End, p)
			_, twice := before.Lookup(cut.topic, p)
			switch err := b.Problem(p); {
			case err != nil:
				return nil, nil, err
			case twice:
				return nil, nil, usagef("%s/%d is named twice", cut.topic, p)
			case position.Reconsider(cut.place, end) != cut.place:
				return nil, nil, fmt.Errorf("%s/%d ends at offset %d: if %d is a Unix time, write =@%[4]d", cut.topic, p, end, at)
			case at > end:
				return nil, nil, fmt.Errorf("%s/%d ends at offset %d: write =end to delete all of its records", cut.topic, p, end)
			}
			before.AddOffset(cut.topic, p, at, -1)
		}
	}
	return before, bounds, nil
}

// spareOpenTransactions lowers the offsets that count from the end to the beginning of an open
// transaction, and refuses others after it.
func spareOpenTransactions(c *cobra.Command, a *kadm.Client, cuts []recordCut, before kadm.Offsets) error {
	held := map[string]map[int32]offsets.Held{}
	for topic := range before {
		listed, err := offsets.ListHeld(c.Context(), a, topic)
		if err != nil {
			return err
		}
		held[topic] = listed
	}
	for _, cut := range cuts {
		for _, p := range slices.Sorted(maps.Keys(before[cut.topic])) {
			o, h := before[cut.topic][p], held[cut.topic][p]
			switch {
			case cut.partition >= 0 && cut.partition != p:
			case h.Err != nil:
				return h.Err
			case o.At <= h.Stable:
			case cut.place.Kind == offsets.AtEnd || cut.place.Kind == offsets.BeforeEnd:
				c.PrintErrf("%s/%d: an open transaction begins at offset %d, so the records from there on stay\n", cut.topic, p, h.Stable)
				o.At = h.Stable
				before[cut.topic][p] = o
			default:
				return fmt.Errorf("%s/%d: an open transaction begins at offset %d, and its commit would deliver only a part: "+
					"wait until it ends, or see 'troupe explain topic %[1]s'", cut.topic, p, h.Stable)
			}
		}
	}
	return nil
}
