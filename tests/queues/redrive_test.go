//go:build integration

package queues

import (
	"bytes"
	"crypto/rand"
	"encoding/hex"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/wait"
)

func TestRedrive(t *testing.T) {
	startNode(t).runAll(t, []scenario{
		{"kinds of letters", redriveOfKinds},
		{"other queues", redriveBesideAnotherQueue},
		{"compacted topic", redriveIntoACompactedTopic},
		{"copied header", copiedRedriveHeader},
		{"recreated source", redriveFromARecreatedTopic},
		{"recreated target", redriveOfARecreatedTarget},
		{"refused letters", redriveOfRefusedLetters},
		{"job at the limit", func(q *queue) { redriveOfALargeJob(q, noise(1_048_516)) }},
		{"compressed job", func(q *queue) { redriveOfALargeJob(q, hex.AppendEncode(nil, noise(700_000))) }},
		{"raised limit", func(q *queue) {
			q.must(q.alter(kmsg.ConfigResourceTypeTopic, q.topic, "max.message.bytes=5000000"))
			redriveOfALargeJob(q, noise(3<<20))
		}},
	})
}

// redrivePrints runs the command, whose output must have a text.
func (q *queue) redrivePrints(want string, flags ...string) string {
	q.Helper()
	args := append([]string{"queue", "redrive", q.group, "-b", q.Node(1).Addr}, flags...)
	out, err := broker.Command(q.T, args...).CombinedOutput()
	if !strings.Contains(string(out), want) {
		q.Fatalf("a redrive with %v lacks %q: %v\n%s", flags, want, err, out)
	}
	return string(out)
}

// letterFor returns a dead letter as the broker writes it.
func (q *queue) letterFor(offset int, reason string, headers ...string) *kgo.Record {
	r := job(strconv.Itoa(offset), append(headers, protocol.DeadTopicHeader+"="+q.topic,
		protocol.DeadGroupHeader+"="+q.group, protocol.DeadPartitionHeader+"=0",
		protocol.DeadOffsetHeader+"="+strconv.Itoa(offset), protocol.DeadMessageHeader+"="+reason)...)
	r.Topic = q.deadLetterTopic()
	return r
}

func redriveBesideAnotherQueue(q *queue) {
	q.keepDeadLetters()
	other := q.otherGroup("share.auto.offset.reset=earliest")
	q.produce(job("a"))
	m, bystander := q.newMember(), other.newMember()
	m.gets("0")
	m.acknowledge(one(0, reject))
	bystander.gets("0")
	bystander.acknowledge(one(0, accept))
	q.deadLetters(1)
	out := q.redrivePrints("1 returned")
	m.gets("1")
	bystander.getsNothing()
	other.awaitProgress(3, 0) // after the transaction's marker
	other.awaitTotals(protocol.QueueTotals{})
	if !strings.Contains(out, "other queues skip them") {
		q.Errorf("the output is %s", out)
	}
}

// produceAddressed writes a job with the header of a redrive, in a transaction that stays open.
func (q *queue) produceAddressed(address string) {
	q.set(readsUncommitted)
	producer := q.newProducer(kgo.TransactionalID(q.group))
	q.must(producer.BeginTransaction())
	q.produceWith(producer, job("a", protocol.RedrivenForHeader+"="+address))
}

func redriveIntoACompactedTopic(q *queue) {
	q.setTopic("cleanup.policy=compact")
	q.keepDeadLetters()
	q.produceAddressed(q.topic + "/other")
	q.newMember().gets("0")
	q.produce(q.letterFor(0, rejected))
	q.redrivePrints("1 returned; other groups")
}

func copiedRedriveHeader(q *queue) {
	m := q.newMember()
	q.produce(job("a", protocol.RedrivenForHeader+"="+q.topic+"/other"))
	m.gets("0")
	q.produceAddressed("elsewhere/other")
	m.gets("1")
}

func redriveOfKinds(q *queue) {
	q.keepDeadLetters()
	q.startIfNew()
	const failure = protocol.DeadErrorHeader + "=card declined"
	q.produce(q.letterFor(0, protocol.DeadCancelled, failure), q.letterFor(1, protocol.DeadPurged),
		q.letterFor(2, protocol.DeadUnreadableTime, "troupe-deliver-at=soon"), q.letterFor(3, rejected, failure),
		q.letterFor(4, rejected))
	q.redrivePrints("Error: card declined\n1 returned", "--reason", "Declined")
	q.redrivePrints("would die again")
	q.produce(q.letterFor(5, rejected))
	q.redrivePrints("1 returned")
	if out := q.redrivePrints("2 cancelled or purged jobs left out; use --reason"); strings.Contains(out, "no dead") {
		q.Errorf("the output is %s", out)
	}
	q.redrivePrints("1 returned", "--reason", "purged")
	q.redrivePrints("1 returned", "--ignore-bad-times")
	q.redrivePrints("1 returned", "--reason", "Offset")
	q.redrivePrints("no dead letters", "--reason", "ed", "--ignore-bad-times")
	keys, ctx, reader := "", q.limited(), q.NewClient(q.T, broker.FromStart(q.topic, 1))
	for len(keys) < 6 && ctx.Err() == nil {
		for _, r := range reader.PollFetches(ctx).Records() {
			keys += string(r.Key) + header(r, protocol.DeliverAtHeader)
		}
	}
	if keys != "345120" {
		q.Errorf("the jobs %s have returned", keys)
	}
	q.produce(q.letterFor(6, protocol.DeadDistantTime))
	q.redrivePrints("1 job will die again", "--dry-run")
}

func redriveFromARecreatedTopic(q *queue) {
	q.createTopic(q.deadLetterTopic(), 1, takesLetters)
	q.nameDeadLetterTopic()
	q.set(copiesNothing)
	rejectOne := func(letters int) {
		q.produceWith(q.newProducer(), aged(time.Hour, job("")))
		m := q.newMember()
		m.gets("0")
		m.acknowledge(one(0, reject))
		q.deadLetters(letters)
	}
	rejectOne(1)
	q.removeTopic(q.topic)
	q.id = q.createTopic(q.topic, 1)
	rejectOne(2)
	q.redrivePrints("its topic was created again", "--dry-run")
	q.redrivePrints("1 returned")
}

// redriveOfARecreatedTarget commits the old place again, as if its deletion had been missed.
func redriveOfARecreatedTarget(q *queue) {
	q.keepDeadLetters()
	q.startIfNew()
	old := aged(time.Hour, q.letterFor(0, rejected))
	restored := *old
	q.produce(old)
	q.redrivePrints("1 returned")
	var place kadm.OffsetResponses
	// As in Kafka, a list of all offsets lacks a first commit until its marker is applied.
	wait.Until(q, patience, "the place is listed", func() bool {
		var err error
		place, err = q.admin.FetchOffsets(kadm.RequireStable(q.limited()), q.group+protocol.RedriveSuffix)
		q.must(err)
		return len(place) > 0
	})
	recreateWith := func(letter *kgo.Record) {
		q.removeTopic(q.deadLetterTopic())
		q.createTopic(q.deadLetterTopic(), 1, takesLetters)
		client := q.newProducer()
		q.produceWith(client, letter)
		q.must(kadm.NewClient(client).CommitAllOffsets(q.limited(), q.group+protocol.RedriveSuffix, place.Offsets()))
	}
	recreateWith(&restored)
	q.redrivePrints("no dead letters")
	recreateWith(q.letterFor(1, rejected))
	q.redrivePrints("1 returned")
}

func noise(size int) []byte {
	b := make([]byte, size)
	rand.Read(b)
	return b
}

// firstJobs waits for at least n records of the queue's topic, aborted ones included.
func (q *queue) firstJobs(n int) (all []*kgo.Record) {
	ctx, reader := q.limited(), q.NewClient(q.T, broker.FromStart(q.topic, 1))
	for len(all) < n {
		q.must(ctx.Err())
		all = append(all, reader.PollFetches(ctx).Records()...)
	}
	return all
}

func redriveOfALargeJob(q *queue, value []byte) {
	q.keepDeadLetters()
	producer := q.NewClient(q.T, kgo.ProducerBatchMaxBytes(8<<20), kgo.ProducerBatchCompression(kgo.GzipCompression()))
	q.produceWith(producer, &kgo.Record{Topic: q.topic, Value: value})
	m := q.newMember()
	m.gets("0")
	m.acknowledge(one(0, reject))
	if letter := q.deadLetters(1)[0]; !bytes.Equal(letter.Value, value) {
		q.Fatalf("the letter has %d bytes", len(letter.Value))
	}
	q.redrivePrints("1 returned")
	if again := q.firstJobs(2)[1]; !bytes.Equal(again.Value, value) {
		q.Errorf("the job has returned with %d bytes", len(again.Value))
	}
	if producer.ProduceSync(q.limited(), &kgo.Record{Topic: q.deadLetterTopic(), Value: noise(2 << 20)})[0].Err == nil {
		q.Error("a client may exceed the limit of the dead-letter topic")
	}
}

func redriveOfRefusedLetters(q *queue) {
	limit := func(to string) { q.must(q.alter(kmsg.ConfigResourceTypeTopic, q.topic, "max.message.bytes="+to)) }
	limit("2000")
	q.keepDeadLetters()
	q.startIfNew()
	for i, size := range []int{9000, 1, 3000, 9000, 1} {
		letter := q.letterFor(i, rejected)
		letter.Value = noise(size)
		q.produce(letter)
	}
	out := q.redrivePrints("2 returned") + q.redrivePrints("3 letters cannot be returned")
	for text, want := range map[string]bool{"max.message.bytes": true, "max.request.size": false, "ERROR": false,
		"no dead letters": false} {
		if strings.Contains(out, text) != want {
			q.Errorf("the output is wrong about %q:\n%s", text, out)
		}
	}
	limit("5000")
	q.redrivePrints("no dead letters", "--reason", "expired")
	q.redrivePrints("1 returned", "--reason", "rejected")
	limit("50000")
	q.redrivePrints("2 returned")
	q.redrivePrints("no dead letters")
	keys := ""
	for _, r := range q.firstJobs(5) {
		keys += string(r.Key)
	}
	if keys != "14203" {
		q.Errorf("the jobs %s have returned", keys)
	}
}

// withoutAddress returns a record's headers, except for the one that a redrive adds.
func withoutAddress(r *kgo.Record) []kgo.RecordHeader {
	return slices.DeleteFunc(r.Headers, func(h kgo.RecordHeader) bool { return h.Key == protocol.RedrivenForHeader })
}
