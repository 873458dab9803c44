// Package coordinator is the actor that keeps shared state in a log. One coordinator runs beside
// each replica of an internal topic's partition and is active where that replica leads.
//
// Its state machine decides (brain/ has the interface; group/ and txn/ implement it). The actor
// appends the resulting records to the partition. Records of several requests go into one batch
// while the batch before is being replicated. A reply leaves when everything that was decided
// before it is committed, so that no client reads what a crash could take back. If the log
// cannot be written the actor discards the state machine and builds it again by replaying the log.
//
// The coordinator refuses requests while it does not lead and while it loads. It skips a record
// that it cannot read, and logs its offset.
package coordinator

import (
	"time"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/coordinator/brain"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/actors/message/usage"
	"github.com/troupe-broker/troupe/actors/stage"
)

// Options configure a coordinator.
type Options struct {
	// ID is the partition of the internal topic.
	ID message.PartitionID
	// New makes the state machine, once in each leader epoch.
	New func(at brain.Env) brain.StateMachine
	// Static is the node's static configuration, on which dynamic settings are laid.
	Static setting.Values
	// BatchBytesMax limits the bytes of a batch, unless a single record is larger.
	BatchBytesMax int
	// AppendTimeout limits the time until a batch is committed; zero: 5 s.
	AppendTimeout time.Duration
	// Ledger counts and limits the state of the node's coordinators of this kind; nil: no limit.
	Ledger *usage.Coordinators
}

// Coordinator is the coordinator of one partition.
//
//	request ─▶ state machine ─▶ records ─▶ Append ─▶ partition ─▶ Appended ─▶ replies
type Coordinator struct {
	opts Options
	// leaderEpoch is the epoch in which this node leads the partition; -1: another node leads.
	leaderEpoch int32
	// phase is idle exactly while leaderEpoch is -1.
	phase phase

	// load is the progress of the replay, and empty in other phases.
	load loadProgress
	// machine holds the shared state. It is nil until the replay begins.
	machine brain.StateMachine
	// account has the size of that state.
	account *account
	// callers wait for a reply of the state machine.
	callers callers
	// asks are the state machine's own requests without an answer.
	asks pendingAsks
	// batchBytesMax is the batchLimit of the coordinator's partition.
	batchBytesMax int
	// readBarrier holds replies until the leadership is confirmed.
	readBarrier readBarrier
	// writer holds effects until their records are committed.
	writer writer
	// removedTopics are topics that were deleted during the replay.
	removedTopics []string
	// image is the metadata that the state machine has.
	image *image.Image
	// timer fires at timerAt, when something is due; a zero timerAt means that it is not set.
	timer   stage.Timer
	timerAt time.Time // when timer fires; zero: it is not set
}

type phase uint8

const (
	idle    phase = iota // another node leads
	loading              // the log is being replayed
	active
)

// Messages to self.
type (
	timerFired struct{} // something may be due
	reload     struct{} // the log may be readable now
)

// New returns the function by which a stage makes a coordinator.
func New(o Options) func() stage.Actor {
	if o.AppendTimeout <= 0 {
		o.AppendTimeout = 5 * time.Second
	}
	shared := &account{ledger: o.Ledger}
	return func() stage.Actor { return &Coordinator{opts: o, account: shared, leaderEpoch: -1} }
}

// Receive handles one message.
func (k *Coordinator) Receive(c stage.Context) {
	wasActive := k.phase == active
	k.dispatch(c)
	k.account.count(k.machine, !wasActive || k.phase != active)
}

// dispatch passes every message to its handler.
func (k *Coordinator) dispatch(c stage.Context) {
	switch m := c.Message().(type) {
	case *stage.Started:
	case *message.Leadership:
		k.setLeadership(c, m)
	case *message.TopicsChanged:
		k.topicsChanged(c, m)
	case *message.LogChanged:
		k.logChanged(c, m)
	case *chunk:
		k.replayChunk(c, m)
	case *reload:
		k.reload(c)
	case *message.Appended:
		k.appended(c, m)
	case *message.ReadBarrierReached:
		k.leadershipConfirmed(c)
	case *timerFired:
		k.handleTimer(c)
	case *stage.TimedOut, *stage.Down:
		k.requestFailed(c)
	case *stage.Stopping:
		k.reset(c, message.NotCoordinator)
	default:
		if c.Answers() != 0 {
			k.handleAnswer(c, m)
			return
		}
		k.handleRequest(c, m)
	}
}

// setLeadership installs a new leadership record. In a new leader epoch of this node the log has to
// be replayed again.
func (k *Coordinator) setLeadership(c stage.Context, m *message.Leadership) {
	k.batchBytesMax = batchLimit(k.opts.BatchBytesMax, &m.Config)
	epoch := int32(-1)
	if m.Leader == c.Self().Node {
		epoch = m.LeaderEpoch
	}
	if epoch == k.leaderEpoch {
		return
	}
	k.leaderEpoch = epoch
	k.reset(c, message.NotCoordinator)
	k.phase = idle
	if epoch >= 0 {
		k.continueLoad(c)
	}
}

// reset fails all waiting callers with code and discards the state.
func (k *Coordinator) reset(c stage.Context, code message.Code) {
	k.timer.Stop()
	k.timer = stage.Timer{}
	k.timerAt = time.Time{}
	k.callers.failAll(c, code)
	k.machine = nil
	k.writer = writer{}
	k.load = loadProgress{}
	k.asks = pendingAsks{}
	k.readBarrier = readBarrier{}
}

// handleRequest passes a request to the state machine and applies its effects.
func (k *Coordinator) handleRequest(c stage.Context, request any) {
	switch k.phase {
	case idle:
		c.Answer(c.Caller(), &message.CoordinatorInactive{Code: message.NotCoordinator})
		return
	case loading:
		c.Answer(c.Caller(), &message.CoordinatorInactive{Code: message.CoordinatorLoadInProgress})
		return
	}
	if !k.mayServe(c) {
		c.Answer(c.Caller(), &message.CoordinatorInactive{Code: message.NotCoordinator})
		return
	}
	if k.verifiesOtherTopic(c.Caller().Address, request) {
		c.Answer(c.Caller(), &message.CoordinatorInactive{Code: message.CoordinatorLoadInProgress})
		return
	}
	if refusal := k.account.refusal(c, k.machine, request); refusal != nil {
		c.Answer(c.Caller(), refusal)
		return
	}
	from := k.callers.add(c.Caller())
	out, known := k.machine.Decide(c.Now(), from, request)
	if !known {
		k.callers.remove(from)
		c.Unhandled()
		return
	}
	k.applyEffects(c, out)
}

// mayServe refreshes the metadata and reports whether this node may answer. If it may have been
// deposed, held heartbeats are answered with NotCoordinator, because the new coordinator may have
// news for them.
func (k *Coordinator) mayServe(c stage.Context) bool {
	k.refreshMetadata(c)
	if !k.maybeDeposed(c) {
		return true
	}
	if b, holds := k.machine.(brain.HeartbeatHolder); holds {
		for _, n := range b.ForgetHeld() {
			c.Answer(k.callers.remove(n), &message.CoordinatorInactive{Code: message.NotCoordinator})
		}
	}
	return false
}

// applyEffects is the only place where a decision takes effect: it writes records, or confirms the
// leadership if there are none, and then sends replies and requests.
func (k *Coordinator) applyEffects(c stage.Context, out brain.Effects) {
	for _, w := range out.Warnings {
		c.Log().Warn(w.Text, w.Attributes...)
	}
	if k.needsReadBarrier(out) {
		k.readBarrier.queued = append(k.readBarrier.queued, out.Replies...)
		out.Replies = nil
		k.confirmLeadership(c)
	}
	k.writer.add(c.Now(), out, k.batchBytesMax)
	k.write(c)
	k.setTimer(c)
}

// clockJump is how late a timer must be to count as set by a clock that has jumped ahead since.
const clockJump = 30 * time.Second

// setTimer sets the timer for what is due next.
func (k *Coordinator) setTimer(c stage.Context) {
	due := k.machine.Due()
	overdue := c.Now().Sub(k.timerAt) > clockJump
	if due.IsZero() || !k.timerAt.IsZero() && !due.Before(k.timerAt) && !overdue {
		return // a timer that fires too early is set again
	}
	k.timer.Stop()
	k.timerAt = due
	k.timer = c.After(max(due.Sub(c.Now()), 0), &timerFired{})
}

// handleTimer expires what is due. While another node may coordinate it waits: that node may have
// received heartbeats from members whose session would end here.
func (k *Coordinator) handleTimer(c stage.Context) {
	k.timerAt = time.Time{}
	if k.phase != active {
		return
	}
	if !k.mayServe(c) {
		k.timerAt = c.Now().Add(deposedRecheck)
		k.timer = c.After(deposedRecheck, &timerFired{})
		return
	}
	k.applyEffects(c, k.machine.Expire(c.Now()))
}

// deposedRecheck is how soon a coordinator that may be deposed checks again.
const deposedRecheck = 100 * time.Millisecond

// topicsChanged passes changes of topics to the state machine, or keeps them until the log is
// replayed.
func (k *Coordinator) topicsChanged(c stage.Context, m *message.TopicsChanged) {
	switch k.phase {
	case loading:
		k.removedTopics = append(k.removedTopics, m.Deleted...)
	case active:
		k.mayServe(c)
		k.applyEffects(c, k.machine.TopicsChanged(c.Now(), m.Deleted, m.Grown))
		if f, follows := k.machine.(brain.CreationFollower); follows && len(m.Created) > 0 {
			k.applyEffects(c, f.TopicsCreated(c.Now(), m.Created))
		}
	}
}

// requestFailed handles a request of this actor's own that got no answer.
func (k *Coordinator) requestFailed(c stage.Context) {
	switch id := c.Answers(); {
	case id == 0:
	case id == k.writer.request:
		k.writeFailed(c, message.CoordinatorNotAvailable, "no answer from the partition")
	case id == k.load.request:
		k.retryLoad(c)
	case id == k.readBarrier.request:
		k.leadershipUnconfirmed(c)
	default:
		k.handleAnswer(c, nil)
	}
}

var (
	_ message.Parker            = (*Coordinator)(nil)
	_ message.InspectableGroups = (*Coordinator)(nil)
)

// Members implements message.InspectableGroups.
func (k *Coordinator) Members() int {
	if b, holds := k.machine.(brain.HeartbeatHolder); holds {
		return b.Members()
	}
	return 0
}

// MissedNews implements message.InspectableGroups.
func (k *Coordinator) MissedNews() string {
	if b, holds := k.machine.(brain.HeartbeatHolder); holds && k.phase == active {
		return b.MissedNews()
	}
	return ""
}

// Parked is the number of waiting callers.
func (k *Coordinator) Parked() int { return len(k.callers.waiting) }
