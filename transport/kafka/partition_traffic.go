package kafka

import (
	"maps"
	"slices"
	"sync/atomic"

	"github.com/troupe-broker/troupe/actors/message"
)

// PartitionBytes are the bytes that clients have written to a partition, and fetched from it.
type PartitionBytes struct{ Written, Read int64 }

// partitionCounters count the bytes of a topic's partitions without a lock.
type partitionCounters struct {
	// byIndex is replaced by a longer list with the same counters.
	byIndex atomic.Pointer[[]*[2]atomic.Int64]
}

// of returns the counters of a partition that exists: bytes in and bytes out.
func (p *partitionCounters) of(index int32) *[2]atomic.Int64 {
	for {
		var longer []*[2]atomic.Int64
		known := p.byIndex.Load()
		if known != nil {
			if int(index) < len(*known) {
				return (*known)[index]
			}
			longer = slices.Clone(*known)
		}
		added := make([][2]atomic.Int64, max(int(index)+1-len(longer), len(longer)))
		for i := range added {
			longer = append(longer, &added[i])
		}
		p.byIndex.CompareAndSwap(known, &longer)
	}
}

// TakePartitions puts the bytes of each partition since the last call into a map. It leaves out
// those without any.
func (t *Traffic) TakePartitions(into map[message.PartitionID]PartitionBytes) {
	t.mu.Lock()
	topics := maps.Clone(t.topics)
	t.mu.Unlock()
	for id, one := range topics {
		counters := one.partitions.byIndex.Load()
		if counters == nil {
			continue
		}
		for index, c := range *counters {
			if c[0].Load() > 0 || c[1].Load() > 0 {
				into[message.PartitionID{Topic: id, Index: int32(index)}] = PartitionBytes{c[0].Swap(0), c[1].Swap(0)}
			}
		}
	}
}
