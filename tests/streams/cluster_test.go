//go:build integration

package streams

import (
	"context"
	"testing"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/wait"
)

// must returns a value, and panics if there is an error.
func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// eventually repeats a check until it returns no error.
func eventually(t *testing.T, check func(ctx context.Context) error) {
	t.Helper()
	wait.NoError(t, recovery, func() error {
		ctx, done := context.WithTimeout(t.Context(), 2*time.Second)
		defer done()
		return check(ctx)
	})
}

// jetStream returns a client of one node.
func (c *cluster) jetStream(t *testing.T, node int32) jetstream.JetStream {
	return must(jetstream.New(connectTo(t, c.Node(node).NATS)))
}

// leader returns the node that leads a topic with one partition.
func (c *cluster) leader(t *testing.T, topic string) int32 {
	t.Helper()
	leaders, _, err := broker.Topic(t.Context(), c.NewClient(t), topic)
	if err != nil || len(leaders) != 1 || leaders[0] < 1 {
		t.Fatalf("the topic's leaders are %v: %v", leaders, err)
	}
	return leaders[0]
}
