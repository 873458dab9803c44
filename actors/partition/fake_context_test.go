package partition

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/actors/stage/stagetest"
	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/record"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

var (
	here = message.PartitionID{Topic: message.TopicID{1}, Index: 3}
	noon = time.UnixMilli(1_700_000_000_000)
)

// harness is a fake stage.Context for one partition. The test delivers every message and acts as
// the disk, so it can check each state in between. The simulator and the tests of the node run
// partitions on a real stage with other actors.
type harness struct {
	stagetest.Context
	t          testing.TB
	fs         *vfs.MemoryFS
	fsOverride vfs.FS // replaces fs, if set
	now        time.Time
	new        func() stage.Actor
	actor      stage.Actor
	self       message.Address

	mailbox []delivery
	current delivery
	number  stage.RequestID
	timers  []*timer

	asked          []message.Address // the receivers of all requests
	verifications  []verifyRequest   // requests to transaction coordinators
	image          any               // what the broker publishes
	recovered      message.Recovered // the disk's answer to Recover
	silentDisk     bool              // the disk does not answer Recover
	disk           []any             // messages to the disk
	answers        map[stage.RequestID]any
	openRequests   map[stage.RequestID]bool        // the stage would answer these with Down
	onAnswer       func(to stage.Caller, what any) // called for every answer
	published      any
	views          int
	failed         error
	restarts       int
	stopped        bool
	discardAnswers bool // for benchmarks: no answer is kept
	askers         map[stage.RequestID]any
}

// verifyRequest is a request to a transaction coordinator.
type verifyRequest struct {
	message.VerifyTxn
	to message.Address
	id stage.RequestID
}

type delivery struct {
	what    any
	from    stage.Caller
	answers stage.RequestID
}

type timer struct {
	at   time.Time
	what any
	off  bool
}

func testLeadership() *message.Leadership {
	return &message.Leadership{TopicName: "t", Leader: 1, LeaderEpoch: 5, Replicas: []message.NodeID{1}, ISR: []message.NodeID{1},
		Config: setting.Topic{CleanupDelete: true, RetentionMillis: -1, RetentionBytes: -1, SegmentBytes: 1 << 20, SegmentMillis: 1 << 40,
			MaxMessageBytes: 1 << 16, MinInsyncReplicas: 1, TimestampBeforeMaxMillis: 1 << 62, TimestampAfterMaxMillis: 3_600_000,
			FlushMessages: 1 << 62, FlushMillis: 1 << 62, IndexIntervalBytes: 4096, Fsync: true, ProducerExpiry: 24 * time.Hour}}
}

// newHarness starts a partition on an empty disk. change may replace the disk and the leadership.
func newHarness(t testing.TB, change ...func(h *harness, o *message.Leadership)) *harness {
	h := &harness{t: t, now: noon, self: message.PartitionAt(1, here), answers: map[stage.RequestID]any{}, openRequests: map[stage.RequestID]bool{}}
	h.fs = vfs.Memory(vfs.MemoryOptions{Now: func() time.Time { return h.now }})
	o := testLeadership()
	for _, f := range change {
		f(h, o)
	}
	h.new = New(Options{ID: here, Leadership: o})
	h.start()
	return h
}

func (h *harness) start() {
	h.actor = h.new()
	h.mailbox = append([]delivery{{what: &stage.Started{}}}, h.mailbox...)
	h.run()
}

// run delivers messages until there are none.
func (h *harness) run() {
	for len(h.mailbox) > 0 && !h.stopped {
		h.now = h.now.Add(time.Nanosecond)
		h.current = h.mailbox[0]
		h.mailbox = h.mailbox[1:]
		if id := h.current.from.Request; id != 0 && !h.discardAnswers {
			h.openRequests[id] = true
		}
		h.deliver()
	}
	if h.stopped {
		h.down()
	}
}

// down does what the stage does after an instance has ended.
func (h *harness) down() {
	for id := range h.openRequests {
		h.answers[id] = &stage.Down{To: h.self}
	}
	clear(h.openRequests)
}

func (h *harness) deliver() {
	defer func() {
		if v := recover(); v != nil {
			f, ok := v.(stagetest.Failure)
			if !ok {
				panic(v)
			}
			h.failed = f.Err
			h.down()
			if h.restarts++; h.restarts > 5 {
				h.stopped = true
				return
			}
			h.actor = h.new()
			h.mailbox = append([]delivery{{what: &stage.Started{}}}, h.mailbox...)
		}
	}()
	h.Handled = stagetest.Envelope{To: h.self, From: h.current.from, Message: h.current.what}
	h.actor.Receive(h)
}

// send delivers a message without a sender.
func (h *harness) send(what any) {
	h.mailbox = append(h.mailbox, delivery{what: what})
	h.run()
}

// ask delivers a request of connection 1 and returns its id.
func (h *harness) ask(what any) stage.RequestID { return h.askAs(1, what) }

func (h *harness) askAs(connection uint64, what any) stage.RequestID {
	h.number++
	id := h.number
	h.mailbox = append(h.mailbox, delivery{what: what, from: stage.Caller{Address: message.ConnectionAt(1, connection), Request: id}})
	h.run()
	return id
}

// answerTo returns the answer to a request. The test fails if there is none of type T.
func answerTo[T any](h *harness, id stage.RequestID) T {
	h.t.Helper()
	a, ok := h.answers[id].(T)
	if !ok {
		h.t.Fatalf("request %d was answered with %T %+v", id, h.answers[id], h.answers[id])
	}
	return a
}

func (h *harness) unanswered(id stage.RequestID) {
	h.t.Helper()
	if a := h.answers[id]; a != nil {
		h.t.Fatalf("request %d was answered with %+v", id, a)
	}
}

// sync acts as the disk. It syncs the files of all commits and answers them.
func (h *harness) sync() {
	h.t.Helper()
	asked := h.disk
	h.disk = nil
	var last *message.Commit
	commits := 0
	for _, m := range asked {
		if m, ok := m.(*message.Commit); ok {
			for _, f := range m.Files {
				if err := f.Sync(); err != nil {
					h.t.Fatal(err)
				}
			}
			last = m
			commits++
		}
	}
	if last != nil {
		h.send(&message.Synced{Incarnation: last.Incarnation, End: last.LogEnd, Commits: commits})
	}
}

// commits returns the commits that the disk has not made durable yet.
func (h *harness) commits() (out []*message.Commit) {
	for _, m := range h.disk {
		if m, ok := m.(*message.Commit); ok {
			out = append(out, m)
		}
	}
	return out
}

// sleep advances the clock and fires the timers that are due.
func (h *harness) sleep(d time.Duration) {
	h.now = h.now.Add(d)
	due := h.timers
	h.timers = nil
	for _, t := range due {
		switch {
		case t.off:
		case t.at.After(h.now):
			h.timers = append(h.timers, t)
		default:
			h.send(t.what)
		}
	}
}

// restart starts a new instance of the partition with what is on the disk.
func (h *harness) restart(knows message.Recovered) {
	h.recovered = knows
	h.disk = nil
	h.published = nil
	h.stopped = false
	h.start()
}

func (h *harness) bounds() logview.Bounds {
	h.t.Helper()
	v, ok := h.published.(logview.View)
	if !ok {
		h.t.Fatal("no view is published")
	}
	return v.Bounds()
}

// batch builds an append of n records by a producer, or without one if id is -1.
func batch(n int, id int64, sequence int32) *message.Append {
	b := record.NewBuilder(0)
	for i := range n {
		b.Add(noon.UnixMilli(), fmt.Appendf(nil, "key %d", i), []byte("value"))
	}
	b.ProducerID = id
	if id >= 0 {
		b.ProducerEpoch = 0
		b.BaseSequence = sequence
	}
	built, err := b.Build(nil)
	if err != nil {
		panic(err)
	}
	return &message.Append{Batch: built, Acks: -1, MaxTimestamp: noon.UnixMilli(), FromClient: true}
}

func plain(n int) *message.Append { return batch(n, -1, 0) }

// The following methods implement stage.Context.

func (h *harness) Answers() stage.RequestID { return h.current.answers }
func (h *harness) Now() time.Time           { return h.now }
func (h *harness) Watch(message.Address)    {}
func (h *harness) Stop(a message.Address)   { h.stopped = a == h.self }
func (h *harness) Published(at message.Address) any {
	if at.Kind == message.KindBroker {
		return h.image
	}
	return h.published
}
func (h *harness) Rand() *rand.Rand {
	return rand.New(rand.NewPCG(uint64(h.restarts), uint64(len(h.answers))))
}
func (h *harness) Spawn(message.Address, func() stage.Actor) bool { return false }

func (h *harness) FS() vfs.FS {
	if h.fsOverride != nil {
		return h.fsOverride
	}
	return h.fs
}

func (h *harness) Publish(view any) {
	h.published = view
	h.views++
}

func (h *harness) Answer(to stage.Caller, what any) {
	if h.discardAnswers || to.Request == 0 {
		return
	}
	if h.answers[to.Request] != nil {
		h.t.Errorf("request %d was answered twice", to.Request)
	}
	if h.onAnswer != nil {
		h.onAnswer(to, what)
	}
	h.answers[to.Request] = what
	delete(h.openRequests, to.Request)
}

func (h *harness) Send(to message.Address, what any) {
	switch {
	case to == h.self:
		h.mailbox = append(h.mailbox, delivery{what: what})
	case !h.discardAnswers || len(h.disk) == 0:
		h.disk = append(h.disk, what)
	default:
		h.disk[0] = what
	}
}

func (h *harness) Ask(to message.Address, what any, _ time.Duration) stage.RequestID {
	h.number++
	h.asked = append(h.asked, to)
	if m, ok := what.(*message.VerifyTxn); ok {
		h.verifications = append(h.verifications, verifyRequest{*m, to, h.number})
		return h.number
	}
	if knows := h.recovered; !h.silentDisk {
		h.mailbox = append(h.mailbox, delivery{what: &knows, answers: h.number})
	}
	return h.number
}

func (h *harness) SetAsker(request stage.RequestID, asker any) {
	if h.askers == nil {
		h.askers = map[stage.RequestID]any{}
	}
	h.askers[request] = asker
}

func (h *harness) Asker() any { return h.askers[h.current.answers] }

func (h *harness) Link(message.NodeID) stage.LinkState { return stage.LinkState{} }

func (h *harness) OffloadBacklog(cost time.Duration, work func() any) stage.RequestID {
	return h.Offload(cost, work)
}

func (h *harness) Offload(_ time.Duration, work func() any) stage.RequestID {
	h.number++
	h.mailbox = append(h.mailbox, delivery{what: work(), answers: h.number})
	return h.number
}

func (h *harness) After(d time.Duration, what any) stage.Timer {
	t := &timer{at: h.now.Add(d), what: what}
	h.timers = append(h.timers, t)
	return stage.Timer{}
}
