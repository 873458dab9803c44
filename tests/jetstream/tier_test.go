//go:build integration

package jetstream

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/wait"
)

func TestConsumersReadBothTiers(t *testing.T) {
	c := startTiered(t, 1)
	c.runScript(t, `create S "subjects":["s.>"],"allow_direct":true`)
	c.fill("s", 1, 100)
	time.Sleep(2 * time.Millisecond) // messages have times in milliseconds
	middle := time.Now()
	time.Sleep(2 * time.Millisecond)
	c.fill("s", 101, 200)
	before := c.open("S").CachedInfo().State
	c.upload("S")
	c.keepOnDisk("S")
	for last := uint64(210); last <= 220; last += 10 {
		s := c.open("S")
		if state := s.CachedInfo().State; state.Msgs != last-10 || state.FirstSeq != 1 || !state.FirstTime.Equal(before.FirstTime) ||
			state.Bytes/state.Msgs != before.Bytes/before.Msgs || state.NumSubjects != 5 {
			t.Errorf("the state is %+v, and was %+v", state, before)
		}
		c.fill("s", last-9, last)
		c.expect(c.newConsumer("S", jetstream.ConsumerConfig{}), every(1, last, 1)...)
		c.expect(c.newConsumer("S", jetstream.ConsumerConfig{FilterSubject: "s.2"}), every(2, last, 5)...)
		c.expect(c.newConsumer("S", jetstream.ConsumerConfig{DeliverPolicy: jetstream.DeliverByStartTimePolicy, OptStartTime: &middle}),
			every(101, last, 1)...)
		c.expect(must(s.OrderedConsumer(t.Context(), jetstream.OrderedConsumerConfig{}))(t), every(1, last, 1)...)
		pushed := must(must(c.conn.JetStream())(t).SubscribeSync("s.>", nats.OrderedConsumer()))(t)
		for sequence := uint64(1); sequence <= last; sequence++ {
			if m := must(pushed.NextMsg(time.Minute))(t); string(m.Data) != payload(sequence) {
				t.Fatalf("%q was pushed, want %d", m.Data, sequence)
			}
		}
		if m := must(s.GetMsg(t.Context(), 77))(t); string(m.Data) != payload(77) || m.Subject != "s.2" {
			t.Errorf("a direct get returns %+v", m)
		}
		c.restart()
	}
	c.open("S")
	c.runScript(t, `create M "mirror":{"name":"S"}`)
	c.expect(c.newConsumer("M", jetstream.ConsumerConfig{}), every(1, 220, 1)...)
	backup := c.backUp(t.Context(), t, "S")
	c.runScript(t, "api STREAM.DELETE.S")
	refuseError(t, c.restore(t.Context(), t, "S", backup))
	c.expect(c.newConsumer("S", jetstream.ConsumerConfig{}), every(1, 220, 1)...)
}

// keepOnDisk has later records of a topic stay on the disk.
func (c *tiered) keepOnDisk(topic string) {
	c.t.Helper()
	if err := c.alter(topic, "local.retention.ms", "-1"); err != nil {
		c.t.Fatal(err)
	}
}

// Each stream gets the messages from 1 to 10, which leave the disk. Then it is changed, and shows
// the same before and after a restart.
func TestRemovalsCoverBothTiers(t *testing.T) {
	c := startTiered(t, 1)
	const acking = `consumer S "ack_policy":"explicit","filter_subject":"S.1"`
	const pull = `pull S {"batch":5,"no_wait":true} => 1 6 status 404`
	cases := map[string]struct{ config, before, change, left string }{
		"purge":    {change: `api STREAM.PURGE.S {"seq":8}`, left: "8 9 10"},
		"filtered": {change: `api STREAM.PURGE.S {"filter":"S.2"}`, left: "1 3 4 5 6 8 9 10"},
		"all":      {change: "api STREAM.PURGE.S {}\npublish S.1 1 => 11", left: "11"},
		"delete":   {change: `api STREAM.MSG.DELETE.S {"seq":4}`, left: "1 2 3 5 6 7 8 9 10"},
		"count":    {config: `,"max_msgs":10`, change: "publish S.1 1 & S.2 1 => 11 & 12", left: "3 4 5 6 7 8 9 10 11 12"},
		"bytes":    {change: `update S "subjects":["S.>"],"max_bytes":1700`, left: "8 9 10"},
		"subject":  {config: `,"max_msgs_per_subject":2`, change: "publish S.1 1 => 11", left: "2 3 4 5 6 7 8 9 10 11"},
		"age":      {change: `update S "subjects":["S.>"],"max_age":100000000`},
		"rollup":   {config: `,"allow_rollup_hdrs":true`, change: "publish S.1 1 Nats-Rollup=all => 11", left: "11"},
		"queue":    {config: `,"retention":"workqueue"`, before: acking, change: pull, left: "2 3 4 5 7 8 9 10"},
		"interest": {config: `,"retention":"interest"`, before: strings.Replace(acking, `"S.1"`, `"S.>"`, 1),
			change: `pull S {"batch":4,"no_wait":true,"max_bytes":2000} => 1 2 3 status 409`, left: "4 5 6 7 8 9 10"},
	}
	named := func(name, script string) string {
		return strings.NewReplacer(" S ", " "+name+" ", ".S ", "."+name+" ", " S.", " "+name+".", `"S.`, `"`+name+".").Replace(script)
	}
	var names []string
	for name, one := range cases {
		c.runScript(t, named(name, `create S "subjects":["S.>"]`+one.config+"\n"+one.before))
		c.fill(name, 1, 10)
		names = append(names, name)
	}
	c.upload(names...)
	for name, one := range cases {
		c.runScript(t, named(name, one.change))
	}
	check := func() {
		for name, one := range cases {
			var want []string
			for _, text := range strings.Fields(one.left) {
				want = append(want, fmt.Sprintf("%s:%s.%d", text, name, (text[len(text)-1]-'0')%5))
			}
			c.open(name)
			c.runScript(t, "messages "+name+" => "+strings.Join(want, " "))
			if state := c.open(name).CachedInfo().State; int(state.Msgs) != len(want) {
				t.Errorf("%s: %+v", name, state)
			}
		}
	}
	check()
	wait.NoError(c.t, time.Minute, func() error { // Kafka's clients lose the purged records, too
		if starts, err := c.admin.ListStartOffsets(t.Context(), "purge"); starts["purge"][0].Offset != 7 {
			return fmt.Errorf("the log starts at %v: %v", starts, err)
		}
		return nil
	})
	c.restart()
	check()
}

func TestTieredBuckets(t *testing.T) {
	c := startTiered(t, 1)
	object := bytes.Repeat([]byte("0123456789abcdefg"), 100_000)
	must(must(c.js.CreateObjectStore(t.Context(), jetstream.ObjectStoreConfig{Bucket: "o"}))(t).PutBytes(t.Context(), "large", object))(t)
	history := must(c.js.CreateKeyValue(t.Context(), jetstream.KeyValueConfig{Bucket: "h", History: 2}))(t)
	for sequence := uint64(1); sequence <= 6; sequence++ {
		must(history.PutString(t.Context(), fmt.Sprint(sequence%2), payload(sequence)))(t)
	}
	c.upload("OBJ_o", "KV_h")
	c.restart()
	c.open("OBJ_o")
	if got := must(must(c.js.ObjectStore(t.Context(), "o"))(t).GetBytes(t.Context(), "large"))(t); !bytes.Equal(got, object) {
		t.Errorf("the object has changed, and has %d bytes", len(got))
	}
	c.expect(c.newConsumer("KV_h", jetstream.ConsumerConfig{DeliverPolicy: jetstream.DeliverLastPerSubjectPolicy, FilterSubject: "$KV.h.>"}), 5, 6)
	if e := must(must(c.js.KeyValue(t.Context(), "h"))(t).Get(t.Context(), "1"))(t); string(e.Value()) != payload(5) {
		t.Errorf("the value is %q", e.Value())
	}

	must(c.js.CreateKeyValue(t.Context(), jetstream.KeyValueConfig{Bucket: "plain"}))(t)
	c.runScript(t, `create C "subjects":["c"],"allow_msg_counter":true`)
	_, lessHistory := c.js.UpdateKeyValue(t.Context(), jetstream.KeyValueConfig{Bucket: "h", History: 1})
	for why, err := range map[string]error{"allow_msg_counter": c.alter("C", "remote.storage.enable", "true"),
		"without a history": c.alter("KV_plain", "remote.storage.enable", "true"), "max_msgs_per_subject 1": lessHistory} {
		if err == nil || !strings.Contains(err.Error(), why) {
			t.Errorf("%v, want a refusal for %s", err, why)
		}
	}
}

// A stream starts and takes messages without the store. Readers of uploaded messages wait or get an
// error, and lose nothing.
func TestStreamsOutlastTheStore(t *testing.T) {
	c := startTiered(t, 1)
	c.runScript(t, `create S "subjects":["s.>"],"allow_direct":true
		create Q "subjects":["q.>"],"retention":"workqueue"`)
	c.fill("s", 1, 100)
	c.fill("q", 1, 20)
	// The queue's last records are no messages any more, and its first one is not acknowledged.
	for _, m := range c.expect(c.newConsumer("Q", jetstream.ConsumerConfig{Durable: "k"}), every(1, 20, 1)...)[1:] {
		if err := m.DoubleAck(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	c.upload("S", "Q")
	c.open("Q")
	c.down.Store(true)
	c.restart()

	cold, tail := c.newConsumer("S", jetstream.ConsumerConfig{}), c.newConsumer("S", startingAt(101))
	s, failed := c.open("S"), make(chan error, 2)
	plain := c.open("Q")
	for _, from := range []jetstream.Stream{s, plain} {
		go func() {
			_, err := from.GetMsg(t.Context(), 1)
			failed <- err
		}()
	}
	c.expectNothing(cold)
	c.fill("s", 101, 110)
	c.expect(tail, every(101, 110, 1)...)
	c.fill("q", 21, 21)
	worker := must(plain.Consumer(t.Context(), "k"))(t)
	c.expect(worker, 21)
	if err := c.conn.Publish("$JS.ACK.Q.k.1.1.1.0.0", []byte("-NAK")); err != nil {
		t.Fatal(err)
	}
	c.expectNothing(worker)
	for range 2 {
		if err := <-failed; err == nil || errors.Is(err, jetstream.ErrMsgNotFound) {
			t.Errorf("a get returns %v", err)
		}
	}
	if info := must(cold.Info(t.Context()))(t); info.Delivered.Consumer != 0 || info.NumPending != 110 {
		t.Errorf("%+v", info)
	}
	c.down.Store(false)
	c.expect(cold, every(1, 110, 1)...)
	if times := must(c.expect(worker, 1)[0].Metadata())(t).NumDelivered; times != 2 {
		t.Errorf("this is delivery %d", times)
	}
}

func TestDuplicatesAreFoundInTheStore(t *testing.T) {
	c := startTiered(t, 1)
	c.runScript(t, `create S "subjects":["s.>"]
		create Short "subjects":["short"],"duplicate_window":1000000000
		publish s.a 1 Nats-Msg-Id=a & s.b 1 Nats-Msg-Id=b => 1 & 2
		publish short 1 Nats-Msg-Id=a => 1`)
	c.upload("S", "Short")
	c.open("Short")
	c.down.Store(true)
	c.restart()
	c.open("Short") // after its window
	if a, err := c.js.Publish(t.Context(), "s.a", nil, jetstream.WithMsgID("a"), jetstream.WithRetryAttempts(0)); err == nil {
		t.Errorf("%+v without the ids of the window", a)
	}
	c.down.Store(false)
	c.open("S")
	c.runScript(t, "publish s.a 1 Nats-Msg-Id=a & s.c 1 Nats-Expected-Last-Msg-Id=b => 1 & 3")
}

func TestConsumersWaitAtADamagedObject(t *testing.T) {
	c := startTiered(t, 1)
	c.runScript(t, `create S "subjects":["s.>"]`)
	for last := uint64(10); last <= 30; last += 10 {
		c.fill("s", last-9, last)
		c.upload("S")
	}
	objects := c.store.Objects("topics/")
	marker := []byte(payload(11))
	name := objects[slices.IndexFunc(objects, func(o logview.Object) bool {
		data, _ := c.store.Bytes(o.Name)
		return bytes.Contains(data, marker)
	})].Name
	c.store.Damage(name, func(data []byte) []byte { return bytes.Replace(data, marker, []byte(payload(12)), 1) })
	c.restart()
	k := c.newConsumer("S", jetstream.ConsumerConfig{})
	c.expect(k, every(1, 10, 1)...)
	c.expectNothing(k)
	c.expect(c.newConsumer("S", startingAt(21)), every(21, 30, 1)...)
	c.fill("s", 31, 31)
	c.runScript(t, `api STREAM.PURGE.S {"seq":21}`)
	c.expect(k, every(21, 31, 1)...)
}

// A topic that is in the store already becomes a stream, without its aborted records. Its retention
// then removes messages.
func TestTieredTopicBecomesAStream(t *testing.T) {
	c := startTiered(t, 1)
	c.createTopic(t, 1)
	k := must(kgo.NewClient(kgo.SeedBrokers(c.addresses...), kgo.DefaultProduceTopic("T"), kgo.TransactionalID("t")))(t)
	defer k.Close()
	for i, end := range []kgo.TransactionEndTry{kgo.TryCommit, kgo.TryAbort, kgo.TryCommit} {
		if err := k.BeginTransaction(); err != nil {
			t.Fatal(err)
		}
		produce(t, k, kgo.KeyStringRecord("k", payload(uint64(2*i+1))))
		if err := k.EndTransaction(t.Context(), end); err != nil {
			t.Fatal(err)
		}
	}
	wait.NoError(c.t, time.Minute, func() error {
		if ends, err := c.admin.ListEndOffsets(t.Context(), "T"); ends["T"][0].Offset != 6 {
			return fmt.Errorf("the log ends at %v: %v", ends, err)
		}
		return nil
	})
	c.upload("T")
	c.set(t, "nats.subjects", "t.>")
	c.expect(c.newConsumer("T", jetstream.ConsumerConfig{}), 1, 5)
	c.down.Store(true)
	c.restart()
	if state := c.open("T").CachedInfo().State; state.Msgs != 2 || state.LastSeq != 6 {
		t.Errorf("%+v", state)
	}
	c.down.Store(false)
	c.set(t, "retention.ms", "1")
	wait.NoError(c.t, time.Minute, func() error {
		if state := c.open("T").CachedInfo().State; state.Msgs > 0 {
			return fmt.Errorf("%+v", state)
		}
		return nil
	})
}

// A stream's only replica moves to a node that gets no uploaded record, and cannot read the store.
// Then that node leads three replicas, and stops.
func TestTieredStreamsMoveWithoutADownload(t *testing.T) {
	c := startTiered(t, 3)
	c.runScript(t, `create S "subjects":["s.>"]`)
	first := c.leader("S", 1, 2, 3)
	c.fill("s", 1, 100)
	c.runScript(t, `api STREAM.MSG.DELETE.S {"seq":21}`)
	for _, m := range c.expect(c.newConsumer("S", jetstream.ConsumerConfig{Durable: "k"}), every(1, 10, 1)...) {
		if err := m.DoubleAck(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	c.upload("S")
	c.down.Store(true)
	c.fill("s", 101, 105)
	second := first%3 + 1
	c.move("S", second)
	c.leader("S", second)
	c.fill("s", 106, 110)
	c.down.Store(false)
	c.move("S", second, first, second%3+1)
	c.stop(int(second))
	c.leader("S", first, second%3+1)
	c.fill("s", 111, 115)
	if reads := c.reads.Load(); reads > 10 { // an upload reads the last manifest
		t.Errorf("the store has had %d reads", reads)
	}
	c.expect(must(c.open("S").Consumer(t.Context(), "k"))(t), slices.Concat(every(11, 20, 1), every(22, 115, 1))...)
}

// move gives a topic other replicas, and waits until they are in sync.
func (c *tiered) move(topic string, replicas ...int32) {
	c.t.Helper()
	var moves kadm.AlterPartitionAssignmentsReq
	moves.Assign(topic, 0, replicas)
	if err := must(c.admin.AlterPartitionAssignments(c.t.Context(), moves))(c.t).Error(); err != nil {
		c.t.Fatal(err)
	}
	wait.NoError(c.t, time.Minute, func() error {
		_, inSync, err := broker.Topic(c.t.Context(), c.kafka, topic)
		if err != nil || !slices.Equal(slices.Sorted(slices.Values(inSync[0])), slices.Sorted(slices.Values(replicas))) {
			return fmt.Errorf("%v are in sync: %v", inSync, err)
		}
		return nil
	})
}
