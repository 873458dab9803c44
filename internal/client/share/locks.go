package share

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/protocol"
)

// ErrLockLost is sdk.ErrLockLost.
var ErrLockLost = errors.New("the lock of the job is lost")

var (
	errLockExpired    = errors.New("no broker has renewed it in time")
	errDeliveredAgain = errors.New("the record was delivered again")
)

// ackGap acknowledges offsets without a record, such as the markers of transactions.
const ackGap kgo.AckStatus = 0

// renewIntervalMax is the longest time between renewals. It is far below the usual duration of a
// lock, because only a request shows that the connection has ended, and its locks with it.
const renewIntervalMax = 3 * time.Second

// firstRenewal is early, because a group with only Kafka's settings stores just the renewed locks.
const firstRenewal = time.Second

// settleTimeout is for how long the member tries to end a lock that has expired by its own clock.
const settleTimeout = 30 * time.Minute

type partitionID struct {
	topic  [16]byte
	number int32
}

type recordID struct {
	partition partitionID
	offset    int64
}

// lock is an acquired record, or a range of acquired offsets without records.
type lock struct {
	recordID
	last int64
	// record is nil for a range, and for the successor of an expired lock.
	record     *kgo.Record
	deliveries int
	acquired   time.Time
	// renewAt is the time of the next renewal. For a lock in doubt it is that of any request.
	renewAt time.Time
	// until counts from the sending of a request, so it is never later than the broker's time.
	until time.Time
	// ack is the next acknowledgement. It is AckRenew until the record is finished.
	ack kgo.AckStatus
	// problem and returned are those of the Result.
	problem  string
	returned bool
	// cohort is 0 unless the lock is in doubt. failures counts its requests since then.
	cohort   int64
	failures int
	// lost locks are never acknowledged: the broker would refuse the partition's others with them.
	lost bool
	// cancel is nil until the handler starts.
	cancel context.CancelCauseFunc
}

func (l *lock) isFinished() bool { return l.ack != kgo.AckRenew }

func (l *lock) inDoubt() bool { return l.cohort != 0 }

// extend notes that a request has acquired or renewed the lock.
func (l *lock) extend(sent, now time.Time, duration time.Duration) {
	l.cohort = 0
	l.failures = 0
	l.until = sent.Add(duration)
	l.renewAt = now.Add(min(duration/3, renewIntervalMax))
}

// finish sets the acknowledgement that ends a lock.
func (l *lock) finish(r Result) {
	l.ack = r.Ack
	l.returned = r.Returned
	l.problem = strings.ToValidUTF8(r.Problem[:min(len(r.Problem), protocol.JobErrorBytesMax)], "")
}

// forget notes that a lock has ended.
func (m *member) forget(l *lock) {
	if m.held[l.recordID] == l {
		delete(m.held, l.recordID)
	}
}

// lose gives up a lock, and ends the context of its handler.
func (m *member) lose(l *lock, cause error) {
	if l.lost {
		return
	}
	l.lost = true
	m.forget(l)
	if l.record == nil {
		return
	}
	if m.Lost != nil {
		m.Lost(cause)
	}
	where := []any{"topic", m.Topic, "partition", l.partition.number, "offset", l.offset, "err", cause}
	if l.isFinished() {
		m.Warn("the acknowledgement of a job is not confirmed, so the job may be delivered again", where...)
		return
	}
	m.Warn("the lock of a job is lost, so the job is delivered again", where...)
	if l.cancel != nil {
		l.cancel(fmt.Errorf("%w: %v", ErrLockLost, cause))
	}
}

// expire ends the locks of a session whose time is over, and takes back the slots of a late fetch.
func (m *member) expire(s *session, now time.Time) {
	for i, l := range s.locks {
		if l.lost || now.Before(l.until) {
			continue
		}
		m.lose(l, errLockExpired)
		if l.record != nil {
			s.locks[i] = m.successorOf(l, now)
		}
	}
	s.locks = slices.DeleteFunc(s.locks, func(l *lock) bool { return l.lost })
	if s.reserved > 0 && !now.Before(s.reservedUntil) {
		s.reserved = 0
		s.hasBacklog = false
	}
}

// successorOf returns the last acknowledgement of an expired lock. A broker that keeps locks alive
// would otherwise hold a record that no handler has.
func (m *member) successorOf(l *lock, now time.Time) *lock {
	next := &lock{recordID: l.recordID, last: l.last, until: now.Add(settleTimeout)}
	next.finish(Return)
	if l.isFinished() {
		next.finish(Result{Ack: l.ack, Problem: l.problem, Returned: l.returned})
	}
	m.held[next.recordID] = next
	m.doubt([]*lock{next}, now)
	return next
}
