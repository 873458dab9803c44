//go:build integration

package undelete

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/persistence/ids"
	"github.com/troupe-broker/troupe/sdk/admin"
	"github.com/troupe-broker/troupe/sdk/embed"
	"github.com/troupe-broker/troupe/tests/wait"
)

func TestU2BothGenerationsReturn(t *testing.T) {
	c := start(t, 1)
	c.run("topic create orders -p 1 -c max.message.bytes=4321")
	c.write("orders", "a", "b", "c")
	c.commit("orders", 2)
	c.run("topic delete orders", "records stay until they are purged", "troupe topic undelete orders")
	c.run("topic create orders -p 1")
	c.wantOffsets()
	if out := c.run("topic describe orders"); strings.Contains(out, "4321") {
		t.Errorf("the new topic has inherited a setting:\n%s", out)
	}
	c.write("orders", "new")
	c.commit("orders", 1)
	c.refused("topic undelete orders", "never replaces")
	c.run("topic delete orders")
	c.restart()

	all := c.deleted()
	if len(all) != 2 || all[0].Records != 3 || all[0].Bytes <= 0 || !strings.Contains(all[0].DeletedBy, "127.0.0.1") {
		t.Fatalf("%+v", all)
	}
	if left := time.Until(all[0].PurgeAt); left < 23*time.Hour || left > 24*time.Hour {
		t.Errorf("it is kept for %v", left)
	}
	c.refused("topic undelete orders", "--id")
	c.refused("topic delete orders --purge", "--id")
	c.run("topic undelete orders --id "+all[0].ID, "3 records")
	c.run("topic undelete orders --as later")
	for range 2 {
		c.wantValues("orders", "a", "b", "c")
		c.wantValues("later", "new")
		c.wantOffsets("later=1", "orders=2")
		c.run("topic describe orders later", "max.message.bytes=4321", "origin.topics=orders")
		c.restart()
	}
}

func TestConsumersOfALaterTopicMustStopFirst(t *testing.T) {
	c := start(t, 1)
	c.run("topic create orders -p 1")
	c.write("orders", "a", "b")
	c.run("topic delete orders")
	undelete := "topic undelete orders --id " + c.deleted()[0].ID
	c.run("topic create orders -p 1")
	c.write("orders", "new")
	consumer := c.NewClient(t, kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders"))
	c.must(consumer.PollFetches(c.ctx()).Err())
	c.run("topic delete orders", "undelete orders --id")
	c.refused(undelete, "billing have positions in a later topic")
	c.run(undelete+" --force --dry-run", "billing are running")
	consumer.Close()
	c.run(undelete)
}

func TestU3ClientsDoNotReachADeletedTopic(t *testing.T) {
	c := start(t, 1)
	c.run("topic create orders -p 1")
	c.write("orders", "a")
	c.run("topic delete orders")
	listed := c.deleted()[0]
	id, _ := ids.ParseTopicID(listed.ID)
	node := c.NewClient(t).Broker(1)

	produce := kmsg.NewPtrProduceRequest()
	produce.Topics = []kmsg.ProduceRequestTopic{{TopicID: id, Partitions: []kmsg.ProduceRequestTopicPartition{{}}}}
	produced, err := produce.RequestWith(c.ctx(), node)
	c.must(err)
	fetch := kmsg.NewPtrFetchRequest()
	fetch.Topics = []kmsg.FetchRequestTopic{
		{TopicID: id, Partitions: []kmsg.FetchRequestTopicPartition{kmsg.NewFetchRequestTopicPartition()}}}
	fetched, err := fetch.RequestWith(c.ctx(), node)
	c.must(err)
	share := &kmsg.ShareFetchRequest{GroupID: new("q"), MemberID: new("AAAAAAAAAAAAAAAAAAAAAQ"), MaxRecords: 1,
		MaxBytes: 1000, BatchSize: 1}
	share.Topics = []kmsg.ShareFetchRequestTopic{{TopicID: id, Partitions: []kmsg.ShareFetchRequestTopicPartition{{}}}}
	shared, err := share.RequestWith(c.ctx(), node)
	c.must(errors.Join(err, kerr.ErrorForCode(shared.ErrorCode)))
	for request, code := range map[string]int16{"Produce": produced.Topics[0].Partitions[0].ErrorCode,
		"Fetch": fetched.Topics[0].Partitions[0].ErrorCode, "ShareFetch": shared.Topics[0].Partitions[0].ErrorCode} {
		if code != kerr.UnknownTopicID.Code {
			t.Errorf("%s: code %d", request, code)
		}
	}
	for _, command := range []string{"topic describe", "config describe topic", "topic delete"} {
		c.refused(command+" orders~"+listed.ID, "")
	}
	for _, command := range []string{"topic list --internal", "partition list", "backup create " + t.TempDir()} {
		if out := c.run(command + " --json"); strings.Contains(out, "orders") {
			t.Errorf("%s shows the topic:\n%s", command, out)
		}
	}
}

func TestU5SurvivesADrainAndAReplacedDisk(t *testing.T) {
	c := start(t, 4, "offsets.topic.replication.factor=3")
	c.run("topic create single -p 1 -r 1")
	c.run("topic create pair -p 1 -r 2")
	a := admin.NewClient(c.NewClient(t))
	moves := []admin.Move{{Topic: "single", Replicas: []int32{4}}, {Topic: "pair", Replicas: []int32{2, 3}}}
	_, err := a.StartMoves(c.ctx(), moves, admin.MoveOptions{})
	c.must(errors.Join(err, a.AwaitMoves(c.ctx(), moves, nil)))
	c.write("single", "a")
	c.write("pair", "b")
	c.run("topic delete pair")
	c.run("topic delete single")

	c.Node(2).Kill()
	c.must(os.RemoveAll(c.Node(2).Data))
	c.Node(2).Start()
	segments := filepath.Join(c.Node(2).Data, "topics", c.deleted()[0].ID, "0", "*.log")
	wait.Until(t, patience, "the empty disk gets the deleted topic", func() bool {
		found, _ := filepath.Glob(segments)
		return len(found) > 0
	})
	_, err = a.Drain(c.ctx(), 4, admin.DrainOptions{})
	c.must(errors.Join(err, a.AwaitDrain(c.ctx(), 4, nil)))
	c.Node(4).Kill()
	wait.NoError(t, patience, func() error { return a.RemoveNode(c.ctx(), 4, admin.RemoveOptions{}) })
	c.run("topic undelete single pair")
	c.wantValues("single", "a")
	c.wantValues("pair", "b")
}

func TestPurgeAndExpiry(t *testing.T) {
	c := start(t, 1)
	for _, name := range []string{"asked", "expires"} {
		c.run("topic create -p 1 " + name)
		c.write(name, "a")
		c.commit(name, 1)
		c.run("topic delete " + name)
	}
	all := c.deleted()
	c.run("topic create asked")
	c.run("topic delete asked asked --purge", all[0].ID+" keeps its records")
	c.run("topic delete asked --purge")
	c.awaitNoFiles(all[0].ID)
	c.refused("topic undelete asked", "no deleted topic")
	c.run("topic delete asked --purge --if-exists")

	c.run("config set broker default deleted.topic.retention.ms=500")
	c.awaitNoFiles(all[1].ID)
	wait.Until(t, patience, "the purge is logged", func() bool {
		return strings.Contains(c.Nodes[0].Log(), all[1].ID+" reason=deleted.topic.retention.ms")
	})
	c.run("topic create asked expires")
	c.wantOffsets()
}

func TestU6OpenTransactionsEnd(t *testing.T) {
	c := start(t, 1)
	c.run("topic create orders -p 1")
	producers := map[string]*kgo.Client{}
	for _, id := range []string{"aborts", "commits", "commits-later"} {
		producers[id] = c.NewClient(t, kgo.TransactionalID(id), kgo.TransactionTimeout(5*time.Minute))
		c.must(producers[id].BeginTransaction())
		c.must(producers[id].ProduceSync(c.ctx(), &kgo.Record{Topic: "orders", Value: []byte(id)}).FirstErr())
	}
	c.run("topic delete orders")
	c.run("topic create orders -p 1")
	c.must(producers["aborts"].EndTransaction(c.ctx(), kgo.TryAbort))
	c.restart()
	c.must(producers["commits"].EndTransaction(c.ctx(), kgo.TryCommit))
	c.run("topic undelete orders --as old")
	c.must(producers["commits-later"].EndTransaction(c.ctx(), kgo.TryCommit))
	a := c.kadm()
	wait.Until(t, patience, "three records and their markers are stable", func() bool {
		stable, _ := a.ListCommittedOffsets(c.ctx(), "old")
		return stable["old"][0].Offset >= 6
	})
	c.wantValues("old", "commits", "commits-later")
	c.wantValues("orders")
}

func TestU7RulesOfANewName(t *testing.T) {
	c := start(t, 1, "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
		"super.users=User:ANONYMOUS", "allow.everyone.if.no.acl.found=true")
	c.run("topic create pay")
	c.run("acl deny eve read topic pay")
	c.run("topic delete pay")
	c.refused("topic undelete pay --as open", "User:eve is denied")
	c.refused("topic undelete pay --as _schemas --skip rules", "_schemas")
	c.run("topic undelete pay --as open --skip rules")
}

func TestU7TakenSubjectsStayWithTheirStream(t *testing.T) {
	c := start(t, 1)
	conn, err := nats.Connect(c.Nodes[0].NATS)
	c.must(err)
	defer conn.Close()
	js, _ := jetstream.New(conn)
	publish := func(subject, stream string) {
		t.Helper()
		if ack, err := js.Publish(c.ctx(), subject, nil); err != nil || ack.Stream != stream {
			t.Fatalf("%s: %+v, %v", subject, ack, err)
		}
	}
	s, err := js.CreateStream(c.ctx(), jetstream.StreamConfig{Name: "OLD", Subjects: []string{"o.eu.>", "o.us.>"}})
	c.must(err)
	_, err = s.CreateConsumer(c.ctx(), jetstream.ConsumerConfig{Durable: "reader"})
	c.must(err)
	publish("o.eu.1", "OLD")
	c.must(js.DeleteStream(c.ctx(), "OLD"))
	_, err = js.CreateStream(c.ctx(), jetstream.StreamConfig{Name: "NEW", Subjects: []string{"o.eu.*"}})
	c.must(err)

	c.run("topic undelete OLD --as BACK", "o.eu.> stays with the topic NEW")
	reader, err := js.Consumer(c.ctx(), "BACK", "reader")
	c.must(err)
	publish("o.eu.2", "NEW")
	publish("o.us.3", "BACK")
	for _, want := range []string{"o.eu.1", "o.us.3"} {
		if m, err := reader.Next(); err != nil || m.Subject() != want {
			t.Fatalf("got %v, %v, want %s", m, err, want)
		}
	}
}

func TestASourceContinuesAfterAnUndelete(t *testing.T) {
	c := start(t, 1)
	conn, err := nats.Connect(c.Nodes[0].NATS)
	c.must(err)
	defer conn.Close()
	js, _ := jetstream.New(conn)
	all, err := js.CreateStream(c.ctx(),
		jetstream.StreamConfig{Name: "ALL", Sources: []*jetstream.StreamSource{{Name: "S"}}})
	c.must(err)
	for i, text := range []string{"old", "new", "back"} {
		if text == "back" {
			c.run("topic undelete S --id " + c.deleted()[0].ID)
		}
		_, err := js.CreateStream(c.ctx(), jetstream.StreamConfig{Name: "S"})
		c.must(err)
		_, err = js.Publish(c.ctx(), "S", []byte(text))
		c.must(err)
		wait.NoError(t, patience, func() error {
			m, err := all.GetMsg(c.ctx(), uint64(i+1))
			if err == nil && string(m.Data) != text {
				t.Fatalf("the copy of %q is %q", text, m.Data)
			}
			return err
		})
		c.must(js.DeleteStream(c.ctx(), "S"))
	}
}

func TestU8RetentionWaitsAndIsPreviewed(t *testing.T) {
	// With the safeguards, backdated records would age from their arrival.
	c := start(t, 1, "safeguards.enable=false", "log.retention.check.interval.ms=100", "log.initial.task.delay.ms=0")
	c.run("topic create orders witness -p 1")
	client := c.NewClient(t)
	for _, topic := range []string{"orders", "witness"} {
		for _, age := range []time.Duration{5 * time.Hour, 4 * time.Hour, 2 * time.Hour} {
			r := &kgo.Record{Topic: topic, Value: []byte("v"), Timestamp: time.Now().Add(-age)}
			c.must(client.ProduceSync(c.ctx(), r).FirstErr())
		}
	}
	c.run("topic delete orders")
	c.run("config set broker default log.retention.ms=3600000")
	a := c.kadm()
	wait.Until(t, patience, "retention empties the other topic", func() bool {
		starts, _ := a.ListStartOffsets(c.ctx(), "witness")
		return starts["witness"][0].Offset == 3
	})
	c.run("topic undelete orders --dry-run", "retention will delete 3 of 3 records")
	c.run("topic undelete orders --dry-run -c retention.ms=10800000", "retention will delete 2 of 3 records")
	c.refused("topic undelete orders -c segment.ms=1000", "can only set")
	c.run("topic undelete orders -c retention.ms=-1")
	c.wantValues("orders", "v", "v", "v")
}

func TestU9FilesStayWithinTheCap(t *testing.T) {
	c := start(t, 1, "deleted.topic.max.partitions=3")
	var first string
	for i := range 6 {
		c.run("topic create churn -p 1")
		c.write("churn", "a")
		c.run("topic delete churn")
		if i == 0 {
			first = c.deleted()[0].ID
		}
	}
	c.awaitNoFiles(first)
	wait.Until(t, patience, "three topics are left", func() bool { return len(c.deleted()) == 3 })
}

func TestAnEmbeddedClusterKeepsNothing(t *testing.T) {
	kept, err := admin.NewClient(embed.Start(t).NewClient()).DeletedTopicRetention(t.Context())
	if kept != 0 || err != nil {
		t.Errorf("%v, %v", kept, err)
	}
}
