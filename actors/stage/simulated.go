package stage

import (
	"fmt"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
)

// Simulated is the stage of one incarnation of a node in a simulated world. All of its methods,
// too, belong to the goroutine that calls the scheduler's Step.
type Simulated struct {
	*actorSystem
	driver *simDriver
}

// NewSimulated adds an incarnation of a node to a world. Its actors' random streams depend on the
// world's seed, the node, the incarnation and their addresses. Options.Seed is ignored.
func NewSimulated(s *Scheduler, o Options, incarnation uint64) *Simulated {
	o.Seed = mix(mix(s.seed, uint64(uint32(o.Node))), incarnation)
	o = o.withDefaults()
	d := &simDriver{Scheduler: s, max: o.Offloads,
		offloadRandom: Stream(s.seed, fmt.Sprintf("offloads of %d in %d", o.Node, incarnation)).Uint64}
	return &Simulated{actorSystem: newActorSystem(o, d, s.proto), driver: d}
}

// Crash ends the incarnation as a power failure does: its actors, messages, timers and offloaded
// work are gone at once, without any notification.
func (s *Simulated) Crash() {
	s.actorSystem.crashed = true
	clear(s.driver.waiting[:])
	s.driver.started = nil
	s.driver.pausedReady = nil
	s.driver.dropReady(s.actorSystem)
}

// Crashed reports whether Crash was called.
func (s *Simulated) Crashed() bool { return s.actorSystem.crashed }

// Pause stops the node's actors until Resume, as a stopped process. Time passes for them.
func (s *Simulated) Pause() {
	d := s.driver
	if d.paused {
		return
	}
	for _, c := range d.Scheduler.ready {
		if c.stage == s.actorSystem {
			d.pausedReady = append(d.pausedReady, c)
		}
	}
	d.dropReady(s.actorSystem)
	d.paused = true
}

// Resume continues a paused node.
func (s *Simulated) Resume() {
	d := s.driver
	d.paused = false
	d.Scheduler.ready = append(d.Scheduler.ready, d.pausedReady...)
	d.pausedReady = nil
}

// SetClock sets how far the node's clock is ahead of the world's (negative: behind). Deadlines and
// timers do not depend on it.
func (s *Simulated) SetClock(ahead time.Duration) { s.driver.clockOffset = ahead }

// Slow multiplies the time that the node's offloaded work takes, 1 by default. Work in progress may
// end earlier because of it.
func (s *Simulated) Slow(factor float64) {
	s.driver.slowFactor = factor
	for _, u := range s.driver.started {
		s.driver.scheduleFinish(u)
	}
}

// SetDelay sets a function that returns for how long the disk has made its callers wait. It is
// called after every message and every piece of offloaded work. The actor continues, or the result
// arrives, that much later.
func (s *Simulated) SetDelay(ask func() time.Duration) { s.driver.takeDiskDelay = ask }

// DelayJob is called by offloaded work that waits for a server. Its result arrives that much later,
// however fast the disk is.
func (s *Simulated) DelayJob(by time.Duration) { s.driver.jobDelay += by }

// Stall is called by a disk that makes its caller wait, be that an actor or offloaded work. The
// stalls of one message or job add up, to at most limit.
func (s *Simulated) Stall(by, limit time.Duration) {
	delay := s.driver.callerDelay()
	*delay = min(*delay+by, limit)
}

// Queue is called by a disk whose queue makes its caller wait. The operations of one message or job
// overlap, so the longest wait counts.
func (s *Simulated) Queue(wait time.Duration) {
	delay := s.driver.callerDelay()
	*delay = max(*delay, wait)
}

// callerDelay returns the delay of the job that runs, or else of the actor.
func (d *simDriver) callerDelay() *time.Duration {
	if d.inJob {
		return &d.jobDelay
	}
	return &d.unusedDelay
}

// Actors lists the addresses of all actors in the order in which they were spawned.
func (s *Simulated) Actors() []message.Address {
	return addresses(bySpawnOrder(s.actorSystem.runners.all()))
}

// ActorsOf lists the actors of one kind.
func (s *Simulated) ActorsOf(kind message.Kind) []message.Address {
	others := func(c *mailboxRunner) bool { return c.address.Kind != kind }
	return addresses(bySpawnOrder(slices.DeleteFunc(s.actorSystem.runners.all(), others)))
}

// Actor returns the instance at an address, nil if there is none, so that its state can be
// inspected between two steps.
func (s *Simulated) Actor(at message.Address) Actor {
	if c := s.actorSystem.find(at); c != nil {
		return c.actor
	}
	return nil
}

// simDriver runs mailboxRunners on a Scheduler.
type simDriver struct {
	*Scheduler
	clockOffset   time.Duration
	slowFactor    float64
	takeDiskDelay func() time.Duration
	unusedDelay   time.Duration // from takeDiskDelay, and not applied yet
	paused        bool
	pausedReady   []*mailboxRunner // ready, but paused

	offloadRandom func() uint64 // how long a job takes, and when it takes effect
	max           int
	running       [laneCount]int
	waiting       [laneCount][]offloadedJob
	started       []*startedJob
	lastDiskTime  time.Duration // how long the last job waited for the disk
	jobDelay      time.Duration // from DelayJob, of the job that runs
	inJob         bool
}

// offloadedJob is offloaded work that waits for its turn.
type offloadedJob struct {
	job
	cost time.Duration
}

func (d *simDriver) now() time.Time             { return d.Scheduler.Now().Add(d.clockOffset) }
func (d *simDriver) ticks() int64               { return d.Scheduler.now }
func (d *simDriver) cancelAlarm(*mailboxRunner) {}

func (d *simDriver) runInline(c *mailboxRunner) { d.ready(c, nil) }

func (d *simDriver) ready(c, _ *mailboxRunner) {
	if !c.stage.crashed {
		d.makeReady(c)
	}
}

func (d *simDriver) setAlarm(c *mailboxRunner, at int64) {
	d.at(at, event{runner: c})
	c.alarmEvent = d.seq
}

func (d *simDriver) readyAfter(c *mailboxRunner, delay time.Duration) {
	d.After(delay, func() { d.makeReadyAgain(c) })
}

func (d *simDriver) offload(w job, cost time.Duration) {
	d.waiting[w.lane] = append(d.waiting[w.lane], offloadedJob{job: w, cost: cost})
	d.startOffloads(w.lane)
}

// startOffloads starts waiting jobs while there is room. Each one takes effect at its beginning or
// at its end, at random.
func (d *simDriver) startOffloads(l lane) {
	for d.running[l] < l.workers(d.max) && len(d.waiting[l]) > 0 {
		w := d.waiting[l][0]
		d.waiting[l][0] = offloadedJob{}
		d.waiting[l] = d.waiting[l][1:]
		d.running[l]++
		r := d.offloadRandom()
		spread := 0.5 + float64(r>>11)/(1<<53)
		u := &startedJob{offloadedJob: w}
		if r&1 == 0 {
			u.duration = time.Duration(spread * float64(d.expectedDuration(w.cost)))
			d.finishLater(u)
			continue
		}
		d.runJob(u)
		u.duration = time.Duration(spread * float64(u.duration))
		d.finishLater(u)
	}
}

// startedJob is a job that has started and whose result has not been delivered.
type startedJob struct {
	offloadedJob
	duration time.Duration // on a disk that is not slowed down
	result   *mailboxEntry // nil: the job takes effect at its end
	delay    time.Duration // from DelayJob, and not waited for yet
	done     bool
}

// expectedDuration estimates the duration of a job that takes effect at its end: that of the last
// job.
//
// The actor's own estimate would not do, because the actor may have learnt it from here. It would
// learn its own estimate, and a slow disk would get slower with every sync.
func (d *simDriver) expectedDuration(cost time.Duration) time.Duration {
	if d.lastDiskTime > 0 {
		return d.lastDiskTime
	}
	return cost
}

// runJob does the work. It takes as long as the disk makes it wait or, if it does not use the disk,
// as long as the actor expects.
func (d *simDriver) runJob(u *startedJob) {
	before := d.diskDelay() // belongs to the caller
	d.inJob = true
	u.result = runOffloaded(u.id, u.work)
	d.inJob = false
	u.delay = d.jobDelay
	d.jobDelay = 0
	u.duration = u.cost
	if waited := d.diskDelay(); waited > 0 {
		u.duration = waited
		d.lastDiskTime = waited
	}
	d.unusedDelay += before
}

// finishLater schedules the end of a job.
func (d *simDriver) finishLater(u *startedJob) {
	d.started = append(d.started, u)
	d.scheduleFinish(u)
}

func (d *simDriver) scheduleFinish(u *startedJob) {
	d.After(time.Duration(float64(u.duration)*d.factor()), func() { d.finish(u) })
}

// finish delivers a job's result and starts the next job.
func (d *simDriver) finish(u *startedJob) {
	if u.done || u.runner.stage.crashed {
		return
	}
	if u.result == nil {
		waited := u.duration
		d.runJob(u)
		u.duration -= waited
		if u.duration > 0 && !u.runner.stage.crashed {
			d.scheduleFinish(u) // it takes longer than expected
			return
		}
	}
	if u.delay > 0 {
		d.After(u.delay, func() { d.finish(u) })
		u.delay = 0
		return
	}
	u.done = true
	d.started = slices.DeleteFunc(d.started, func(o *startedJob) bool { return o == u })
	d.running[u.lane]--
	u.runner.enqueue(u.result, nil)
	d.startOffloads(u.lane)
}

// diskDelay returns how long the disk has made its callers wait since the last call.
func (d *simDriver) diskDelay() time.Duration {
	waited := d.unusedDelay
	d.unusedDelay = 0
	if d.takeDiskDelay != nil {
		waited += d.takeDiskDelay()
	}
	return waited
}

func (d *simDriver) factor() float64 {
	if d.slowFactor <= 0 {
		return 1
	}
	return d.slowFactor
}

// awaitStopped steps until the actors have stopped.
func (d *simDriver) awaitStopped(ended <-chan struct{}, n int) {
	for len(ended) < n {
		if !d.Step() {
			panic("stage: an actor cannot stop because its node is paused")
		}
	}
}
