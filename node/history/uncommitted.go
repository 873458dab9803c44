package history

import (
	"math"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
)

// A group may lack offsets for some partitions of a topic that it reads. Its consumers may have
// begun at either end there, so only records that arrive during their subscription count as lag.
// Any other record makes the lag unknown.

// notCounted is the countedFrom of a position in which no record is known to wait.
const notCounted = math.MaxInt64

// addAbsent adds positions for the partitions of a group's topics that its coordinator has not
// listed. They have neither an offset nor a subscriber.
func (m *lagMeter) addAbsent(img *image.Image, g *readingGroup) {
	if len(g.positions) == g.partitionCount(img) {
		return
	}
	listed := make(map[message.PartitionID]bool, len(g.positions))
	for i := range g.positions {
		listed[g.positions[i].partition.id] = true
	}
	for _, name := range g.topics {
		t := img.Topic(name)
		for index := range int32(len(t.Partitions)) {
			if id := t.PartitionID(index); !listed[id] {
				absent := position{partition: m.partition(id), offset: -1, countedFrom: notCounted}
				g.positions = append(g.positions, absent)
			}
		}
	}
}

// partitionCount returns the number of partitions in the group's topics.
func (g *readingGroup) partitionCount(img *image.Image) (count int) {
	for _, name := range g.topics {
		if t := img.Topic(name); t != nil {
			count += len(t.Partitions)
		}
	}
	return count
}

// startCounting sets countedFrom at the first measurement of a subscription.
func (at *position) startCounting() {
	if at.awaitsCommit && at.partition.isCurrent {
		at.countedFrom = min(at.countedFrom, at.partition.ends.End())
	}
}

// hasUnknownLag reports whether more records may wait than the lag shows.
func (at *position) hasUnknownLag() bool {
	p := at.partition
	return !p.isCurrent || (at.offset < 0 && min(at.countedFrom, p.ends.End()) > p.start)
}

// resumeCounting gives the positions of a new meter the countedFrom of the last measurement.
func (h *History) resumeCounting(name string, g *readingGroup) {
	var last []measuredPartition
	h.mu.Lock()
	if measured := h.groups.all[name]; measured != nil {
		last = measured.partitions
	}
	h.mu.Unlock()
	countedFrom := map[message.PartitionID]int64{}
	for i := range last {
		if last[i].isUncommitted {
			countedFrom[last[i].id] = last[i].place.Committed
		}
	}
	for i := range g.positions {
		at := &g.positions[i]
		if from, ok := countedFrom[at.partition.id]; ok && at.awaitsCommit {
			at.countedFrom = from
		}
	}
}
