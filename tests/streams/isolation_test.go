//go:build integration

package streams

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
)

// checkIsolation requires that NATS clients do not reach what the nodes send to each other. Nothing
// of it arrives at a client that subscribes to everything while do has the nodes work, and no
// client can connect to the port for other nodes.
func checkIsolation(t *testing.T, c *cluster, do func()) {
	t.Helper()
	conn, err := nats.Connect(c.urls)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	all, err := conn.SubscribeSync(">")
	if err != nil {
		t.Fatal(err)
	}
	if err := conn.Flush(); err != nil {
		t.Fatal(err)
	}
	do()
	for seen, ended := 0, false; !ended; {
		m, err := all.NextMsg(500 * time.Millisecond) // several heartbeats between the nodes
		switch {
		case err != nil && seen == 0:
			t.Errorf("the client sees not even the clients' own requests: %v", err)
			ended = true
		case err != nil:
			ended = true
		case !slices.ContainsFunc([]string{"$JS.", "_INBOX.", topic + "."}, func(p string) bool { return strings.HasPrefix(m.Subject, p) }):
			t.Errorf("a client receives %d bytes of %q", len(m.Data), m.Subject)
		}
		seen++
	}
	for _, b := range c.Nodes {
		if other, err := nats.Connect("nats://"+b.Mesh, nats.Timeout(500*time.Millisecond)); err == nil {
			other.Close()
			t.Errorf("a client can connect to %s, which is for nodes", b.Mesh)
		}
	}
}
