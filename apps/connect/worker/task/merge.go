package task

import (
	"container/heap"
	"math"

	"github.com/twmb/franz-go/pkg/kgo"
)

// merge puts the records of a topic's partitions into one order. It has no input or output.
//
// It works in rounds. A round has the records below the ends that were listed for it, so they were
// written before those of the next round. Within a round the partition with the oldest next record
// goes first. Any prefix of that order is a place to continue at, so a restart needs no state.
type merge struct {
	queues []*queue
	// round is a heap of the queues that have not reached their ends.
	round queueHeap
}

// queue has the fetched records of a partition that wait for their turn.
type queue struct {
	partition int32
	records   []*kgo.Record
	bytes     int
	// fetched is the offset after the last fetched record, and end the offset after the round.
	fetched, end int64
	// millis ranks the queue. It is lowest while the next record is unknown, which holds all back.
	millis int64
	// taken is the rank of the last record that has left.
	taken int64
}

// newMerge takes the offset at which each partition is read.
func newMerge(from []int64) *merge {
	m := &merge{}
	for number, offset := range from {
		m.queues = append(m.queues, &queue{partition: int32(number), fetched: offset})
	}
	return m
}

// add takes at least one record.
func (q *queue) add(records []*kgo.Record) {
	q.records = append(q.records, records...)
	q.fetched = records[len(records)-1].Offset + 1
	for _, r := range records {
		q.bytes += sizeOf(r)
	}
}

// rank returns the time that places the queue's first record.
func (q *queue) rank() int64 {
	const outlierMillis = 60_000
	if q.records[0].Attrs.IsControl() { // a marker has the broker's time, not the producer's
		return math.MinInt64
	}
	own := q.records[0].Timestamp.UnixMilli()
	if len(q.records) > 1 && !q.records[1].Attrs.IsControl() {
		// One record far ahead of both neighbors must not hold back its whole partition.
		if next := q.records[1].Timestamp.UnixMilli(); next >= q.taken && own-next > outlierMillis {
			return next
		}
	}
	return own
}

// needsRound reports whether records wait although the round is over.
func (m *merge) needsRound() bool {
	if m.first() != nil {
		return false
	}
	for _, q := range m.queues {
		if len(q.records) > 0 {
			return true
		}
	}
	return false
}

// beginRound takes the end of each partition.
func (m *merge) beginRound(ends []int64) {
	for i, q := range m.queues {
		q.end = max(ends[i], q.fetched)
		q.millis = math.MinInt64
	}
	m.round = append(m.round[:0], m.queues...) // sorted by partition, and so a heap
}

// first returns the queue whose turn it is, or nil after the round. The merge waits if it is empty.
func (m *merge) first() *queue {
	for len(m.round) > 0 {
		q := m.round[0]
		next, millis := q.fetched, int64(math.MinInt64)
		if len(q.records) > 0 {
			next = q.records[0].Offset
			millis = q.rank()
		}
		switch {
		case next >= q.end:
			heap.Pop(&m.round)
		case millis == q.millis:
			return q
		default:
			q.millis = millis
			heap.Fix(&m.round, 0)
		}
	}
	return nil
}

// next returns the next record, or nil if that is not known yet.
func (m *merge) next() *kgo.Record {
	q := m.first()
	if q == nil || len(q.records) == 0 {
		return nil
	}
	r := q.records[0]
	q.taken = q.millis
	q.records[0] = nil
	q.records = q.records[1:]
	q.bytes -= sizeOf(r)
	return r
}

// queueHeap prefers the lower partition at equal times, since keys mostly move to higher ones.
type queueHeap []*queue

func (h queueHeap) Len() int      { return len(h) }
func (h queueHeap) Swap(i, j int) { h[i], h[j] = h[j], h[i] }
func (h *queueHeap) Push(q any)   { *h = append(*h, q.(*queue)) }

func (h queueHeap) Less(i, j int) bool {
	return h[i].millis < h[j].millis || (h[i].millis == h[j].millis && h[i].partition < h[j].partition)
}

func (h *queueHeap) Pop() any {
	last := (*h)[len(*h)-1]
	*h = (*h)[:len(*h)-1]
	return last
}
