package history

import (
	"path"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

const (
	// listingsMax bounds the directories of closed logs that one measurement lists.
	listingsMax = 1000
	// partitionsPerStep is the number of partitions for which the next measurement is a step later.
	partitionsPerStep = 500
)

// sizeMeter measures the logs of this node, and opens none. One goroutine uses it.
type sizeMeter struct {
	sources *Sources
	// closed has the sizes of closed logs, which do not change until they are opened.
	closed map[message.PartitionID]int64
	// total is the last result, and skips the number of further steps for which it stands.
	total int64
	skips int
}

// measure returns the bytes of all logs; -1 while the size of some is unknown.
func (m *sizeMeter) measure(img *image.Image) int64 {
	if m.skips > 0 {
		m.skips--
		return m.total
	}
	closed := make(map[message.PartitionID]int64, len(m.closed))
	total, work, unlisted := int64(0), 0, 0
	for t := range img.Topics() {
		work += len(t.Partitions)
		for i := range int32(len(t.Partitions)) {
			if !t.Partitions[i].IsReplica(m.sources.Stage.Node()) {
				continue
			}
			id := t.PartitionID(i)
			if view := m.sources.view(id); view != nil {
				total += view.Bytes()
				continue
			}
			size, known := m.closed[id]
			if !known {
				unlisted++
				if unlisted > listingsMax {
					continue
				}
				size = segmentBytes(m.sources.Files, id.Dir())
			}
			closed[id] = size
			total += size
		}
	}
	m.closed = closed
	if unlisted > listingsMax {
		return -1
	}
	m.total = total
	m.skips = min(work/partitionsPerStep, int(pauseMax/step))
	return total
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
