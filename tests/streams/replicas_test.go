//go:build integration

package streams

import (
	"context"
	"fmt"
	"slices"
	"testing"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/troupe-broker/troupe/tests/long"
)

// TestUpdateChangesReplicas gives a stream more replicas and fewer again. In between it survives
// the loss of its first leader.
func TestUpdateChangesReplicas(t *testing.T) {
	long.Skip(t)
	t.Parallel()
	c := startCluster(t)
	config := jetstream.StreamConfig{Name: topic}
	must(c.jetStream(t, 1).CreateStream(t.Context(), config))
	leader := c.leader(t, topic)
	js := c.jetStream(t, leader%3+1)
	must(js.Publish(t.Context(), topic, nil))
	change := func(replicas int) jetstream.Stream {
		config.Replicas = replicas
		s := must(js.UpdateStream(t.Context(), config))
		if got := s.CachedInfo().Config.Replicas; got != replicas {
			t.Fatalf("the response has %d replicas, want %d", got, replicas)
		}
		eventually(t, func(ctx context.Context) error {
			info, err := s.Info(ctx)
			if err != nil {
				return err
			}
			behind := slices.ContainsFunc(info.Cluster.Replicas, func(p *jetstream.PeerInfo) bool { return !p.Current })
			if info.Config.Replicas != replicas || len(info.Cluster.Replicas) != replicas-1 || behind {
				return fmt.Errorf("%d replicas, %d followers, behind: %t", info.Config.Replicas, len(info.Cluster.Replicas), behind)
			}
			return nil
		})
		return s
	}
	if _, err := js.UpdateStream(t.Context(), jetstream.StreamConfig{Name: topic, Replicas: 4}); err == nil {
		t.Error("three nodes have four replicas")
	}
	s := change(3)
	c.Node(leader).Kill()
	eventually(t, func(ctx context.Context) error { return hasMessages(ctx, s, []uint64{1}) })
	s = change(2)
	must(js.Publish(t.Context(), topic, nil))
	eventually(t, func(ctx context.Context) error { return hasMessages(ctx, s, []uint64{1, 2}) })
}
