//go:build integration

package kubernetes

import (
	"syscall"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/wait"
)

func TestRestoreSeesANodeThatStartsLate(t *testing.T) {
	c := broker.NewCluster(t, []broker.Place{{Data: t.TempDir()}, {Data: t.TempDir()}, {Data: t.TempDir()}})
	c.Node(3).Signal(syscall.SIGTERM)
	c.Node(3).Wait()
	client := c.NewClient(t)
	await := func(nodes int) {
		wait.Until(t, time.Minute, "the number of nodes", func() bool {
			m, err := brokerMetadata(t.Context(), client)
			return err == nil && len(m.Brokers) == nodes
		})
	}
	await(2)
	c.Node(3).Start()
	await(3)
}
