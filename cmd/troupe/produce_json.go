package main

import (
	"context"
	"io"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/apps/recordfile"
	"github.com/troupe-broker/troupe/internal/client/safeguards"
)

func (p *produceFlags) checkJSONFlags(c *cobra.Command) error {
	for _, name := range []string{"key-separator", "record-key", "base64", "null", "whole"} {
		if p.json && c.Flags().Changed(name) {
			return usagef("--json takes keys and values from each record's fields: leave out --%s", name)
		}
	}
	switch im := &p.importer; {
	case im.KeepPartitions && (!p.json || p.partition >= 0 || im.Partitioner != ""):
		return usagef("--keep-partitions needs --json, and no other choice of a partition")
	case im.Partitioner != "" && p.partition >= 0:
		return usagef("--partitioner and a partition do not go together")
	case (im.OrderByTime || p.raw) && !p.json:
		return usagef("--order-by-time and --raw need --json")
	case p.dryRun && (isFile(p.encoder.key.schema) || isFile(p.encoder.value.schema)):
		return usagef("--dry-run would have to register the schema's file: register it first, and name its subject")
	}
	return checkPartitioner(p.importer.Partitioner)
}

// importJSON sends the records of the input for --json.
func (s *recordSender) importJSON(ctx context.Context, in io.Reader, files []string) error {
	p, im := s.produce, &s.produce.importer
	var cluster kadm.Metadata
	err := p.withAdmin(ctx, func(a *kadm.Client) (err error) { // the producer would create the topic
		cluster, err = a.Metadata(ctx, s.topic)
		if err == nil && im.KeepPartitions {
			_, err = existingTopics(ctx, a, s.topic)
		}
		return err
	})
	if err != nil {
		return err
	}
	im.Parser = recordfile.Parser{Topic: p.encoder.registry.qualify(s.topic), Registry: p.encoder.registry.open,
		Key: p.encoder.key.encoder, Value: p.encoder.value.encoder, NeedsOrigin: true}
	if !p.raw {
		im.Parser.Cluster = cluster.Cluster
	}
	im.Target = recordfile.Target{Name: s.topic, IsCompacted: s.limits.keyRequired,
		Partitions: int32(len(cluster.Topics[s.topic].Partitions))}
	im.IsToOnePartition = p.partition >= 0
	im.Note = func(note string) { printEscaped(p.wait.out, "troupe: note: %s\n", note) }
	if err := im.ReadTarget(ctx, s.client); err != nil {
		return err
	}
	hasSeenOld := false
	from, err := im.Run(ctx, in, files, func(r *kgo.Record, from recordfile.Origin) bool {
		isOld := s.limits.expires(r.Timestamp.UnixMilli())
		if isOld && !hasSeenOld && !safeguards.AreOn(ctx, s.client) {
			printEscaped(p.wait.out, "troupe: warning: %s is from %s, so retention may soon delete it, unless Troupe's "+
				"safeguards count from its arrival: check the retention.ms of %s\n",
				from.String(), r.Timestamp.UTC().Format(time.RFC3339), s.topic)
		}
		hasSeenOld = hasSeenOld || isOld
		if im.IsToOnePartition {
			r.Partition = p.partition
		}
		r.Headers = append(r.Headers, s.template.Headers...)
		s.send(ctx, r, from)
		return !s.refused()
	})
	if err != nil {
		return s.badInput(from, withRegistryRemedy(err))
	}
	return nil
}

// expires reports whether a timestamp is older than the topic's retention.
func (l topicLimits) expires(millis int64) bool {
	return !l.keepsOld && l.retentionMillis >= 0 && millis >= 0 && millis < time.Now().UnixMilli()-l.retentionMillis
}
