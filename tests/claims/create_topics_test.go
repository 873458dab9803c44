//go:build integration

package claims

import (
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// These error codes have the names of Kafka's protocol.
const (
	unknownTopicOrPartition  = 3
	requestTimedOut          = 7
	invalidTopicException    = 17
	topicAlreadyExists       = 36
	invalidPartitions        = 37
	invalidReplicationFactor = 38
	invalidReplicaAssignment = 39
	invalidConfig            = 40
	invalidRequest           = 42
	policyViolation          = 44
	topicDeletionDisabled    = 73
	electionNotNeeded        = 84
	noReassignmentInProgress = 85
	brokerIDNotRegistered    = 102
	invalidUpdateVersion     = 95
	unknownTopicID           = 100
	offsetOutOfRange         = 1
	mismatchedEndpointType   = 114
	unsupportedVersion       = 35
)

// createAssignedRequest creates a topic with a manual replica assignment, by partition.
func createAssignedRequest(topic string, partitions int32, replication int16, byIndex map[int32][]int32) *kmsg.CreateTopicsRequest {
	q := createTopicRequest(topic, partitions, replication)
	for _, i := range []int32{0, 1, 2} {
		if replicas, ok := byIndex[i]; ok {
			a := kmsg.NewCreateTopicsRequestTopicReplicaAssignment()
			a.Partition = i
			a.Replicas = replicas
			q.Topics[0].ReplicaAssignment = append(q.Topics[0].ReplicaAssignment, a)
		}
	}
	return q
}

// TestCreateTopicsValidation checks the error code for each invalid property of a topic (S100), for
// illegal names (S44) and for unknown configs (L7). With validate_only the codes are the same, and
// nothing is created (S101).
func TestCreateTopicsValidation(t *testing.T) {
	b := newBroker(t, "num.partitions=3")
	b.createTopic("taken", 1)
	b.createTopic("a_b", 1)
	longest := strings.Repeat("x", 249)
	for _, c := range []struct {
		what string
		q    *kmsg.CreateTopicsRequest
		want int16
	}{
		{"the empty name", createTopicRequest("", 1, 1), invalidTopicException},
		{"the name .", createTopicRequest(".", 1, 1), invalidTopicException},
		{"the name ..", createTopicRequest("..", 1, 1), invalidTopicException},
		{"a name of 250", createTopicRequest(longest+"x", 1, 1), invalidTopicException},
		{"a name of 249", createTopicRequest(longest, 1, 1), 0},
		{"a name with a space", createTopicRequest("bad name!", 1, 1), invalidTopicException},
		{"a name that collides with a_b", createTopicRequest("a.b", 1, 1), invalidTopicException},
		{"an existing name", createTopicRequest("taken", 1, 1), topicAlreadyExists},
		{"replication 0", createTopicRequest("t", 1, 0), invalidReplicationFactor},
		{"replication -2", createTopicRequest("t", 1, -2), invalidReplicationFactor},
		{"replication 2 on one broker", createTopicRequest("t", 1, 2), invalidReplicationFactor},
		{"partitions 0", createTopicRequest("t", 0, 1), invalidPartitions},
		{"partitions -2", createTopicRequest("t", -2, 1), invalidPartitions},
		{"defaults", createTopicRequest("t", -1, -1), 0},
		{"an unknown config", createTopicRequest("t", 1, 1, "no.such", "1"), invalidConfig},
		{"an invalid value", createTopicRequest("t", 1, 1, "retention.ms", "soon"), invalidConfig},
		{"an assignment with a partition count", createAssignedRequest("t", 1, -1, map[int32][]int32{0: {1}}), invalidRequest},
		{"an assignment with a replication factor", createAssignedRequest("t", -1, 1, map[int32][]int32{0: {1}}), invalidRequest},
		{"an assignment", createAssignedRequest("t", -1, -1, map[int32][]int32{0: {1}, 1: {1}}), 0},
		{"an assignment without partition 1", createAssignedRequest("t", -1, -1, map[int32][]int32{0: {1}, 2: {1}}), invalidReplicaAssignment},
		{"no replicas", createAssignedRequest("t", -1, -1, map[int32][]int32{0: {}}), invalidReplicaAssignment},
		{"a replica twice", createAssignedRequest("t", -1, -1, map[int32][]int32{0: {1, 1}}), invalidReplicaAssignment},
		{"an unknown broker", createAssignedRequest("t", -1, -1, map[int32][]int32{0: {7}}), invalidReplicaAssignment},
	} {
		c.q.ValidateOnly = true
		for version := int16(4); version <= 7; version++ {
			b.checkCode(c.what, request[*kmsg.CreateTopicsResponse](b, version, c.q).Topics[0].ErrorCode, c.want)
		}
	}
	null := createTopicRequest("t", 1, 1, "retention.ms", "")
	null.Topics[0].Configs[0].Value = nil
	b.checkCode("a null value", request[*kmsg.CreateTopicsResponse](b, 7, null).Topics[0].ErrorCode, invalidConfig)
	if _, there := b.topic("t"); there {
		t.Error("validate_only created a topic")
	}
}

// topic returns the metadata of a topic, and false if it does not exist.
func (b *broker) topic(name string) (kmsg.MetadataResponseTopic, bool) {
	b.t.Helper()
	q := metadataRequest(0, name, [16]byte{})
	q.AllowAutoTopicCreation = false
	topic := request[*kmsg.MetadataResponse](b, 11, q).Topics[0]
	return topic, topic.ErrorCode == 0
}

// TestCreateTopicsDuplicateNames checks that a name that a request has twice is refused (S100), and
// that the other topics are created (S101).
func TestCreateTopicsDuplicateNames(t *testing.T) {
	b := newBroker(t)
	q := createTopicRequest("twice", 1, 1)
	q.Topics = append(q.Topics, createTopicRequest("fine", 1, 1).Topics[0], createTopicRequest("twice", 1, 1).Topics[0], createTopicRequest("bad name!", 1, 1).Topics[0])
	var got []int16
	for _, topic := range request[*kmsg.CreateTopicsResponse](b, 7, q).Topics {
		got = append(got, topic.ErrorCode)
	}
	if want := []int16{invalidRequest, 0, invalidRequest, invalidTopicException}; !slices.Equal(got, want) {
		t.Errorf("the error codes are %v, want %v", got, want)
	}
	if _, there := b.topic("fine"); !there {
		t.Error("the valid topic was not created")
	}
	if _, there := b.topic("twice"); there {
		t.Error("the topic that was named twice was created")
	}
}

// TestCreateTopicsReturnsConfigs checks that the response has the partition count, the replication
// factor and all effective configs in order (S102), also with validate_only (S101). Only a created
// topic has an id. Each config must have a valid source, because Kafka Streams does not start with
// -1 (L2).
func TestCreateTopicsReturnsConfigs(t *testing.T) {
	b := newBroker(t, "num.partitions=3", "log.retention.ms=5000")
	for _, only := range []bool{true, false} {
		q := createTopicRequest("t", -1, -1, "cleanup.policy", "compact")
		q.ValidateOnly = only
		topic := request[*kmsg.CreateTopicsResponse](b, 7, q).Topics[0]
		if topic.NumPartitions != 3 || topic.ReplicationFactor != 1 || only == (topic.TopicID != [16]byte{}) {
			t.Errorf("validate_only=%v: %d partitions, %d replicas, id %x", only, topic.NumPartitions, topic.ReplicationFactor, topic.TopicID)
		}
		sources := map[string]int8{}
		names := make([]string, 0, len(topic.Configs))
		for _, c := range topic.Configs {
			sources[c.Name] = c.Source
			names = append(names, c.Name)
			if c.Source < 1 || c.Value == nil && !c.IsSensitive {
				t.Errorf("%s: source %d, value %s", c.Name, c.Source, deref(c.Value))
			}
		}
		if !slices.IsSorted(names) || len(names) < 30 {
			t.Errorf("the configs are %v", names)
		}
		if sources["cleanup.policy"] != 1 || sources["retention.ms"] != 4 || sources["segment.bytes"] != 5 {
			t.Errorf("the sources are %v", sources)
		}
	}
}

// TestTopicIsReadyAfterCreateTopics checks that Metadata and Produce succeed on another connection
// as soon as CreateTopics is answered (S103), so that clients need no retries (S138).
func TestTopicIsReadyAfterCreateTopics(t *testing.T) {
	b := newBroker(t)
	other := b.newConnection()
	for _, name := range []string{"a", "b", "c", "d", "e"} {
		id := b.createTopic(name, 5)
		topic, there := other.topic(name)
		if !there || topic.TopicID != id || len(topic.Partitions) != 5 {
			t.Fatalf("the metadata on another connection is %+v", topic)
		}
		for _, p := range topic.Partitions {
			other.checkCode("leader", p.ErrorCode, 0)
		}
		other.checkCode("produce", request[*kmsg.ProduceResponse](other, 13, produceRequest(13, name, id)).Topics[0].Partitions[0].ErrorCode, 0)
	}
}

// TestErrorMessages checks the error messages that scripts compare (S135).
func TestErrorMessages(t *testing.T) {
	b := newBroker(t)
	b.createTopic("T", 3)
	create := func(q *kmsg.CreateTopicsRequest) *string {
		return request[*kmsg.CreateTopicsResponse](b, 7, q).Topics[0].ErrorMessage
	}
	b.checkMessage(create(createTopicRequest("bad name!", 1, 1)), "Topic name is invalid: 'bad name!' contains one or more characters other than ASCII alphanumerics, '.', '_' and '-'")
	b.checkMessage(create(createTopicRequest("T", 1, 1)), "Topic 'T' already exists.")
	b.checkMessage(create(createTopicRequest("U", 1, 99)), "Unable to replicate the partition 99 time(s): The target replication factor of 99 cannot be reached because only 1 broker(s) are registered or some brokers have all their log directories cordoned.")
	b.checkMessage(create(createTopicRequest("U", 1, 1, "cleanup.policy", "shred")), "Invalid value shred for configuration cleanup.policy: String must be one of: compact, delete")
	b.checkMessage(request[*kmsg.CreatePartitionsResponse](b, 3, createPartitionsRequest("T", 2)).Topics[0].ErrorMessage, "The topic T currently has 3 partition(s); 2 would not be an increase.")
}
