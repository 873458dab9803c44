package history

import (
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/usage"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/vfs"
	"github.com/troupe-broker/troupe/transport/http"
)

// TestLeadersCountTheLastSizeOfClosedLogs changes logs without a measurement while they are open.
func TestLeadersCountTheLastSizeOfClosedLogs(t *testing.T) {
	var records []message.MetadataRecord
	ids := map[string]message.PartitionID{}
	for i, name := range []string{"large", "small", "trimmed", "followed", "empty"} {
		ids[name] = message.PartitionID{Topic: message.TopicID{byte(i + 1)}}
		p := &message.PartitionRecord{Partition: ids[name], Replicas: []message.NodeID{1, 2}, Leader: 1}
		if name == "followed" {
			p.Leader = 2
		}
		records = append(records, &message.TopicRecord{Name: name, ID: ids[name].Topic}, p)
	}
	img, _, err := image.Empty().Apply(1, records...)
	if err != nil {
		t.Fatal(err)
	}
	s := &Sources{Files: vfs.Memory(vfs.MemoryOptions{}), ClosedLogs: &usage.ClosedLogs{},
		Stage: stage.NewSimulated(stage.NewScheduler(1, time.Time{}), stage.Options{Node: 1}, 1)}
	m := sizeMeter{sources: s}
	m.measure(img)
	s.ClosedLogs.Add(ids["large"], usage.LogSize{Disk: 500, Stored: 500})
	s.ClosedLogs.Add(ids["small"], usage.LogSize{Disk: 20, Stored: 20})
	s.ClosedLogs.Add(ids["trimmed"], usage.LogSize{Disk: 900, Stored: 3})
	s.ClosedLogs.Add(ids["followed"], usage.LogSize{Disk: 7000, Stored: 7000})
	for range 2 {
		total := m.measure(img)
		got, _ := s.storedByTopic(img, m.closed, func(string) bool { return true })
		if total != 8420 || !maps.Equal(got, map[string]int64{"large": 500, "small": 20, "trimmed": 3}) {
			t.Errorf("%d bytes are on the disk, and the topics have %v", total, got)
		}
	}
	want := []http.TopicSize{{Topic: usage.Other, Bytes: 23}, {Topic: "large", Bytes: 500}}
	if got := largestTopics(img, s.ledSizes(img, m.closed), 1); !slices.Equal(got, want) {
		t.Errorf("with room for one name, the series are %v", got)
	}
}
