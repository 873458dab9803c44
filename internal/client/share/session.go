package share

import (
	"cmp"
	"errors"
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/internal/client/fault"
)

// The epochs that open and close a share session.
const (
	openingEpoch = 0
	closingEpoch = -1
)

// lockDurationMin is the shortest lock that a broker can be configured with.
const lockDurationMin = time.Second

// retryBackoff is the pause after failed requests.
var retryBackoff = delay.Backoff{Min: 100 * time.Millisecond, Max: time.Second}

// session is the member's share session at one broker.
type session struct {
	broker int32
	// epoch is that of the next request.
	epoch int32
	// wanted are the assigned partitions that the broker leads, and added those that its session has.
	wanted, added []partitionID
	// locks lacks those whose last acknowledgement was sent.
	locks        []*lock
	lockDuration time.Duration
	// request is the one under way; nil if there is none.
	request *request

	// reserved is the number of slots that the request may fill.
	reserved      int
	reservedUntil time.Time
	// hasBacklog is set if the last fetch has acquired records.
	hasBacklog bool
	// lastFetch is the member's count of fetches at the session's last one.
	lastFetch  int64
	fetchAfter time.Time
	failures   int
}

// request is a ShareFetch, or a ShareAcknowledge if its grant has no records.
type request struct {
	grant
	// acks are the locks that it renews, or those that it ends. The broker refuses all of a
	// partition's acknowledgements with one, so a request never has both kinds.
	acks   []*lock
	renews bool
	// opens is set for a ShareFetch without partitions. Acknowledgements cannot open a session.
	opens  bool
	closes bool
	sent   time.Time
}

// hasNeighborOf reports whether another lock can have caused the refusal of one.
func (r *request) hasNeighborOf(l *lock) bool {
	return slices.ContainsFunc(r.acks, func(other *lock) bool { return other != l && other.partition == l.partition })
}

// nextDeadline returns when the session needs a step, or latest if that is earlier.
func (s *session) nextDeadline(now, latest time.Time) time.Time {
	consider := func(t time.Time) {
		if t.After(now) && t.Before(latest) {
			latest = t
		}
	}
	consider(s.fetchAfter)
	if s.reserved > 0 {
		consider(s.reservedUntil)
	}
	for _, l := range s.locks {
		consider(l.renewAt)
		consider(l.until)
	}
	return latest
}

// firstDue returns the lock that has waited longest for a renewal or a repeated request, or nil.
func (s *session) firstDue(now time.Time) (first *lock) {
	for _, l := range s.locks {
		due := (l.inDoubt() || !l.isFinished()) && !now.Before(l.renewAt)
		if due && (first == nil || l.renewAt.Before(first.renewAt)) {
			first = l
		}
	}
	return first
}

// nextRequest returns what the session has to send, which can be nothing. The session no longer has
// the locks that the request ends.
func (m *member) nextRequest(s *session, now time.Time) *request {
	r := &request{sent: now}
	var cohort int64
	if l := s.firstDue(now); l != nil {
		if s.epoch == openingEpoch {
			r.opens = true
			return r
		}
		cohort = l.cohort
		r.renews = !l.isFinished()
	}
	isSent := func(l *lock) bool { return l.cohort == cohort && l.isFinished() != r.renews }
	for _, l := range s.locks {
		if isSent(l) {
			r.acks = append(r.acks, l)
		}
	}
	if !r.renews {
		s.locks = slices.DeleteFunc(s.locks, isSent)
		if cohort == 0 && m.wantsRecords(s) && !now.Before(s.fetchAfter) {
			r.grant = m.demandOf(s).grant(m.waitMax)
			r.wait = min(r.wait, s.waitLimit(now))
		}
	}
	r.closes = s.epoch != openingEpoch && !m.wantsRecords(s) && len(s.locks) == 0 && len(r.acks) == 0 && r.records == 0
	return r
}

// sendNext sends the request that is due, if there is one.
func (m *member) sendNext(s *session, now time.Time) {
	switch r := m.nextRequest(s, now); {
	case r.opens:
		m.send(s, r, &kmsg.ShareFetchRequest{GroupID: &m.Group, MemberID: &m.id, ShareAcquireMode: recordLimit})
	case r.records > 0:
		m.fetches++
		s.lastFetch = m.fetches
		s.reserved = r.records
		s.reservedUntil = now.Add(r.wait + lateAfter)
		m.send(s, r, m.newFetch(s, r))
	case len(r.acks) > 0 || r.closes:
		m.send(s, r, m.newAcknowledge(s, r))
	}
}

// send makes one attempt. A repeated request would have an old epoch.
func (m *member) send(s *session, r *request, body kmsg.Request) {
	s.request = r
	m.goroutines.Go(func() {
		answer, err := m.Kafka.Broker(int(s.broker)).Request(m.alive, body)
		result := response{err: err}
		if err == nil {
			result = m.parse(answer)
		}
		m.post(func() { m.applyResponse(s, result, time.Now()) })
	})
}

func (m *member) applyResponse(s *session, result response, now time.Time) {
	r := s.request
	if r.closes || result.err != nil {
		if fault.Incurable(result.err) {
			m.abandon(s, result.err)
		} else {
			m.interrupt(s, now)
		}
		if !r.closes && !fault.IsOneOf(result.err, kerr.ShareSessionNotFound, kerr.InvalidShareSessionEpoch) {
			m.fetchFailed(s, result.err, now)
		}
		return
	}
	s.request = nil
	s.reserved = 0
	s.epoch = s.epoch%math.MaxInt32 + 1
	s.lockDuration = max(cmp.Or(result.lockDuration, s.lockDuration), lockDurationMin)
	m.applyAcks(s, r, result, now)
	if r.records > 0 {
		m.applyFetch(s, r, result, now)
	}
}

func (m *member) applyAcks(s *session, r *request, result response, now time.Time) {
	var again []*lock
	for _, l := range r.acks {
		err, answered := result.acks[l.partition]
		switch {
		case !answered || mayStillHold(err):
			again = append(again, l)
		case errors.Is(err, kerr.InvalidRecordState) && r.hasNeighborOf(l):
			m.repeat(s, r, []*lock{l}, now)
		case err != nil:
			m.lose(l, err)
		case r.renews:
			l.extend(r.sent, now, s.lockDuration)
		default:
			m.forget(l)
		}
	}
	m.repeat(s, r, again, now)
}

// applyFetch queues the acquired records, and decides when the session fetches again.
func (m *member) applyFetch(s *session, r *request, result response, now time.Time) {
	for _, l := range result.acquired {
		l.acquired = now
		l.extend(r.sent, now, s.lockDuration)
		l.renewAt = now.Add(min(s.lockDuration/3, firstRenewal))
		s.locks = append(s.locks, l)
		if l.isFinished() {
			continue
		}
		if earlier := m.held[l.recordID]; earlier != nil {
			m.lose(earlier, errDeliveredAgain)
		}
		m.held[l.recordID] = l
		m.waiting = append(m.waiting, l)
	}
	s.hasBacklog = len(result.acquired) > 0
	if result.fetchErr != nil {
		m.fetchFailed(s, result.fetchErr, now)
	} else {
		s.failures = 0
		s.fetchAfter = now.Add(r.pause)
	}
	if s.hasBacklog { // a failing partition does not slow the others
		s.fetchAfter = now
	}
}

// fetchFailed handles the error of a request, or of one of its partitions.
func (m *member) fetchFailed(s *session, err error, now time.Time) {
	if fault.Incurable(err) {
		m.fail(err)
		return
	}
	s.failures++
	s.fetchAfter = now.Add(retryBackoff.After(s.failures))
	m.refreshLeaders()
	if !fault.IsOneOf(err, kerr.NotLeaderForPartition, kerr.FencedLeaderEpoch) && m.stopping.Err() == nil {
		m.Warn("the worker cannot fetch jobs, and tries again", "topic", m.Topic, "node", s.broker, "err", err)
	}
}

// abandon gives up a session and its locks.
func (m *member) abandon(s *session, cause error) {
	if s.request != nil {
		s.locks = append(s.locks, s.request.acks...)
	}
	for _, l := range s.locks {
		m.lose(l, cause)
	}
	s.locks = nil
	s.reset()
}

// reset has the next request open another session at the broker.
func (s *session) reset() {
	s.request = nil
	s.added = nil
	s.epoch = openingEpoch
	s.reserved = 0
	s.hasBacklog = false
}
