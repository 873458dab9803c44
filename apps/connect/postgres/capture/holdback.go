package capture

import "time"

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
