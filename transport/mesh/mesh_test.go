package mesh

import (
	"context"
	"crypto/rand"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/tests/wait"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// testNode is a node in a test: a mesh with what it has received.
type testNode struct {
	*Mesh
	o    Options
	mu   sync.Mutex
	got  []stage.Envelope
	down []message.NodeID
	gate atomic.Pointer[func(stage.Envelope)] // called before an envelope is received
	idle bool                                 // envelopes are not kept
}

func options(cluster string, n message.NodeID, join ...string) Options {
	return Options{Node: n, Cluster: cluster, Listen: "127.0.0.1:0", Join: join, Secret: "between us"}
}

// listening returns a node's options and its log.
func listening(cluster string, n message.NodeID, join ...string) (Options, *syncBuilder) {
	log := new(syncBuilder)
	o := options(cluster, n, join...)
	o.Log = slog.New(slog.NewTextHandler(log, nil))
	return o, log
}

func open(t testing.TB, o Options) *testNode {
	t.Helper()
	w := &testNode{}
	rand.Read(o.Incarnation[:])
	o.Receive = w.receive
	o.PeerDown = func(n message.NodeID) {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.down = append(w.down, n)
	}
	var err error
	w.Mesh, err = Open(o)
	if err != nil {
		t.Fatal(err)
	}
	w.o = o
	t.Cleanup(func() { w.Close() })
	return w
}

func (w *testNode) receive(env stage.Envelope) {
	if gate := w.gate.Load(); gate != nil {
		(*gate)(env)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.idle {
		w.got = append(w.got, env)
	}
}

// guard sets a function that is called before each envelope is received.
func (w *testNode) guard(gate func(stage.Envelope)) { w.gate.Store(&gate) }

// holdBulk keeps envelopes on the bulk lane from being received until release is called. The end of
// the test releases them, too: Close would wait for them after a failure.
func (w *testNode) holdBulk(t *testing.T) (release func()) {
	held, release := context.WithCancel(t.Context())
	w.guard(func(env stage.Envelope) {
		if message.LaneOf(env.Message) == message.Bulk {
			<-held.Done()
		}
	})
	return release
}

func (w *testNode) received() []stage.Envelope {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clone(w.got)
}

func (w *testNode) downs() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return len(w.down)
}

// patience bounds every wait.
const patience = 15 * time.Second

func linked(t testing.TB, nodes ...*testNode) {
	t.Helper()
	for _, w := range nodes {
		what := fmt.Sprintf("node %d is connected to the %d others", w.o.Node, len(nodes)-1)
		wait.Until(t, patience, what, func() bool {
			return len(w.Peers()) == len(nodes)-1
		})
	}
}

func pair(t testing.TB) (a, b *testNode) {
	a = open(t, options("pair", 1))
	b = open(t, options("pair", 2, a.Addr()))
	linked(t, a, b)
	return a, b
}

// fetched is an envelope for the bulk lane, repairFetch one for the control lane.
func fetched(from, to *testNode, number uint64, bytes int) stage.Envelope {
	batches := make([]byte, bytes)
	for i := range batches {
		batches[i] = byte(uint64(i)*7 + number)
	}
	return stage.Envelope{From: message.BrokerAt(from.o.Node), To: message.BrokerAt(to.o.Node), Kind: stage.EnvelopeAnswer, Request: number, Message: &message.ReplicaFetched{Batches: batches}}
}

func repairFetch(from, to *testNode, number uint64) stage.Envelope {
	at := message.PartitionID{Topic: message.TopicID{1}, Index: int32(number)}
	return stage.Envelope{From: message.PartitionAt(from.o.Node, at), To: message.PartitionAt(to.o.Node, at), Kind: stage.EnvelopeMessage,
		Request: number, Message: &message.RepairFetch{From: int64(number)}}
}

// fetch is an urgent envelope for the bulk lane.
func fetch(from, to *testNode, number uint64) stage.Envelope {
	env := repairFetch(from, to, number)
	env.Message = &message.ReplicaFetch{LogEnd: int64(number)}
	return env
}

func TestEachLaneKeepsItsOrder(t *testing.T) {
	a, b := pair(t)
	const n = 3000
	for i := uint64(1); i <= n; i++ {
		a.Send(repairFetch(a, b, i))
		a.Send(fetched(a, b, i, 1+int(i*37%5000)))
	}
	wait.Until(t, patience, "all messages have arrived", func() bool { return len(b.received()) == 2*n })
	var fetches, answers uint64
	for _, env := range b.received() {
		switch w := env.Message.(type) {
		case *message.RepairFetch:
			if fetches++; env != withMessageOf(repairFetch(a, b, fetches), env) || w.From != int64(fetches) {
				t.Fatalf("message %d of the control lane is %v with %+v", fetches, env, w)
			}
		case *message.ReplicaFetched:
			if answers++; env.Request != answers || !slices.Equal(w.Batches, fetched(a, b, answers, 1+int(answers*37%5000)).Message.(*message.ReplicaFetched).Batches) {
				t.Fatalf("message %d of the bulk lane has number %d", answers, env.Request)
			}
		}
	}
	if got := a.Counts().Resets + b.Counts().Resets; got != 0 || a.downs() != 0 {
		t.Fatalf("%d resets, %d peers down", got, a.downs())
	}
}

// withMessageOf replaces an envelope's message by another's, so that the rest can be compared.
func withMessageOf(env, other stage.Envelope) stage.Envelope {
	env.Message = other.Message
	return env
}

func TestLargeMessagesArriveIntact(t *testing.T) {
	a, b := pair(t)
	sizes := []int{1, 32 << 10, 100_001, 1 << 20, 20 << 20, 70 << 20}
	for i, size := range sizes {
		a.Send(fetched(a, b, uint64(i), size))
	}
	wait.Until(t, patience, "all have arrived", func() bool { return len(b.received()) == len(sizes) })
	for i, size := range sizes {
		if got := b.received()[i].Message.(*message.ReplicaFetched).Batches; !slices.Equal(got, fetched(a, b, uint64(i), size).Message.(*message.ReplicaFetched).Batches) {
			t.Errorf("message %d of %d bytes was changed", i, size)
		}
	}
}

// A follower that cannot take all answers gets Down for some of its fetches. Its link stays up.
func TestASlowFollowersFetchesAreRefused(t *testing.T) {
	oa := options("patient", 1)
	oa.Limits.Queue[message.Bulk], oa.Limits.Window[message.Bulk] = 4<<20, 1<<20
	oa.Limits.SilenceTimeout = time.Minute // the lane is silent for as long as the test holds it
	a := open(t, oa)
	ob := options("patient", 2, a.Addr())
	ob.Limits = oa.Limits
	b := open(t, ob)
	linked(t, a, b)
	release := b.holdBulk(t)
	const large = 40
	for i := range uint64(large) {
		env := fetched(a, b, i+1, 2<<20)
		if i%2 == 1 { // records that are sent ahead end their fetch in the same way
			env.Message.(*message.ReplicaFetched).Ahead = &message.Ahead{Fetch: int64(env.Request)}
			env.Kind = stage.EnvelopeMessage
			env.Request = 0
		}
		a.Send(env)
	}
	refused := func() (n int) {
		for _, env := range b.received() {
			if env.Kind == stage.EnvelopeDown && env.Request != 0 {
				n++
			}
		}
		return n
	}
	wait.Until(t, patience, "most are refused", func() bool { return refused() >= large-5 })
	release()
	wait.Until(t, patience, "every fetch is answered", func() bool { return len(b.received()) == large })
	if n := refused(); n > large-2 || a.downs()+b.downs() != 0 || a.Counts().Resets != 0 {
		t.Errorf("%d of %d are refused, %d resets", n, large, a.Counts().Resets)
	}
}

// Fetches overtake records, and a full lane does not refuse a new high watermark.
func TestFetchesOvertakeWaitingRecords(t *testing.T) {
	oa := options("urgent", 1)
	oa.Limits.Queue[message.Bulk] = 8 << 20 // records without room would become a Down
	oa.Limits.Window[message.Bulk] = 1 << 20
	oa.Limits.SilenceTimeout = time.Minute // the lane is silent for as long as the test holds it
	a := open(t, oa)
	ob := options("urgent", 2, a.Addr())
	ob.Limits = oa.Limits
	b := open(t, ob)
	linked(t, a, b)
	arrived := make(chan struct{}, 6)
	held, release := context.WithCancel(t.Context())
	b.guard(func(stage.Envelope) {
		arrived <- struct{}{}
		<-held.Done()
	})
	a.Send(fetched(a, b, 1, 10))
	<-arrived
	a.Send(fetched(a, b, 2, 2<<20)) // it uses up the credit
	a.Send(fetched(a, b, 3, 2<<20))
	offsets := fetched(a, b, 4, 0)
	offsets.Message.(*message.ReplicaFetched).Ahead = &message.Ahead{Fetch: 4}
	a.Send(offsets)
	a.Send(fetch(a, b, 5))
	a.Send(fetch(a, b, 6))
	release()
	wait.Until(t, patience, "all have arrived", func() bool { return len(b.received()) == 6 })
	var order []uint64
	for _, env := range b.received() {
		if env.Request != 2 { // it may have begun before the fetches or not
			order = append(order, env.Request)
		}
	}
	if !slices.Equal(order, []uint64{1, 5, 6, 3, 4}) {
		t.Errorf("the order is %v", order)
	}
}

// A large request takes the bulk lane.
func TestALargeRequestDoesNotDelayHeartbeats(t *testing.T) {
	a, b := pair(t)
	value := strings.Repeat("x", 20<<20)
	a.Send(stage.Envelope{From: message.ControllerAt(1), To: message.ControllerAt(2), Kind: stage.EnvelopeMessage, Request: 1, Message: &message.AlterConfigs{
		Resources: []message.AlterResource{{Resource: message.Resource{Name: "t"}, Ops: []message.ConfigOp{{Name: "n", Value: &value}}}}}})
	a.Send(repairFetch(a, b, 2))
	wait.Until(t, patience, "both have arrived", func() bool { return len(b.received()) == 2 })
	env := b.received()
	large, ok := env[1].Message.(*message.AlterConfigs)
	if !ok || *large.Resources[0].Ops[0].Value != value || a.Counts().Resets != 0 {
		t.Errorf("the large request arrived first, or damaged; %d resets", a.Counts().Resets)
	}
}

func TestAHealthyMeshLogsNoWarnings(t *testing.T) {
	oa, log := listening("quiet", 1)
	a := open(t, oa)
	ob := options("quiet", 2, a.Addr())
	ob.Log = oa.Log
	linked(t, a, open(t, ob))
	if strings.Contains(log.String(), "level=WARN") || strings.Contains(log.String(), "level=ERROR") {
		t.Error(log.String())
	}
}

func TestThreeNodesFindEachOtherThroughOne(t *testing.T) {
	a := open(t, options("three", 1))
	b, c := open(t, options("three", 2, a.Addr())), open(t, options("three", 3, a.Addr()))
	linked(t, a, b, c)
	b.Send(repairFetch(b, c, 7))
	wait.Until(t, patience, "node 3 receives from node 2, which it knows from node 1", func() bool {
		return len(c.received()) == 1
	})
}

func TestAPeerThatRestartsIsResetOnce(t *testing.T) {
	a, b := pair(t)
	b.Close()
	wait.Until(t, patience, "PeerDown is called", func() bool { return a.downs() == 1 })
	if got := a.Peers(); len(got) != 0 {
		t.Fatalf("peers %v", got)
	}
	again := options("pair", 2, a.Addr())
	again.Listen = b.o.Listen
	b = open(t, again)
	linked(t, a, b)
	a.Send(repairFetch(a, b, 1))
	b.Send(repairFetch(b, a, 2))
	wait.Until(t, patience, "messages arrive on both sides", func() bool {
		return len(a.received()) == 1 && len(b.received()) == 1
	})
	if a.downs() != 1 || b.downs() != 0 {
		t.Fatalf("PeerDown was called %d and %d times", a.downs(), b.downs())
	}
}

func TestSendingToAMissingNodeIsReported(t *testing.T) {
	a := open(t, options("alone", 1))
	stranger := &testNode{o: Options{Node: 9}}
	a.Send(repairFetch(a, stranger, 1))
	wait.Until(t, patience, "PeerDown is called", func() bool { return a.downs() == 1 && a.down[0] == 9 })
	a.Send(repairFetch(a, stranger, 1))
	wait.Until(t, patience, "and the next one", func() bool { return a.downs() == 2 })
}

func TestASlowReceiverIsResetWithoutGaps(t *testing.T) {
	oa := options("slow", 1)
	oa.Limits.Queue[message.Bulk], oa.Limits.Window[message.Bulk] = 4<<20, 1<<20
	a := open(t, oa)
	ob := options("slow", 2, a.Addr())
	ob.Limits = oa.Limits
	b := open(t, ob)
	linked(t, a, b)
	release := b.holdBulk(t)
	sent := uint64(0)
	for a.downs() == 0 && sent < 1000 {
		sent++
		a.Send(stage.Envelope{From: message.ControllerAt(1), To: message.ControllerAt(2), Kind: stage.EnvelopeMessage, Request: sent, Message: &message.Raft{Message: make([]byte, 100<<10)}})
		time.Sleep(100 * time.Microsecond)
	}
	if a.downs() == 0 || sent < 40 || sent > 80 {
		t.Fatalf("%d calls of PeerDown after %d messages of 100 KiB, with 1 MiB in transit and 4 MiB waiting", a.downs(), sent)
	}
	time.Sleep(200 * time.Millisecond)
	if got := a.Peers(); len(got) != 0 {
		t.Fatal("the link came up although a lane is blocked")
	}
	release()
	linked(t, a, b)
	early := len(b.received())
	a.Send(fetched(a, b, sent+1, 10))
	wait.Until(t, patience, "the next session's message arrives", func() bool { return len(b.received()) > early })
	for i, env := range b.received()[:early] {
		if env.Request != uint64(i+1) {
			t.Fatalf("message %d arrived at position %d: there is a gap", env.Request, i+1)
		}
	}
	if last := b.received()[early]; last.Request != sent+1 {
		t.Fatalf("the next session begins with message %d, not %d", last.Request, sent+1)
	}
}

func TestTwoClustersStaySeparate(t *testing.T) {
	a1 := open(t, options("red", 1))
	b1 := open(t, options("blue", 1, a1.Addr())) // by mistake
	a2 := open(t, options("red", 2, a1.Addr()))
	b2 := open(t, options("blue", 2, b1.Addr(), a1.Addr()))
	linked(t, a1, a2)
	linked(t, b1, b2)
	a1.Send(repairFetch(a1, a2, 1))
	b1.Send(repairFetch(b1, b2, 2))
	wait.Until(t, patience, "each has its own", func() bool {
		return len(a2.received()) == 1 && len(b2.received()) == 1
	})
	if a2.received()[0].Request != 1 || b2.received()[0].Request != 2 {
		t.Fatal("messages crossed between clusters")
	}
}

func TestCloseLeavesNoGoroutinesOrDescriptors(t *testing.T) {
	pairOnce := func() {
		a := open(t, options("leak", 1))
		b := open(t, options("leak", 2, a.Addr()))
		linked(t, a, b)
		a.Close()
		b.Close()
	}
	pairOnce() // what the runtime opens once and keeps
	descriptors, routines := descriptorsOpen(t), goleak.IgnoreCurrent()
	for range 3 {
		pairOnce()
	}
	goleak.VerifyNone(t, routines)
	if now := descriptorsOpen(t); now > descriptors {
		t.Errorf("%d descriptors before, %d after", descriptors, now)
	}
}

// descriptorsOpen is the number of the process's open descriptors.
func descriptorsOpen(t *testing.T) int {
	entries, err := os.ReadDir("/proc/self/fd")
	if err != nil {
		t.Skip("no /proc here")
	}
	return len(entries)
}

func TestAWrongSecretIsRefused(t *testing.T) {
	oa, log := listening("secret", 1)
	a := open(t, oa)
	o := options("secret", 2, a.Addr())
	o.Secret = "guessed"
	b := open(t, o)
	wait.Until(t, patience, "the refusal is logged", func() bool { return strings.Contains(log.String(), "nats: ") })
	if len(a.Peers())+len(b.Peers()) != 0 || a.server.NumRoutes() != 0 {
		t.Fatal("it was admitted")
	}
}

type syncBuilder struct {
	mu sync.Mutex
	b  strings.Builder
}

func (s *syncBuilder) Write(b []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.b.Write(b)
}

func (s *syncBuilder) String() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.b.String()
}
