package capture

import "time"

const pauseSetting = "table.sync.pause.ms"

// pace spaces the readings of a table, so that a series of migrations needs few.
type pace struct {
	// beganAt and endedAt are the times of the latest reading in this run.
	beganAt, endedAt time.Time
	pause            time.Duration
	dueAt            time.Time
}

// postpone sets the time of the next reading. The pause doubles while the table keeps changing.
// A table that changes again and again is then read for a quarter of the time at most.
func (p *pace) postpone(now time.Time, longest time.Duration) {
	const first, calm = time.Second, time.Minute
	took := p.endedAt.Sub(p.beganAt)
	if p.beganAt.IsZero() || took < 0 {
		took = 0
	}
	if now.Sub(p.beganAt.Add(took)) > calm {
		p.pause = 0
	}
	isRepeated := p.pause > 0
	p.pause = min(max(2*p.pause, first), longest)
	p.dueAt = now.Add(p.pause)
	if rested := p.endedAt.Add(3 * took); isRepeated && rested.After(p.dueAt) {
		p.dueAt = rested
	}
}
