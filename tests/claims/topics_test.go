//go:build integration

package claims

import (
	"fmt"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// TestDeleteTopicsByNameOrID checks that a request names a topic by its name or id, but not by both
// (S104).
func TestDeleteTopicsByNameOrID(t *testing.T) {
	b := newBroker(t)
	id := b.createTopic("t", 1)
	of := func(name *string, id [16]byte) int16 {
		q := kmsg.NewPtrDeleteTopicsRequest()
		topic := kmsg.NewDeleteTopicsRequestTopic()
		topic.Topic = name
		topic.TopicID = id
		q.Topics = append(q.Topics, topic)
		q.TimeoutMillis = 10_000
		return request[*kmsg.DeleteTopicsResponse](b, 6, q).Topics[0].ErrorCode
	}
	b.checkCode("both", of(ptr("t"), id), invalidRequest)
	b.checkCode("neither", of(nil, [16]byte{}), invalidRequest)
	b.checkCode("an unknown name", of(ptr("missing"), [16]byte{}), unknownTopicOrPartition)
	b.checkCode("an unknown id", of(nil, [16]byte{9}), unknownTopicID)
	b.checkCode("the id", of(nil, id), 0)
	b.checkCode("the id again", of(nil, id), unknownTopicID)
	if _, there := b.topic("t"); there {
		t.Error("the deleted topic still exists")
	}
}

// TestDeletionDisabled checks the error code of each version when delete.topic.enable is false
// (S104).
func TestDeletionDisabled(t *testing.T) {
	b := newBroker(t, "delete.topic.enable=false")
	id := b.createTopic("t", 1)
	eachVersion(1, 6, func(v int16) {
		want := int16(topicDeletionDisabled)
		if v < 3 {
			want = invalidRequest
		}
		b.checkCode(fmt.Sprintf("version %d", v), request[*kmsg.DeleteTopicsResponse](b, v, deleteTopicRequest(v, "t", id)).Topics[0].ErrorCode, want)
	})
}

// TestRecreatedTopicHasNewID checks that a topic's id is a random UUID, and that a topic that is
// deleted and created again is empty and has another id. Requests with the old id are refused
// (S43).
func TestRecreatedTopicHasNewID(t *testing.T) {
	b := newBroker(t)
	old := b.createTopic("t", 1)
	if old[6]>>4 != 4 || old[8]>>6 != 2 {
		t.Errorf("%x is no random UUID", old)
	}
	b.checkCode("produce", request[*kmsg.ProduceResponse](b, 13, produceRequest(13, "", old)).Topics[0].Partitions[0].ErrorCode, 0)
	b.checkCode("delete", request[*kmsg.DeleteTopicsResponse](b, 6, deleteTopicRequest(6, "t", old)).Topics[0].ErrorCode, 0)
	id := b.createTopic("t", 1)
	if id == old {
		t.Error("the new topic has the id of the old one")
	}
	b.checkCode("produce by the old id", request[*kmsg.ProduceResponse](b, 13, produceRequest(13, "", old)).Topics[0].Partitions[0].ErrorCode, unknownTopicID)
	b.checkCode("fetch by the old id", request[*kmsg.FetchResponse](b, 13, fetchRequest(13, "", old)).Topics[0].Partitions[0].ErrorCode, unknownTopicID)
	b.checkCode("metadata by the old id", request[*kmsg.MetadataResponse](b, 12, metadataRequest(12, "", old)).Topics[0].ErrorCode, unknownTopicID)
	fetched := request[*kmsg.FetchResponse](b, 13, fetchRequest(13, "", id)).Topics[0].Partitions[0]
	if b.checkCode("fetch by the new id", fetched.ErrorCode, 0); fetched.HighWatermark != 0 || len(fetched.RecordBatches) > 0 {
		t.Errorf("the new topic begins with %d records of the old one", fetched.HighWatermark)
	}
}

// TestCreatePartitions checks the error codes for invalid counts and assignments, and that
// validate_only creates nothing (S105).
func TestCreatePartitions(t *testing.T) {
	b := newBroker(t)
	b.createTopic("t", 2)
	of := func(q *kmsg.CreatePartitionsRequest) int16 {
		return request[*kmsg.CreatePartitionsResponse](b, 3, q).Topics[0].ErrorCode
	}
	b.checkCode("fewer", of(createPartitionsRequest("t", 1)), invalidPartitions)
	b.checkCode("as many", of(createPartitionsRequest("t", 2)), invalidPartitions)
	b.checkCode("too few assignments", of(createPartitionsRequest("t", 4, []int32{1})), invalidReplicaAssignment)
	b.checkCode("too many assignments", of(createPartitionsRequest("t", 3, []int32{1}, []int32{1})), invalidReplicaAssignment)
	b.checkCode("an unknown broker", of(createPartitionsRequest("t", 3, []int32{7})), invalidReplicaAssignment)
	b.checkCode("an unknown topic", of(createPartitionsRequest("missing", 3)), unknownTopicOrPartition)
	try := createPartitionsRequest("t", 3)
	try.ValidateOnly = true
	if b.checkCode("validate_only", of(try), 0); b.partitions("t") != 2 {
		t.Error("validate_only created a partition")
	}
	if b.checkCode("an assignment", of(createPartitionsRequest("t", 3, []int32{1})), 0); b.partitions("t") != 3 {
		t.Error("the third partition was not created")
	}
}

// partitions returns the number of partitions of a topic.
func (b *broker) partitions(topic string) int {
	b.t.Helper()
	found, _ := b.topic(topic)
	return len(found.Partitions)
}

// TestDeleteRecords checks the error code and the new log start for valid and invalid offsets and
// for topics that refuse it (S52). Fetch and ListOffsets must then use the new log start.
func TestDeleteRecords(t *testing.T) {
	b := newBroker(t, "offsets.topic.num.partitions=1")
	id := b.createTopic("t", 1)
	b.createTopic("compacted", 1, "cleanup.policy", "compact")
	b.createTopic("both", 1, "cleanup.policy", "compact,delete")
	for range 5 {
		b.checkCode("produce", request[*kmsg.ProduceResponse](b, 13, produceRequest(13, "", id)).Topics[0].Partitions[0].ErrorCode, 0)
	}
	findCoordinator := kmsg.NewPtrFindCoordinatorRequest()
	request[*kmsg.FindCoordinatorResponse](b, 3, findCoordinator)
	b.waitForTopic("__consumer_offsets")
	for _, c := range []struct {
		topic     string
		offset    int64
		code      int16
		watermark int64
	}{
		{"t", -2, offsetOutOfRange, -1}, {"t", 6, offsetOutOfRange, -1}, {"t", 3, 0, 3}, {"t", 1, 0, 3}, {"t", -1, 0, 5},
		{"compacted", 0, policyViolation, -1}, {"both", 0, 0, 0}, {"missing", 0, unknownTopicOrPartition, -1},
		{"__consumer_offsets", 0, invalidTopicException, -1},
	} {
		eachVersion(0, 2, func(v int16) {
			got := request[*kmsg.DeleteRecordsResponse](b, v, deleteRecordsRequest(c.topic, c.offset)).Topics[0].Partitions[0]
			if got.ErrorCode != c.code || got.LowWatermark != c.watermark {
				t.Errorf("%s to %d in version %d: error code %d and low watermark %d, want %d and %d", c.topic, c.offset, v, got.ErrorCode, got.LowWatermark, c.code, c.watermark)
			}
		})
	}
	if p := request[*kmsg.ListOffsetsResponse](b, 7, listOffsetsRequest(7, "t", id)).Topics[0].Partitions[0]; p.Offset != 5 {
		t.Errorf("the first offset is %d, want 5", p.Offset)
	}
	p := request[*kmsg.FetchResponse](b, 13, fetchRequest(13, "", id)).Topics[0].Partitions[0]
	b.checkCode("fetch from 0", p.ErrorCode, offsetOutOfRange)
}

// waitForTopic waits until a topic that the broker creates by itself exists.
func (b *broker) waitForTopic(topic string) {
	b.t.Helper()
	for end := time.Now().Add(10 * time.Second); time.Now().Before(end); time.Sleep(5 * time.Millisecond) {
		if _, there := b.topic(topic); there {
			return
		}
	}
	b.t.Fatalf("%s was not created within 10 s", topic)
}

// TestDescribeTopicPartitionsPages checks the size of each page, that the cursor leads through all
// partitions in order, and the error codes of single topics (S109).
func TestDescribeTopicPartitionsPages(t *testing.T) {
	b := newBroker(t, "max.request.partition.size.limit=4")
	for _, name := range []string{"c", "a", "b"} {
		b.createTopic(name, 3)
	}
	q := kmsg.NewPtrDescribeTopicPartitionsRequest()
	q.ResponsePartitionLimit = 2000
	var seen []string
	for pages := 0; ; pages++ {
		r := request[*kmsg.DescribeTopicPartitionsResponse](b, 0, q)
		n := 0
		for _, topic := range r.Topics {
			for _, p := range topic.Partitions {
				seen = append(seen, fmt.Sprintf("%s-%d", *topic.Topic, p.Partition))
				n++
			}
		}
		if n > 4 {
			t.Fatalf("a page has %d partitions, want at most 4", n)
		}
		if r.NextCursor == nil {
			break
		}
		if pages == 10 {
			t.Fatal("there are more than 10 pages")
		}
		q.Cursor = &kmsg.DescribeTopicPartitionsRequestCursor{Topic: r.NextCursor.Topic, Partition: r.NextCursor.Partition}
	}
	if want := []string{"a-0", "a-1", "a-2", "b-0", "b-1", "b-2", "c-0", "c-1", "c-2"}; !slices.Equal(seen, want) {
		t.Errorf("the pages hold %v", seen)
	}
	r := request[*kmsg.DescribeTopicPartitionsResponse](b, 0, topicPartitionsRequest(0, "missing", [16]byte{}))
	b.checkCode("an unknown topic", r.Topics[0].ErrorCode, unknownTopicOrPartition)
	r = request[*kmsg.DescribeTopicPartitionsResponse](b, 0, topicPartitionsRequest(0, "bad name!", [16]byte{}))
	b.checkCode("an illegal name", r.Topics[0].ErrorCode, invalidTopicException)
}

// TestMinISRAboveReplicationFactor produces with acks=all to topics with one replica and a larger
// min.insync.replicas. The smaller of the two numbers holds, as in Kafka's
// Partition.effectiveMinIsr.
func TestMinISRAboveReplicationFactor(t *testing.T) {
	b := newBroker(t, "min.insync.replicas=2")
	for _, configs := range [][]string{nil, {"min.insync.replicas", "3"}} {
		name := "t" + strconv.Itoa(len(configs))
		id := b.createTopic(name, 1, configs...)
		b.checkCode(name, request[*kmsg.ProduceResponse](b, 13, produceRequest(13, "", id)).Topics[0].Partitions[0].ErrorCode, 0)
	}
}
