package stage

import (
	"context"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	cmap "github.com/orcaman/concurrent-map"

	"github.com/troupe-broker/troupe/actors/message"
)

// actorSystem is the part that both stages share: it finds, spawns and stops actors and delivers
// messages. The stages differ in their driver.
type actorSystem struct {
	Options
	driver  driver
	proto   *actor.ActorSystem // proto.actor, under our own mailboxes and scheduling
	props   *actor.Props
	runners *registry

	spawned atomic.Uint64 // number of actors so far
	closing atomic.Bool
	crashed bool // a simulated crash: there are no actors any more
}

// driver decides when mailboxRunners run. It uses worker goroutines and the machine's clock, or one
// goroutine and a virtual clock.
type driver interface {
	// now is the node's clock.
	now() time.Time
	// ticks is a monotonic clock for deadlines, in nanoseconds, greater than 0.
	ticks() int64
	// ready runs an actor whose mailbox was idle and has a message. by is the actor that sent it;
	// nil: it came from outside.
	ready(c, by *mailboxRunner)
	// runInline is ready for a caller with nothing else to do: the actor may run on its goroutine.
	runInline(c *mailboxRunner)
	// setAlarm posts an alarm to the actor at that tick. An earlier alarm is replaced or fires as
	// well.
	setAlarm(c *mailboxRunner, at int64)
	// readyAfter runs an actor once d has passed. Nothing else runs it in the meantime.
	readyAfter(c *mailboxRunner, d time.Duration)
	// cancelAlarm cancels the actor's alarm.
	cancelAlarm(c *mailboxRunner)
	// offload runs the work and posts its result.
	offload(w job, cost time.Duration)
	// awaitStopped returns when n values have been received from ended.
	awaitStopped(ended <-chan struct{}, n int)
}

// newProtoSystem creates proto.actor's system. It logs errors only. init makes its maps small: each
// system has 1,024 of them.
func newProtoSystem(log *slog.Logger) *actor.ActorSystem {
	return actor.NewActorSystem(actor.WithLoggerFactory(func(*actor.ActorSystem) *slog.Logger {
		return slog.New(errorsOnly{log.Handler()})
	}))
}

// errorsOnly drops log lines below the error level.
type errorsOnly struct{ slog.Handler }

func (s errorsOnly) Enabled(ctx context.Context, l slog.Level) bool {
	return l >= slog.LevelError && s.Handler.Enabled(ctx, l)
}

func init() { cmap.SHARD_COUNT = 1 }

func newActorSystem(o Options, d driver, proto *actor.ActorSystem) *actorSystem {
	s := &actorSystem{Options: o.withDefaults(), driver: d, proto: proto, runners: newRegistry()}
	// An answer from another node may be for this node's last incarnation, so its actors need other
	// numbers.
	s.spawned.Store(mix(o.Seed, 1) >> 33)
	s.props = actor.PropsFromFunc(nil, actor.WithGuardian((*supervisor)(s)))
	return s
}

// Node implements Stage.
func (s *actorSystem) Node() message.NodeID { return s.Options.Node }

// Now implements Stage.
func (s *actorSystem) Now() time.Time { return s.driver.now() }

// Send implements Stage.
func (s *actorSystem) Send(to message.Address, msg any) {
	if c := s.find(to); c != nil {
		c.enqueue(&mailboxEntry{kind: kindSend, msg: msg}, nil)
	} else {
		s.sendRemote(s.outsideAddress(), to, msg)
	}
}

// Deliver implements Stage.
func (s *actorSystem) Deliver(to message.Address, msg any) {
	c := s.find(to)
	if c == nil {
		s.sendRemote(s.outsideAddress(), to, msg)
	} else if c.mailbox.push(&mailboxEntry{kind: kindSend, msg: msg}) {
		s.driver.runInline(c)
	}
}

// Published implements Stage.
func (s *actorSystem) Published(by message.Address) any {
	if c := s.find(by); c != nil {
		if view := c.published.Load(); view != nil {
			return *view
		}
	}
	return nil
}

// Stop implements Stage.
func (s *actorSystem) Stop(at message.Address) {
	if c := s.find(at); c != nil {
		c.enqueue(&mailboxEntry{kind: kindStop}, nil)
	} else {
		s.mustBeLocal(at, "stop")
	}
}

// mustBeLocal panics if the address is another node's: a node spawns and stops only its own actors.
func (s *actorSystem) mustBeLocal(at message.Address, what string) {
	if at.Node != s.Options.Node || at.IsZero() {
		panic("stage: node " + s.nodeName() + " cannot " + what + " " + at.String())
	}
}

// Spawn implements Stage.
func (s *actorSystem) Spawn(at message.Address, new func() Actor) bool {
	s.mustBeLocal(at, "spawn")
	c := &mailboxRunner{stage: s, address: at, addressHash: hashAddress(at), newActor: new, spawnNumber: s.spawned.Add(1)}
	c.lastID = c.spawnNumber << 32 // no answer to an earlier actor at this address matches
	if s.closing.Load() || s.crashed || !s.runners.add(c) {
		return false
	}
	c.startActor()
	return true
}

func (s *actorSystem) nodeName() string { return message.Address{Node: s.Options.Node}.String() }

func (s *actorSystem) find(at message.Address) *mailboxRunner {
	if s.crashed {
		return nil
	}
	return s.runners.find(at)
}

// Close implements Stage. Actors that were spawned one after the other and are of one kind stop in
// parallel. All others stop one by one.
func (s *actorSystem) Close() {
	s.closing.Store(true)
	for {
		runners := bySpawnOrder(s.runners.all())
		if len(runners) == 0 {
			return
		}
		slices.Reverse(runners)
		n := 1
		for n < len(runners) && runners[n].address.Kind == runners[0].address.Kind {
			n++
		}
		s.stopAll(runners[:n])
	}
}

func (s *actorSystem) stopAll(runners []*mailboxRunner) {
	ended := make(chan struct{}, len(runners))
	for _, c := range runners {
		c.enqueue(&mailboxEntry{kind: kindWatch, msg: func() { ended <- struct{}{} }}, nil)
		c.enqueue(&mailboxEntry{kind: kindStop}, nil)
	}
	s.driver.awaitStopped(ended, len(runners))
}

// bySpawnOrder sorts actors in the order in which they were spawned.
func bySpawnOrder(runners []*mailboxRunner) []*mailboxRunner {
	slices.SortFunc(runners, func(a, b *mailboxRunner) int { return int(int64(a.spawnNumber - b.spawnNumber)) })
	return runners
}

func addresses(runners []*mailboxRunner) []message.Address {
	at := make([]message.Address, len(runners))
	for i, c := range runners {
		at[i] = c.address
	}
	return at
}
