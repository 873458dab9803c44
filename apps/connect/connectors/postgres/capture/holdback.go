package capture

import (
	"sync/atomic"
	"time"
)

// feedback decides what the slot may confirm. It outlasts each stream.
type feedback struct {
	// holdback and confirmedAt belong to the goroutine that sends the current stream's status.
	holdback    holdback
	confirmedAt time.Time
	// isProven is set once the server's log is known to have the position's [history].
	isProven atomic.Bool
	// avoidsStandby is set if the server must not choose the stream as its synchronous standby.
	avoidsStandby atomic.Bool
}

// confirm sends the status. A second status without a flushed position can follow it, which has two
// effects. A server that shuts down then waits only until all is written, so a held slot does not
// delay it. And the server chooses its synchronous standbys among the other clients. It logs each
// moment in which the stream qualifies, so the first status is rare then.
func (f *feedback) confirm(r *replication, durable uint64, delay time.Duration) error {
	if !f.isProven.Load() {
		durable = 0
	}
	const rareInterval = 10 * time.Second
	due, isRare := f.holdback.pass(durable, time.Now(), delay), f.avoidsStandby.Load()
	if !isRare || time.Since(f.confirmedAt) >= rareInterval {
		f.confirmedAt = time.Now()
		if err := r.sendStatus(due, due); err != nil || (due == durable && !isRare) {
			return err
		}
	}
	return r.sendStatus(durable, 0)
}

// holdbackSteps bounds the positions that a holdback keeps.
const holdbackSteps = 100

// holdback keeps the slot behind the offset by slot.confirm.delay.ms. Brokers that go back by less
// than that have an offset from which the slot can still continue.
type holdback struct {
	waiting []heldPosition
	due     uint64
}

type heldPosition struct {
	lsn uint64
	at  time.Time
}

// pass takes the position that is durable now. It returns one that was durable a delay ago, or 0.
func (h *holdback) pass(lsn uint64, now time.Time, delay time.Duration) uint64 {
	if len(h.waiting) == 0 || now.Sub(h.waiting[len(h.waiting)-1].at) >= delay/holdbackSteps {
		h.waiting = append(h.waiting, heldPosition{lsn, now})
	}
	for len(h.waiting) > 0 && now.Sub(h.waiting[0].at) >= delay {
		h.due = h.waiting[0].lsn
		h.waiting = h.waiting[1:]
	}
	return h.due
}
