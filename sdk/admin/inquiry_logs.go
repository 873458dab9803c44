package admin

import (
	"context"
	"encoding/binary"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/internal/client/fetch"
	"github.com/troupe-broker/troupe/sdk/vitals"
)

// logRange is a part of a log that a consumer has to read. With committed it lies below the last
// stable offset, and aborted records do not count.
type logRange struct {
	partitionRef
	from, to  int64
	committed bool
}

// firstRecord is the first record of a range. Its offset is -1 if the range has only markers,
// aborted records and gaps.
type firstRecord struct {
	offset int64
	// written is the newest timestamp of its batch.
	written time.Time
}

// Limits of the search for first records.
const (
	probeRounds         = 12
	probeBytes          = 8 << 20
	probePartitionBytes = 16 << 10
)

// firstRecords returns the first record of each range that it can read. A fetch names a partition
// once, so ranges of one partition take turns.
func (in *inquiry) firstRecords(ctx context.Context, ranges []logRange) map[logRange]firstRecord {
	found, next := map[logRange]firstRecord{}, map[logRange]int64{}
	for _, r := range ranges {
		next[r] = r.from
	}
	for round := 0; round < probeRounds && len(next) > 0; round++ {
		turn, offsets := map[partitionRef]logRange{}, map[partitionRef]int64{}
		for r, at := range next {
			turn[r.partitionRef] = r
			offsets[r.partitionRef] = at
		}
		for _, committed := range []bool{true, false} {
			partitions := slices.DeleteFunc(slices.Collect(maps.Keys(turn)), func(p partitionRef) bool { return turn[p].committed != committed })
			fetched := in.fetch(ctx, partitions, offsets, committed, probePartitionBytes<<min(3*round, 6))
			for _, p := range partitions {
				r := turn[p]
				delete(next, r)
				if fetched[p] == nil {
					continue
				}
				if first, at := scanBatches(fetched[p], offsets[p], r.to); first.offset >= 0 || at >= r.to {
					found[r] = first
				} else {
					next[r] = at
				}
			}
		}
	}
	if len(next) > 0 {
		in.skip("Not all records that wait were looked at.")
	}
	return found
}

// fetch reads from partitions without waiting. It leaves out those that fail.
func (in *inquiry) fetch(ctx context.Context, partitions []partitionRef, offsets map[partitionRef]int64, committed bool,
	size int32) map[partitionRef]*kmsg.FetchResponseTopicPartition {
	requests := map[int32]fetch.Request{}
	for node, led := range in.byLeader(partitions) {
		requests[node] = probeRequest(led, in.topicIDs, offsets, committed, size)
	}
	fetched := map[partitionRef]*kmsg.FetchResponseTopicPartition{}
	for node, r := range requestEach[*kmsg.FetchResponse](ctx, &in.collector, requests, func(q fetch.Request) kmsg.Request { return q.Build() }) {
		for _, p := range requests[node].Read(r).Parts {
			topic := requests[node].Partitions[p.Index].Topic
			if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
				in.skip("The records that wait in %s cannot be read: %v", topic, err)
			} else {
				fetched[partitionRef{topic, p.Partition}] = p.FetchResponseTopicPartition
			}
		}
	}
	return fetched
}

// probeRequest returns a fetch that does not wait, and does not count as traffic.
func probeRequest(partitions []partitionRef, topicIDs map[string][16]byte, offsets map[partitionRef]int64, committed bool,
	size int32) fetch.Request {
	q := fetch.Request{MaxBytes: probeBytes, Rack: vitals.ProbeRack}
	if committed {
		q.Isolation = 1
	}
	for topic, indexes := range indexesByTopic(partitions) {
		for _, index := range indexes {
			q.Partitions = append(q.Partitions,
				fetch.Partition{Topic: topic, TopicID: topicIDs[topic], Number: index, Offset: offsets[partitionRef{topic, index}], MaxBytes: size})
		}
	}
	return q
}

// Positions in the header of a record batch, and its attributes.
const (
	batchLengthAt     = 8
	batchAttributesAt = 21
	batchLastDeltaAt  = 23
	batchMaxTimeAt    = 35
	batchProducerAt   = 43
	batchCountAt      = 57
	batchHeaderSize   = 61

	batchTransactional = 1 << 4
	batchControl       = 1 << 5
)

// scanBatches returns the first record from one offset to another, or else the offset at which to
// continue. It needs only headers, so the size of records does not matter.
func scanBatches(p *kmsg.FetchResponseTopicPartition, from, to int64) (first firstRecord, next int64) {
	be, aborted := binary.BigEndian, slices.Clone(p.AbortedTransactions)
	for b := p.RecordBatches; len(b) >= batchHeaderSize && from < to; {
		base, producer := int64(be.Uint64(b)), int64(be.Uint64(b[batchProducerAt:]))
		last, attributes := base+int64(be.Uint32(b[batchLastDeltaAt:])), be.Uint16(b[batchAttributesAt:])
		covers := func(a kmsg.FetchResponseTopicPartitionAbortedTransaction) bool {
			return a.ProducerID == producer && a.FirstOffset <= last
		}
		switch {
		case attributes&batchControl != 0:
			aborted = slices.DeleteFunc(aborted, covers)
		case last < from, base >= to, be.Uint32(b[batchCountAt:]) == 0:
		case attributes&batchTransactional == 0 || !slices.ContainsFunc(aborted, covers):
			return firstRecord{max(base, from), timeInBatch(b, max(base, from))}, from
		}
		from = max(from, last+1)
		b = b[min(int64(len(b)), batchLengthAt+4+int64(be.Uint32(b[batchLengthAt:]))):]
	}
	return firstRecord{offset: -1}, from
}

// timeInBatch returns the timestamp of a record in the first batch of b, or the batch's highest one
// if that is near enough or the batch is cut short.
func timeInBatch(b []byte, offset int64) time.Time {
	be := binary.BigEndian
	first, highest := time.UnixMilli(int64(be.Uint64(b[batchFirstTimeAt:]))), time.UnixMilli(int64(be.Uint64(b[batchMaxTimeAt:])))
	if highest.Sub(first) < time.Second {
		return highest
	}
	b = b[:min(int64(len(b)), batchLengthAt+4+int64(be.Uint32(b[batchLengthAt:])))]
	if at, _ := firstTime(&kmsg.FetchResponseTopicPartition{RecordBatches: b}, offset); !at.IsZero() {
		return at
	}
	return highest
}
