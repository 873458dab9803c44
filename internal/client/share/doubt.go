package share

import (
	"errors"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
)

// A lock is in doubt after its connection has ended or its leader has changed. The partition's
// leader may still have it, as Troupe does after an orderly restart. Its handler goes on until the
// leader refuses the lock, or its time is over.
//
// A broker refuses all of a partition's acknowledgements with one. Locks in doubt are therefore
// sent in cohorts, whose locks have had the same fate. After a refusal each is sent alone.

// mayStillHold reports whether a lock can have outlasted the error of its acknowledgement.
func mayStillHold(err error) bool {
	if errors.Is(err, kerr.UnknownTopicID) {
		return false
	}
	return kerr.IsRetriable(err) || errors.Is(err, kerr.FencedLeaderEpoch)
}

// doubt makes locks a cohort, which is sent after a pause.
func (m *member) doubt(locks []*lock, now time.Time) {
	if len(locks) == 0 {
		return
	}
	m.cohorts++
	for _, l := range locks {
		l.cohort = m.cohorts
		l.postpone(now)
	}
	m.refreshLeaders()
}

func (l *lock) postpone(now time.Time) {
	l.failures++
	l.renewAt = now.Add(retryBackoff.After(l.failures))
}

// repeat has a session send acknowledgements again, which the broker may have applied.
func (m *member) repeat(s *session, r *request, acks []*lock, now time.Time) {
	m.doubt(acks, now)
	if !r.renews {
		s.locks = append(s.locks, acks...)
	}
}

// interrupt puts all locks of a session in doubt, after its request has failed as a whole.
func (m *member) interrupt(s *session, now time.Time) {
	m.repeat(s, s.request, s.request.acks, now)
	m.doubt(slices.DeleteFunc(slices.Clone(s.locks), (*lock).inDoubt), now)
	for _, l := range s.locks {
		if !l.renewAt.After(now) {
			l.postpone(now)
		}
	}
	s.reset()
}

// followLeaders moves the locks in doubt to the sessions with their leaders.
func (m *member) followLeaders(now time.Time) {
	for _, s := range m.sessions {
		if s.request != nil && s.request.renews { // its response decides
			continue
		}
		s.locks = slices.DeleteFunc(s.locks, func(l *lock) bool {
			if !l.inDoubt() {
				return false
			}
			leader, known := m.leaders[l.partition]
			if !known || leader == s.broker {
				return false
			}
			l.renewAt = now
			to := m.sessionAt(leader)
			to.locks = append(to.locks, l)
			to.lockDuration = max(to.lockDuration, s.lockDuration)
			return true
		})
	}
}
