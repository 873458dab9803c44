//go:build integration

package balance

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"testing"

	"github.com/troupe-broker/troupe/sdk/admin"
	"github.com/troupe-broker/troupe/tests/wait"
)

// replicas returns the replicas of all partitions, by name.
func (c *cluster) replicas() map[string][]int32 {
	c.t.Helper()
	list, err := c.admin.ListPartitions(c.t.Context())
	c.must(err)
	all := map[string][]int32{}
	for _, p := range list.Partitions {
		all[p.Name()] = p.Replicas
	}
	return all
}

// awaitReplicas waits until the replicas differ from before by exactly these moves.
func (c *cluster) awaitReplicas(before map[string][]int32, moves []admin.BalanceMove) {
	c.t.Helper()
	want := maps.Clone(before)
	for _, m := range moves {
		want[fmt.Sprint(m.Topic, "/", m.Partition)] = m.Replicas
	}
	wait.NoError(c.t, patience, func() error {
		if got := c.replicas(); !maps.EqualFunc(got, want, slices.Equal) {
			return fmt.Errorf("the replicas are %v, want %v", got, want)
		}
		return nil
	})
}

func TestOnlyTheGivenPlanIsApplied(t *testing.T) {
	c := startUneven(t)
	var plan *admin.BalancePlan
	wait.Until(t, patience, "a plan with node 3", func() bool {
		plan, _ = c.admin.PlanBalance(t.Context(), admin.BalanceOptions{})
		return plan != nil && len(plan.Moves) >= 8
	})
	before, moves := c.replicas(), plan.Moves
	apply := func(part []admin.BalanceMove, wantDone int, wantErr error) {
		t.Helper()
		plan.Moves = part
		var result admin.BalanceProgress
		var err error
		wait.Until(t, patience, "a cluster at rest", func() bool {
			result, err = c.admin.ApplyBalance(t.Context(), plan, admin.BalanceOptions{}, nil)
			return !errors.Is(err, admin.ErrUnsettled)
		})
		if result.Done != wantDone || !errors.Is(err, wantErr) {
			t.Fatalf("%+v, %v; want %d moves and %v", result, err, wantDone, wantErr)
		}
	}

	t.Log("no move is added, although the cluster stays uneven")
	deleted := admin.BalanceMove{Move: admin.Move{Topic: "deleted", Replicas: []int32{3}}, From: []int32{1}}
	apply([]admin.BalanceMove{moves[0], deleted}, 1, nil)
	c.awaitReplicas(before, moves[:1])

	t.Log("a partition that has other replicas than the plan found is skipped")
	moves[2].From = []int32{1}
	apply(moves[1:3], 1, admin.ErrPlanOutdated)
	c.awaitReplicas(before, moves[:2])

	t.Log("a plan for other nodes is not started")
	plan.Nodes = plan.Nodes[1:]
	apply(moves[3:], 0, admin.ErrPlanOutdated)
	c.awaitReplicas(before, moves[:2])
	wait.NoError(t, patience, c.checkNoThrottle)
}
