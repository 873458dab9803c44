//go:build integration

package streams

import (
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/troupe-broker/troupe/tests/long"
)

// TestRestartedNodeIsConnected checks that a client reaches those of a node that was killed and
// started again, where it listens at another port for the other nodes.
func TestRestartedNodeIsConnected(t *testing.T) {
	long.Skip(t)
	c := startCluster(t)
	for i, b := range c.Nodes {
		b.Kill()
		b.Start()
		away := connectTo(t, b.NATS)
		if _, err := away.Subscribe("greet", func(m *nats.Msg) { _ = m.Respond(nil) }); err != nil {
			t.Fatal(err)
		}
		if err := away.Flush(); err != nil {
			t.Fatal(err)
		}
		conn := connectTo(t, c.Nodes[(i+1)%3].NATS)
		_, err := conn.Request("greet", nil, time.Second)
		for end := time.Now().Add(recovery); err != nil && time.Now().Before(end); time.Sleep(10 * time.Millisecond) {
			_, err = conn.Request("greet", nil, time.Second)
		}
		if err != nil {
			t.Errorf("%v after a restart of node %d, its clients get no requests: %v", recovery, i+1, err)
		}
		away.Close()
	}
}
