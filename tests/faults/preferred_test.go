//go:build integration

package faults

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/sdk/admin"
	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/long"
	"github.com/troupe-broker/troupe/tests/wait"
)

// TestLeadersFollowPreferredRacks sets preferred.racks in a running cluster, and kills the best
// rack (M18). Clients must agree with the controller on each partition's preferred leader.
func TestLeadersFollowPreferredRacks(t *testing.T) {
	long.Skip(t)
	t.Parallel()
	c := broker.NewCluster(t, []broker.Place{{Data: t.TempDir(), Rack: "a"}, {Data: t.TempDir(), Rack: "b"}, {Data: t.TempDir(), Rack: "c"}})
	client := c.NewClient(t, kgo.SeedBrokers(c.Node(1).Addr))
	ledBy := func(node int32) func() error {
		return func() error {
			cluster, err := admin.NewClient(client).DescribeCluster(t.Context())
			if err != nil {
				return err
			}
			astray := func(p admin.Partition) bool { return p.Leader != node || p.PreferredLeader() != 3 }
			controller, _, err := c.Quorum(t.Context(), client)
			if controller != node || len(cluster.Partitions) < 3 || slices.ContainsFunc(cluster.Partitions, astray) {
				return fmt.Errorf("node %d should lead; the controller is %d (%v), and the partitions are %+v", node, controller, err, cluster.Partitions)
			}
			return nil
		}
	}
	if _, err := kadm.NewClient(client).CreateTopic(t.Context(), 3, 3, nil, "orders"); err != nil {
		t.Fatal(err)
	}
	wait.NoError(t, 2*time.Minute, func() error {
		results, err := kadm.NewClient(client).AlterBrokerConfigs(t.Context(), []kadm.AlterConfig{{Name: "preferred.racks", Value: new("c,b")}})
		if err != nil {
			return err
		}
		return results[0].Err
	})
	wait.NoError(t, 2*time.Minute, ledBy(3))
	c.Node(3).Kill()
	wait.NoError(t, 2*time.Minute, ledBy(2))
}
