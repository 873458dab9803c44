// Package share has the actor that delivers the records of one partition to its share groups
// (KIP-932). It runs beside the partition's leader from the first request until the leader epoch
// ends or nobody uses it, and reads the log from the view that the replica publishes.
//
//	connection ─ Acknowledge, Acquire ─▶ Share ─▶ delivery.Queue ─▶ ticket ─▶ connection
//	connection ─ AwaitShareSaved ─▶ Share ─ SaveStreamState ─▶ coordinator ─▶ ShareResult
//
// Package delivery decides. This one loads and saves the state (store.go), reads the log
// (reader.go), serves requests (requests.go), begins a group's state (begin.go), writes dead
// letters (dead_letters.go), and permits retention and compaction (removals.go, implied.go).
//
// No client gets records or the confirmation of an acknowledgement before a save that began after
// them. The coordinator of the state refuses earlier leaders, so a leader that was replaced
// delivers nothing that its successor has finished.
//
// # Retention
//
// A group's jobs are protected from a moment after it has both the setting and the topic. A mirror
// topic deletes what its source deletes. If its group has a dead-letter topic or
// share.retention.hold.enable, it is not compacted before the promotion.
//
// The count of deleted jobs can include transaction markers. It leaves out compacted records that
// are older than the group's start or last reset and that the leader had not read yet.
//
// On a full disk, dead letters may use about half of disk.reserve.bytes, so that retention can go
// on. If another program has taken that space, a partition gets at most a sixteenth of the reserve,
// or 4 MiB.
//
// A reset does not bring back finished records that are just being deleted, or that a replica has
// compacted.
package share

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/internal/memory/shares"
	"github.com/troupe-broker/troupe/persistence/logview"
)

const (
	// idleTimeout is how long the actor runs without a request and without work.
	idleTimeout = 10 * time.Minute
	// retryDelay is the pause after a failure of the log, the object store or another actor.
	retryDelay = 100 * time.Millisecond
	// askTimeout is how long another actor may take.
	askTimeout = 5 * time.Second
)

// partition is what all parts of the actor know of their surroundings.
type partition struct {
	id     message.PartitionID
	static setting.Values
	// leaderEpoch is the one in which this instance runs.
	leaderEpoch int32
	// random draws the numbers of the instance and of its states. It differs between instances,
	// unlike the stage's stream, which begins anew for each actor at the same address.
	random *rand.Rand
	// image and view are those of the present message. The view is nil unless it is this leader's.
	image *image.Image
	view  logview.View
	// layers are the broker's settings at image.
	layers setting.Layers
	// isCompacted is the topic's cleanup policy at image.
	isCompacted bool
	// pending has the continuation of each request without an answer.
	pending map[stage.RequestID]func(c stage.Context, answer any)
}

// ask sends a request. then gets the answer, *stage.TimedOut or *stage.Down.
func (p *partition) ask(c stage.Context, to message.Address, m any, timeout time.Duration, then func(c stage.Context, answer any)) {
	p.pending[c.Ask(to, m, timeout)] = then
}

// offload runs work off the actor. then gets its result.
func (p *partition) offload(c stage.Context, work func() any, then func(c stage.Context, result any)) {
	p.pending[c.Offload(100*time.Microsecond, work)] = then
}

// coordinator returns the coordinator of a key in an internal topic; ok is false if there is none.
func (p *partition) coordinator(topic, key string) (at message.Address, ok bool) {
	t := p.image.Topic(topic)
	if t == nil || len(t.Partitions) == 0 {
		return at, false
	}
	i := message.CoordinatorIndex(key, len(t.Partitions))
	return message.CoordinatorAt(t.Partitions[i].Leader, t.PartitionID(i)), t.Partitions[i].Leader != message.NoNode
}

func (p *partition) topicName() string { return p.image.TopicByID(p.id.Topic).Name }

// Share delivers the records of one partition.
type Share struct {
	partition
	store  store
	reader reader
	memory indexMemory
	// groups are in the order of their first use.
	groups []*group
	// held are requests that wait for the state or the log, in the order of their arrival.
	held []heldRequest
	// removals are the requests of retention and compaction.
	removals removals
	// loadProblem is why the stored state cannot be read; empty if it can.
	loadProblem string
	lastRequest time.Time
	// timer fires at timerAt; that is zero if it is not set.
	timer   stage.Timer
	timerAt time.Time
	stopped bool
}

// timerFired is the actor's message to itself: something may be due.
type timerFired struct{}

func newShare(id message.PartitionID, static setting.Values, pool *shares.Pool) func() stage.Actor {
	// It outlives a failure, or its bytes would stay counted.
	memory := indexMemory{pool, pool.NewHolding()}
	return func() stage.Actor {
		s := &Share{partition: partition{id: id, static: static, leaderEpoch: -1, pending: map[stage.RequestID]func(stage.Context, any){}}}
		s.memory = memory
		s.store.partition = &s.partition
		s.reader.partition = &s.partition
		return s
	}
}

// Receive handles one message, and then does whatever has become possible.
func (s *Share) Receive(c stage.Context) {
	if _, stopping := c.Message().(*stage.Stopping); stopping {
		s.refuseWaiting(c)
		return
	}
	if s.stopped || !s.refresh(c) {
		s.stop(c)
		c.Answer(c.Caller(), notLeader)
		return
	}
	switch m := c.Message().(type) {
	case *stage.Started:
		s.random = rand.New(rand.NewPCG(c.Rand().Uint64()+uint64(s.leaderEpoch), uint64(c.Now().UnixNano())))
		s.store.instance = s.random.Uint64() | 1
		s.lastRequest = c.Now()
		c.Publish(true)
	case *message.CheckShareMember:
		c.Answer(c.Caller(), s.checkMember(c.Now(), m))
	case *timerFired:
		s.timerAt = time.Time{}
	case *message.PermitRemoval:
		s.lastRequest = c.Now()
		s.removals.add(c, &s.partition, m)
	default:
		if id := c.Answers(); id == 0 {
			s.lastRequest = c.Now()
			s.handleRequest(c, m)
		} else if then := s.pending[id]; then != nil {
			delete(s.pending, id)
			then(c, m)
		}
	}
	s.advance(c)
}

// refresh takes the newest metadata and view, and reports whether this node still leads in the
// instance's leader epoch.
func (s *Share) refresh(c stage.Context) bool {
	node, img := c.Self().Node, nodeImage(c)
	p, problem := leadership(img, s.id, node)
	if problem.Code != message.OK || s.leaderEpoch >= 0 && p.LeaderEpoch != s.leaderEpoch {
		return false
	}
	s.leaderEpoch = p.LeaderEpoch
	changed := s.image == nil || s.image.Index != img.Index
	s.image = img
	if changed {
		s.layers = img.Layers(node, s.static)
		s.isCompacted = img.TopicConfig(img.TopicByID(s.id.Topic), s.layers).CleanupCompact
		s.removals.metadataChanged(c, &s.partition)
		for _, g := range s.groups {
			g.configure(&s.partition)
		}
	}
	s.view, _ = c.Published(message.PartitionAt(node, s.id)).(logview.View)
	if s.view != nil && (!s.view.Bounds().IsLeader || s.view.Bounds().LeaderEpoch != s.leaderEpoch) {
		s.view = nil
	}
	return true
}

// stop ends the actor. Changes that are not saved were confirmed to nobody.
func (s *Share) stop(c stage.Context) {
	if !s.stopped {
		s.refuseWaiting(c)
		c.Publish(nil)
		c.Stop(c.Self())
	}
}

func (s *Share) refuseWaiting(c stage.Context) {
	s.stopped = true
	s.memory.held.Set("", 0)
	s.timer.Stop()
	s.reader.unwatch(c)
	for _, r := range s.held {
		c.Answer(r.from, notLeader)
	}
	for _, g := range s.groups {
		g.watchers.answerAll(c)
	}
	s.removals.refuseWaiting(c)
	s.store.refuseWaiting(c)
	s.held = nil
}

// advance starts all work that is possible now, and sets the timer for the rest.
func (s *Share) advance(c stage.Context) {
	began := c.Now()
	s.restore(c)
	s.memory.divide(&s.partition, s.groups)
	for _, g := range s.groups {
		if g.isBeginning() && s.store.loaded && s.view != nil {
			g.begin(c, &s.partition)
		}
		g.advanceTime(c, &s.partition)
	}
	s.serveRemovals(c)
	s.serveHeld(c)
	watched := len(s.held) > 0 || (s.view == nil && len(s.removals.waiting) > 0)
	for _, g := range s.groups {
		if g.fetched {
			s.store.create(c)
			g.noteFirstEnd(&s.partition)
		}
		if g.wouldRepeatJobs(&s.partition) {
			s.refuseDeleted(c, g)
		} else {
			g.register(c, &s.partition)
		}
		g.keepAlive.advance(c, g, &s.partition)
		g.trials.advance(c, g, &s.partition)
		g.index(c, &s.reader)
		g.letters.advance(c, g, &s.reader, &s.store)
		g.watchers.wakeNext(c, g.offersRecords(c, &s.reader))
		watched = watched || len(g.watchers.list) > 0 || s.view == nil && (g.isBeginning() || g.letters.isPending(g))
	}
	s.groups = slices.DeleteFunc(s.groups, func(g *group) bool { return g.isUnused(c.Now()) })
	s.memory.count(&s.partition, s.groups)
	s.reader.advance(c, watched)
	s.store.advance(c, s.groups)
	if s.store.fenced || s.isIdle(c) {
		s.stop(c)
		return
	}
	s.setTimer(c, began)
}

func (s *Share) isIdle(c stage.Context) bool {
	return c.Now().Sub(s.lastRequest) >= idleTimeout && s.store.isIdle() &&
		!slices.ContainsFunc(s.groups, func(g *group) bool { return g.state != nil && (g.state.Locked() > 0 || g.state.HasDead()) })
}

// nextTime finds the earliest of some times that is after now.
type nextTime struct{ now, at time.Time }

func (n *nextTime) consider(t time.Time) {
	if t.After(n.now) && t.Before(n.at) {
		n.at = t
	}
}

// timerMax bounds a timer, because the clock of due times may be set forward meanwhile.
const timerMax = 10 * time.Second

// setTimer sets the timer for the next of the times that had not come when advance began.
func (s *Share) setTimer(c stage.Context, began time.Time) {
	next := nextTime{began, began.Add(timerMax)}
	next.consider(s.store.due)
	next.consider(s.reader.watchAt)
	s.removals.considerTimes(&next)
	for i := range s.held {
		next.consider(s.held[i].deadline)
	}
	for _, g := range s.groups {
		g.considerTimes(&next)
	}
	if s.timerAt.IsZero() || next.at.Before(s.timerAt) || next.now.Sub(s.timerAt) > timerMax {
		s.timer.Stop()
		s.timerAt = next.at
		s.timer = c.After(max(next.at.Sub(c.Now()), 0), &timerFired{})
	}
}

var _ message.Parker = (*Share)(nil)

// Parked is the number of waiting callers.
func (s *Share) Parked() int {
	n := len(s.held) + len(s.store.waiters) + len(s.removals.waiting)
	for _, g := range s.groups {
		n += len(g.watchers.list)
	}
	return n
}
