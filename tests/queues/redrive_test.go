//go:build integration

package queues

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/tests/broker"
)

func TestRedrive(t *testing.T) {
	startNode(t).runAll(t, []scenario{
		{"kinds of letters", redriveOfKinds},
		{"recreated source", redriveFromARecreatedTopic},
		{"recreated target", redriveOfARecreatedTarget},
	})
}

// redrivePrints runs the command, whose output must have a text.
func (q *queue) redrivePrints(want string, flags ...string) {
	q.Helper()
	args := append([]string{"queue", "redrive", q.group, "-b", q.Node(1).Addr}, flags...)
	if out, err := broker.Command(q.T, args...).CombinedOutput(); !strings.Contains(string(out), want) {
		q.Fatalf("a redrive with %v lacks %q: %v\n%s", flags, want, err, out)
	}
}

// letterFor returns a dead letter as the broker writes it.
func (q *queue) letterFor(offset int, reason string, headers ...string) *kgo.Record {
	r := job(strconv.Itoa(offset), append(headers, protocol.DeadTopicHeader+"="+q.topic,
		protocol.DeadGroupHeader+"="+q.group, protocol.DeadPartitionHeader+"=0",
		protocol.DeadOffsetHeader+"="+strconv.Itoa(offset), protocol.DeadMessageHeader+"="+reason)...)
	r.Topic = q.deadLetterTopic()
	return r
}

func redriveOfKinds(q *queue) {
	q.keepDeadLetters()
	q.startIfNew()
	const failure = protocol.DeadErrorHeader + "=card declined"
	q.produce(q.letterFor(0, protocol.DeadCancelled, failure), q.letterFor(1, protocol.DeadPurged),
		q.letterFor(2, protocol.DeadUnreadableTime, "troupe-deliver-at=soon"), q.letterFor(3, rejected, failure),
		q.letterFor(4, rejected))
	q.redrivePrints("Error: card declined\n1 returned", "--reason", "declined")
	q.redrivePrints("would die again")
	q.produce(q.letterFor(5, rejected))
	q.redrivePrints("1 returned")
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
}

func redriveFromARecreatedTopic(q *queue) {
	q.createTopic(q.deadLetterTopic(), 1, takesLetters)
	q.nameDeadLetterTopic()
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
	place, err := q.admin.FetchOffsets(kadm.RequireStable(q.limited()), q.group+protocol.RedriveSuffix)
	q.must(err)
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
