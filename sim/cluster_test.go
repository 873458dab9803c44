package sim

import (
	"slices"
	"testing"

	"github.com/troupe-broker/troupe/sim/workload"
	"github.com/troupe-broker/troupe/tests/long"
)

// TestCoordinatorTopicsGrow checks that the topics of groups get their configured number of
// replicas when two nodes join the first one, whatever happens meanwhile.
func TestCoordinatorTopicsGrow(t *testing.T) {
	grown, rounds := 0, long.Rounds(t, 6, 1)
	for seed := uint64(0); grown < rounds; seed++ {
		s := DrawCluster(seed, 3)
		if !slices.ContainsFunc(s.Clients, func(c workload.Spec) bool { return c.Kind == workload.Member }) || s.damagesFiles() {
			continue
		}
		s.Founders = 1
		s.JoinMillis = 100
		for i := range s.Topics {
			s.Topics[i].Replicas = 1
		}
		s.Faults = slices.DeleteFunc(s.Faults, func(f Fault) bool { return f.Kind == Wipe || f.Kind == Replace })
		grown++
		if r := Run(s, Options{}); r.Violation != nil {
			t.Errorf("seed %d: %s: %s", seed, r.Violation.Name, r.Violation.What)
		}
	}
}

// TestClusterIsDeterministic checks that two runs of a seed have the same hash, and that tracing
// changes nothing.
func TestClusterIsDeterministic(t *testing.T) {
	long.Skip(t)
	seeds := long.Sample[uint64](t, 6, 1)
	for _, nodes := range []int{2, 3, 5, 7}[:long.Rounds(t, 4, 2)] {
		for seed := range seeds {
			s := DrawCluster(seed, nodes)
			first, lines := Run(s, Options{}), 0
			twin := Run(s.clone(), Options{Messages: true, Trace: func(string) { lines++ }})
			if first.Hash != twin.Hash || lines == 0 {
				t.Errorf("%d nodes, seed %d: hashes %x and %x, %d lines", nodes, seed, first.Hash, twin.Hash, lines)
			}
			if first.Steps == 0 || first.Acked+first.Read == 0 {
				t.Errorf("%d nodes, seed %d: %d steps, %d batches acknowledged, %d read", nodes, seed, first.Steps, first.Acked, first.Read)
			}
		}
	}
}

// TestClusterOfOne checks that a cluster of one node is the same as a single node.
func TestClusterOfOne(t *testing.T) {
	for seed := range long.Sample[uint64](t, 5, 1) {
		if alone, one := Run(Draw(seed), Options{}), Run(DrawCluster(seed, 1), Options{}); alone.Hash != one.Hash {
			t.Errorf("seed %d: hashes %x and %x", seed, alone.Hash, one.Hash)
		}
	}
}
