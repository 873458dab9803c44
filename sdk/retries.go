package sdk

import (
	"slices"
	"time"

	"github.com/troupe-broker/troupe/internal/client/delay"
)

// retryState is what has happened to a record that is not handled yet.
type retryState struct {
	attempts int // calls of the handler that have failed
	failures int // those of them that count towards Retries
	// first is the job of the first failure, and firstAt the time of that failure.
	first   int
	firstAt time.Time
	// successes is the number of the member's successes at the record's last failure.
	successes int
	// alone is true if the next records succeeded when this one first failed.
	alone bool
	// outlived is true if a later job had succeeded at the record's last failure. The next attempt
	// then begins after proof that the handler works.
	outlived bool
	// outages counts the outages that the record has waited for.
	outages int
	// reason is set when the record is due for the dead letters.
	reason error
}

// retryPolicy decides what happens to a record after an error.
//
// If several records fail and none succeeds, the fault is not theirs. That is an outage: they are
// held instead of given up, and a few probes look for its end.
//
// A quiet service has too few records for that. If its only record fails while the database
// restarts, nothing shows whose fault that is. So the record is given up only once it has failed
// after another's success, or for outageTimeout.
type retryPolicy struct {
	limit         int
	backoff       time.Duration
	pauseAfter    int
	outageTimeout time.Duration

	successes int
	lastJob   int       // the latest job that has succeeded
	lastAt    time.Time // when a job has last succeeded
	// suspects have failed for the first time, and no later job has succeeded.
	suspects []*lane
	failing  int   // records that have failed since the last success
	lastErr  error // of these
	outage   bool
	held     []*lane
	// probes is how many records may begin in this second of an outage.
	probes int
}

const (
	// backoffMax is the longest pause before a retry.
	backoffMax = 10 * time.Second
	// defaultRetries is also the number after which a group with more retries looks for an outage.
	defaultRetries       = 8
	defaultBackoff       = 100 * time.Millisecond
	defaultOutageTimeout = 5 * time.Minute
	// meanwhile is how near to a failure a success must be to show that there was no outage.
	meanwhile = time.Second
	// outagesMax is how many outages a record can wait for. If it never succeeds between them, when
	// others do, the fault is its own.
	outagesMax = 2
	// suspectsMax is how many records in a row one success can show to be at fault.
	suspectsMax = 1000
)

// retryPolicy returns the policy for a member. A program that has shortened the retries wants its
// dead letters soon, so it gets no default for OutageTimeout.
func (g *Group[V]) retryPolicy() retryPolicy {
	r := retryPolicy{limit: g.Retries, backoff: g.Backoff, pauseAfter: g.PauseAfter, outageTimeout: g.OutageTimeout}
	if g.OutageTimeout == 0 && g.PauseAfter > 0 && g.Retries >= defaultRetries && g.Backoff >= defaultBackoff {
		r.outageTimeout = defaultOutageTimeout
	}
	return r
}

// step is what follows a failure.
type step int

const (
	retryLater step = iota
	hold
	giveUp
)

// failed counts an ordinary error of a job, and returns the next step. A batch is never held,
// because one of its records may be at fault.
func (r *retryPolicy) failed(j *job, err error, now time.Time) step {
	s := &j.lane.retry
	s.failures++
	isSingle := len(j.entries) == 1
	if isSingle && r.inOutage(j, now) {
		r.lastErr = err
		r.outage = true
		r.held = append(r.held, j.lane)
		return hold
	}
	mayBeGood := isSingle && !s.alone && !s.outlived && now.Sub(s.firstAt) < r.outageTimeout
	s.outlived = r.lastJob > s.first
	if s.failures > r.limit && !mayBeGood {
		return giveUp
	}
	return retryLater
}

// inOutage reports whether a record has failed for long enough, and together with all others.
func (r *retryPolicy) inOutage(j *job, now time.Time) bool {
	s := &j.lane.retry
	if s.first == 0 {
		s.first = j.number
		s.firstAt = now
		s.alone = r.lastJob > j.number
		r.suspect(j.lane)
	}
	successSince := s.failures > 1 && s.successes != r.successes
	s.successes = r.successes
	if s.alone || s.outages >= outagesMax || r.pauseAfter <= 0 {
		return false
	}
	if s.failures == 1 || successSince {
		r.failing++
	}
	if successSince && now.Sub(r.lastAt) <= meanwhile {
		return false
	}
	return r.outage || r.failing >= r.pauseAfter && s.failures > min(r.limit, defaultRetries)
}

// suspect notes a first failure. The list keeps the latest only.
func (r *retryPolicy) suspect(l *lane) {
	if len(r.suspects) == 2*suspectsMax {
		r.suspects = slices.Delete(r.suspects, 0, suspectsMax)
	}
	r.suspects = append(r.suspects, l)
}

// succeeded counts a job, and ends an outage. It returns the lanes that were
// held, with all of their retries.
func (r *retryPolicy) succeeded(j *job, now time.Time) []*lane {
	r.successes++
	r.lastJob = max(r.lastJob, j.number)
	r.lastAt = now
	r.suspects = slices.DeleteFunc(r.suspects, func(l *lane) bool {
		s := &l.retry
		if s.first != 0 && s.first < j.number {
			s.alone = s.alone || j.began.Sub(s.firstAt) <= meanwhile
		}
		return s.first < j.number
	})
	r.failing = 0
	r.outage = false
	held := r.held
	r.held = nil
	for _, l := range held {
		l.retry.failures = 0
		l.retry.outages++
	}
	return held
}

// probe returns the lane that has been held for the longest time, or nil.
func (r *retryPolicy) probe() *lane {
	if len(r.held) == 0 {
		return nil
	}
	l := r.held[0]
	r.held[0] = nil
	r.held = r.held[1:]
	return l
}

// forget drops the lanes of a partition that the member has given up.
func (r *retryPolicy) forget(p *partition) {
	gone := func(l *lane) bool { return l.partition == p }
	r.held = slices.DeleteFunc(r.held, gone)
	r.suspects = slices.DeleteFunc(r.suspects, gone)
}

// backoff returns the pause after the n-th failure.
func backoff(first time.Duration, n int) time.Duration {
	return delay.Backoff{Min: max(first, time.Millisecond), Max: backoffMax}.After(n)
}
