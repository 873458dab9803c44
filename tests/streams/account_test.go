//go:build integration

package streams

import (
	"context"
	"fmt"
	"testing"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/troupe-broker/troupe/tests/long"
)

// TestAccountTotals checks that each node knows the totals of all streams, also of those that
// others lead.
func TestAccountTotals(t *testing.T) {
	long.Skip(t)
	c := startCluster(t)
	ctx, done := context.WithTimeout(t.Context(), recovery)
	defer done()
	js, err := jetstream.New(connectTo(t, c.Nodes[0].NATS))
	if err != nil {
		t.Fatal(err)
	}
	leaders, want := map[string]bool{}, jetstream.AccountInfo{Tier: jetstream.Tier{Consumers: 2}}
	for i := 0; i < 6 || len(leaders) < 2; i++ { // a stream's leader is drawn at random
		want.Streams++
		name := fmt.Sprint("stream", i)
		s, err := js.CreateStream(ctx, jetstream.StreamConfig{Name: name, Subjects: []string{name}, Storage: jetstream.StorageType(i % 2)})
		if err != nil {
			t.Fatal(err)
		}
		if _, err := publish(ctx, js, name, "message"); err != nil {
			t.Fatal(err)
		}
		if i < want.Consumers {
			if _, err := s.CreateConsumer(ctx, jetstream.ConsumerConfig{Durable: "reader"}); err != nil {
				t.Fatal(err)
			}
		}
		info, err := s.Info(ctx)
		if err != nil {
			t.Fatal(err)
		}
		leaders[info.Cluster.Leader] = true
		if info.Config.Storage == jetstream.MemoryStorage {
			want.Memory += info.State.Bytes
		} else {
			want.Store += info.State.Bytes
		}
	}
	for _, b := range c.Nodes {
		js, err := jetstream.New(connectTo(t, b.NATS))
		if err != nil {
			t.Fatal(err)
		}
		got, err := js.AccountInfo(ctx)
		if err != nil {
			t.Fatal(err)
		}
		if got.Streams != want.Streams || got.Consumers != want.Consumers || got.Memory != want.Memory || got.Store != want.Store || want.Memory == 0 || want.Store == 0 {
			t.Errorf("the totals at %s are %+v, want %+v", b.NATS, got.Tier, want.Tier)
		}
	}
}
