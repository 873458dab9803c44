package kafka

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/record"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

const me = message.NodeID(1)

var noon = time.UnixMilli(1_700_000_000_000)

// harness runs one connection step by step, so that a test sees each state in between. It delivers
// every message, and acts as the client and as all other actors.
type harness struct {
	t     testing.TB
	now   time.Time
	actor stage.Actor
	wire  *wire
	link  stage.LinkState // to every other node
	quiet bool            // for benchmarks: nothing is recorded

	inbox   []delivery
	current delivery
	number  stage.RequestID
	asks    []*asked // not yet answered
	timers  []*alarm
	sent    []sent
	views   map[message.Address]any
	// reply returns the response to a request. If it is nil or returns nil, the request stays in
	reply     func(to message.Address, ask any) any
	stopped   bool
	unhandled int
	logged    bytes.Buffer
}

type delivery struct {
	what    any
	answers stage.RequestID
}

type asked struct {
	id       stage.RequestID
	to       message.Address
	what     any
	patience time.Duration
}

type alarm struct {
	at   time.Time
	what any
}

type sent struct {
	to   message.Address
	what any
}

// wire is the client's end of the connection.
type wire struct {
	answers [][]byte
	closed  bool
	quiet   bool
	bytes   int
}

func (w *wire) Respond(a *Response) {
	defer a.Finish()
	if w.quiet {
		w.bytes += a.Size()
		return
	}
	var b []byte
	at := 0
	for _, cut := range a.Slices {
		b = append(b, a.Bytes[at:cut.At]...)
		part := make([]byte, cut.Slice.Bytes)
		if _, err := cut.Slice.File.ReadAt(part, cut.Slice.Position); err != nil && err != io.EOF {
			panic(err)
		}
		b = append(b, part...)
		at = cut.At
	}
	b = append(b, a.Bytes[at:]...)
	if int(binary.BigEndian.Uint32(b)) != len(b)-4 || len(b) != a.Size() {
		panic(fmt.Sprintf("an answer of %d bytes says %d and %d", len(b), binary.BigEndian.Uint32(b), a.Size()))
	}
	w.answers = append(w.answers, b[4:])
}

func (w *wire) Authenticated()         {}
func (w *wire) Close()                 { w.closed = true }
func (w *wire) Local() (string, int32) { return "192.0.2.1", 19092 }
func (w *wire) Remote() string         { return "198.51.100.7:40000" }

func newHarness(t testing.TB, img *image.Image, change ...func(*Options)) *harness {
	h := &harness{t: t, now: noon, wire: &wire{}, views: map[message.Address]any{}}
	opts := Options{Node: me, Sessions: NewSessions(10)}
	opts.Notify = func(msg any) { h.inbox = append(h.inbox, delivery{what: msg}) }
	for _, f := range change {
		f(&opts)
	}
	if img != nil {
		h.views[message.BrokerAt(me)] = img
	}
	h.actor = NewConnection(h.wire, opts)()
	h.deliver(delivery{what: stage.Started{}})
	return h
}

// epoch is the leader epoch of every partition.
const epoch = 5

// cluster returns an image with this broker (node 1, no configured address) as the leader of topics
// with that many partitions.
func cluster(topics map[string]int, more ...message.MetadataRecord) *image.Image {
	records := []message.MetadataRecord{
		&message.ClusterRecord{ID: "tqdkGlfpTdelqaeL-1Jqhw"},
		&message.BrokerRecord{Node: me, Epoch: 1, Incarnation: message.TopicID{9}, Endpoints: []message.Endpoint{{Listener: "PLAINTEXT", Protocol: "PLAINTEXT"}}},
		&message.FeatureRecord{Name: "metadata.version", Level: 30},
		&message.FeatureRecord{Name: "group.version", Level: 1},
	}
	for _, name := range slices.Sorted(maps.Keys(topics)) {
		records = append(records, &message.TopicRecord{Name: name, ID: idOf(name)})
		for i := range topics[name] {
			records = append(records, &message.PartitionRecord{Partition: at(name, i), Leader: me, LeaderEpoch: epoch,
				Replicas: []message.NodeID{me}, ISR: []message.NodeID{me}})
		}
	}
	return with(image.Empty(), append(records, more...)...)
}

func with(img *image.Image, records ...message.MetadataRecord) *image.Image {
	next, _, err := img.Apply(img.Index+1, records...)
	if err != nil {
		panic(err)
	}
	return next
}

func idOf(topic string) (id message.TopicID) {
	copy(id[:], topic)
	id[15] = 1
	return id
}

func at(topic string, index int) message.PartitionID {
	return message.PartitionID{Topic: idOf(topic), Index: int32(index)}
}

func address(topic string, index int) message.Address {
	return message.PartitionAt(me, at(topic, index))
}

// config returns a topic's override.
func config(topic, name, value string) message.MetadataRecord {
	return &message.ConfigRecord{Resource: message.Resource{Kind: message.ResourceTopic, Name: topic}, Key: name, Value: &value}
}

// request returns a frame as a client sends it, without its length.
func request(q kmsg.Request, version int16, correlation int32) []byte {
	q.SetVersion(version)
	b := binary.BigEndian.AppendUint16(nil, uint16(q.Key()))
	b = binary.BigEndian.AppendUint16(b, uint16(version))
	b = binary.BigEndian.AppendUint32(b, uint32(correlation))
	b = append(b, 0, 4, 't', 'e', 's', 't')
	if q.IsFlexible() {
		b = append(b, 1, 77, 3, 'u', 'n', 'k') // an unknown tagged field (KIP-482)
	}
	return protocol.Append(b, q)
}

// ask sends a request.
func (h *harness) ask(q kmsg.Request, version int16, correlation int32) *Frame {
	f := &Frame{Bytes: request(q, version, correlation)}
	h.tell(f)
	return f
}

// read decodes the next response, which must belong to this request.
func read[R kmsg.Response](h *harness, r R, version int16, correlation int32) R {
	h.t.Helper()
	if len(h.wire.answers) == 0 {
		h.t.Fatalf("there is no answer; closed: %v, log: %s", h.wire.closed, h.logged.String())
	}
	b := h.wire.answers[0]
	h.wire.answers = h.wire.answers[1:]
	if got := int32(binary.BigEndian.Uint32(b)); got != correlation {
		h.t.Fatalf("the answer is to request %d, not to %d", got, correlation)
	}
	b = b[4:]
	r.SetVersion(version)
	if r.IsFlexible() && r.Key() != apiVersionsKey {
		b = b[1:]
	}
	if err := r.ReadFrom(b); err != nil {
		h.t.Fatalf("the answer cannot be decoded: %v", err)
	}
	if again := protocol.Append(nil, r); !bytes.Equal(again, b) {
		h.t.Fatalf("the answer is not what the codec makes of it:\n%x\n%x", b, again)
	}
	return r
}

// call sends a request and decodes its response, which may take as long as a change of the metadata
// that never arrives.
func call[R kmsg.Response](h *harness, q kmsg.Request, r R, version int16) R {
	h.t.Helper()
	if h.ask(q, version, 42); len(h.wire.answers) == 0 {
		h.sleep(awaitImageTimeout)
	}
	return read(h, r, version, 42)
}

// silent fails if there is a response.
func (h *harness) silent() {
	h.t.Helper()
	if len(h.wire.answers) > 0 {
		h.t.Fatalf("there is an answer: %x", h.wire.answers[0])
	}
}

// batch returns a batch of that many records of 10 bytes.
func batch(n int, change ...func(*record.Builder)) record.Batch {
	b := record.NewBuilder(0)
	for _, f := range change {
		f(b)
	}
	for range n {
		b.Add(noon.UnixMilli(), []byte("k"), []byte("0123456789"))
	}
	built, err := b.Build(nil)
	if err != nil {
		panic(err)
	}
	return built
}

// log is a view of batches in memory.
type log struct {
	bounds  logview.Bounds
	bytes   []byte
	starts  []int64 // offsets of batches
	at      []int   // their positions in bytes
	epochs  [][2]int64
	reads   int
	aborted []logview.AbortedTxn
	failing error
}

// newLog returns batches with that many records each, all committed.
func newLog(counts ...int) *log {
	l := &log{bounds: logview.Bounds{Leader: me, LeaderEpoch: epoch, IsLeader: true}}
	for _, n := range counts {
		l.append(batch(n))
	}
	return l
}

func (l *log) append(b record.Batch) {
	b.SetBaseOffset(l.bounds.LogEnd)
	b.SetLeaderEpoch(epoch)
	l.starts = append(l.starts, l.bounds.LogEnd)
	l.at = append(l.at, len(l.bytes))
	l.bytes = append(l.bytes, b...)
	l.bounds.LogEnd = b.NextOffset()
	l.bounds.HighWatermark = l.bounds.LogEnd
	l.bounds.LastStableOffset = l.bounds.LogEnd
}

// longer returns a copy with one more batch.
func (l *log) longer(n int) *log {
	next := *l
	next.append(batch(n))
	return &next
}

func (l *log) Bounds() logview.Bounds                  { return l.bounds }
func (l *log) TrimEmpty(s logview.Slice) logview.Slice { return s }
func (l *log) Bytes() int64                            { return int64(len(l.bytes)) }

func (l *log) ReadBatch(int64, int64, []byte) ([]byte, error) { panic("not used") }

func (l *log) Read(offset, limit int64, maxBytes int, oneAtLeast bool) (logview.Slice, error) {
	if l.reads++; l.failing != nil {
		return logview.Slice{}, l.failing
	}
	first := 0
	for first+1 < len(l.starts) && l.starts[first+1] <= offset {
		first++
	}
	s := logview.Slice{File: bytes.NewReader(l.bytes), Position: int64(l.at[first]), First: l.starts[first]}
	for i := first; i < len(l.starts) && l.starts[i] < limit; i++ {
		size := record.Batch(l.bytes[l.at[i]:]).Size()
		if s.Bytes+size > maxBytes && !(oneAtLeast && s.Bytes == 0) {
			break
		}
		s.Bytes += size
		s.Next = l.bounds.LogEnd
		if i+1 < len(l.starts) {
			s.Next = l.starts[i+1]
		}
	}
	if s.Bytes == 0 {
		return logview.Slice{}, nil
	}
	return s, nil
}

func (l *log) OffsetForTime(millis, limit int64) (logview.TimedOffset, bool, error) {
	if millis > noon.UnixMilli() || limit == 0 {
		return logview.TimedOffset{}, false, l.failing
	}
	return logview.TimedOffset{Offset: l.bounds.LogStart, Timestamp: noon.UnixMilli(), LeaderEpoch: epoch}, true, l.failing
}

func (l *log) MaxTimestamp(limit int64) (logview.TimedOffset, bool, error) {
	return logview.TimedOffset{Offset: limit - 1, Timestamp: noon.UnixMilli(), LeaderEpoch: epoch}, limit > 0, l.failing
}

// EpochEnd reads epochs, which are pairs of an epoch and its end. Without any, all records are of
// one leader epoch.
func (l *log) EpochEnd(asked int32) (int32, int64) {
	if l.epochs == nil {
		l.epochs = [][2]int64{{epoch, l.bounds.LogEnd}}
	}
	found, end := int32(-1), int64(-1)
	for _, e := range l.epochs {
		if int32(e[0]) <= asked {
			found, end = int32(e[0]), e[1]
		}
	}
	return found, end
}

func (l *log) AbortedTxns(from, to int64) ([]logview.AbortedTxn, error) { return l.aborted, l.failing }

func (l *log) EpochAt(offset int64) int32 {
	if offset < 0 || offset >= l.bounds.LogEnd {
		return -1
	}
	return epoch
}
func (h *harness) deliver(l delivery) {
	h.current = l
	h.actor.Receive(h)
}

// run delivers messages until there are none.
func (h *harness) run() {
	for len(h.inbox) > 0 {
		l := h.inbox[0]
		h.inbox = h.inbox[1:]
		h.deliver(l)
	}
}

// tell sends the connection a message.
func (h *harness) tell(what any) {
	h.inbox = append(h.inbox, delivery{what: what})
	h.run()
}

// answer answers a request of the connection.
func (h *harness) answer(a *asked, what any) {
	h.asks = slices.DeleteFunc(h.asks, func(b *asked) bool { return a == b })
	h.inbox = append(h.inbox, delivery{what: what, answers: a.id})
	h.run()
}

// sleep advances the clock.
func (h *harness) sleep(d time.Duration) {
	until := h.now.Add(d)
	for {
		slices.SortStableFunc(h.timers, func(a, b *alarm) int { return a.at.Compare(b.at) })
		if len(h.timers) == 0 || h.timers[0].at.After(until) {
			break
		}
		a := h.timers[0]
		h.timers = h.timers[1:]
		h.now = a.at
		h.tell(a.what)
	}
	h.now = until
}

// The rest implements stage.Context.

func (h *harness) Self() message.Address                          { return message.ConnectionAt(me, 7) }
func (h *harness) Message() any                                   { return h.current.what }
func (h *harness) Caller() stage.Caller                           { return stage.Caller{} }
func (h *harness) Answers() stage.RequestID                       { return h.current.answers }
func (h *harness) Now() time.Time                                 { return h.now }
func (h *harness) Fail(err error)                                 { panic(err) }
func (h *harness) Unhandled()                                     { h.unhandled++ }
func (h *harness) SetAsker(stage.RequestID, any)                  {}
func (h *harness) Asker() any                                     { return nil }
func (h *harness) Watch(message.Address)                          {}
func (h *harness) Publish(any)                                    {}
func (h *harness) Answer(stage.Caller, any)                       {}
func (h *harness) FS() vfs.FS                                     { return vfs.Memory(vfs.MemoryOptions{}) }
func (h *harness) Log() *slog.Logger                              { return slog.New(slog.NewTextHandler(&h.logged, nil)) }
func (h *harness) Published(at message.Address) any               { return h.views[at] }
func (h *harness) Rand() *rand.Rand                               { return rand.New(rand.NewPCG(1, uint64(h.number))) }
func (h *harness) Spawn(message.Address, func() stage.Actor) bool { return false }

// Deliver is part of stage.Stage.
func (h *harness) Deliver(to message.Address, msg any) { h.Send(to, msg) }

func (h *harness) Stop(at message.Address) {
	if at != h.Self() {
		h.t.Errorf("%v was stopped", at)
	}
	h.stopped = true
	h.inbox = append(h.inbox, delivery{what: stage.Stopping{}})
}

// Send leaves out the reports of first fetches, which tests/defaults follows to their groups.
func (h *harness) Send(to message.Address, what any) {
	if _, isReport := what.(*message.FirstFetches); !isReport {
		h.sent = append(h.sent, sent{to, what})
	}
}

func (h *harness) Ask(to message.Address, what any, patience time.Duration) stage.RequestID {
	h.number++
	if h.reply != nil {
		if answer := h.reply(to, what); answer != nil {
			h.inbox = append(h.inbox, delivery{what: answer, answers: h.number})
			return h.number
		}
	}
	if !h.quiet {
		h.asks = append(h.asks, &asked{h.number, to, what, patience})
	}
	return h.number
}

func (h *harness) Link(message.NodeID) stage.LinkState { return h.link }

func (h *harness) OffloadBacklog(cost time.Duration, work func() any) stage.RequestID {
	return h.Offload(cost, work)
}

func (h *harness) Offload(_ time.Duration, work func() any) stage.RequestID {
	h.number++
	h.inbox = append(h.inbox, delivery{what: work(), answers: h.number})
	return h.number
}

func (h *harness) After(d time.Duration, what any) stage.Timer {
	if !h.quiet {
		h.timers = append(h.timers, &alarm{h.now.Add(d), what})
	}
	return stage.Timer{}
}

// image returns the metadata that the broker publishes.
func (h *harness) image() *image.Image { return h.views[message.BrokerAt(me)].(*image.Image) }
