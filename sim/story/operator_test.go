package story

import (
	"testing"

	"github.com/troupe-broker/troupe/sim"
	"github.com/troupe-broker/troupe/sim/workload"
	"github.com/troupe-broker/troupe/tests/long"
)

// TestReassignmentWhileNodesLosePower moves replicas from node to node and back, cancels moves,
// elects leaders and throttles replication while nodes lose power. A replica that returns to a node
// must not get what the journal still has of its earlier copy there. This test once found that it
// did.
func TestReassignmentWhileNodesLosePower(t *testing.T) {
	for seed := range long.Sample[uint64](t, 16, 1) {
		s := threeNodeScenario(seed, []sim.Fault{
			{Kind: sim.Power, Node: 1, AtMillis: 500, ForMillis: 300}, {Kind: sim.Power, Node: 2, AtMillis: 1100, ForMillis: 300}, {Kind: sim.Power, Node: 3, AtMillis: 1700, ForMillis: 300}})
		s.Topics[0].Replicas = 2
		s.Clients = append(s.Clients, workload.Spec{Name: "operator", Kind: workload.Operator, PaceMillis: 4, PatienceMillis: 500})
		if r := sim.Run(s, sim.Options{}); r.Violation != nil {
			t.Errorf("seed %d: %v", seed, r.Violation)
		} else if r.Acked == 0 || r.Read == 0 {
			t.Errorf("seed %d: %d batches were acknowledged and %d read", seed, r.Acked, r.Read)
		}
	}
}
