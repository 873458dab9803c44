//go:build integration

package queues

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/wait"
)

func TestAnAddedPartitionIsReadFromItsStart(t *testing.T) {
	q := startNode(t).newQueue(t).otherGroup()
	q.must(q.newMember().fetch(1, 0).err)
	q.awaitProgress(0, 0)
	_, err := q.admin.CreatePartitions(q.limited(), 1, q.topic)
	q.must(err)
	early := job("")
	early.Partition = 1
	q.produceWith(q.newProducer(), early)
	m := q.newMember()
	m.partitions = []int32{1}
	m.gets("0")
}

func TestRecordsExpireWithoutMembersAfterARestart(t *testing.T) {
	q := startNode(t).newQueue(t, "share.record.ttl.ms=1")
	q.keepDeadLetters()
	q.must(broker.Command(t, "queue", "reset", q.group, "--topic", q.topic, "--to", "start", "-b", q.Node(1).Addr).Run())
	q.Node(1).Kill()
	q.Node(1).Start()
	q.produceWith(q.newProducer(), job(""))
	q.checkLetter(q.deadLetters(1)[0], 0, 0, "Offset expired.")
}

// TestAFullFetchStillStartsItsOtherPartitions has a fetch that its first partition fills.
func TestAFullFetchStillStartsItsOtherPartitions(t *testing.T) {
	q := startNode(t).nameQueue(t)
	q.id = q.createTopic(q.topic, 2)
	q.set("share.auto.offset.reset=earliest")
	q.produce(jobs(2)...)
	q.newMember().getsOf(1, "0")
	m := q.newMember()
	m.partitions = []int32{0, 1}
	m.getsOf(1, "1")

	request := kmsg.NewPtrDescribeShareGroupOffsetsRequest()
	request.Groups = []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: q.group,
		Topics: []kmsg.DescribeShareGroupOffsetsRequestGroupTopic{{Topic: q.topic, Partitions: []int32{1}}}}}
	wait.Until(q, patience, "the second partition has a start offset", func() bool {
		r, err := request.RequestWith(q.limited(), q.client)
		return err == nil && len(r.Groups[0].Topics) == 1 && r.Groups[0].Topics[0].Partitions[0].StartOffset == 0
	})
}
