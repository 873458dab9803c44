//go:build integration

// Package defaults tests docs/reference/safeguards.md with real processes. tests/undelete has the
// topics that are created again.
package defaults

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/tests/broker"
)

const patience = time.Minute

type cluster struct {
	*broker.Cluster
	t     *testing.T
	ctx   context.Context
	admin *kadm.Client
}

func start(t *testing.T, nodes int, settings ...string) cluster {
	places := make([]broker.Place, nodes)
	for i := range places {
		places[i] = broker.Place{Data: t.TempDir()}
	}
	c := broker.NewCluster(t, places, append(settings, "group.initial.rebalance.delay.ms=0")...)
	ctx, cancel := context.WithTimeout(t.Context(), 3*patience)
	t.Cleanup(cancel)
	return cluster{c, t, ctx, kadm.NewClient(c.NewClient(t))}
}

func (c cluster) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

func (c cluster) run(line string) string {
	c.t.Helper()
	out, err := broker.Command(c.t, append(strings.Fields(line), "-b", c.Nodes[0].Addr)...).CombinedOutput()
	if err != nil {
		c.t.Fatalf("%s: %v\n%s", line, err, out)
	}
	return string(out)
}

// write writes each value as a batch of its own, with itself as its key.
func (c cluster) write(topic string, partition int32, values ...string) {
	c.t.Helper()
	client := c.NewClient(c.t, kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerBatchCompression(kgo.NoCompression()))
	defer client.Close()
	for _, v := range values {
		r := &kgo.Record{Topic: topic, Partition: partition, Key: []byte(v), Value: []byte(v)}
		c.must(client.ProduceSync(c.ctx, r).FirstErr())
	}
}

// wantNext polls until it has as many records as are wanted, in any order.
func (c cluster) wantNext(consumer *kgo.Client, want ...string) {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.ctx, patience)
	defer cancel()
	var got []string
	for len(got) < len(want) && ctx.Err() == nil {
		consumer.PollFetches(ctx).EachRecord(func(r *kgo.Record) { got = append(got, string(r.Value)) })
	}
	slices.Sort(got)
	if !slices.Equal(got, slices.Sorted(slices.Values(want))) {
		c.t.Fatalf("the consumer has got %q, want %q", got, want)
	}
}
