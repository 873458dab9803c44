// Package delivery decides which records of one partition the members of one share group get
// (KIP-932), with Troupe's additions: priority, delay, time to live, backoff and order within a
// key.
//
//	log ─▶ blocked ─▶ delayed ─▶ ready ─▶ locked ─ accepted ─────────────────────────▶ finished
//	                     ▲          │        ├─ rejected, at the limit ─▶ dead ─ written ─▶ │
//	                     │          │        └─ released, lock expired ─┐  ▲
//	                     └──────────┼───────────────────────────────────┘  │
//	                                └─ expired ────────────────────────────┘
//
// The stored state (stored.go) has which offsets are unfinished, their failed deliveries, and which
// of them are dead. The index of priorities, times and keys is built from the log (index.go). Locks
// can be stored too (stored_locks.go). blame.go decides which deliveries have failed.
//
// A queue changes at once. Its actor lets no client see a change before Changes has returned it and
// the result is committed. Times are milliseconds since 1970.
//
// # Failures
//
// After one crash or two closes of workers, a queue delivers the affected jobs of a partition at
// most 16 at a time. After two crashes or four closes, a job is delivered only to a worker that
// holds nothing else, and other jobs may pass it meanwhile.
//
// A worker may also close because its handler has thrown. To end such a loop, closes count as
// failures once the same job has been through 60, or fewer after crashes. The orderly stops of a Go
// worker never count.
//
// A job whose acknowledgement a client has discarded goes back to the same worker. Another worker
// can get it if the first has stopped or uses franz-go, or if the job was interrupted several
// times.
//
// If the backoff is shortened, waiting jobs wait for the new backoff at most.
package delivery

import (
	"container/heap"
	"math"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
)

// Queue is the state of one share group in one partition.
type Queue struct {
	// allowance is the index's part of the node's memory; 0: it has no limit but its setting.
	allowance int64

	group    string
	settings setting.Share
	// generation distinguishes the stored pages of this state from those before a reset.
	generation uint64
	// leaderEpoch is that of the last leader that has used the state.
	leaderEpoch int32
	// frontier: every offset from here on is unfinished and has no page. Below it only the open
	// offsets are unfinished.
	frontier int64
	// indexed is at most frontier. Open records below it are locked, or in a further set.
	indexed int64
	totals  message.ShareTotals
	// headerDirty: the next save writes the header, even if no page is dirty.
	headerDirty bool
	// oldGapsEnd: unread gaps below it may be older than the state. It is -1 until it is known.
	oldGapsEnd   int64
	storedTotals moreTotals

	pages pages
	locks locks
	// lastOfKey has the last unfinished offset for the hash of each key.
	lastOfKey map[int64]int64
	// unblocked are records whose predecessor has ended. It is empty between two calls.
	unblocked []int64
	// wantedBelow is the offset up to which a command needs the index.
	wantedBelow int64
	// backoffsFit: no backoff is longer than the settings allow.
	backoffsFit bool
}

// New returns the state of a group that starts at an offset. No other state in the partition may
// have had its generation.
func New(group string, generation uint64, leaderEpoch int32, start int64) *Queue {
	return &Queue{group: group, generation: generation, leaderEpoch: leaderEpoch, frontier: start, indexed: start,
		headerDirty: true, oldGapsEnd: -1}
}

// Group is the id of the share group.
func (q *Queue) Group() string { return q.group }

// Configure installs the group's settings. It must be called before any record is indexed.
func (q *Queue) Configure(s setting.Share) {
	if s.Index != q.settings.Index {
		q.dropIndex()
	}
	if s.BackoffMillis != q.settings.BackoffMillis || s.BackoffMaxMillis != q.settings.BackoffMaxMillis {
		q.backoffsFit = false
	}
	q.settings = s
}

// Start is the first unfinished offset.
func (q *Queue) Start() int64 {
	if s, found := q.pages.next(open, 0); found {
		return s.offset()
	}
	return q.frontier
}

// Due is the time of the next Advance; 0: never.
func (q *Queue) Due() int64 {
	if len(q.pages.wakes) == 0 {
		return q.locks.due
	}
	return earlier(q.locks.due, q.pages.wakes[0].wakeAt)
}

// earlier returns the earlier of two times, of which 0 is never.
func earlier(a, b int64) int64 {
	if a == 0 || b != 0 && b < a {
		return b
	}
	return a
}

// later returns the time some milliseconds after another, without overflow.
func later(millis, by int64) int64 {
	if millis > math.MaxInt64-by {
		return math.MaxInt64
	}
	return millis + by
}

// Advance ends the locks, delays and lives whose time has come.
func (q *Queue) Advance(now int64) {
	q.expireLeases(now)
	q.shortenBackoffs(now)
	for len(q.pages.wakes) > 0 && q.pages.wakes[0].wakeAt <= now {
		q.wakePage(now, heap.Pop(&q.pages.wakes).(*page))
	}
	q.placeUnblocked(now)
}

// wakePage places the records of a page anew whose time has come, and sets the page's next time.
func (q *Queue) wakePage(now int64, p *page) {
	waiting, next := p.sets[delayed], int64(0)
	if p.expiry.bytes() > 0 {
		for w := range waiting {
			waiting[w] |= p.sets[ready][w]
		}
	}
	for i := waiting.next(0); i < pageSize; i = waiting.next(i + 1) {
		s, at := slot{p, i}, p.expiry.get(i)
		if s.in(delayed) {
			at = earlier(at, p.due.get(i))
		}
		if at == 0 || at > now {
			next = earlier(next, at)
			continue
		}
		q.withdraw(s)
		q.place(now, s)
	}
	q.pages.wakeBy(p, next)
}

// place decides about an indexed record that is neither locked nor waits for another record.
func (q *Queue) place(now int64, s slot) {
	due, expiry := s.due.get(s.i), s.expiry.get(s.i)
	switch {
	case expiry != 0 && expiry <= now:
		q.kill(s, Expired)
	case due > now:
		q.pages.add(s, delayed)
		q.pages.wakeBy(s.page, earlier(due, expiry))
	default:
		q.pages.add(s, ready)
		q.pages.wakeBy(s.page, expiry)
	}
}

// placeUnblocked places the records whose predecessor has ended. One that expires adds the next.
func (q *Queue) placeUnblocked(now int64) {
	for len(q.unblocked) > 0 {
		last := len(q.unblocked) - 1
		s := q.pages.at(q.unblocked[last])
		q.unblocked = q.unblocked[:last]
		if s.in(blocked) {
			q.pages.remove(s, blocked)
			q.place(now, s)
		}
	}
}

// withdraw takes a record out of the sets in which it waits for a delivery.
func (q *Queue) withdraw(s slot) {
	q.pages.remove(s, ready)
	q.pages.remove(s, delayed)
	q.pages.remove(s, blocked)
}

// finish ends an open record, whatever its state is.
func (q *Queue) finish(s slot) {
	q.locks.unlock(s.offset())
	q.withdraw(s)
	q.passKeyOn(s)
	q.pages.remove(s, dead)
	q.pages.remove(s, open)
	q.pages.markDirty(s.page)
}

// kill ends the deliveries of a record that is neither locked nor waiting. With a dead-letter topic
// it stays unfinished until it is written there, but no longer holds up its key.
func (q *Queue) kill(s slot, why Reason) {
	*why.total(&q.totals)++
	if q.settings.DeadLetterTopic == "" {
		q.finish(s)
		return
	}
	q.passKeyOn(s)
	s.reasons.put(s.i, uint8(why))
	q.pages.add(s, dead)
	q.pages.markDirty(s.page)
}

// passKeyOn lets the next record with the key of this one be delivered.
func (q *Queue) passKeyOn(s slot) {
	key := s.keys.get(s.i)
	if key == 0 {
		return
	}
	s.keys.put(s.i, 0)
	if next := s.successors.get(s.i); next != 0 {
		q.unblocked = append(q.unblocked, next)
	} else {
		delete(q.lastOfKey, key)
	}
}

// DropBelow gives up the records that the log no longer has, and returns their number. It includes
// those in flight, which can no longer be delivered again.
func (q *Queue) DropBelow(now, logStart int64) (lost int64) {
	if first := q.pages.list; q.indexed >= logStart && (len(first) == 0 || first[0].first >= logStart) {
		return 0
	}
	for s, found := q.pages.next(open, 0); found && s.offset() < logStart; s, found = q.pages.next(open, s.offset()) {
		lost++
		q.finish(s)
	}
	lost += max(logStart-q.frontier, 0)
	q.frontier = max(q.frontier, logStart)
	q.indexed = max(q.indexed, logStart)
	q.countDeleted(now, lost)
	q.placeUnblocked(now)
	return lost
}
