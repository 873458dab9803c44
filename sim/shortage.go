package sim

import (
	"math/rand/v2"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/persistence/vfs"
	"github.com/troupe-broker/troupe/sim/workload"
)

// Shortages, which pass by themselves. The node is not restarted afterwards, because no replica may
// need that.
const (
	Descriptors FaultKind = "descriptors" // only Amount file descriptors are left to the node
	Memory      FaultKind = "memory"      // one in Amount disk operations fails for lack of memory
)

// causeShortage makes descriptors or memory run out for a while.
func (n *nemesis) causeShortage(h *host, f Fault, duration time.Duration) {
	h.shortage = true
	if f.Kind == Descriptors {
		h.Disk.SetDescriptors(1 + f.Amount)
	} else {
		h.Disk.SetRates(vfs.Rates{Exhausted: 1 / float64(max(f.Amount, 1))})
	}
	n.later(duration, func() {
		h.shortage = false
		h.Disk.SetDescriptors(0)
		h.Disk.SetRates(vfs.Rates{})
	})
}

// drawShortages adds shortages to one world in six.
func (s *Scenario) drawShortages(r *rand.Rand) {
	if r.IntN(6) > 0 {
		return
	}
	if r.IntN(3) == 0 { // long enough for an actor to fail too often
		s.Millis = max(s.Millis, 3000)
	}
	for range 1 + r.IntN(2) {
		f := Fault{Kind: Descriptors, AtMillis: r.IntN(s.Millis), ForMillis: pickInt(r, 10, 50, 200, 1000, 3000), Amount: pickInt(r, 0, 1, 4)}
		if r.IntN(2) == 0 {
			f.Amount = pickInt(r, 1, 2, 10)
			f.Kind = Memory
		}
		if s.nodes() > 1 {
			f.Node = message.NodeID(1 + r.IntN(s.Nodes))
		}
		s.Faults = append(s.Faults, f)
	}
}

// drawFaultyClients gives one producer in six a library that writes wrong batches, and half of
// those a clock that is a day behind. One world in eight gets a client that repeats a refused
// request for ever.
func (s *Scenario) drawFaultyClients(r *rand.Rand) {
	for i := range s.Clients {
		if s.Clients[i].Kind == workload.Producer {
			s.Clients[i].Careless = r.IntN(6) == 0
		}
		if s.Clients[i].Careless && i%2 == 0 {
			s.Clients[i].AheadMillis = -int(24 * time.Hour / time.Millisecond)
		}
	}
	if r.IntN(8) == 0 {
		s.Clients = append(s.Clients, workload.Spec{Name: "stubborn", Kind: workload.Stubborn, Topic: r.IntN(len(s.Topics)), PatienceMillis: 1000})
	}
}
