package sim

import (
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/persistence/vfs"
	"github.com/troupe-broker/troupe/sim/world"
)

const (
	// realSilence is the time after which a real link to a silent peer is reset.
	realSilence = 2 * time.Second
	// flapOutage is long enough for a node to be fenced.
	flapOutage = 3 * time.Second
	// congestedBandwidth is in bytes a second.
	congestedBandwidth = 20_000
)

// chooseFaulty resolves the nodes of the fault. The one that it names comes first.
func (r *lastingRun) chooseFaulty() {
	r.faulty = []*host{r.trial.nemesis.target(r.Fault)}
	for _, h := range r.trial.hosts {
		if h != r.faulty[0] && (h.ID == r.Second || r.Kind == AllFull || r.Kind == AllSlow) {
			r.faulty = append(r.faulty, h)
		}
	}
}

func (r *lastingRun) isFaulty(node message.NodeID) bool {
	return slices.ContainsFunc(r.faulty, func(h *host) bool { return h.ID == node })
}

// inject begins the fault on its nodes.
func (r *lastingRun) inject() {
	t, b := r.trial, r.bounds()
	syncs := []vfs.Op{vfs.OpSync, vfs.OpSyncDir}
	// The end of a hang is fixed when an operation begins, so it lies after all bounds.
	hang := world.Stall{Ops: syncs, Each: time.Hour, Until: t.Now() + b.react + b.write + b.finish + time.Second}
	for _, h := range r.faulty {
		switch r.Kind {
		case Hung:
			h.Stall = hang
		case Frozen:
			h.Stall = hang
			h.Stall.Ops = append(syncs, vfs.OpWrite, vfs.OpTruncate, vfs.OpCreate, vfs.OpRename, vfs.OpRemove)
		case Slow, AllSlow:
			h.Stall = world.Stall{Ops: syncs, Each: time.Duration(r.Amount) * time.Millisecond, Until: time.Hour}
		case Throttle:
			r.starve(h)
		case Full:
			r.fillDisks()
		case Kill:
			h.Kill()
		case Power:
			t.powerOff(h)
		case Flapping, Congested:
			r.flap(h)
		default:
			for _, l := range t.nemesis.links(h, r.Fault) {
				breakLink(l, h.ID, r.Fault)
			}
		}
	}
}

// starve lets a node's actors run for a tenth of each period, until the faults are over. The links
// are not paused, since the simulated mesh would take the short pauses for one long silence.
func (r *lastingRun) starve(h *host) {
	h.Stage.Pause()
	r.trial.After(throttlePeriod*9/10, h.Stage.Resume)
	r.trial.nemesis.later(throttlePeriod, func() { r.starve(h) })
}

// flap cuts and heals a node's links until the faults are over.
func (r *lastingRun) flap(h *host) {
	n := r.trial.nemesis
	links := n.links(h, r.Fault)
	for _, l := range links {
		l.Sever()
	}
	n.later(flapOutage, func() {
		for _, l := range links {
			l.Heal()
			if r.Kind == Congested {
				l.Delay(time.Duration(r.Amount) * time.Millisecond)
				l.Narrow(congestedBandwidth)
			}
		}
		n.later(time.Duration(r.ForMillis)*time.Millisecond, func() { r.flap(h) })
	})
}

// separatesListeners implements network.NATS.Separated.
func (r *lastingRun) separatesListeners(a, b message.NodeID) bool {
	if r.Kind == Sever && a != r.Peer && b != r.Peer {
		return false
	}
	return r.CutsRoutes && a != b && (r.isFaulty(a) || r.isFaulty(b))
}

// refusesNATSClients implements network.NATS.Refuses by the rule of the real listener.
func (r *lastingRun) refusesNATSClients(node message.NodeID) bool {
	h := r.trial.hosts[node-1]
	return h.Up() && h.Image().LacksPeers(node, h.Stage.Now())
}

// endFault ends the checks of the fault, and repairs the disks. The nemesis undoes the rest, and
// gives full disks room by enlarging them.
func (r *lastingRun) endFault() {
	for _, h := range r.trial.hosts {
		h.capacity = 0
	}
	for _, h := range r.faulty {
		h.Stall = world.Stall{}
	}
	r.faulty = nil
}
