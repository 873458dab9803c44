package controller_test

import (
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/broker"
	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/controller"
	"github.com/troupe-broker/troupe/actors/disk"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/actors/stage/stagetest"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

// world runs the controllers and brokers of a few nodes on one goroutine, with a clock of its own
// and a model of the disk actor. A node can lose power.
type world struct {
	t      *testing.T
	now    time.Time
	chance *rand.Rand
	opts   controller.Options
	// realDisk uses the real disk actor instead of the model.
	realDisk bool
	nodes    map[message.NodeID]*node
	queue    []envelope
	timers   []timer
	cut      map[message.NodeID]bool // cut off from all others
	watches  []watch                 // of other nodes' controllers
	lose     func(l envelope) bool   // selects messages that never arrive
	lost     int
	// roundTrip is that between any two nodes.
	roundTrip time.Duration
	// patience is that of all links; 0: they never find a node silent.
	patience time.Duration
	frozenAt map[message.NodeID]time.Time

	asked    stage.RequestID
	failures []error
	logs     strings.Builder
	answers  map[stage.RequestID]any
}

type requestID = stage.RequestID

type node struct {
	id        message.NodeID
	life      int
	files     *vfs.MemoryFS
	directory message.TopicID
	rack      string
	release   message.Release
	actors    map[message.Address]stage.Actor
	published map[message.Address]any
	received  map[message.Address][]any // messages to partitions
	disk      []any                     // messages to the disk
	unsynced  bool                      // the disk holds its answers back
	held      []envelope
	// syncTime returns how long the next offloaded work takes; nil: no time.
	syncTime func() time.Duration
}

type envelope struct {
	to      message.Address
	from    stage.Caller
	answers stage.RequestID
	msg     any
	life    int // of the receiver's node, 0 for any
	work    bool
	arrived bool // it has covered the distance between two nodes
}

type watch struct{ by, at message.Address }

type timer struct {
	at       time.Time
	number   int
	envelope envelope
}

func newWorld(t *testing.T, o controller.Options) *world {
	w := &world{t: t, now: time.Unix(1_700_000_000, 0), chance: rand.New(rand.NewPCG(7, 7)), opts: o, nodes: map[message.NodeID]*node{},
		cut: map[message.NodeID]bool{}, answers: map[stage.RequestID]any{}, frozenAt: map[message.NodeID]time.Time{}}
	var founders []controller.Voter
	for _, id := range o.Contacts {
		w.nodes[id] = newNode(id)
		founders = append(founders, controller.Voter{Node: id, Directory: w.nodes[id].directory})
	}
	for _, id := range o.Contacts {
		if err := controller.Bootstrap(w.nodes[id].files, founders); err != nil {
			t.Fatal(err)
		}
	}
	return w
}

func newNode(id message.NodeID) *node {
	return &node{id: id, files: vfs.Memory(vfs.MemoryOptions{}), directory: message.TopicID{0: byte(id), 3: 1},
		release: message.Release{Level: message.NewestLevel}}
}

// wipe replaces the disk of a node that is down by an empty one.
func (w *world) wipe(id message.NodeID) {
	n := w.nodes[id]
	n.files = vfs.Memory(vfs.MemoryOptions{})
	n.directory[3]++
}

// controller returns a new controller of a node.
func (w *world) controller(n *node) stage.Actor {
	o := w.opts
	o.Directory = n.directory
	o.Release = n.release
	return controller.New(o)
}

// start spawns the controllers and brokers of nodes.
func (w *world) start(ids ...message.NodeID) {
	for _, id := range ids {
		n := w.nodes[id]
		n.life++
		n.actors = map[message.Address]stage.Actor{}
		n.published = map[message.Address]any{}
		n.received = map[message.Address][]any{}
		n.disk = nil
		n.held = nil
		n.unsynced = false
		if w.realDisk {
			w.spawn(message.DiskAt(id), disk.New(disk.Options{FileBytes: 1 << 16, Files: 2, GrowBytes: 1 << 12, Parallel: 1})())
		} else {
			w.spawn(message.DiskAt(id), stage.ActorFunc(w.disk))
		}
		w.spawn(message.ControllerAt(id), w.controller(n))
		w.spawn(message.BrokerAt(id), w.broker(n))
	}
}

// broker returns a new broker of a node. Its partitions only record what they are sent.
func (w *world) broker(n *node) stage.Actor {
	release := []message.Endpoint{n.release.Endpoint()}
	return broker.New(broker.Options{Static: w.opts.Static, Rack: n.rack, Directory: n.directory, Endpoints: release, NewPartition: func(p message.PartitionID, l *message.Leadership) func() stage.Actor {
		at := message.PartitionAt(n.id, p)
		return func() stage.Actor {
			n.received[at] = append(n.received[at], l)
			return stage.ActorFunc(func(c stage.Context) {
				n.received[at] = append(n.received[at], c.Message())
				if _, deleted := c.Message().(*message.DeleteReplica); deleted {
					c.Stop(at)
				}
			})
		}
	}})
}

func (w *world) spawn(at message.Address, a stage.Actor) {
	w.nodes[at.Node].actors[at] = a
	w.queue = append(w.queue, envelope{to: at, msg: &stage.Started{}, life: w.nodes[at.Node].life})
}

// crash cuts a node's power.
func (w *world) crash(id message.NodeID) {
	n := w.nodes[id]
	n.actors = nil
	w.timers = slices.DeleteFunc(w.timers, func(t timer) bool { return t.envelope.arrived && t.envelope.from.Address.Node == id })
	w.queue = slices.DeleteFunc(w.queue, func(l envelope) bool { return l.to.Node == id && l.to.Kind != message.KindOther })
	w.timers = slices.DeleteFunc(w.timers, func(t timer) bool { return t.envelope.to.Node == id })
	n.files = n.files.Crash(w.chance)
}

// down reports to all others that the connections to a node are lost.
func (w *world) down(id message.NodeID) {
	var rest []watch
	for _, a := range w.watches {
		switch {
		case a.at.Node == id || a.by.Node == id:
			w.queue = append(w.queue, envelope{to: a.by, msg: &stage.Terminated{Address: a.at}})
		default:
			rest = append(rest, a)
		}
	}
	w.watches = rest
	w.timers = slices.DeleteFunc(w.timers, func(t timer) bool {
		m, asks := t.envelope.msg.(*stage.TimedOut)
		asks = asks && m.To.Node != t.envelope.to.Node && (m.To.Node == id || t.envelope.to.Node == id)
		if asks {
			w.queue = append(w.queue, envelope{to: t.envelope.to, answers: t.envelope.answers, msg: &stage.Down{To: m.To}, work: true, life: t.envelope.life})
		}
		return asks
	})
}

// disk makes everything durable that it is sent, unless its answers are held back.
func (w *world) disk(c stage.Context) {
	n := w.nodes[c.Self().Node]
	n.disk = append(n.disk, c.Message())
	switch m := c.Message().(type) {
	case *message.Recover:
		c.Answer(c.Caller(), &message.Recovered{})
	case *message.Commit:
		l := envelope{to: c.Caller().Address, msg: &message.Synced{Incarnation: m.Incarnation, End: m.LogEnd, Commits: 1}, life: n.life}
		if n.unsynced {
			n.held = append(n.held, l)
			return
		}
		for _, f := range m.Files {
			if err := f.Sync(); err != nil && !errors.Is(err, fs.ErrNotExist) {
				w.t.Fatalf("sync: %v", err)
			}
		}
		w.queue = append(w.queue, l)
	}
}

// run handles all messages, and lets time pass until a condition is true. It fails the test after a
// simulated minute.
func (w *world) run(what string, until func() bool) {
	w.t.Helper()
	for end := w.now.Add(time.Minute); !until(); {
		if w.step() {
			continue
		}
		if len(w.timers) == 0 || w.now.After(end) {
			w.t.Fatalf("not reached: %s", what)
		}
		w.wait()
	}
}

// wait lets time pass until the next timer is due.
func (w *world) wait() {
	if len(w.timers) > 0 {
		slices.SortFunc(w.timers, func(a, b timer) int {
			if d := a.at.Compare(b.at); d != 0 {
				return d
			}
			return a.number - b.number
		})
		next := w.timers[0]
		w.timers = w.timers[1:]
		w.now = next.at
		w.queue = append(w.queue, next.envelope)
	}
}

func (w *world) idle() {
	for w.step() {
	}
}

func (w *world) step() bool {
	if len(w.queue) == 0 {
		return false
	}
	l := w.queue[0]
	w.queue = w.queue[1:]
	if l.to.Kind == message.KindOther {
		if w.answers[l.answers] != nil {
			w.t.Errorf("request %d is answered twice: %+v, %+v", l.answers, w.answers[l.answers], l.msg)
		}
		w.answers[l.answers] = l.msg
		return true
	}
	n := w.nodes[l.to.Node]
	a := n.actors[l.to]
	switch {
	case l.life != 0 && l.life != n.life:
	case w.roundTrip > 0 && !l.arrived && l.from.Address.Node != l.to.Node && !l.from.Address.IsZero():
		l.arrived = true
		w.asked++
		w.timers = append(w.timers, timer{w.now.Add(w.roundTrip / 2), int(w.asked), l})
	case l.from.Address.Node != l.to.Node && !l.from.Address.IsZero() && (w.cut[l.to.Node] || w.cut[l.from.Address.Node]):
	case w.lose != nil && w.lose(l):
		w.lost++
	// Checked last: a request whose answer is lost waits for its timeout.
	case l.answers != 0 && !w.awaited(l):
	case a == nil && l.from.Request != 0:
		w.queue = append(w.queue, envelope{to: l.from.Address, answers: l.from.Request, msg: &stage.Down{To: l.to}})
	case a != nil:
		w.receive(a, w.context(n, l))
	}
	return true
}

// awaited reports whether this is the first answer to a request or the result of offloaded work,
// and stops the request's timeout.
func (w *world) awaited(l envelope) bool {
	if _, late := l.msg.(*stage.TimedOut); late {
		return true // the timer was not stopped
	}
	answered := func(t timer) bool { return t.envelope.answers == l.answers }
	open := slices.ContainsFunc(w.timers, answered)
	w.timers = slices.DeleteFunc(w.timers, answered)
	return open || l.work
}

// receive has an actor handle a message. A controller that fails is restarted. Like the stage, the
// world does not count failures for lack of disk space.
func (w *world) receive(a stage.Actor, h *actorContext) {
	defer func() {
		switch r := recover().(type) {
		case nil:
		case stagetest.Failure:
			if !vfs.Shortage(r.Err) {
				w.failures = append(w.failures, r.Err)
			}
			if h.Self().Kind != message.KindController || len(w.failures) > 3 {
				w.t.Fatalf("%s failed: %v", h.Self(), r.Err)
			}
			w.timers = slices.DeleteFunc(w.timers, func(t timer) bool { return t.envelope.to == h.Self() })
			w.spawn(h.Self(), w.controller(h.node))
		default:
			panic(r)
		}
	}()
	a.Receive(h)
}

// ask sends a request from outside and waits for its answer.
func (w *world) ask(to message.Address, msg any) any {
	w.t.Helper()
	id := w.send(to, msg)
	w.run(fmt.Sprintf("an answer to %T", msg), func() bool { return w.answers[id] != nil })
	return w.answers[id]
}

func (w *world) send(to message.Address, msg any) stage.RequestID {
	w.asked++
	w.queue = append(w.queue, envelope{to: to, from: stage.Caller{Address: message.Address{Node: to.Node, Kind: message.KindOther}, Request: w.asked}, msg: msg})
	return w.asked
}

func (w *world) image(id message.NodeID) *image.Image {
	i, _ := w.nodes[id].published[message.BrokerAt(id)].(*image.Image)
	return i
}

// actorContext is an actor's context for one message.
type actorContext struct {
	stagetest.Context
	world *world
	node  *node
}

func (w *world) context(n *node, l envelope) *actorContext {
	return &actorContext{world: w, node: n, Context: stagetest.Context{
		Handled: stagetest.Envelope{To: l.to, From: l.from, Answers: l.answers, Message: l.msg},
		Clock:   func() time.Time { return w.now }, Random: w.chance, Files: n.files, Logs: &w.logs,
	}}
}

func (h *actorContext) Send(to message.Address, msg any) {
	h.world.queue = append(h.world.queue, envelope{to: to, from: stage.Caller{Address: h.Self()}, msg: msg})
}
func (h *actorContext) Published(by message.Address) any { return h.world.nodes[by.Node].published[by] }
func (h *actorContext) Publish(v any)                    { h.node.published[h.Self()] = v }

func (h *actorContext) Link(to message.NodeID) stage.LinkState {
	w := h.world
	if to == h.Self().Node {
		return stage.LinkState{}
	}
	silent := func(n message.NodeID) bool {
		at, frozen := w.frozenAt[n]
		return frozen && w.patience > 0 && w.now.Sub(at) > w.patience
	}
	return stage.LinkState{RoundTrip: w.roundTrip, Patience: w.patience, Silent: silent(to) || silent(h.Self().Node),
		MayBeOlder: w.nodes[to] != nil && w.nodes[to].release.Level < h.node.release.Level}
}

func (h *actorContext) Answer(to stage.Caller, msg any) {
	if to.Request != 0 {
		h.world.queue = append(h.world.queue, envelope{to: to.Address, from: stage.Caller{Address: h.Self()}, answers: to.Request, msg: msg})
	}
}

func (h *actorContext) Ask(to message.Address, msg any, patience time.Duration) stage.RequestID {
	h.After(patience, &stage.TimedOut{To: to})
	h.world.timers[len(h.world.timers)-1].envelope.answers = h.world.asked
	h.world.queue = append(h.world.queue, envelope{to: to, from: stage.Caller{Address: h.Self(), Request: h.world.asked}, msg: msg})
	return h.world.asked
}

func (h *actorContext) After(d time.Duration, msg any) stage.Timer {
	h.world.asked++
	h.world.timers = append(h.world.timers, timer{h.world.now.Add(d), int(h.world.asked), envelope{to: h.Self(), msg: msg, life: h.node.life}})
	return stage.Timer{}
}

func (h *actorContext) OffloadBacklog(cost time.Duration, work func() any) stage.RequestID {
	return h.Offload(cost, work)
}

func (h *actorContext) Offload(_ time.Duration, work func() any) stage.RequestID {
	h.world.asked++
	result := envelope{to: h.Self(), answers: h.world.asked, msg: work(), life: h.node.life, work: true}
	if h.node.syncTime == nil {
		h.world.queue = append(h.world.queue, result)
	} else {
		h.world.timers = append(h.world.timers, timer{h.world.now.Add(h.node.syncTime()), int(h.world.asked), result})
	}
	return h.world.asked
}

// Stop ends an actor. Only the broker watches it.
func (h *actorContext) Stop(at message.Address) { h.node.actors[at] = nil }

func (h *actorContext) Watch(at message.Address) {
	if at.Node != h.Self().Node {
		h.world.watches = append(h.world.watches, watch{h.Self(), at})
		return
	}
	h.world.queue = append(h.world.queue, envelope{to: h.Self(), msg: &stage.Terminated{Address: at}, life: h.node.life})
}

func (h *actorContext) Spawn(at message.Address, new func() stage.Actor) bool {
	if h.node.actors[at] != nil {
		return false
	}
	h.world.spawn(at, new())
	return true
}
