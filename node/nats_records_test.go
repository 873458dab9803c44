package node

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/tests/long"
	"github.com/troupe-broker/troupe/tests/wait"
)

// sharedStream is the stream s on a node of its own, for clients of both protocols.
type sharedStream struct {
	t        *testing.T
	ctx      context.Context
	data     string
	settings []string
	node     *Node
	conn     *nats.Conn
	js       jetstream.JetStream
}

func startSharedStream(t *testing.T, c jetstream.StreamConfig, settings ...string) *sharedStream {
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	s := &sharedStream{t: t, ctx: ctx, data: t.TempDir(), settings: append(settings, "transaction.state.log.num.partitions=1")}
	s.node, s.conn, s.js = startNATS(t, s.data, s.settings...)
	t.Cleanup(func() {
		cancel()
		stopNATS(t, s.node, s.conn)
	})
	c.Name = "s"
	c.Subjects = []string{"s.>"}
	must[jetstream.Stream](t)(s.js.CreateStream(ctx, c))
	return s
}

func (s *sharedStream) restart() {
	stopNATS(s.t, s.node, s.conn)
	s.node, s.conn, s.js = startNATS(s.t, s.data, s.settings...)
}

func (s *sharedStream) stream() jetstream.Stream {
	s.t.Helper()
	return must[jetstream.Stream](s.t)(s.js.Stream(s.ctx, "s"))
}

func (s *sharedStream) producer(opts ...kgo.Opt) *kgo.Client {
	k := must[*kgo.Client](s.t)(kgo.NewClient(append(opts, kgo.SeedBrokers(s.node.Kafka()), kgo.DefaultProduceTopic("s"))...))
	s.t.Cleanup(k.Close)
	return k
}

func (s *sharedStream) produce(k *kgo.Client, records ...*kgo.Record) {
	s.t.Helper()
	if err := k.ProduceSync(s.ctx, records...).FirstErr(); err != nil {
		s.t.Fatal(err)
	}
}

func (s *sharedStream) awaitLast(sequence uint64) {
	s.t.Helper()
	wait.Until(s.t, 2*time.Minute, fmt.Sprint("the stream has sequence ", sequence), func() bool {
		return s.stream().CachedInfo().State.LastSeq >= sequence
	})
}

// consume returns the first messages of a new consumer, which acknowledges them one by one.
func (s *sharedStream) consume(c jetstream.ConsumerConfig, count int) (all []jetstream.Msg) {
	s.t.Helper()
	c.MaxAckPending = 1
	c.InactiveThreshold = time.Minute
	k := must[jetstream.Consumer](s.t)(s.js.CreateConsumer(s.ctx, "s", c))
	for range count {
		m := must[jetstream.Msg](s.t)(k.Next(jetstream.FetchMaxWait(time.Minute)))
		if err := m.DoubleAck(s.ctx); err != nil {
			s.t.Fatal(err)
		}
		all = append(all, m)
	}
	return all
}

// A message has the time of its arrival, whatever the timestamp of its record, also after a
// restart. Kafka's clients read the timestamp.
func TestMessagesHaveTheTimeOfTheirArrival(t *testing.T) {
	s := startSharedStream(t, jetstream.StreamConfig{MaxAge: time.Hour, AllowMsgTTL: true})
	began, k := time.Now().Add(-time.Second), s.producer()
	stamps := []time.Time{began.Add(-2 * time.Hour), time.UnixMilli(-1), time.UnixMilli(0), began.Add(30 * time.Minute)}
	for _, at := range stamps {
		s.produce(k, &kgo.Record{Timestamp: at, Headers: []kgo.RecordHeader{{Key: "Nats-TTL", Value: []byte("30m")}}})
	}
	s.awaitLast(uint64(len(stamps)))
	for range 2 {
		from := jetstream.ConsumerConfig{DeliverPolicy: jetstream.DeliverByStartTimePolicy, OptStartTime: &began}
		for i, m := range s.consume(from, len(stamps)) {
			delivered := must[*jetstream.MsgMetadata](t)(m.Metadata()).Timestamp
			got := must[*jetstream.RawStreamMsg](t)(s.stream().GetMsg(s.ctx, uint64(i)+1)).Time
			if !got.Equal(delivered) || got.Before(began) || got.After(time.Now()) {
				t.Errorf("the record of %v is delivered with %v, and a get has %v", stamps[i], delivered, got)
			}
		}
		s.restart()
	}
	read := s.producer(kgo.ConsumeTopics("s")).PollRecords(s.ctx, 1).Records()
	if len(read) != 1 || read[0].Timestamp.UnixMilli() != stamps[0].UnixMilli() {
		t.Errorf("a Kafka client reads %+v", read)
	}
}

func TestRecordFromTheFutureStopsNoExpiry(t *testing.T) {
	s := startSharedStream(t, jetstream.StreamConfig{MaxAge: 200 * time.Millisecond})
	s.produce(s.producer(), &kgo.Record{Timestamp: time.Now().Add(30 * time.Minute)})
	must[*jetstream.PubAck](t)(s.js.Publish(s.ctx, "s.lease", nil))
	wait.Until(s.t, 2*time.Minute, "both have expired", func() bool { return s.stream().CachedInfo().State.Msgs == 0 })
}

// Consumers and mirrors go on after records that NATS clients cannot get, and read the others of
// their batch, however large it is.
func TestLargeRecordsStopNothing(t *testing.T) {
	long.Skip(t)
	s := startSharedStream(t, jetstream.StreamConfig{})
	must[jetstream.Stream](t)(s.js.CreateStream(s.ctx, jetstream.StreamConfig{Name: "m", Mirror: &jetstream.StreamSource{Name: "s"}}))
	k := s.producer(kgo.ProducerBatchCompression(kgo.Lz4Compression()), kgo.ProducerBatchMaxBytes(99<<20), kgo.ProducerLinger(time.Second))
	zeros := make([]byte, 65<<20)
	s.produce(k, kgo.KeySliceRecord([]byte("huge"), zeros), kgo.KeySliceRecord([]byte("large"), zeros[:17<<20]),
		kgo.KeySliceRecord(zeros[:300_000], nil),
		&kgo.Record{Key: []byte("small"), Headers: []kgo.RecordHeader{{Key: "long", Value: bytes.Repeat([]byte("h"), 100_000)}}})
	if got := s.consume(jetstream.ConsumerConfig{}, 1)[0].Subject(); got != "s.small" {
		t.Errorf("the first delivery is %.20s", got)
	}
	if got := s.consume(jetstream.ConsumerConfig{HeadersOnly: true}, 1)[0].Subject(); got != "s.huge" {
		t.Errorf("without payloads the first delivery is %.20s", got)
	}
	var refusal *jetstream.APIError
	if _, err := s.stream().GetMsg(s.ctx, 2); !errors.As(err, &refusal) || refusal.ErrorCode != 10054 {
		t.Errorf("a get of the large message returns %v", err)
	}
	wait.Until(s.t, 2*time.Minute, "the mirror has the small message", func() bool {
		state := must[jetstream.Stream](t)(s.js.Stream(s.ctx, "m")).CachedInfo().State
		return state.Msgs == 1 && state.LastSeq == 4
	})
	const byConsumer, byGet, byMirror = 3, 1, 3
	wait.Until(s.t, 2*time.Minute, "all are counted", func() bool {
		return s.node.nats.Counts().Skipped >= byConsumer+byGet+byMirror
	})
}

func TestLargestMessageCanBeRead(t *testing.T) {
	long.Skip(t)
	s := startSharedStream(t, jetstream.StreamConfig{})
	data := make([]byte, 16<<20+1)
	if _, err := s.js.Publish(s.ctx, "s.a", data); err == nil {
		t.Error("more than 16 MiB are stored")
	}
	must[*jetstream.PubAck](t)(s.js.Publish(s.ctx, "s.a", data[1:]))
	if got := must[*jetstream.RawStreamMsg](t)(s.stream().GetMsg(s.ctx, 1)); len(got.Data) != 16<<20 {
		t.Errorf("%d bytes are read", len(got.Data))
	}
}

// The headers of Kafka's clients become ASCII and imitate none of a server. Those of NATS clients
// stay as they are.
func TestHeadersOfBothProtocols(t *testing.T) {
	s := startSharedStream(t, jetstream.StreamConfig{AllowDirect: true, AllowMsgSchedules: true})
	var headers []kgo.RecordHeader
	for _, h := range [][2]string{{"n", "\x00\xc8%"}, {"city", "Köln"}, {"a b", "100%"}, {"", "x"}, {"Status", "404"}, {"Nats-Sequence", "x"},
		{"Nats-Schedule", "@at 2020-01-01T00:00:00Z"}, {"Nats-Schedule-Target", "s."}} {
		headers = append(headers, kgo.RecordHeader{Key: h[0], Value: []byte(h[1])})
	}
	k := s.producer(kgo.DisableIdempotentWrite(), kgo.ProducerBatchCompression(kgo.NoCompression()))
	s.produce(k, &kgo.Record{Value: []byte("v"), Headers: headers})
	must[*jetstream.PubAck](t)(s.js.PublishMsg(s.ctx, &nats.Msg{Subject: "s.a", Header: nats.Header{"city": {"Köln"}}}))
	s.restart()
	all := s.consume(jetstream.ConsumerConfig{}, 2)
	for name, want := range map[string]string{"n": "%00%C8%25", "city": "K%C3%B6ln", "a%20b": "100%", "%": "x", "%53tatus": "404"} {
		if got := all[0].Headers().Get(name); got != want {
			t.Errorf("%s is %q, want %q", name, got, want)
		}
	}
	if got := all[1].Headers().Get("city"); got != "Köln" {
		t.Errorf("a NATS client's header is %q", got)
	}
	if got := must[*jetstream.RawStreamMsg](t)(s.stream().GetMsg(s.ctx, 1)); got.Sequence != 1 {
		t.Errorf("a direct get has sequence %d", got.Sequence)
	}
}

// Requests and consumers get the messages before an open transaction, although a publisher waits
// for its end, and after a restart. That publisher's message is stored once.
func TestOpenTransactionStopsNoReader(t *testing.T) {
	s := startSharedStream(t, jetstream.StreamConfig{})
	must[*jetstream.PubAck](t)(s.js.Publish(s.ctx, "s.before", nil))
	k := s.producer(kgo.TransactionalID("t"), kgo.TransactionTimeout(10*time.Minute))
	if err := k.BeginTransaction(); err != nil {
		t.Fatal(err)
	}
	s.produce(k, kgo.KeyStringRecord("open", ""))
	must[jetstream.PubAckFuture](t)(s.js.PublishAsync("s.after", nil, jetstream.WithMsgID("once")))
	s.consume(jetstream.ConsumerConfig{}, 1)
	s.restart()
	s.consume(jetstream.ConsumerConfig{}, 1)
	again := must[jetstream.PubAckFuture](t)(s.js.PublishAsync("s.after", nil, jetstream.WithMsgID("once")))
	if state := s.stream().CachedInfo().State; state.Msgs != 1 {
		t.Errorf("during the transaction: %+v", state)
	}
	// The next producer with its id aborts the transaction.
	if _, _, err := s.producer(kgo.TransactionalID("t")).ProducerID(s.ctx); err != nil {
		t.Fatal(err)
	}
	select {
	case <-again.Ok():
	case err := <-again.Err():
		t.Fatal(err)
	case <-s.ctx.Done():
		t.Fatal("the message is not acknowledged")
	}
	if state := s.stream().CachedInfo().State; state.Msgs != 2 {
		t.Errorf("after the transaction: %+v", state)
	}
}

// The marker of a deleted key outlasts its tombstone, so the key can be created again and a watcher
// gets every message that was counted for it.
func TestDeletedKeyOutlastsCompaction(t *testing.T) {
	s := startSharedStream(t, jetstream.StreamConfig{}, "log.segment.bytes=1000", "log.cleaner.backoff.ms=10",
		"log.cleaner.delete.retention.ms=1", "log.cleaner.min.cleanable.ratio=0", "log.segment.delete.delay.ms=0")
	kv := must[jetstream.KeyValue](t)(s.js.CreateKeyValue(s.ctx, jetstream.KeyValueConfig{Bucket: "b"}))
	must[uint64](t)(kv.Put(s.ctx, "kept", nil))
	if err := kv.Delete(s.ctx, "a-lock"); err != nil {
		t.Fatal(err)
	}
	wait.Until(s.t, 2*time.Minute, "the tombstone is gone", func() bool {
		must[uint64](t)(kv.PutString(s.ctx, "other", strings.Repeat("x", 600)))
		return !logsHave(t, s.data, "a-lock")
	})
	must[uint64](t)(kv.Create(s.ctx, "a-lock", nil))
}

// Records without a key have one subject, and compaction keeps its last message.
func TestMessageWithoutKeyOutlastsCompaction(t *testing.T) {
	s := startSharedStream(t, jetstream.StreamConfig{MaxMsgsPerSubject: 1}, "log.segment.bytes=1000", "log.cleaner.backoff.ms=10",
		"log.cleaner.min.cleanable.ratio=0", "log.segment.delete.delay.ms=0")
	for _, m := range [][2]string{{"s.first", ""}, {"s.%-", "replaced"}, {"s.%-", "kept"}, {"s.%", "empty key"}, {"s.a", "replaced"}} {
		must[*jetstream.PubAck](t)(s.js.Publish(s.ctx, m[0], []byte(m[1])))
	}
	wait.Until(s.t, 2*time.Minute, "the replaced records are gone", func() bool {
		must[*jetstream.PubAck](t)(s.js.Publish(s.ctx, "s.a", make([]byte, 600)))
		return !logsHave(t, s.data, "replaced")
	})
	s.restart()
	if got := must[*jetstream.RawStreamMsg](t)(s.stream().GetLastMsgForSubject(s.ctx, "s.%-")); string(got.Data) != "kept" {
		t.Errorf("the last message without a key is %q", got.Data)
	}
}

func TestDelayedMessageWaitsAfterRestart(t *testing.T) {
	s := startSharedStream(t, jetstream.StreamConfig{})
	c := jetstream.ConsumerConfig{Durable: "k", AckWait: time.Hour}
	k := must[jetstream.Consumer](t)(s.js.CreateConsumer(s.ctx, "s", c))
	next := func() jetstream.Msg { return must[jetstream.Msg](t)(k.Next(jetstream.FetchMaxWait(time.Minute))) }
	must[*jetstream.PubAck](t)(s.js.Publish(s.ctx, "s.delayed", nil))
	must[*jetstream.PubAck](t)(s.js.Publish(s.ctx, "s.forgotten", nil))
	must[*nats.Msg](t)(s.conn.RequestWithContext(s.ctx, next().Reply(), []byte("-NAK 10m")))
	next()
	s.restart()
	c.AckWait = 10 * time.Millisecond
	k = must[jetstream.Consumer](t)(s.js.UpdateConsumer(s.ctx, "s", c))
	if got := []string{next().Subject(), next().Subject()}; slices.Contains(got, "s.delayed") {
		t.Errorf("delivered again: %v", got)
	}
}
