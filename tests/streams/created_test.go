//go:build integration

package streams

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/troupe-broker/troupe/tests/long"
)

// TestStreamIsReachable checks that a client can publish as soon as it has created a stream, which
// most often is on another node.
func TestStreamIsReachable(t *testing.T) {
	long.Skip(t)
	c := startCluster(t)
	nc := connectTo(t, c.Nodes[0].NATS)
	js, err := jetstream.New(nc)
	if err != nil {
		t.Fatal(err)
	}
	for i := range 300 {
		name := fmt.Sprint("s", i)
		ctx, done := context.WithTimeout(t.Context(), recovery)
		_, err := js.CreateStream(ctx, jetstream.StreamConfig{Name: name, Subjects: []string{name + ".>"}})
		done()
		if err != nil {
			t.Fatal(err)
		}
		if _, err := nc.Request(name+".x", nil, 5*time.Second); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}
