package node

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"go.uber.org/goleak"

	"github.com/troupe-broker/troupe/tests/long"
)

// startNATS starts a node with a listener for NATS clients and connects one.
func startNATS(t *testing.T, data string, settings ...string) (*Node, *nats.Conn, jetstream.JetStream) {
	t.Helper()
	n, err := Start(configured(t, data, append(settings, "nats.listener=127.0.0.1:0")...), io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	conn, err := nats.Connect("nats://" + n.NATS())
	if err != nil {
		t.Fatal(err)
	}
	js, err := jetstream.New(conn)
	if err != nil {
		t.Fatal(err)
	}
	return n, conn, js
}

// stopNATS disconnects the client and stops the node.
func stopNATS(t *testing.T, n *Node, conn *nats.Conn) {
	t.Helper()
	conn.Close()
	if err := n.Close(); err != nil {
		t.Fatal(err)
	}
}

func must[T any](t *testing.T) func(v T, err error) T {
	return func(v T, err error) T {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return v
	}
}

// A stream is a topic: Kafka's clients read what NATS clients publish, with the subject's rest as
// the key, and the other way round. The sequence is the offset plus one.
func TestStreamIsTopic(t *testing.T) {
	defer goleak.VerifyNone(t)
	n, conn, js := startNATS(t, t.TempDir())
	defer func() {
		conn.Close()
		if err := n.Close(); err != nil {
			t.Error(err)
		}
	}()
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	s := must[jetstream.Stream](t)(js.CreateStream(ctx, jetstream.StreamConfig{Name: "orders", Subjects: []string{"orders.>"}}))
	message := nats.NewMsg("orders.eu.17")
	message.Data = []byte("from NATS")
	message.Header.Set("Trace", "a: b")
	if ack := must[*jetstream.PubAck](t)(js.PublishMsg(ctx, message)); ack.Sequence != 1 {
		t.Fatalf("the first message has sequence %d", ack.Sequence)
	}

	if _, err := js.PublishMsg(ctx, &nats.Msg{Subject: "orders.eu.17", Header: nats.Header{jetstream.ExpectedStreamHeader: {"others"}}}); err == nil {
		t.Error("a message for another stream was stored")
	}
	if _, err := js.Stream(ctx, "others"); err == nil {
		t.Error("a stream that nobody made exists")
	}
	if refused := n.nats.Counts().Refused; refused != 2 {
		t.Errorf("%d messages and requests were refused, want 2", refused)
	}

	client := must[*kgo.Client](t)(kgo.NewClient(kgo.SeedBrokers(n.Kafka()), kgo.ConsumeTopics("orders"), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart())))
	defer client.Close()
	sent := &kgo.Record{Topic: "orders", Key: []byte("us 5"), Value: []byte("from Kafka"), Headers: []kgo.RecordHeader{{Key: "Trace", Value: []byte("c")}}}
	if err := client.ProduceSync(ctx, sent).FirstErr(); err != nil || sent.Offset != 1 {
		t.Fatalf("offset %d: %v", sent.Offset, err)
	}
	var read []*kgo.Record
	for len(read) < 2 && ctx.Err() == nil {
		read = append(read, client.PollFetches(ctx).Records()...)
	}
	if r := read[0]; string(r.Key) != "eu.17" || string(r.Value) != "from NATS" || len(r.Headers) != 1 || string(r.Headers[0].Value) != "a: b" {
		t.Errorf("Kafka reads %q: %q %v", r.Key, r.Value, r.Headers)
	}
	c := must[jetstream.Consumer](t)(s.CreateConsumer(ctx, jetstream.ConsumerConfig{AckPolicy: jetstream.AckExplicitPolicy}))
	for i, want := range []string{"1 orders.eu.17 from NATS a: b", "2 orders.%us%205 from Kafka c"} {
		m := must[jetstream.Msg](t)(c.Next(jetstream.FetchMaxWait(10 * time.Second)))
		place := must[*jetstream.MsgMetadata](t)(m.Metadata())
		if got := fmt.Sprintf("%d %s %s %s", place.Sequence.Stream, m.Subject(), m.Data(), m.Headers().Get("Trace")); got != want {
			t.Errorf("message %d is %q, want %q", i+1, got, want)
		}
	}
}

// A restart loses no acknowledgement, deletion or value of a bucket.
func TestStreamStateSurvivesRestart(t *testing.T) {
	long.Skip(t)
	data := t.TempDir()
	ctx, cancel := context.WithTimeout(t.Context(), 60*time.Second)
	defer cancel()
	n, conn, js := startNATS(t, data)
	s := must[jetstream.Stream](t)(js.CreateStream(ctx, jetstream.StreamConfig{Name: "work", Subjects: []string{"work.*"}}))
	for i := range 6 {
		must[*jetstream.PubAck](t)(js.Publish(ctx, fmt.Sprintf("work.%d", i+1), nil, jetstream.WithMsgID(fmt.Sprint(i))))
	}
	if err := s.DeleteMsg(ctx, 2); err != nil {
		t.Fatal(err)
	}
	c := must[jetstream.Consumer](t)(s.CreateConsumer(ctx, jetstream.ConsumerConfig{Durable: "d", AckPolicy: jetstream.AckExplicitPolicy, AckWait: 2 * time.Second}))
	for _, ack := range []bool{true, false, true} { // 1, 3 and 4
		m := must[jetstream.Msg](t)(c.Next(jetstream.FetchMaxWait(10 * time.Second)))
		if ack {
			if err := m.DoubleAck(ctx); err != nil {
				t.Fatal(err)
			}
		}
	}
	bucket := must[jetstream.KeyValue](t)(js.CreateKeyValue(ctx, jetstream.KeyValueConfig{Bucket: "users"}))
	for _, value := range []string{"1", "2"} {
		must[uint64](t)(bucket.PutString(ctx, "anna", value))
	}
	stopNATS(t, n, conn)

	n, conn, js = startNATS(t, data)
	defer n.Close()
	defer conn.Close()
	if ack := must[*jetstream.PubAck](t)(js.Publish(ctx, "work.6", nil, jetstream.WithMsgID("5"))); !ack.Duplicate || ack.Sequence != 6 {
		t.Errorf("a duplicate got %+v", ack)
	}
	s = must[jetstream.Stream](t)(js.Stream(ctx, "work"))
	if state := s.CachedInfo().State; state.Msgs != 5 || state.NumDeleted != 1 {
		t.Errorf("state %+v", state)
	}
	c = must[jetstream.Consumer](t)(s.Consumer(ctx, "d"))
	var got []string
	for range 3 {
		m := must[jetstream.Msg](t)(c.Next(jetstream.FetchMaxWait(10 * time.Second)))
		got = append(got, m.Subject())
		if err := m.DoubleAck(ctx); err != nil {
			t.Fatal(err)
		}
	}
	if fmt.Sprint(got) != "[work.5 work.6 work.3]" {
		t.Errorf("after the restart the consumer got %v", got)
	}
	bucket = must[jetstream.KeyValue](t)(js.KeyValue(ctx, "users"))
	if e := must[jetstream.KeyValueEntry](t)(bucket.Get(ctx, "anna")); string(e.Value()) != "2" || e.Revision() != 2 {
		t.Errorf("anna is %s, revision %d", e.Value(), e.Revision())
	}
}

// A limit counts the messages of the stream, and not what its log still has of replaced ones. The
// log loses what the stream has no more.
func TestLimitsCountMessages(t *testing.T) {
	long.Skip(t)
	ctx, cancel := context.WithTimeout(t.Context(), 60*time.Second)
	defer cancel()
	n, conn, js := startNATS(t, t.TempDir(), "log.segment.bytes=16384", "log.retention.check.interval.ms=100", "log.initial.task.delay.ms=100", "log.cleaner.backoff.ms=100")
	defer n.Close()
	defer conn.Close()
	bucket := must[jetstream.KeyValue](t)(js.CreateKeyValue(ctx, jetstream.KeyValueConfig{Bucket: "b", MaxBytes: 65536}))
	must[uint64](t)(bucket.PutString(ctx, "a", "1"))
	for range 300 {
		must[uint64](t)(bucket.Put(ctx, "b", make([]byte, 1000)))
	}
	s := must[jetstream.Stream](t)(js.CreateStream(ctx, jetstream.StreamConfig{Name: "last", Subjects: []string{"last"}, MaxMsgs: 10}))
	for range 100 {
		must[*jetstream.PubAck](t)(js.Publish(ctx, "last", make([]byte, 1000)))
	}
	client := must[*kgo.Client](t)(kgo.NewClient(kgo.SeedBrokers(n.Kafka())))
	defer client.Close()
	admin := kadm.NewClient(client)
	start := func(topic string) int64 {
		all := must[kadm.ListedOffsets](t)(admin.ListStartOffsets(ctx, topic))
		o, _ := all.Lookup(topic, 0)
		return o.Offset
	}
	for start("last") != 90 && ctx.Err() == nil {
		time.Sleep(50 * time.Millisecond)
	}
	if i := must[*jetstream.StreamInfo](t)(s.Info(ctx)); i.State.Msgs != 10 || i.State.FirstSeq != 91 {
		t.Errorf("the full stream has %+v", i.State)
	}
	if value := must[jetstream.KeyValueEntry](t)(bucket.Get(ctx, "a")).Value(); string(value) != "1" || start("KV_b") != 0 {
		t.Errorf("the bucket has a=%q, and its log starts at %d", value, start("KV_b"))
	}
	size := func() (bytes int64) {
		for _, one := range must[kadm.DescribedAllLogDirs](t)(admin.DescribeAllLogDirs(ctx, kadm.TopicsSet{"KV_b": {0: {}}})) {
			bytes += one.Size()
		}
		return bytes
	}
	for ctx.Err() == nil && size() > 100_000 {
		time.Sleep(100 * time.Millisecond)
	}
	if ctx.Err() != nil {
		t.Errorf("the logs keep what the streams have no more: %d bytes", size())
	}
}

// Access rules name the subjects of requests, so that no other subject may reach a stream.
func TestStreamsHaveOneName(t *testing.T) {
	defer goleak.VerifyNone(t)
	n, conn, js := startNATS(t, t.TempDir())
	defer func() {
		conn.Close()
		if err := n.Close(); err != nil {
			t.Error(err)
		}
	}()
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	s := must[jetstream.Stream](t)(js.CreateStream(ctx, jetstream.StreamConfig{Name: "orders", Subjects: []string{"orders.>"}}))
	must[jetstream.Consumer](t)(s.CreateConsumer(ctx, jetstream.ConsumerConfig{Durable: "c", AckPolicy: jetstream.AckExplicitPolicy}))
	must[*jetstream.PubAck](t)(js.Publish(ctx, "orders.1", []byte("secret")))
	for _, subject := range []string{"STREAM.INFO.orders.x", "STREAM.INFO.orders:0", "STREAM.PURGE.orders.x", "STREAM.PURGE.orders:0", "STREAM.PURGE.orders:x", "STREAM.MSG.GET.orders.x",
		"STREAM.MSG.GET.orders:0", "STREAM.MSG.DELETE.orders.x", "CONSUMER.NAMES.orders.x", "CONSUMER.LIST.orders.x", "CONSUMER.INFO.orders.c.x", "CONSUMER.INFO.orders:0.c", "CONSUMER.DELETE.orders.c.x",
		"CONSUMER.DURABLE.CREATE.orders.c.x", "STREAM.DELETE.orders.x", "STREAM.DELETE.orders:0", "STREAM.DELETE.orders:x"} {
		m := must[*nats.Msg](t)(conn.RequestWithContext(ctx, "$JS.API."+subject, []byte(`{"seq":1}`)))
		if !strings.Contains(string(m.Data), `"error":{`) {
			t.Errorf("%s was answered with %s", subject, m.Data)
		}
	}
	if i := must[*jetstream.StreamInfo](t)(s.Info(ctx)); i.State.Msgs != 1 || i.State.Consumers != 1 {
		t.Errorf("the stream has %d messages and %d consumers left", i.State.Msgs, i.State.Consumers)
	}
}

// With another nats.prefix, existing records have other subjects, at once and after a restart.
func TestExistingRecordsGetOtherSubjects(t *testing.T) {
	defer goleak.VerifyNone(t)
	data := t.TempDir()
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	n, conn, js := startNATS(t, data)
	stop := func() {
		conn.Close()
		if err := n.Close(); err != nil {
			t.Error(err)
		}
	}
	defer func() { stop() }()
	client := must[*kgo.Client](t)(kgo.NewClient(kgo.SeedBrokers(n.Kafka())))
	defer client.Close()
	admin := kadm.NewClient(client)
	before, after := "orders.eu.>", "orders."
	must[kadm.CreateTopicResponse](t)(admin.CreateTopic(ctx, 1, 1, map[string]*string{"nats.subjects": &before}, "t"))
	expect := func(subject string) {
		t.Helper()
		for {
			s, err := js.Stream(ctx, "t")
			if err == nil {
				_, err = s.GetLastMsgForSubject(ctx, subject)
			}
			if err == nil {
				return
			}
			if ctx.Err() != nil {
				t.Fatalf("there is no %s: %v", subject, err)
			}
			time.Sleep(5 * time.Millisecond)
		}
	}
	must[*jetstream.PubAck](t)(js.Publish(ctx, "orders.eu.1", nil))
	expect("orders.eu.1")
	must[kadm.AlterConfigsResponses](t)(admin.AlterTopicConfigs(ctx, []kadm.AlterConfig{{Name: "nats.prefix", Value: &after}}, "t"))
	expect("orders.1")
	stop()
	n, conn, js = startNATS(t, data)
	expect("orders.1")
}

// A damaged batch must not keep the messages of others back.
func TestDamagedMessageDoesNotBlockOthers(t *testing.T) {
	data := t.TempDir()
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	n, conn, js := startNATS(t, data)
	must[jetstream.Stream](t)(js.CreateStream(ctx, jetstream.StreamConfig{Name: "orders", Subjects: []string{"orders.>"}}))
	must[*jetstream.PubAck](t)(js.Publish(ctx, "orders.first", nil))
	for range 100 { // they share batches
		must[jetstream.PubAckFuture](t)(js.PublishAsync("orders.more", make([]byte, 100)))
	}
	<-js.PublishAsyncComplete()
	stopNATS(t, n, conn)
	var file *os.File // the largest log, since the others have only the state of streams
	var size int64
	for _, path := range must[[]string](t)(filepath.Glob(filepath.Join(data, "topics", "*", "*", "*.log"))) {
		if n := must[os.FileInfo](t)(os.Stat(path)).Size(); n > size {
			file = must[*os.File](t)(os.OpenFile(path, os.O_RDWR, 0))
			size = n
		}
	}
	must[int](t)(file.WriteAt([]byte("damage"), size-50))
	if err := file.Close(); err != nil {
		t.Fatal(err)
	}

	n, conn, js = startNATS(t, data)
	defer n.Close()
	defer conn.Close()
	s := must[jetstream.Stream](t)(js.Stream(ctx, "orders"))
	if _, err := s.GetMsg(ctx, 101); !errors.Is(err, jetstream.ErrMsgNotFound) {
		t.Errorf("a damaged message: %v", err)
	}
	if m := must[*jetstream.RawStreamMsg](t)(s.GetMsg(ctx, 1)); m.Subject != "orders.first" {
		t.Errorf("the first message has the subject %q", m.Subject)
	}
}
