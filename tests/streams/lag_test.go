//go:build integration

package streams

import (
	"context"
	"fmt"
	"testing"

	"github.com/nats-io/nats.go/jetstream"
)

// TestInfoHasLag checks that a stream's information shows how many messages a replica lacks.
func TestInfoHasLag(t *testing.T) {
	t.Parallel()
	c := startCluster(t)
	createStream(t, c.urls)
	leader := c.leader(t, topic)
	js, away := c.jetStream(t, leader), leader%3+1
	publish := func(n int) {
		for range n {
			must(js.Publish(t.Context(), topic+".a", nil))
		}
	}
	awaitLag := func(lag uint64) {
		t.Helper()
		eventually(t, func(ctx context.Context) error {
			s, err := js.Stream(ctx, topic)
			if err != nil {
				return err
			}
			return checkLag(s.CachedInfo().Cluster.Replicas, fmt.Sprint("node-", away), lag)
		})
	}
	publish(10)
	awaitLag(0)
	c.Node(away).Kill()
	publish(7)
	awaitLag(7)
	c.Node(away).Start()
	awaitLag(0)
}

// checkLag returns an error unless one of two followers has the lag, and the other one none.
func checkLag(followers []*jetstream.PeerInfo, behind string, lag uint64) error {
	if len(followers) != 2 {
		return fmt.Errorf("there are %d followers", len(followers))
	}
	for _, f := range followers {
		want := uint64(0)
		if f.Name == behind {
			want = lag
		}
		if f.Lag != want || f.Current != (want == 0) || f.Active <= 0 {
			return fmt.Errorf("%+v, want a lag of %d", *f, want)
		}
	}
	return nil
}
