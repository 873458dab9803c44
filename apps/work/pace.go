package work

import (
	"time"

	"github.com/troupe-broker/troupe/internal/client/delay"
)

const (
	// probeInterval is the time between starts while a slowed worker waits for responses. Long
	// jobs would otherwise hold up all others.
	probeInterval = 100 * time.Millisecond
	// strikesMax is the number of strikes that single out a job.
	strikesMax = 5
)

// busyBackoff is the pause after responses about load that name no time.
var busyBackoff = delay.Backoff{Min: 100 * time.Millisecond, Max: 10 * time.Second}

// pace decides when a worker may start a job. A refusal for load pauses all starts. After the pause
// one job starts, the probe, and each job that the service takes lets two more start.
//
// A service may also refuse one job for ever, which would slow the worker for ever. So a refused
// probe is followed by another job, its control. If the service takes that, the probe gets a
// strike. Under load refused jobs are taken later, so any such success clears all strikes. For
// example, a service that sheds half of its requests singles out no job, and neither does an
// outage, which refuses the controls too.
type pace struct {
	// credits is the number of jobs that may start at once, at most creditsMax.
	credits, creditsMax int
	resumeAt, lastStart time.Time
	// pause is the last one of busyBackoff, or 0 if the service has taken a job since.
	pause time.Duration
	// slowdowns counts the pauses. Requests that were sent together cause only one.
	slowdowns int
	// needsProbe is set from a slowdown until the next start.
	needsProbe bool
	// needsControl is the refused probe whose control starts next; nil if there is none.
	needsControl *turn
	// recovered counts the refused jobs that the service has taken later.
	recovered int
	tickets   int
}

// turn is the state of one delivery of a job.
type turn struct {
	// ticket orders the waiting jobs. A refused job keeps it, so that no job is always the one that
	// exceeds a rate. Only a refused control goes to the end, so that each job becomes one.
	ticket int
	// slowdowns is the pace's count at the job's last start.
	slowdowns int
	isProbe   bool
	// controlOf is nil unless the job's last run is a control.
	controlOf  *turn
	wasRefused bool
	// strikes count only while recovered equals the pace's count.
	strikes, recovered int
}

func (p *pace) isSingledOut(t *turn) bool {
	return t.strikes >= strikesMax && t.recovered == p.recovered
}

// enter gives a job a place in the line, unless it has one.
func (p *pace) enter(t *turn) {
	if t.ticket == 0 {
		p.tickets++
		t.ticket = p.tickets
	}
}

// nextStart returns the earliest time at which a job may start.
func (p *pace) nextStart() time.Time {
	if probe := p.lastStart.Add(probeInterval); p.credits == 0 && probe.After(p.resumeAt) {
		return probe
	}
	return p.resumeAt
}

func (p *pace) start(t *turn, now time.Time) {
	t.slowdowns = p.slowdowns
	t.isProbe = p.needsProbe
	t.controlOf = p.needsControl
	p.needsProbe = false
	p.needsControl = nil
	p.credits = max(p.credits-1, 0)
	p.lastStart = now
}

// noteTaken notes that the service has run a job, with any result.
func (p *pace) noteTaken(t *turn) {
	if !p.needsProbe {
		p.credits = min(p.credits+2, p.creditsMax)
	}
	p.pause = 0
	if t.wasRefused {
		p.recovered++
	} else if probe := t.controlOf; probe != nil {
		if probe.recovered != p.recovered {
			probe.strikes = 0
			probe.recovered = p.recovered
		}
		probe.strikes++
	}
}

// noteRefused notes a refusal for load. retryAfter is 0 if the service has named no time.
func (p *pace) noteRefused(t *turn, retryAfter time.Duration, othersWait bool, now time.Time) {
	t.wasRefused = true
	if p.isSingledOut(t) {
		return
	}
	if t.controlOf != nil {
		t.ticket = 0
	}
	if t.slowdowns == p.slowdowns {
		p.slowdowns++
		p.credits = 1
		if t.isProbe && othersWait {
			p.needsControl = t
		} else {
			p.needsProbe = true
			p.pause = busyBackoff.Next(p.pause)
		}
	}
	if retryAfter == 0 && p.needsControl == nil {
		retryAfter = p.pause
	}
	if until := now.Add(retryAfter); until.After(p.resumeAt) {
		p.resumeAt = until
	}
}
