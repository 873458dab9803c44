package history

import (
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/usage"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

// TestLogsWithoutDirectoriesNeedNoListing measures more closed logs than one measurement may list.
func TestLogsWithoutDirectoriesNeedNoListing(t *testing.T) {
	topic := message.TopicID{7}
	records := []message.MetadataRecord{&message.TopicRecord{Name: "t", ID: topic}}
	for i := range int32(3 * listingsMax) {
		records = append(records, &message.PartitionRecord{Partition: message.PartitionID{Topic: topic, Index: i}, Replicas: []message.NodeID{1}})
	}
	img, _, err := image.Empty().Apply(1, records...)
	if err != nil {
		t.Fatal(err)
	}
	files, stored := vfs.Memory(vfs.MemoryOptions{}), message.PartitionID{Topic: topic, Index: 2345}
	if err := files.MkdirAll(stored.Dir()); err != nil {
		t.Fatal(err)
	}
	segment, err := files.Create(stored.Dir() + "/0.log")
	if err != nil {
		t.Fatal(err)
	}
	defer segment.Close()
	if _, err := segment.WriteAt(make([]byte, 70), 0); err != nil {
		t.Fatal(err)
	}
	m := sizeMeter{sources: &Sources{Files: files, ClosedLogs: &usage.ClosedLogs{},
		Stage: stage.NewSimulated(stage.NewScheduler(1, time.Time{}), stage.Options{Node: 1}, 1)}}
	total := m.measure(img)
	if size, known := m.closed.sizes.of(stored); total != 70 || size != 70 || !known {
		t.Errorf("%d bytes in all; the stored log has %d, known: %v", total, size, known)
	}
}
