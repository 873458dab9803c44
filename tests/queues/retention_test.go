//go:build integration

package queues

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/sdk/admin"
	"github.com/troupe-broker/troupe/tests/wait"
)

const holdsRetention = protocol.QueueHoldsRetention + "=true"

func TestRetentionOfJobs(t *testing.T) {
	tiered := func(run func(*queue)) func(*queue) {
		return func(q *queue) {
			q.setTopic("remote.storage.enable=true", "local.retention.ms=1", "local.retention.bytes=0")
			run(q)
		}
	}
	s := startNode(t, "remote.storage.url=file://"+t.TempDir(), "remote.storage.upload.interval.ms=200")
	s.runAll(t, []scenario{
		{"a delayed job", delayedJobOutlivesRetention},
		{"a delayed job in the tier", tiered(delayedJobOutlivesRetention)},
		{"a hold", holdOnRetention},
		{"a hold in the tier", tiered(holdOnRetention)},
		{"a job in flight", jobInFlightOutlivesRetention},
		{"a missing target", retentionWaitsForTheTarget},
		{"a deleted group", deletedGroupHoldsNothing},
		{"a recreated topic", retentionOfARecreatedTopic},
		{"an added partition", retentionOfAnAddedPartition},
		{"compaction", compactionWaitsForJobs},
	})
}

// resetToStart gives the group its state without a member.
func (q *queue) resetToStart() {
	q.Helper()
	topic := kmsg.AlterShareGroupOffsetsRequestTopic{Topic: q.topic,
		Partitions: []kmsg.AlterShareGroupOffsetsRequestTopicPartition{{}}}
	request := kmsg.AlterShareGroupOffsetsRequest{GroupID: q.group}
	request.Topics = append(request.Topics, topic)
	wait.For(q, patience, "the group is reset", func() error {
		r, err := request.RequestWith(q.limited(), q.client)
		if err == nil {
			err = kerr.ErrorForCode(r.ErrorCode)
		}
		if err != nil {
			return err
		}
		return kerr.ErrorForCode(r.Topics[0].Partitions[0].ErrorCode)
	})
}

func (q *queue) awaitLogStart(want int64) {
	q.Helper()
	wait.For(q, patience, fmt.Sprint("the log starts at ", want), func() error {
		starts, err := q.admin.ListStartOffsets(q.limited(), q.topic)
		if got := starts[q.topic][0]; err != nil || got.Err != nil || got.Offset != want {
			return fmt.Errorf("the start is %+v, %v", got, err)
		}
		return nil
	})
}

func (q *queue) awaitHeldBytes() {
	q.Helper()
	q.awaitState("retention is held back", func(s protocol.QueueState) bool { return s.HeldBytes > 0 })
}

// checkEvicted waits for the letters of n jobs from an offset on, which were never delivered.
func (q *queue) checkEvicted(first, n int) {
	q.Helper()
	for i, letter := range q.deadLetters(n) {
		q.checkLetter(letter, first+i, 0, protocol.DeadRetention)
		if string(letter.Value) != padding {
			q.Fatalf("letter %d has the value %q", i, letter.Value)
		}
	}
	q.awaitTotals(protocol.QueueTotals{Evicted: int64(n)})
}

func (q *queue) checkPreview(setting, want string) {
	q.Helper()
	change := admin.SettingsChange{Topic: q.topic, Values: map[string]*string{setting: new("1")}}
	wait.For(q, patience, "the preview has: "+want, func() error {
		p, err := admin.NewClient(q.client).PreviewRetention(q.limited(), change)
		if err != nil || len(p.Topics) != 1 || !strings.Contains(p.Topics[0].String(), want) {
			return fmt.Errorf("it is %+v, %v", p, err)
		}
		return nil
	})
}

func delayedJobOutlivesRetention(q *queue) {
	q.keepDeadLetters()
	q.set("share.delay.max.ms=7200000")
	q.resetToStart()
	q.produce(job("", "troupe-delay-ms=3600000"))
	q.checkPreview("retention.ms", "become dead letters: "+q.group)
	q.setTopic("retention.ms=1")
	q.checkEvicted(0, 1)
	q.awaitLogStart(1)
}

func holdOnRetention(q *queue) {
	q.keepDeadLetters()
	q.set(holdsRetention)
	q.resetToStart()
	q.produce(jobs(3)...)
	q.checkPreview("retention.ms", "waits for the unfinished jobs of these queues: "+q.group)
	q.setTopic("retention.ms=1")
	q.awaitHeldBytes()
	m := q.newMember()
	m.gets("0-2")
	m.acknowledge(span(0, 2, accept))
	q.awaitLogStart(3)
	q.awaitState("nothing is held back", func(s protocol.QueueState) bool { return s.HeldBytes == 0 })

	q.produce(jobs(2)...)
	q.awaitHeldBytes()
	q.setTopic("retention.bytes=0")
	q.checkEvicted(3, 2)
	q.awaitLogStart(5)
}

func jobInFlightOutlivesRetention(q *queue) {
	q.keepDeadLetters()
	q.resetToStart()
	q.produce(jobs(3)...)
	m := q.newMember()
	m.getsOf(1, "0")
	q.setTopic("retention.ms=1")
	q.checkEvicted(1, 2)
	q.awaitHeldBytes()
	q.awaitLogStart(0)
	m.acknowledge(one(0, accept))
	q.awaitLogStart(3)
	q.awaitTotals(protocol.QueueTotals{Evicted: 2})
}

func retentionWaitsForTheTarget(q *queue) {
	q.nameDeadLetterTopic()
	q.set(copiesRecord)
	q.resetToStart()
	q.produce(jobs(3)...)
	q.setTopic("retention.ms=1")
	q.awaitState("the letters fail", func(s protocol.QueueState) bool {
		return s.DeadLetterProblem != "" && s.HeldBytes > 0
	})
	q.createTopic(q.deadLetterTopic(), 1, takesLetters)
	q.checkEvicted(0, 3)
	q.awaitLogStart(3)
}

func deletedGroupHoldsNothing(q *queue) {
	q.set(holdsRetention)
	q.resetToStart()
	q.produce(jobs(3)...)
	q.setTopic("retention.ms=1")
	q.awaitHeldBytes()
	_, err := q.admin.DeleteGroup(q.limited(), q.group)
	q.must(err)
	q.awaitLogStart(3)
}

func retentionOfARecreatedTopic(q *queue) {
	q.keepDeadLetters()
	q.resetToStart()
	_, err := q.admin.DeleteTopic(q.limited(), q.topic)
	q.must(err)
	q.id = q.createTopic(q.topic, 1, "retention.ms=1")
	q.produceWith(q.newProducer(), jobs(3)...)
	q.awaitLogStart(3)
	q.checkEvicted(0, 3)
}

func retentionOfAnAddedPartition(q *queue) {
	q.keepDeadLetters()
	q.resetToStart()
	q.setTopic("retention.ms=1")
	_, err := q.admin.CreatePartitions(q.limited(), 1, q.topic)
	q.must(err)
	r := job("added")
	r.Partition = 1
	q.produceWith(q.newProducer(), r)
	if letter := q.deadLetters(1)[0]; string(letter.Key) != "added" {
		q.Errorf("the dead letter has the key %q", letter.Key)
	}
}

// compactionWaitsForJobs has one key in four segments. A second group has no dead-letter topic.
func compactionWaitsForJobs(q *queue) {
	q.setTopic("segment.ms=100", "min.cleanable.dirty.ratio=0", "max.compaction.lag.ms=100")
	q.keepDeadLetters()
	q.resetToStart()
	plain := q.otherGroup()
	plain.resetToStart()
	for range 4 {
		q.produce(job("key"), job("key"))
		time.Sleep(150 * time.Millisecond) // the next record begins a segment
	}
	before := q.logBytes()
	awaitRemoved := func(n int) {
		wait.Until(q, patience, "records are compacted away", func() bool {
			return q.logBytes() <= before-int64(n*len(padding))
		})
	}
	m := q.newMember()
	m.getsOf(2, "0-1")
	m.acknowledge(span(0, 1, accept))
	q.setTopic("cleanup.policy=compact")
	awaitRemoved(1)
	m.gets("2-7")
	m.acknowledge(span(2, 7, accept))
	awaitRemoved(5)
	q.awaitTotals(protocol.QueueTotals{})
	other := plain.newMember()
	wait.Until(q, patience, "the other group has the last record", func() (done bool) {
		for _, d := range other.fetch(plenty, time.Second).acquired {
			if d.record == nil {
				other.acknowledge(one(d.offset, gap))
			}
			done = d.offset == 7
		}
		return done
	})
	plain.awaitTotals(protocol.QueueTotals{Deleted: 5})
}

// TestEvictionAfterARestart has a paused queue without members, whose index is full.
func TestEvictionAfterARestart(t *testing.T) {
	const n = 30_000
	q := startNode(t, "group.share.index.max.bytes=1048576").newQueue(t,
		holdsRetention, protocol.QueuePaused+"=true", "share.key.order.enable=true")
	q.keepDeadLetters()
	q.resetToStart()
	for first := 0; first < n; first += 3000 {
		records := jobs(3000)
		for i, r := range records {
			r.Key = fmt.Append(nil, first+i)
		}
		q.produce(records...)
	}
	q.setTopic("retention.ms=1")
	q.awaitHeldBytes()
	q.Node(1).Kill()
	q.Node(1).Start()
	q.awaitState("the jobs are held", func(s protocol.QueueState) bool {
		return s.HeldBytes > 0 && s.IndexFull && s.Lag == n
	})
	q.set(protocol.QueueHoldsRetention + "=false")
	q.awaitLogStart(n)
	q.checkEvicted(0, n)
}

func TestFollowersKeepHeldJobs(t *testing.T) {
	q := startCluster(t).newQueueOn(t, []int32{2, 3, 1}, holdsRetention)
	q.keepDeadLetters()
	q.resetToStart()
	q.produce(jobs(5)...)
	q.awaitAllInSync()
	q.setTopic("retention.ms=1")
	q.awaitHeldBytes()
	q.Node(2).Kill()
	q.leaderOf(q.topic, 2)
	q.awaitHeldBytes()
	q.set(protocol.QueueHoldsRetention + "=false")
	q.checkEvicted(0, 5)
	q.awaitLogStart(5)
	wait.Until(q, patience, "the follower has deleted the jobs", func() bool { return q.logBytes() == 0 })
}
