//go:build integration

package admin_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/sdk/admin"
	"github.com/troupe-broker/troupe/sdk/embed"
	"github.com/troupe-broker/troupe/tests/wait"
)

// connect returns a client that creates no topics, unlike those of package embed.
func connect(t *testing.T, brokers ...string) *admin.Client {
	t.Helper()
	kafka, err := kgo.NewClient(kgo.SeedBrokers(brokers...))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(kafka.Close)
	return admin.NewClient(kafka)
}

func TestMoveAndDrain(t *testing.T) {
	t.Parallel()
	ctx, cluster := t.Context(), embed.Start(t, embed.Nodes(3))
	cluster.CreateTopic("orders", 1)
	client := connect(t, cluster.Addrs()...)
	awaitState := func(is func(*admin.Cluster) bool) (state *admin.Cluster) {
		t.Helper()
		wait.NoError(t, time.Minute, func() (err error) {
			state, err = client.DescribeCluster(ctx)
			if err == nil && !is(state) {
				err = fmt.Errorf("the state is %+v", state)
			}
			return err
		})
		return state
	}
	state := awaitState(func(c *admin.Cluster) bool {
		return len(c.Nodes) == 3 && len(c.Partitions) == 1 && c.Controller >= 0 && c.Level > 0 && c.Nodes[0].Level >= c.Level
	})
	if state.CheckMajority() != nil || state.Node(state.Controller).Role != admin.Leader {
		t.Errorf("%+v", state)
	}
	node := state.Nodes[0].ID

	moves := []admin.Move{{Topic: "orders", Replicas: []int32{node}}, {Topic: "missing", Replicas: []int32{node}}}
	results, err := client.StartMoves(ctx, moves, admin.MoveOptions{})
	if err != nil || results[0].Err != nil || !errors.Is(results[1].Err, kerr.UnknownTopicOrPartition) {
		t.Fatalf("%+v, %v", results, err)
	}
	if err := client.AwaitMoves(ctx, moves, nil); err != nil {
		t.Fatal(err)
	}
	for _, address := range cluster.Addrs() {
		through := connect(t, address)
		wait.NoError(t, time.Minute, func() error {
			list, err := through.ListPartitions(ctx, "orders", "missing")
			if err == nil && (len(list.Partitions) != 1 || !slices.Equal(list.Partitions[0].Replicas, []int32{node}) ||
				len(list.Failed) != 1 || list.Failed[0].Topic != "missing") {
				err = fmt.Errorf("the list is %+v", list)
			}
			return err
		})
	}
	short, cancel := context.WithTimeout(ctx, 50*time.Millisecond)
	defer cancel()
	if err := client.AwaitDrain(short, node, nil); err == nil {
		t.Error("a node with a replica counts as drained")
	}

	drained, err := client.Drain(ctx, node, admin.DrainOptions{})
	if err != nil || !drained.Cordoned || len(drained.Moves) != 1 || drained.Moves[0].Err != nil {
		t.Fatalf("%+v, %v", drained, err)
	}
	left := -1
	if err := client.AwaitDrain(ctx, node, func(n int) { left = n }); err != nil || left != 0 {
		t.Fatalf("%d are left: %v", left, err)
	}
	awaitState(func(c *admin.Cluster) bool { return c.Node(node).Cordoned && c.Node(node).Replicas == 0 })
	if err := client.RemoveNode(ctx, node, admin.RemoveOptions{}); !errors.Is(err, admin.ErrNodeNotFenced) {
		t.Errorf("removing a running node: %v", err)
	}
	wait.NoError(t, time.Minute, func() error {
		if _, err := client.Undrain(ctx, node); err != nil {
			return err
		}
		state, err := client.DescribeCluster(ctx)
		if err == nil && state.Node(node).Cordoned {
			err = errors.New("the node is still cordoned")
		}
		return err
	})
	if result, err := client.Drain(ctx, 99, admin.DrainOptions{}); !errors.Is(err, admin.ErrUnknownNode) || result.Cordoned {
		t.Errorf("draining a missing node: %+v, %v", result, err)
	}
}

func TestLagAndReset(t *testing.T) {
	t.Parallel()
	ctx, broker := t.Context(), embed.Start(t)
	broker.CreateTopic("orders", 1)
	hourAgo := time.Now().Add(-time.Hour)
	broker.Write("orders", kgo.StringRecord("a"), &kgo.Record{Timestamp: hourAgo}, kgo.StringRecord("c"))
	client := connect(t, broker.Addrs()...)
	to := func(p admin.Position) admin.ResetTarget { return admin.ResetTarget{Topic: "orders", To: p} }

	wait.NoError(t, time.Minute, func() error { // the coordinator may still be loading
		_, err := client.PlanReset(ctx, "billing", to(admin.AtStart()))
		return err
	})
	if _, err := client.DescribeGroup(ctx, "billing"); !errors.Is(err, admin.ErrUnknownGroup) {
		t.Errorf("after a plan alone: %v", err)
	}
	if _, err := client.ResetGroup(ctx, "billing", to(admin.ShiftBy(1))); !errors.Is(err, admin.ErrNoCommittedOffset) {
		t.Errorf("a shift from nothing: %v", err)
	}
	if _, err := client.ResetGroup(ctx, "billing", to(admin.AtStart()), to(admin.AtEnd())); err == nil {
		t.Error("a partition got two positions")
	}
	resets, err := client.ResetGroup(ctx, "billing", to(admin.AtOffset(1)))
	if err != nil || !slices.Equal(resets, []admin.Reset{{Topic: "orders", To: 1}}) {
		t.Fatalf("%+v, %v", resets, err)
	}
	_, err = client.ResetGroup(ctx, "billing", to(admin.AtEnd()), admin.ResetTarget{Topic: "missing"})
	if !errors.Is(err, kerr.UnknownTopicOrPartition) {
		t.Errorf("with a missing topic: %v", err)
	}
	wait.NoError(t, time.Minute, func() error {
		group, err := client.DescribeGroup(ctx, "billing")
		if err == nil {
			err = client.MeasureAges(ctx, group)
		}
		if err == nil && (group.Lag != 2 || group.LagSeconds < 3600) {
			err = fmt.Errorf("the group is %+v", group)
		}
		return err
	})

	broker.NewClient(kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders"))
	wait.NoError(t, time.Minute, func() error {
		if _, err := client.PlanReset(ctx, "billing", to(admin.AtStart())); !errors.Is(err, admin.ErrGroupHasMembers) {
			return fmt.Errorf("with a member the error is %v", err)
		}
		return nil
	})
}

// Both clients have cached the coordinator before it is killed.
func TestGroupOutlastsItsCoordinator(t *testing.T) {
	t.Parallel()
	ctx, cluster := t.Context(), embed.Start(t, embed.Nodes(3))
	cluster.CreateTopic("orders", 1)
	client := connect(t, cluster.Addrs()...)
	var group *admin.Group
	describe := func() (err error) {
		group, err = client.DescribeGroup(ctx, "billing")
		return err
	}
	wait.NoError(t, time.Minute, func() error {
		_, err := client.ResetGroup(ctx, "billing", admin.ResetTarget{Topic: "orders", To: admin.AtStart()})
		return err
	})
	wait.NoError(t, time.Minute, describe)
	cluster.AwaitGroup("billing")

	dead := group.Coordinator
	cluster.Kill(int(dead))
	wait.NoError(t, time.Minute, describe)
	if group.Coordinator == dead {
		t.Errorf("the coordinator is still node %d", dead)
	}
	cluster.AwaitGroup("billing")
}
