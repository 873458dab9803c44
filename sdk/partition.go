package sdk

import (
	"container/heap"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/deadletter"
	"github.com/troupe-broker/troupe/internal/client/link"
)

// partition is an assigned partition: its records that wait, and which of them may begin. The
// scheduler's lock guards it.
//
// While handlers are fast, one worker takes a run of records in the order of the log, which costs
// least. When they are slow or fail, each record gets the lane of its key.
type partition struct {
	TopicPartition
	checkpoint
	counts *groupCount
	// memberID is that to which the group has assigned the partition.
	memberID string

	// stored is the part of done whose transactions are committed. Only Transact has it.
	stored progress
	// results counts the handled records that wait for their transaction.
	results int
	// changes counts the changes that a commit has to store, and saved those that it has stored.
	changes, saved int
	// committed is the position that the broker has, and sent that of the last attempt.
	committed, sent position

	start startState

	next int64 // the offset after the last fetched record
	end  int64 // the high watermark, as last seen
	// earlier is the checkpoint's newest epoch at the assignment.
	earlier int32

	queue [][]entry // records that have no worker and no lane, in the order of the log
	lanes map[string]*lane
	ready readyLanes
	// bytes is the memory of all records that are not handled, and queued of those in the queue.
	bytes, queued int
	running       int  // records that workers have
	inRun         bool // a worker has a run, whose keys have no lanes
	// slowFor is how many calls must be fast until the partition is handled in runs again.
	slowFor int

	listed  bool // it is among the scheduler's runnable partitions
	full    bool // it is not fetched, because too many of its records wait
	revoked bool // no handler may begin
}

const (
	// runMax limits a run and a batch.
	runMax = 1000
	// laneRoom is the part of the room that is kept for records in lanes, since they fill gaps.
	laneRoom = 16
)

// add queues fetched records, except for those that the checkpoint has as handled, and those that
// were redriven for another group.
func (p *partition) add(records []*kgo.Record, group string, bits int) {
	entries := make([]entry, 0, len(records))
	handledEnd := p.done.end()
	for _, r := range records {
		e := entry{r, p.next, link.SizeOf(r)}
		p.next = r.Offset + 1
		if r.Offset < handledEnd && p.skip(&e) {
			continue
		}
		if deadletter.IsForOtherGroup(r, group) {
			p.passOver(&e, bits)
			continue
		}
		entries = append(entries, e)
		p.bytes += e.bytes
		p.queued += e.bytes
	}
	p.newest = max(p.newest, records[len(records)-1].LeaderEpoch)
	if len(entries) > 0 {
		p.queue = append(p.queue, entries)
	}
}

// skip reports whether a record was handled before the assignment.
func (p *partition) skip(e *entry) bool {
	if e.record.LeaderEpoch > p.earlier {
		p.done.forget(e.record.Offset)
		p.stored.forget(e.record.Offset)
	}
	if !p.done.has(e.record.Offset) {
		return false
	}
	p.markSkipped(e) // compaction may have removed the records before it that were not handled
	return true
}

// passOver counts a record as handled. If a commit has no room for that, the next record's span
// includes it.
func (p *partition) passOver(e *entry, bits int) {
	if p.isOldest(e) || p.room(bits) > laneRoom {
		p.markSkipped(e)
	} else {
		p.next = e.from
	}
}

func (p *partition) markSkipped(e *entry) {
	p.done.add(e.span())
	if p.stored.known() {
		p.stored.add(e.span())
	}
	p.changes++
}

// room returns how many more records may begin ahead of the oldest, so that any outcome of the
// running handlers fits into a commit with this many bits for spans.
func (p *partition) room(bits int) int {
	return (bits-p.done.bits)/(2*gammaBits(p.next-p.done.offset()+1)) - p.running
}

// isOldest reports whether all records before one are handled. Handling it needs no room.
func (p *partition) isOldest(e *entry) bool { return e.from <= p.done.offset() }

// takeLane returns the ready lane with the oldest record, if that may begin.
func (p *partition) takeLane(bits int) *lane {
	if len(p.ready) == 0 || p.room(bits) <= 0 && !p.isOldest(&p.ready[0].entries[0]) {
		return nil
	}
	return heap.Pop(&p.ready).(*lane)
}

// takeBatch moves the next records into the partition's only lane.
func (p *partition) takeBatch() *lane {
	if len(p.lanes) > 0 || len(p.queue) == 0 {
		return nil
	}
	l := p.newLane("")
	for len(p.queue) > 0 && len(l.entries) < runMax {
		taken := p.dequeue(runMax - len(l.entries))
		l.entries = append(l.entries, taken...)
		clear(taken)
	}
	return l
}

// takeRun returns the next records whose keys have no lane. The others go to their lanes.
func (p *partition) takeRun(bits int) []entry {
	for !p.inRun && len(p.queue) > 0 {
		n := runMax
		if len(p.lanes) > 0 {
			n = min(n, p.room(bits)-laneRoom)
			if p.isOldest(&p.queue[0][0]) {
				n = max(n, 1)
			}
		}
		if p.slowFor > 0 {
			n = min(n, 1)
		}
		if n <= 0 {
			break
		}
		run := p.dequeue(n)
		if len(p.lanes) > 0 {
			run = slices.DeleteFunc(run, p.joinLane)
		}
		if len(run) > 0 {
			return run
		}
	}
	return nil
}

// joinLane appends a record to the lane of its key, if there is one.
func (p *partition) joinLane(e entry) bool {
	l := p.lanes[string(e.record.Key)]
	if l != nil {
		e.detach()
		l.entries = append(l.entries, e)
	}
	return l != nil
}

func (p *partition) newLane(key string, entries ...entry) *lane {
	l := &lane{partition: p, key: key, entries: entries}
	p.lanes[key] = l
	return l
}

// dequeue removes up to n records from the queue.
func (p *partition) dequeue(n int) []entry {
	first := p.queue[0]
	n = min(n, len(first))
	p.queue[0] = first[n:]
	if n == len(first) {
		p.queue = slices.Delete(p.queue, 0, 1)
	}
	p.queued -= bytesOf(first[:n])
	return first[:n:n]
}

// requeue returns the end of a run to the queue.
func (p *partition) requeue(entries []entry) {
	if len(entries) > 0 {
		p.queue = slices.Insert(p.queue, 0, entries)
		p.queued += bytesOf(entries)
	}
}

func bytesOf(entries []entry) (sum int) {
	for i := range entries {
		sum += entries[i].bytes
	}
	return sum
}

// markDone marks records as handled.
func (p *partition) markDone(entries []entry) {
	p.bytes -= bytesOf(entries)
	for len(entries) > 0 {
		s := entries[0].span()
		n := 1
		for ; n < len(entries) && entries[n].from == s.to; n++ {
			s.to = entries[n].record.Offset + 1
		}
		s.epoch = entries[n-1].record.LeaderEpoch
		p.done.add(s)
		entries = entries[n:]
	}
}

// dropRecords frees the records that wait.
func (p *partition) dropRecords() {
	for _, l := range p.lanes {
		if l.timer != nil {
			l.timer.Stop()
		}
	}
	p.queue = nil
	p.ready = nil
	clear(p.lanes)
}

// unsaved reports whether the partition has something to commit.
func (p *partition) unsaved() bool { return p.changes != p.saved || p.results > 0 }
