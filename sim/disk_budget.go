package sim

import (
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

// addDiskBudgets gives the disks of half of the worlds with passing faults a cloud's limits. In
// half of those, the limits of one disk change under load.
func (s *Scenario) addDiskBudgets() *Scenario {
	r := stream(s.Seed, "swarm/budgets")
	if len(s.Faults) == 0 || r.IntN(2) == 0 {
		return s
	}
	draw := func() Fault {
		return Fault{Kind: Budget, Times: pickInt(r, 500, 1000, 3000), Amount: pickInt(r, 2<<10, 10<<10, 125<<10)}
	}
	f := draw()
	for id := range s.nodes() {
		f.Node = message.NodeID(1 + id)
		s.Faults = append(s.Faults, f)
	}
	if r.IntN(2) == 0 {
		f = draw()
		f.Node = message.NodeID(1 + r.IntN(s.nodes()))
		f.AtMillis = r.IntN(s.Millis)
		s.Faults = append(s.Faults, f)
	}
	return s
}

// limitDisk applies a Budget fault. Clouds do not publish how much a disk saves up, so that is
// drawn.
func (n *nemesis) limitDisk(h *host, f Fault) {
	burst := time.Duration(pickInt(n.trial.World.Rand("bursts"), 0, 10, 100, 1000)) * time.Millisecond
	h.SetBudget(vfs.Budget{Operations: float64(f.Times), Bytes: float64(f.Amount << 10), Latency: time.Millisecond,
		Burst: burst})
}
