package sim

import (
	"slices"
	"testing"

	"github.com/troupe-broker/troupe/sim/check"
	"github.com/troupe-broker/troupe/sim/workload"
	"github.com/troupe-broker/troupe/tests/long"
)

// TestQueueSeeds runs worlds with share groups twice, the second time from their stored form and
// with a trace. Every invariant must hold.
func TestQueueSeeds(t *testing.T) {
	for seed := range long.Sample[uint64](t, 12, 3) {
		s := DrawQueues(seed, 0)
		first, twin := Run(s, Options{}), Run(s.clone(), Options{Trace: func(string) {}})
		if first.Violation != nil || first.Acked == 0 || first.Read == 0 {
			t.Errorf("seed %d: %d batches acknowledged, %d read: %v", seed, first.Acked, first.Read, first.Violation)
		}
		if first.Hash != twin.Hash {
			t.Errorf("seed %d: hashes %x and %x", seed, first.Hash, twin.Hash)
		}
	}
}

// TestQueueSeedsThatHaveFoundFaults has seeds beyond those of a short run.
func TestQueueSeedsThatHaveFoundFaults(t *testing.T) {
	for fault, seed := range map[string]uint64{
		"new records after a loss of power count as finished": 6,
		"they inherit the failures of lost records":           148,
	} {
		if r := Run(DrawQueues(seed, 0), Options{}); r.Violation != nil {
			t.Errorf("%s: %v", fault, r.Violation)
		}
	}
}

// TestQueueSeedsVary checks that a hundred seeds draw each kind of world that the docs name.
func TestQueueSeedsVary(t *testing.T) {
	hasProducer := func(is func(workload.Spec) bool) func(*Scenario) bool {
		return func(s *Scenario) bool {
			return slices.ContainsFunc(s.Clients, func(c workload.Spec) bool { return c.Kind == workload.JobProducer && is(c) })
		}
	}
	hasAll := func(g check.ShareRules) bool {
		return g.Priority && g.KeyOrder && g.DelayMaxMillis > 0 && g.TTLMillis > 0 && g.BackoffMillis > 0 && g.DeadLetters
	}
	hasAction := func(action string) func(*Scenario) bool {
		return func(s *Scenario) bool {
			return slices.ContainsFunc(s.Clients, func(c workload.Spec) bool {
				return slices.Contains(c.Actions, action)
			})
		}
	}
	for what, has := range map[string]func(*Scenario) bool{
		"retention by time":     func(s *Scenario) bool { return s.Topics[0].Configs["retention.ms"] != "-1" },
		"retention by size":     func(s *Scenario) bool { return s.Topics[0].Configs["retention.bytes"] != "-1" },
		"compaction":            func(s *Scenario) bool { return s.Topics[0].Configs["cleanup.policy"] == "compact" },
		"a rolling restart":     func(s *Scenario) bool { return s.isCalm() && len(s.Faults) == 3 },
		"keep-alive":            func(s *Scenario) bool { return s.ShareGroups[0].KeepAliveMillis > 0 },
		"deploys":               func(s *Scenario) bool { return s.Clients[0].DeployMillis > 0 },
		"poison jobs":           hasProducer(func(c workload.Spec) bool { return c.Poison > 0 }),
		"a purge":               hasAction(workload.PurgeQueue),
		"a reset":               hasAction(workload.ResetQueue),
		"a recreated topic":     hasAction(workload.RecreateTopic),
		"one node":              func(s *Scenario) bool { return s.Nodes == 1 },
		"three nodes":           func(s *Scenario) bool { return s.Nodes == 3 },
		"two groups":            func(s *Scenario) bool { return len(s.ShareGroups) == 2 },
		"all additions":         func(s *Scenario) bool { return slices.ContainsFunc(s.ShareGroups, hasAll) },
		"a wrong clock":         func(s *Scenario) bool { return s.hasFault(Clock, Drift) },
		"a lost disk":           func(s *Scenario) bool { return s.hasFault(Wipe) },
		"an upgrade":            func(s *Scenario) bool { return s.Old != nil },
		"an object store":       (*Scenario).hasStore,
		"a log that may shrink": (*Scenario).mayLoseJobs,
		"transactions":          hasProducer(func(c workload.Spec) bool { return c.Version > 0 }),
		"compressed batches":    hasProducer(func(c workload.Spec) bool { return c.Codec > 0 }),
	} {
		found := false
		for seed := uint64(0); seed < 100 && !found; seed++ {
			found = has(DrawQueues(seed, 0))
		}
		if !found {
			t.Errorf("no seed has %s", what)
		}
	}
}
