package fetch

import (
	"fmt"
	"math"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

var request = Request{Wait: time.Second, Isolation: 1, Rack: "r", Partitions: []Partition{
	{Topic: "a", TopicID: [16]byte{1}, Number: 1, Offset: 10, MaxBytes: 100, LeaderEpoch: new(int32(0)), LastFetchedEpoch: new(int32(2))},
	{Topic: "a", TopicID: [16]byte{1}, Number: 0, Offset: 20, MaxBytes: 200},
	{Topic: "b", TopicID: [16]byte{2}, Number: 0, Offset: 30, MaxBytes: 300},
}}

func TestBuild(t *testing.T) {
	q := request.Build()
	if q.ReplicaID != -1 || q.SessionEpoch != -1 || q.MinBytes != 1 || q.MaxBytes != math.MaxInt32 || q.MaxWaitMillis != 1000 ||
		q.IsolationLevel != 1 || q.Rack != "r" || len(q.Topics) != 2 {
		t.Errorf("the request is %+v", q)
	}
	var got []string
	for _, topic := range q.Topics {
		for _, p := range topic.Partitions {
			got = append(got, fmt.Sprintf("%s %d/%d at %d, %d bytes, epochs %d %d", topic.Topic, topic.TopicID[0], p.Partition, p.FetchOffset,
				p.PartitionMaxBytes, p.CurrentLeaderEpoch, p.LastFetchedEpoch))
		}
	}
	want := []string{"a 1/1 at 10, 100 bytes, epochs 0 2", "a 1/0 at 20, 200 bytes, epochs -1 -1", "b 2/0 at 30, 300 bytes, epochs -1 -1"}
	if !slices.Equal(got, want) {
		t.Errorf("the partitions are %q, want %q", got, want)
	}
}

func TestRead(t *testing.T) {
	type topics = []kmsg.FetchResponseTopic
	zero, both := []kmsg.FetchResponseTopicPartition{{}}, []kmsg.FetchResponseTopicPartition{{}, {Partition: 1}}
	for _, c := range []struct {
		name   string
		topics topics
		want   []int
	}{
		{"by name", topics{{Topic: "b", Partitions: zero}, {Topic: "a", Partitions: both}}, []int{2, 1, 0}},
		{"by ID", topics{{TopicID: [16]byte{1}, Partitions: zero}, {TopicID: [16]byte{2}, Partitions: zero}}, []int{1, 2}},
		{"not requested", topics{{Topic: "c", Partitions: zero}, {Topic: "b", Partitions: both}}, []int{2}},
		{"empty", nil, nil},
	} {
		response := request.Read(&kmsg.FetchResponse{Topics: c.topics, ThrottleMillis: 5})
		var got []int
		for _, p := range response.Parts {
			got = append(got, p.Index)
		}
		if !slices.Equal(got, c.want) || response.Throttle != 5*time.Millisecond {
			t.Errorf("%s: the indexes are %v, want %v; the throttle is %v", c.name, got, c.want, response.Throttle)
		}
	}
}
