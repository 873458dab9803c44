//go:build integration

package txn_test

import (
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/txn"
	"github.com/troupe-broker/troupe/sdk/embed"
)

// A record without a value holds up the goroutine that has loaded the topic's partitions, as a busy
// machine can, and then fails. The record before it is acknowledged meanwhile.
func TestFirstCommitWaitsForTheTopicsPartitions(t *testing.T) {
	cluster := embed.Start(t)
	cluster.CreateTopic("t", 1)
	acknowledged := make(chan error, 1)
	slow := kgo.BasicConsistentPartitioner(func(string) func(*kgo.Record, int) int {
		return func(r *kgo.Record, _ int) int {
			if r.Value != nil {
				return 0
			}
			time.Sleep(500 * time.Millisecond)
			return -1
		}
	})
	p := txn.NewProducer(txn.Config{ID: "first", NewClient: func(own ...kgo.Opt) (*kgo.Client, error) {
		return kgo.NewClient(append(own, kgo.SeedBrokers(cluster.Addrs()...), kgo.RecordPartitioner(slow))...)
	}})
	if err := p.Connect(t.Context()); err != nil {
		t.Fatal(err)
	}
	defer p.Disconnect()
	if err := p.Begin(t.Context()); err != nil {
		t.Fatal(err)
	}
	p.Client().Produce(t.Context(), &kgo.Record{Topic: "t", Value: []byte("v")}, func(_ *kgo.Record, err error) { acknowledged <- err })
	p.Client().Produce(t.Context(), &kgo.Record{Topic: "t"}, nil)
	if err := <-acknowledged; err != nil {
		t.Fatal(err)
	}
	if outcome, err := p.Commit(t.Context()); outcome != txn.Committed {
		t.Fatal(outcome, err)
	}
	if got := cluster.ReadAll("t"); len(got) != 1 {
		t.Fatalf("the commit has reported success, and %d records are committed", len(got))
	}
}

func TestACommitIsStableOnceItsMarkersAreAwaited(t *testing.T) {
	const partitions = 8
	cluster, ctx := embed.Start(t), t.Context()
	cluster.CreateTopic("t", partitions)
	p := txn.NewProducer(txn.Config{ID: "stable", NewClient: func(own ...kgo.Opt) (*kgo.Client, error) {
		return kgo.NewClient(append(own, kgo.SeedBrokers(cluster.Addrs()...), kgo.ProducerLinger(0),
			kgo.RecordPartitioner(kgo.ManualPartitioner()))...)
	}})
	if err := p.Connect(ctx); err != nil {
		t.Fatal(err)
	}
	defer p.Disconnect()
	for round := range int64(200) {
		var records []*kgo.Record
		for partition := range int32(partitions) {
			records = append(records, &kgo.Record{Topic: "t", Partition: partition})
		}
		if err := errors.Join(p.Begin(ctx), p.Client().ProduceSync(ctx, records...).FirstErr()); err != nil {
			t.Fatal(err)
		}
		if _, err := p.Commit(ctx); err != nil {
			t.Fatal(err)
		}
		p.AwaitMarkers(ctx)
		ends, err := kadm.NewClient(p.Client()).ListCommittedOffsets(ctx, "t")
		if err != nil {
			t.Fatal(err)
		}
		for partition := range int32(partitions) {
			if got, want := ends["t"][partition].Offset, 2*(round+1); got != want {
				t.Fatalf("partition %d is stable up to %d, not %d", partition, got, want)
			}
		}
	}
}
