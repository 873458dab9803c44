//go:build integration

package queues

import (
	"cmp"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/tests/wait"
)

// startIfNew subscribes the group to its topic, as the creation of a queue does.
func (q *queue) startIfNew() {
	q.Helper()
	request := kmsg.AlterShareGroupOffsetsRequest{GroupID: q.group, Topics: []kmsg.AlterShareGroupOffsetsRequestTopic{{
		Topic:      q.topic,
		Partitions: []kmsg.AlterShareGroupOffsetsRequestTopicPartition{{StartOffset: protocol.QueueStartIfNew}}}}}
	wait.For(q, patience, "the group is subscribed", func() error {
		r, err := request.RequestWith(q.limited(), q.client)
		if err != nil {
			return err
		}
		code := r.ErrorCode
		for _, t := range r.Topics {
			code = cmp.Or(code, t.Partitions[0].ErrorCode)
		}
		return kerr.ErrorForCode(code)
	})
}

func (q *queue) removeTopic(name string) {
	q.Helper()
	_, err := q.admin.DeleteTopic(q.limited(), name)
	q.must(err)
}

// hasLagNow checks the group's lag in all partitions, without waiting.
func (q *queue) hasLagNow(want int64) {
	q.Helper()
	request := kmsg.NewPtrDescribeShareGroupOffsetsRequest()
	request.Groups = []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: q.group}}
	r, err := request.RequestWith(q.limited(), q.client)
	q.must(err)
	var lag int64
	for _, t := range r.Groups[0].Topics {
		for _, p := range t.Partitions {
			lag += p.Lag
		}
	}
	if lag != want {
		q.Fatalf("the lag is %d, want %d: %+v", lag, want, r.Groups)
	}
}

func TestYoungPartitionsAreLagWithoutAFetch(t *testing.T) {
	q := startNode(t).newQueue(t).otherGroup()
	q.must(q.newMember().fetch(1, 0).err)
	q.awaitProgress(0, 0)
	_, err := q.admin.CreatePartitions(q.limited(), 1, q.topic)
	q.must(err)
	added := job("")
	added.Partition = 1
	q.produceWith(q.newProducer(), added)
	q.hasLagNow(1)

	q.removeTopic(q.topic)
	q.Node(1).Kill()
	q.Node(1).Start()
	q.awaitProgress(-1, -1)
	q.id = q.createTopic(q.topic, 1)
	q.produceWith(q.newProducer(), jobs(3)...)
	q.awaitProgress(0, 3)
	m := q.newMember()
	m.gets("0-2")
	m.acknowledge(one(0, accept))
	q.startIfNew()
	q.hasLagNow(2)

	other := q.otherGroup()
	other.startIfNew()
	other.hasLagNow(3)
}

func TestATopicIsRecreatedWhileItsCoordinatorFails(t *testing.T) {
	q := startCluster(t).newQueue(t).otherGroup()
	q.startIfNew()
	q.awaitAllInSync()
	coordinator := q.Node(q.leaderOf("__consumer_offsets", 3))
	q.removeTopic(q.topic)
	coordinator.Kill()
	coordinator.Start()
	q.leaderOf("__consumer_offsets", 3)
	q.id = q.createTopic(q.topic, 3)
	all := jobs(3)
	for i, r := range all {
		r.Partition = int32(i)
	}
	q.produceWith(q.newProducer(), all...)
	q.awaitProgress(0, 1)
	q.hasLagNow(3)
}
