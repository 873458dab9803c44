package stage

import (
	"fmt"
	"log/slog"
	"math/rand/v2"
	"reflect"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"github.com/troupe-broker/troupe/actors/message"
)

// Scheduler has the clock and the random numbers of a simulated world. Several simulated stages may
// share one. Everything happens on the goroutine that calls Step, so a world depends only on its
// seed and on what its events do.
type Scheduler struct {
	// Trace, if set, is called before every step.
	Trace func(Step)
	// StepCost is the virtual time that one message takes, 1 us by default. It lets deadlines pass
	// while actors work.
	StepCost time.Duration

	start  time.Time
	now    int64 // ticks
	seq    uint64
	events events
	ready  []*mailboxRunner
	random *rand.Rand
	seed   uint64
	steps  uint64
	hash   uint64
	proto  *actor.ActorSystem
	types  map[reflect.Type]uint64
}

// Step is what a scheduler is about to do: deliver a message to an actor, or run an event.
type Step struct {
	Number  uint64
	At      time.Time
	Address message.Address // zero: an event
	Message any             // nil: an event, or a message of the stage itself
	Caller  message.Address
}

// String is one line of a trace.
func (s Step) String() string {
	if s.Address.IsZero() {
		return fmt.Sprintf("%d %s event", s.Number, s.At.Format("15:04:05.000000"))
	}
	return fmt.Sprintf("%d %s %v <- %v %T", s.Number, s.At.Format("15:04:05.000000"), s.Address, s.Caller, s.Message)
}

// NewScheduler creates a world whose time begins at start.
func NewScheduler(seed uint64, start time.Time) *Scheduler {
	return &Scheduler{
		StepCost: time.Microsecond,
		start:    start,
		now:      1,
		seed:     seed,
		random:   Stream(seed, "scheduler"),
		proto:    newProtoSystem(slog.New(slog.DiscardHandler)),
		types:    make(map[reflect.Type]uint64),
	}
}

// Now is the world's time. Nodes may have other clocks (Simulated.SetClock).
func (s *Scheduler) Now() time.Time { return s.start.Add(time.Duration(s.now - 1)) }

// Elapsed is how long the world has been running.
func (s *Scheduler) Elapsed() time.Duration { return time.Duration(s.now - 1) }

// Hash is a hash of every step so far: address, type of message and time. Equal worlds have equal
// hashes.
func (s *Scheduler) Hash() uint64 { return s.hash }

// Steps is the number of steps so far.
func (s *Scheduler) Steps() uint64 { return s.steps }

// Note adds something that happened outside of actors to the hash.
func (s *Scheduler) Note(x uint64) { s.hash = mix(s.hash, x) }

// After runs an event once d has passed, on the goroutine that calls Step.
func (s *Scheduler) After(d time.Duration, happen func()) {
	s.at(s.now+max(int64(d), 0), event{fire: happen})
}

func (s *Scheduler) at(at int64, e event) {
	s.seq++
	e.at = at
	e.seq = s.seq
	s.events.push(e)
}

// Step does one thing: it runs the next event that is due, or else has one ready actor handle one
// message, or else advances the time to the next event. It returns false if nothing is left to do.
func (s *Scheduler) Step() bool {
	switch {
	case len(s.events) > 0 && (s.events[0].at <= s.now || len(s.ready) == 0):
		s.fireEvent()
	case len(s.ready) > 0:
		s.runReady()
	default:
		return false
	}
	return true
}

// Idle returns how long nothing is to be done; 0 if something is due, or if no event is left.
func (s *Scheduler) Idle() time.Duration {
	if len(s.ready) > 0 || len(s.events) == 0 {
		return 0
	}
	return time.Duration(max(s.events[0].at-s.now, 0))
}

// RunFor steps until d has passed or nothing is left to do.
func (s *Scheduler) RunFor(d time.Duration) { s.RunUntil(s.Now().Add(d)) }

// RunUntil steps until the world's time is t, or later by the last step's cost.
func (s *Scheduler) RunUntil(t time.Time) {
	for end := t.Sub(s.start); s.StepBefore(end); {
	}
}

// StepBefore is Step, except that it does nothing that would happen once the world has run for
// longer than end. It then sets the time to end and returns false.
func (s *Scheduler) StepBefore(end time.Duration) bool {
	tick := int64(end) + 1
	if s.now >= tick {
		return false
	}
	if len(s.ready) == 0 && (len(s.events) == 0 || s.events[0].at > tick) {
		s.now = tick
		return false
	}
	return s.Step()
}

// fireEvent runs the earliest event. It ignores an alarm that was replaced.
func (s *Scheduler) fireEvent() {
	e := s.events.pop()
	s.now = max(s.now, e.at)
	if e.runner != nil {
		if !e.runner.terminated && !e.runner.stage.crashed && e.runner.alarmEvent == e.seq {
			e.runner.enqueue(&mailboxEntry{kind: kindAlarm}, nil)
		}
		return
	}
	s.step(0, 0, Step{})
	e.fire()
}

// runReady has a ready actor handle one message. The actor is chosen at random.
func (s *Scheduler) runReady() {
	i := 0
	if len(s.ready) > 1 {
		i = int(s.random.Uint64() % uint64(len(s.ready)))
	}
	c, last := s.ready[i], len(s.ready)-1
	s.ready[i], s.ready[last] = s.ready[last], nil
	s.ready = s.ready[:last]
	s.traceNext(c)
	s.now += int64(s.StepCost)
	more := c.run(1)
	if waited := c.stage.driver.(*simDriver).diskDelay(); waited > 0 {
		c.busyUntil = s.now + int64(waited)
	}
	if more && !c.stage.crashed {
		s.makeReady(c)
	}
}

// traceNext records the message that an actor will handle next.
func (s *Scheduler) traceNext(c *mailboxRunner) {
	if len(c.systemMessages) > 0 {
		s.step(c.addressHash, s.typeHash(c.systemMessages[0]), Step{Address: c.address})
		return
	}
	e := c.mailbox.peek()
	if e == nil {
		return
	}
	step := Step{Address: c.address, Message: e.msg}
	if e.from != nil {
		step.Caller = *e.from
	}
	s.step(c.addressHash, mix(s.typeHash(e.msg), uint64(e.kind)), step)
}

func (s *Scheduler) step(who, what uint64, step Step) {
	s.steps++
	s.hash = mix(s.hash^who, what+uint64(s.now))
	if s.Trace != nil {
		step.Number = s.steps
		step.At = s.Now()
		s.Trace(step)
	}
}

// typeHash is a hash of a message's type that is the same in every process.
func (s *Scheduler) typeHash(msg any) uint64 {
	t := reflect.TypeOf(msg)
	if t == nil {
		return 0
	}
	h, known := s.types[t]
	if !known {
		h = 1
		for _, b := range []byte(t.String()) {
			h = mix(h, uint64(b))
		}
		s.types[t] = h
	}
	return h
}

// makeReady makes an actor ready to run: now, or when its node resumes, or when its wait for the
// disk is over.
func (s *Scheduler) makeReady(c *mailboxRunner) {
	d := c.stage.driver.(*simDriver)
	switch {
	case d.paused:
		d.pausedReady = append(d.pausedReady, c)
	case c.busyUntil > s.now:
		s.at(c.busyUntil, event{fire: func() { s.makeReadyAgain(c) }})
	default:
		s.ready = append(s.ready, c)
	}
}

func (s *Scheduler) makeReadyAgain(c *mailboxRunner) {
	if !c.stage.crashed {
		s.makeReady(c)
	}
}

// dropReady removes a stage's actors from those that are ready.
func (s *Scheduler) dropReady(stage *actorSystem) {
	kept := s.ready[:0]
	for _, c := range s.ready {
		if c.stage != stage {
			kept = append(kept, c)
		}
	}
	clear(s.ready[len(kept):])
	s.ready = kept
}
