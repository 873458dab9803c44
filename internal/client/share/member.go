// Package share is a member of a share group (KIP-932), for the SDK's queues. It is no stable API.
//
// It sends its own requests, because franz-go's share consumer cannot serve jobs of different
// lengths: each poll accepts the unfinished records of the last one, and each fetch asks for the
// same number of records, however many the program can start.
//
// One goroutine owns the member, its sessions and their locks. Handlers and requests run in others,
// and post their results to it.
package share

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/delay"
)

// Config describes a member.
type Config struct {
	// Kafka must be a client that sends no other fetches. A share session ends with its connection.
	Kafka *kgo.Client
	Group string
	Topic string
	// CreatesTopic lets brokers create the topic, until the member has seen it once.
	CreatesTopic bool
	// Parallel is the number of slots. A record takes one from its request until Handle returns.
	Parallel int
	// Handle is called in a goroutine for each record, and returns its acknowledgement. The cause of
	// its context wraps ErrLockLost once the record may be delivered again.
	Handle func(ctx context.Context, r *kgo.Record, deliveries int) Result
	// Begin is called before Handle, in the order of delivery. It can be nil, and must not block.
	Begin func(r *kgo.Record)
	// Lost is called for each lost lock or acknowledgement. It can be nil, and must not block.
	Lost func(err error)
	// Warn logs trouble that the member outlasts.
	Warn func(message string, keyValues ...any)
	// Fail gets an error that no wait can cure. It must end the context of Run.
	Fail func(error)
}

// Result is the acknowledgement of a record. Kafka ignores Problem and Returned.
type Result struct {
	Ack kgo.AckStatus
	// Problem is the handler's error, for the dead letter.
	Problem string
	// Returned is set for a release that is no failure of the record.
	Returned bool
	// After delays the acknowledgement, unless the member stops. The slot is free meanwhile.
	After time.Duration
}

// Return gives back a record that has not failed.
var Return = Result{Ack: kgo.AckRelease, Returned: true}

// closeTimeout is how long a member that stops waits for brokers after its last handler.
const closeTimeout = 10 * time.Second

var errCloseTimeout = errors.New("the member has stopped before the broker answered")

type member struct {
	Config
	id string
	// waitMax is the longest time for which a broker may hold a fetch.
	waitMax      time.Duration
	maxBytes     int32
	decompressor kgo.Decompressor

	// stopping ends the acquiring of records. alive ends the requests that are left after that.
	stopping, alive context.Context
	events          chan func()
	goroutines      sync.WaitGroup
	// staleLeaders wakes watchLeaders.
	staleLeaders chan struct{}

	// The remaining fields belong to the goroutine of Run.
	assignment []partitionID
	leaders    map[partitionID]int32
	sessions   []*session
	// held has the lock of each record, until it is lost or its end is confirmed.
	held map[recordID]*lock
	// waiting has the records for which there was no slot, because a broker has answered late.
	waiting []*lock
	running int
	// fetches counts the fetches of all sessions.
	fetches int64
	// cohorts is the number of the last cohort of locks in doubt.
	cohorts int64
}

// Run handles records until ctx ends. It then waits for the running handlers, and for the
// confirmation of their acknowledgements.
func Run(ctx context.Context, config Config) {
	var id [16]byte
	rand.Read(id[:])
	m := &member{Config: config, id: base64.RawURLEncoding.EncodeToString(id[:]), events: make(chan func(), 64),
		staleLeaders: make(chan struct{}, 1), held: map[recordID]*lock{}}
	m.waitMax, _ = m.Kafka.OptValue(kgo.FetchMaxWait).(time.Duration)
	m.maxBytes, _ = m.Kafka.OptValue(kgo.FetchMaxBytes).(int32)
	m.decompressor, _ = m.Kafka.OptValue(kgo.WithDecompressor).(kgo.Decompressor)
	m.stopping = ctx
	alive, end := context.WithCancel(context.WithoutCancel(ctx))
	m.alive = alive
	defer m.goroutines.Wait()
	defer end()

	m.goroutines.Go(m.keepMembership)
	m.goroutines.Go(m.watchLeaders)
	m.loop()
}

func (m *member) loop() {
	timer := time.NewTimer(time.Hour)
	defer timer.Stop()
	stopped := m.stopping.Done()
	var closeBy <-chan time.Time
	for {
		next := m.step(time.Now())
		if stopped == nil && m.running == 0 {
			if len(m.sessions) == 0 {
				return
			}
			if closeBy == nil {
				closeBy = time.After(closeTimeout)
			}
		}
		timer.Reset(time.Until(next))
		select {
		case event := <-m.events:
			event()
			for range len(m.events) { // acknowledgements share a request
				(<-m.events)()
			}
		case <-timer.C:
		case <-stopped:
			stopped = nil
		case <-closeBy:
			for _, s := range m.sessions {
				m.abandon(s, errCloseTimeout)
			}
			return
		}
	}
}

// post has the goroutine of Run call a function.
func (m *member) post(event func()) {
	select {
	case m.events <- event:
	case <-m.alive.Done():
	}
}

// fail stops the member. Only an error before the stop counts. Any goroutine can call it.
func (m *member) fail(err error) {
	if m.stopping.Err() == nil {
		m.Fail(err)
	}
}

// step starts the handlers and requests that are due. It returns the time of the next step, unless
// an event comes first.
func (m *member) step(now time.Time) time.Time {
	for _, s := range m.sessions {
		m.expire(s, now)
	}
	m.followLeaders(now)
	m.startWaiting()
	// The session that has waited longest for a slot gets the next one.
	slices.SortFunc(m.sessions, func(a, b *session) int { return cmp.Compare(a.lastFetch, b.lastFetch) })
	next := now.Add(time.Hour)
	for _, s := range m.sessions {
		if s.request == nil {
			m.sendNext(s, now)
		}
		next = s.nextDeadline(now, next)
	}
	m.sessions = slices.DeleteFunc(m.sessions, func(s *session) bool {
		return s.request == nil && s.epoch == openingEpoch && len(s.locks) == 0 && !m.wantsRecords(s)
	})
	return next
}

func (m *member) wantsRecords(s *session) bool { return len(s.wanted) > 0 && m.stopping.Err() == nil }

// startWaiting starts handlers in the free slots. A member that stops releases the records instead.
func (m *member) startWaiting() {
	m.waiting = slices.DeleteFunc(m.waiting, func(l *lock) bool {
		switch {
		case l.lost:
		case m.stopping.Err() != nil:
			l.finish(Return)
		case m.running < m.Parallel:
			m.startHandler(l)
		default:
			return false
		}
		return true
	})
}

func (m *member) startHandler(l *lock) {
	ctx, cancel := context.WithCancelCause(context.WithoutCancel(m.stopping))
	l.cancel = cancel
	m.running++
	if m.Begin != nil {
		m.Begin(l.record)
	}
	m.goroutines.Go(func() {
		defer cancel(nil)
		result := m.Handle(ctx, l.record, l.deliveries)
		m.post(func() {
			m.running--
			if result.After == 0 {
				l.finish(result)
			}
		})
		if result.After > 0 {
			delay.For(m.stopping, result.After)
			m.post(func() { l.finish(result) })
		}
	})
}

// distribute gives each assigned partition to the session with its leader.
func (m *member) distribute() {
	for _, s := range m.sessions {
		s.wanted = nil
	}
	for _, p := range m.assignment {
		leader, known := m.leaders[p]
		if !known {
			m.refreshLeaders()
			continue
		}
		s := m.sessionAt(leader)
		s.wanted = append(s.wanted, p)
	}
}

// sessionAt returns the session with a broker, a new one if there is none.
func (m *member) sessionAt(broker int32) *session {
	for _, s := range m.sessions {
		if s.broker == broker {
			return s
		}
	}
	s := &session{broker: broker}
	m.sessions = append(m.sessions, s)
	return s
}
