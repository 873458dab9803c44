//go:build integration

package mirrorstate

import (
	"bytes"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go/jetstream"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

func (s *site) publish(subject string, values ...string) {
	s.Helper()
	for _, value := range values {
		_, err := s.js.Publish(s.limited(), subject, []byte(value), jetstream.WithMsgID(subject+value), jetstream.WithRetryAttempts(200))
		s.must(err)
	}
}

// stream waits until a stream has a leader.
func (s *site) stream(name string) (stream jetstream.Stream) {
	s.Helper()
	s.eventually("the stream "+name, "<nil>", func() string {
		var err error
		stream, err = s.js.Stream(s.limited(), name)
		return fmt.Sprint(err)
	})
	return stream
}

func (s *site) bucket() jetstream.KeyValue {
	s.Helper()
	s.stream("KV_prices")
	bucket, err := s.js.KeyValue(s.limited(), "prices")
	s.must(err)
	return bucket
}

// messages returns those of a stream, each as its sequence and its data.
func (s *site) messages(name string) string {
	s.Helper()
	stream, all := s.stream(name), []string(nil)
	for state, n := stream.CachedInfo().State, uint64(1); n <= state.LastSeq; n++ {
		if m, err := stream.GetMsg(s.limited(), n); !errors.Is(err, jetstream.ErrMsgNotFound) {
			s.must(err)
			all = append(all, fmt.Sprint(n, string(m.Data)))
		}
	}
	return strings.Join(all, " ")
}

// keys returns those of the bucket, with their values and revisions.
func (s *site) keys() string {
	s.Helper()
	bucket, all := s.bucket(), []string(nil)
	for _, key := range []string{"apple", "fig", "pear", "plum"} {
		if e, err := bucket.Get(s.limited(), key); !errors.Is(err, jetstream.ErrKeyNotFound) {
			s.must(err)
			all = append(all, fmt.Sprintf("%s=%s@%d", key, e.Value(), e.Revision()))
		}
	}
	return strings.Join(all, " ")
}

func (s *site) put(key, value string) {
	s.Helper()
	_, err := s.bucket().PutString(s.limited(), key, value)
	s.must(err)
}

func (s *site) addConsumer(stream, name string) {
	s.Helper()
	_, err := s.stream(stream).CreateConsumer(s.limited(), jetstream.ConsumerConfig{Durable: name, AckWait: time.Hour})
	s.must(err)
}

// consumers returns those of a stream, with the last sequence that each has got and the number of
// its pending acknowledgements.
func (s *site) consumers(stream string) string {
	s.Helper()
	var all []string
	list := s.stream(stream).ListConsumers(s.limited())
	for k := range list.Info() {
		all = append(all, fmt.Sprintf("%s:%d/%d", k.Name, k.Delivered.Stream, k.NumAckPending))
	}
	s.must(list.Err())
	slices.Sort(all)
	return strings.Join(all, " ")
}

// consume takes messages, and acknowledges all but the kept ones. The last must not be kept, since
// its acknowledgement has the deliveries stored.
func (s *site) consume(stream, name string, count int, kept ...string) string {
	s.Helper()
	consumer, err := s.stream(stream).Consumer(s.limited(), name)
	s.must(err)
	var all []string
	for range count {
		m, err := consumer.Next(jetstream.FetchMaxWait(patience))
		s.must(err)
		all = append(all, string(m.Data()))
		if !slices.Contains(kept, string(m.Data())) {
			s.must(m.DoubleAck(s.limited()))
		}
	}
	return strings.Join(all, " ")
}

var picture = bytes.Repeat([]byte("pixel"), 60_000)

// fillStreams creates a stream of each kind. checkStreams has the result.
func (s *site) fillStreams() {
	s.Helper()
	for _, c := range []jetstream.StreamConfig{
		{Name: "ORDERS", Subjects: []string{"orders.>"}, Duplicates: time.Hour, Metadata: map[string]string{"team": "shop"}},
		{Name: "TASKS", Subjects: []string{"tasks"}, Retention: jetstream.WorkQueuePolicy},
		{Name: "ALL", Sources: []*jetstream.StreamSource{{Name: "ORDERS"}}},
		{Name: "TWIN", Mirror: &jetstream.StreamSource{Name: "ORDERS"}},
	} {
		_, err := s.js.CreateStream(s.limited(), c)
		s.must(err)
	}
	s.publish("orders.new", "a", "b", "c", "d", "e")
	s.awaitCopiers("1a 2b 3c 4d 5e", "1a 2b 3c 4d 5e")
	s.must(s.stream("ORDERS").DeleteMsg(s.limited(), 4))
	s.must(s.stream("ALL").Purge(s.limited())) // only its state shows where it continues
	s.addConsumer("ORDERS", "billing")
	s.addConsumer("ORDERS", "audit")
	s.consume("ORDERS", "billing", 3, "b")
	s.publish("tasks", "t", "u", "v")
	s.addConsumer("TASKS", "worker")
	s.consume("TASKS", "worker", 2, "t")

	bucket, err := s.js.CreateKeyValue(s.limited(), jetstream.KeyValueConfig{Bucket: "prices"})
	s.must(err)
	for _, pair := range [][2]string{{"apple", "1"}, {"pear", "2"}, {"apple", "3"}, {"plum", "4"}, {"fig", "5"}} {
		s.put(pair[0], pair[1])
	}
	s.must(bucket.Delete(s.limited(), "pear"))
	s.must(bucket.Purge(s.limited(), "plum"))
	s.must(bucket.PurgeDeletes(s.limited(), jetstream.DeleteMarkersOlderThan(-1)))

	store, err := s.js.CreateObjectStore(s.limited(), jetstream.ObjectStoreConfig{Bucket: "files"})
	s.must(err)
	for _, name := range []string{"kept", "gone"} {
		_, err = store.PutBytes(s.limited(), name, picture)
		s.must(err)
	}
	s.must(store.Delete(s.limited(), "gone"))
}

func (s *site) awaitCopiers(all, twin string) {
	s.Helper()
	s.eventually("ALL", all, func() string { return s.messages("ALL") })
	s.eventually("TWIN", twin, func() string { return s.messages("TWIN") })
}

func (s *site) checkStreams() {
	s.Helper()
	s.expect("ORDERS", s.messages("ORDERS"), "1a 2b 3c 5e")
	s.expect("its metadata", s.stream("ORDERS").CachedInfo().Config.Metadata["team"], "shop")
	s.expect("its consumers", s.consumers("ORDERS"), "audit:0/0 billing:3/1")
	s.expect("TASKS", s.messages("TASKS"), "1t 3v")
	s.expect("its consumers", s.consumers("TASKS"), "worker:2/1")
	s.expect("the bucket", s.keys(), "apple=3@3 fig=5@5")
	s.checkObjects()
}

func (s *site) checkObjects() {
	s.Helper()
	chunks := s.stream("OBJ_files").CachedInfo().State.Msgs
	store, err := s.js.ObjectStore(s.limited(), "files")
	s.must(err)
	kept, err := store.GetBytes(s.limited(), "kept")
	s.must(err)
	if _, err := store.GetBytes(s.limited(), "gone"); !bytes.Equal(kept, picture) || !errors.Is(err, jetstream.ErrObjectNotFound) || chunks != 5 {
		s.Errorf("the object has %d bytes and the store %d messages; the deleted object: %v", len(kept), chunks, err)
	}
}

func TestStreamsArePromotedExactly(t *testing.T) {
	t.Parallel()
	a, b := startSource(t), startSite(t)
	a.fillStreams()
	a.addConsumer("ORDERS", "doomed")
	b.troupe("mirror create m --from %s", a.node.Addr)
	b.awaitCut(a)
	if _, err := b.js.Stream(b.limited(), "ORDERS"); !errors.Is(err, jetstream.ErrStreamNotFound) {
		t.Errorf("a copy is a stream before its promotion: %v", err)
	}
	stored := b.end("__stream_state")
	b.awaitCut(a)
	b.expect("the end of the states after cuts without a change", b.end("__stream_state"), stored)

	// The next conductor has to find out what to delete.
	b.node.Kill()
	a.must(a.stream("ORDERS").DeleteConsumer(a.limited(), "doomed"))
	b.start()
	b.awaitCut(a)
	backups := t.TempDir()
	b.troupe("backup create %s", backups)

	a.consume("ORDERS", "audit", 2)
	a.must(a.stream("ORDERS").DeleteMsg(a.limited(), 1))
	b.troupe("mirror promote m --yes")
	if _, err := a.js.Publish(a.limited(), "orders.new", nil); err == nil ||
		!strings.Contains(err.Error(), "has moved") {
		t.Errorf("a publish at the source gives %v", err)
	}
	b.expect("ORDERS", b.messages("ORDERS"), "2b 3c 5e")
	b.expect("its consumers", b.consumers("ORDERS"), "audit:2/0 billing:3/1")
	b.publish("orders.new", "e", "f") // the first is a duplicate
	b.expect("the next messages", b.consume("ORDERS", "billing", 2), "e f")
	b.awaitCopiers("6f", "1a 2b 3c 4d 5e 6f")
	_, err := b.bucket().Update(b.limited(), "apple", []byte("6"), 3)
	b.must(err)
	b.expect("the bucket", b.keys(), "apple=6@8 fig=5@5")
	b.checkObjects()

	restored := startSite(t)
	restored.troupe("restore %s", backups)
	restored.checkStreams()
}

func TestStreamsFailOverAndBack(t *testing.T) {
	t.Parallel()
	a, b := startSource(t), startSite(t)
	a.fillStreams()
	b.troupe("mirror create m --from %s", a.node.Addr)
	b.awaitCut(a)
	b.troupe("mirror pause m")

	// The failover loses these.
	a.publish("orders.new", "x", "y")
	a.must(a.stream("ORDERS").DeleteMsg(a.limited(), 6))
	a.must(a.stream("ORDERS").DeleteMsg(a.limited(), 3))
	a.consume("ORDERS", "billing", 2)
	a.addConsumer("ORDERS", "lost")
	a.put("apple", "lost")
	// An error shows as another offset.
	a.eventually("the log start of the bucket", "4", func() string {
		starts, _ := kadm.NewClient(a.kafka).ListStartOffsets(a.limited(), "KV_prices")
		return fmt.Sprint(starts["KV_prices"][0].Offset)
	})
	backups := t.TempDir()
	a.troupe("backup create %s", backups)
	a.node.Kill()
	b.troupe("mirror failover m --yes")
	b.checkStreams()

	b.publish("orders.new", "f", "g", "h")
	b.awaitCopiers("6f 7g 8h", "1a 2b 3c 4d 5e 6f 7g 8h")
	b.expect("the next messages", b.consume("ORDERS", "billing", 2), "e f")
	b.must(b.stream("ORDERS").DeleteConsumer(b.limited(), "audit"))
	b.put("pear", "7")
	a.start()
	a.troupe("mirror failback back --from %s --yes", b.node.Addr)
	a.troupe("mirror promote back --yes")
	a.expect("ORDERS", a.messages("ORDERS"), "1a 2b 3c 5e 6f 7g 8h")
	a.expect("its consumers", a.consumers("ORDERS"), "billing:6/1")
	a.expect("the bucket", a.keys(), "apple=3@3 fig=5@5 pear=7@8")
	a.checkObjects()

	// The earlier backup has the tail that was set aside.
	a.troupe("backup create %s", backups)
	restored := startSite(t)
	restored.troupe("restore %s", backups)
	restored.expect("ORDERS from the backup", restored.messages("ORDERS"), "1a 2b 3c 5e 6f 7g 8h")

	a.publish("orders.new", "i")
	a.expect("the next messages", a.consume("ORDERS", "billing", 3), "g h i")
	a.awaitCopiers("6f 7g 8h 9i", "1a 2b 3c 4d 5e 6f 7g 8h 9i")
}

func TestCopiesAreMirroredAgain(t *testing.T) {
	t.Parallel()
	a, b, c := startSource(t), startSite(t), startSite(t)
	a.fillStreams()
	b.troupe("mirror create m --from %s", a.node.Addr)
	b.awaitCut(a)
	c.troupe("mirror create chain --from %s", b.node.Addr)
	c.awaitCut(a)
	b.troupe("mirror promote m --yes")
	c.troupe("mirror promote chain --yes")
	c.checkStreams()
}

// The index saves blocks of 65,536 messages, with those that later ones have replaced.
func TestFailbackReturnsAValueThatTheLostTailHasReplaced(t *testing.T) {
	t.Parallel()
	a, b := startSource(t), startSite(t)
	_, err := a.js.CreateKeyValue(a.limited(), jetstream.KeyValueConfig{Bucket: "prices"})
	a.must(err)
	fillBlock := func(prefix string) {
		records := make([]*kgo.Record, 70_000)
		for i := range records {
			records[i] = &kgo.Record{Topic: "KV_prices", Key: fmt.Append(nil, prefix, i), Value: []byte("1")}
		}
		a.must(a.kafka.ProduceSync(a.limited(), records...).FirstErr())
	}
	a.put("apple", "first") // it holds the log start
	a.put("fig", "kept")
	fillBlock("first")
	b.troupe("mirror create m --from %s", a.node.Addr)
	b.awaitCut(a)
	b.troupe("mirror failover m --yes")
	a.put("fig", "lost")
	fillBlock("second")
	a.eventually("the saved blocks", "2", func() string {
		blocks, err := filepath.Glob(filepath.Join(a.node.Data, "topics/*/0/stream-[0-9]*.index"))
		a.must(err)
		return fmt.Sprint(min(len(blocks), 2))
	})
	a.troupe("mirror failback back --from %s --yes", b.node.Addr)
	a.troupe("mirror promote back --yes")
	a.expect("the bucket", a.keys(), "apple=first@1 fig=kept@2")
}
