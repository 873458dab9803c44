package main

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe-broker/troupe/sdk/offsets"
)

func newTopicDeleteRecords() *cobra.Command {
	var b clusterAddress
	c := &cobra.Command{
		Use: "delete-records POSITION...", Short: "Delete the records before given positions", Args: cobra.MinimumNArgs(1),
		Long: `Delete the records before given positions, for good. The record at a position stays.

A position is TOPIC/PARTITION=PLACE, or TOPIC=PLACE for all partitions of a topic. A place is end, an offset, -N (the last N records
stay), a time like 2026-11-20T12:00:00Z, or how long ago, like 1h30m. An offset beyond the end is refused.`,
		Example: `  troupe topic delete-records orders/3=1500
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
			return b.withAdmin(c.Context(), func(a *kadm.Client) error {
				before, err := resolveCuts(c.Context(), a, cuts)
				if err != nil {
					return err
				}
				deleted, err := a.DeleteRecords(c.Context(), before)
				return cmp.Or(err, deleted.Error())
			})
		},
	}
	b.flag(c)
	return c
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
	return cut, err
}

// resolveCuts returns the offsets of the cuts, or an error if one of them is wrong.
func resolveCuts(ctx context.Context, a *kadm.Client, cuts []recordCut) (kadm.Offsets, error) {
	places := map[string][]offsets.Spec{}
	for _, cut := range cuts {
		places[cut.topic] = append(places[cut.topic], cut.place)
	}
	bounds, before := map[string]*offsets.Bounds{}, kadm.Offsets{}
	for topic := range places {
		b, err := offsets.ListBounds(ctx, a, false, topic, places[topic]...)
		// Package kadm lists a topic's error as that of partition -1.
		if err := cmp.Or(err, b.End[topic][-1].Err); err != nil {
			return nil, explainTopicError(topic, err)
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
				return nil, err
			case twice:
				return nil, usagef("%s/%d is named twice", cut.topic, p)
			case at > end:
				return nil, fmt.Errorf("%s/%d ends at offset %d: write =end to delete all of its records", cut.topic, p, end)
			}
			before.AddOffset(cut.topic, p, at, -1)
		}
	}
	return before, nil
}
