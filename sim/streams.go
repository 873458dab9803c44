package sim

import (
	"cmp"
	"math/rand/v2"
	"slices"

	"github.com/troupe-broker/troupe/sim/workload"
)

// drawStreams adds NATS clients to every fourth world. Their streams are topics that no other
// client knows.
func (s *Scenario) drawStreams(r *rand.Rand) {
	if r.IntN(4) != 0 || s.damagesFiles() || s.hasFault(Wipe, Replace, Backup) {
		return
	}
	s.Broker["nats.listener"] = "127.0.0.1:4222"
	for range pickInt(r, 1, 1, 2) {
		c := workload.Spec{Name: "nats-" + string(rune('a'+len(s.Clients))), Kind: workload.Streamer, PaceMillis: pickInt(r, 5, 20, 60), Copies: min(s.nodes(), pickInt(r, 1, 3, 3))}
		// A clock that jumps ends the wait for acknowledgements early.
		c.Queue = r.IntN(3) == 0 && !s.hasFault(Clock, Drift, Pause)
		s.Clients = append(s.Clients, c)
	}
	s.Broker["nats.subjects.memory.bytes"] = pick(r, "1", "100", "67108864")
	if r.IntN(2) == 0 {
		s.Clients = append(s.Clients, workload.Spec{Name: "bucket", Kind: workload.Bucket, PaceMillis: pickInt(r, 5, 20, 60), Copies: min(s.nodes(), pickInt(r, 1, 3, 3))})
	}
	if r.IntN(2) == 0 {
		s.drawDeleter(r)
	}
	if r.IntN(3) == 0 {
		s.Clients = append(s.Clients, workload.Spec{Name: "mirrorer", Kind: workload.Mirrorer, PaceMillis: pickInt(r, 5, 20, 60), Copies: min(s.nodes(), pickInt(r, 1, 3, 3)), Queue: r.IntN(2) == 0})
	}
	s.drawSharer(r)
	if r.IntN(3) == 0 {
		s.Clients = append(s.Clients, workload.Spec{Name: "editor", Kind: workload.Editor, Lanes: []int{0, 1, 2}[:pickInt(r, 1, 2, 3)],
			PaceMillis: pickInt(r, 5, 20, 60), Copies: min(s.nodes(), pickInt(r, 1, 3, 3))})
	}
}

// drawDeleter adds a client that deletes messages, and small segments, so that compaction removes
// their records.
func (s *Scenario) drawDeleter(r *rand.Rand) {
	s.Clients = append(s.Clients, workload.Spec{Name: "deleter", Kind: workload.Deleter, PaceMillis: pickInt(r, 2, 5, 20), Copies: min(s.nodes(), pickInt(r, 1, 3, 3))})
	s.Broker["log.segment.bytes"] = pick(r, "1000", "2000")
	for _, t := range s.Topics { // their producers' batches may be larger
		t.Configs["segment.bytes"] = cmp.Or(t.Configs["segment.bytes"], "1073741824")
	}
	s.Broker["log.cleaner.min.cleanable.ratio"] = pick(r, "0", "0.5")
	s.Broker["log.cleaner.backoff.ms"] = cmp.Or(s.Broker["log.cleaner.backoff.ms"], "50")
}

// hasFault reports whether the scenario has a fault of one of the kinds.
func (s *Scenario) hasFault(kinds ...FaultKind) bool {
	return slices.ContainsFunc(s.Faults, func(f Fault) bool { return slices.Contains(kinds, f.Kind) })
}
