package history

import (
	"path"
	"slices"
	"strconv"
	"sync"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/usage"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

const (
	// listingsMax bounds the directories of closed logs that one measurement lists.
	listingsMax = 1000
	// partitionsPerStep is the number of partitions for which the next measurement is a step later.
	partitionsPerStep = 500
	// deletedTopics stands for all of them among the names of topics.
	deletedTopics = "~"
)

// closedSizes has the sizes of closed logs, by topic and partition; -1 for other partitions. It
// does not change.
type closedSizes map[message.TopicID][]int64

func (s closedSizes) of(id message.PartitionID) (size int64, known bool) {
	if sizes := s[id.Topic]; int(id.Index) < len(sizes) {
		return sizes[id.Index], sizes[id.Index] >= 0
	}
	return -1, false
}

// sizeMeter measures the logs of this node, and opens none. One goroutine uses it.
type sizeMeter struct {
	sources *Sources
	// closed has the sizes of closed logs, which do not change until they are opened.
	closed closedLogs
	// closings has the logs that were closed since the measurement before the running one.
	closings map[message.PartitionID]usage.LogSize
	// listings counts the directories that the running measurement has needed.
	listings int
	// total is the last result, and skips the number of further steps for which it stands.
	total int64
	skips int
	// topics has the bytes of each topic that has any; nil if the last step has not measured all.
	topics map[string]int64
}

// measure returns the bytes of all logs; -1 while the size of some is unknown.
func (m *sizeMeter) measure(img *image.Image) int64 {
	m.topics = nil
	if m.skips > 0 {
		m.skips--
		return m.total
	}
	closed, total := closedLogs{make(closedSizes, len(m.closed.sizes)), map[message.PartitionID]int64{}}, int64(0)
	m.closings = m.sources.ClosedLogs.Take()
	m.listings = 0
	topics := map[string]int64{}
	for t := range img.StoredTopics() {
		bytes, sizes := m.measureTopic(t, closed.stored)
		total += bytes
		if t.IsDeleted() {
			topics[deletedTopics] += bytes
		} else if bytes > 0 {
			topics[t.Name] = bytes
		}
		if sizes != nil {
			closed.sizes[t.ID] = sizes
		}
	}
	m.closed = closed
	if m.listings > listingsMax {
		return -1
	}
	m.total = total
	m.topics = topics
	m.skips = min((img.PartitionCount()+img.DeletedPartitionCount())/partitionsPerStep, int(pauseMax/step))
	return total
}

// measureTopic returns the bytes of a topic's logs, and the sizes of the closed ones; nil if none
// is known. It adds to differing the stored bytes of closed logs that have another size.
func (m *sizeMeter) measureTopic(t *image.Topic,
	differing map[message.PartitionID]int64) (total int64, closed []int64) {
	// A log without records has no directory, so one listing of the topic's measures all of those.
	stored := sync.OnceValue(func() []string {
		// A topic without a directory has no names.
		names, _ := m.sources.Files.List(path.Dir(t.PartitionID(0).Dir()))
		slices.Sort(names)
		m.listings++
		return names
	})
	for i := range int32(len(t.Partitions)) {
		if !t.Partitions[i].IsReplica(m.sources.Stage.Node()) {
			continue
		}
		id := t.PartitionID(i)
		if view := m.sources.view(id); view != nil {
			total += view.Bytes()
			continue
		}
		size, known := m.recall(id, differing)
		if !known {
			if m.listings > listingsMax {
				continue
			}
			size = 0
			if _, exists := slices.BinarySearch(stored(), strconv.Itoa(int(i))); exists {
				m.listings++
				size = segmentBytes(m.sources.Files, id.Dir())
			}
		}
		if closed == nil {
			closed = slices.Repeat([]int64{-1}, len(t.Partitions))
		}
		closed[i] = size
		total += size
	}
	return total, closed
}

// recall returns the size of a closed log if it is known, and keeps its stored bytes in differing.
func (m *sizeMeter) recall(id message.PartitionID, differing map[message.PartitionID]int64) (int64, bool) {
	if last, isNew := m.closings[id]; isNew {
		if last.Stored != last.Disk {
			differing[id] = last.Stored
		}
		return last.Disk, true
	}
	if bytes, differs := m.closed.stored[id]; differs {
		differing[id] = bytes
	}
	return m.closed.sizes.of(id)
}

// segmentBytes returns the size of the segments in a directory, without those that it cannot find.
func segmentBytes(files vfs.FS, dir string) (total int64) {
	names, _ := files.List(dir) // a log that was never opened has no directory
	for _, name := range names {
		if path.Ext(name) != ".log" {
			continue
		}
		if info, err := files.Stat(path.Join(dir, name)); err == nil {
			total += info.Size()
		}
	}
	return total
}
