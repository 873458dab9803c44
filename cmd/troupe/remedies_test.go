package main

import (
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/sdk/admin"
)

func TestRefusedDrainsNameTheRemedy(t *testing.T) {
	for obstacle, want := range map[admin.Obstacle]string{
		admin.NoNodeLeft:        "take replicas; start another node, or use --force",
		admin.OnlyReplicaInSync: "has the only replica in sync: start it",
		admin.NoReplicaAlive:    "--node-id 2 and an empty directory",
		admin.BelowMinISR:       "min.insync.replicas: start another node, or lower",
		admin.LastReplica:       "start another node, or delete",
	} {
		err := withRemedy(&admin.DrainError{Node: 2, Obstacle: obstacle, Partitions: []admin.Partition{{Topic: "t"}}})
		if !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", obstacle, err)
		}
	}
}
