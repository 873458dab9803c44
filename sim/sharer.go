package sim

import (
	"cmp"
	"math/rand/v2"

	"github.com/troupe-broker/troupe/sim/workload"
)

// drawSharer adds a client that uses a stream with both protocols to every second world with
// streams. It compares the times of messages with its own clock, and needs transactions that no
// late batch follows.
func (s *Scenario) drawSharer(r *rand.Rand) {
	if r.IntN(2) == 0 || s.hasFault(Clock, Drift) || s.Broker["transaction.partition.verification.enable"] == "false" {
		return
	}
	s.Broker["transaction.state.log.num.partitions"] = cmp.Or(s.Broker["transaction.state.log.num.partitions"], "2")
	s.Clients = append(s.Clients, workload.Spec{Name: "sharer", Kind: workload.Sharer, PaceMillis: pickInt(r, 5, 20, 60),
		Copies: min(s.nodes(), pickInt(r, 1, 3, 3)), PatienceMillis: 1000, WaitMillis: 600_000, Version: int16(1 + r.IntN(2))})
}
