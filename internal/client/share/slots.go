package share

import "time"

const (
	// turnWait is how long a fetch waits while brokers take turns with too few slots.
	turnWait = 50 * time.Millisecond
	// probePause is the pause between fetches from a broker without records, while another has some.
	probePause = 20 * time.Millisecond
	// lateAfter is how long a fetch keeps its slots beyond its wait. A frozen broker then holds up no
	// other one.
	lateAfter = time.Second
	// ackDelayMin is the shortest wait of a fetch during which a handler may finish.
	ackDelayMin = 2 * time.Millisecond
)

// demand is what decides the next fetch of a session.
type demand struct {
	// slots is the member's number, and unused those without a record. Fetches have reserved some
	// of these.
	slots, unused, reserved int
	// brokers counts the sessions that want records, and backlogs those whose last fetch had some.
	brokers, backlogs int
	// hasBacklog is set if this session is one of the latter.
	hasBacklog bool
}

// grant is the size of a fetch, and how long the broker may hold it.
type grant struct {
	records int
	wait    time.Duration
	// pause follows a response without records.
	pause time.Duration
}

// grant divides the slots among brokers. Fetches never ask for more records than can start at once,
// and one that waits keeps no slot from a broker with a backlog.
func (d demand) grant(waitMax time.Duration) grant {
	free := d.unused - d.reserved
	switch {
	case free <= 0:
		return grant{}
	case d.brokers == 1:
		return grant{records: free, wait: waitMax}
	case d.hasBacklog:
		return grant{records: min(free, (d.slots+d.backlogs-1)/d.backlogs)}
	case d.backlogs > 0:
		return grant{records: 1, pause: probePause}
	case d.unused < d.brokers:
		return grant{records: 1, wait: min(turnWait, waitMax)}
	}
	return grant{records: 1, wait: waitMax}
}

func (m *member) demandOf(of *session) demand {
	d := demand{slots: m.Parallel, unused: m.Parallel - m.running - len(m.waiting), hasBacklog: of.hasBacklog}
	for _, s := range m.sessions {
		d.reserved += s.reserved
		if len(s.wanted) == 0 {
			continue
		}
		d.brokers++
		if s.hasBacklog {
			d.backlogs++
		}
	}
	return d
}

// waitLimit returns how long a fetch may occupy the session, which has one request at a time. The
// acknowledgement of a job is then late by at most half of the job's time, and no renewal is late.
func (s *session) waitLimit(now time.Time) time.Duration {
	limit := s.lockDuration / 4 // 0 until the first response
	for _, l := range s.locks {
		if l.inDoubt() || !l.isFinished() {
			limit = min(limit, max(min(now.Sub(l.acquired)/2, l.renewAt.Sub(now)), ackDelayMin))
		}
	}
	return limit
}
