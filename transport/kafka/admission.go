package kafka

import "math"

// A request that cannot start stays in its socket, where it takes none of the node's memory. So a
// socket reads a large request only with a permit from the connection's actor.
//
// Small requests need no permit while they fit into headBytes. They count against no share of the
// memory, and the actor needs to see them: the next request ends a heartbeat that it holds.

// readMode is which large requests a socket may read.
type readMode uint8

const (
	// readStepwise reads one when the actor has seen all before it. It is for a client with a quota,
	// whose every request can be the last for a while.
	readStepwise readMode = iota
	// readAhead does not wait for the actor after a Produce request, since the next one starts
	// beside it.
	readAhead
	readNothing
)

// frameCounts numbers a connection's requests from 1. Socket and actor each have their own.
type frameCounts struct {
	all uint64
	// lastOther is the number of the last request that is not Produce.
	lastOther uint64
}

func (n *frameCounts) add(frame []byte) {
	n.all++
	if len(frame) < 2 || int16(frame[0])<<8|int16(frame[1]) != produceKey {
		n.lastOther = n.all
	}
}

// decisive returns the last request that the actor must have seen before a socket reads on.
func (n *frameCounts) decisive(mode readMode) uint64 {
	switch mode {
	case readStepwise:
		return n.all
	case readAhead:
		return n.lastOther
	}
	return math.MaxUint64
}

// ReadPermit is the actor's decision. It does not change during a run of Produce requests without a
// quota, so that run takes no lock for it.
type ReadPermit struct {
	mode readMode
	// seen is the actor's frameCounts.decisive.
	seen uint64
}

// allows reports whether a socket that has read these requests may read a large one.
func (p ReadPermit) allows(read *frameCounts) bool {
	return p.mode != readNothing && p.seen >= read.decisive(p.mode)
}

// reading is what a connection actor knows of its socket's input.
type reading struct {
	received frameCounts
	permit   ReadPermit
	// memoryWaits counts the reservations that wait in the queue of a share.
	memoryWaits int
}

// readMode returns which requests could start now.
func (k *connection) readMode() readMode {
	// The next request ends a held heartbeat, so it has to arrive.
	holdsHeartbeat := !k.heldHeartbeat.coordinator.IsZero() && !k.heldHeartbeat.released
	isBusy := k.othersInFlight > 0 && !holdsHeartbeat
	hasQueue := k.started < len(k.queue)
	img := k.settings.image
	hasQuota := img != nil && img.QuotaCount() > 0 && !k.throttling.none
	switch {
	case isBusy, k.throttling.muted(), k.reading.memoryWaits > 0:
		return readNothing
	case hasQueue && (hasQuota || k.producesUnsent == 0):
		return readNothing
	case hasQuota, k.reading.received.all == 0: // only a request shows whether there is a quota
		return readStepwise
	}
	return readAhead
}

// updatePermit follows every message of the actor.
func (k *connection) updatePermit() {
	if k.opts.SetPermit == nil || k.closed {
		return
	}
	mode := k.readMode()
	if next := (ReadPermit{mode, k.reading.received.decisive(mode)}); next != k.reading.permit {
		k.reading.permit = next
		k.opts.SetPermit(next)
	}
}

func (s *socket) setPermit(p ReadPermit) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.window.SetPermit(p)
	s.change.Signal()
}
