package delivery

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/troupe-broker/troupe/actors/message"
)

func TestAPurgeOfAMillionHasBoundedMemory(t *testing.T) {
	const end, part = 1_000_000, 25_000
	s := plainSettings()
	s.DeadLetterTopic = "dlq.g"
	s.IndexBytesMax = 1 << 20
	q := newQueue(s, Entry{0, 10, unmarked})
	acquire(q, epoch, "a", 3)
	want := message.ShareChanged{Changed: end - 3, InFlight: 3, End: end}
	if got := q.Purge(epoch, &message.ChangeShare{Offset: end, DryRun: true}); got != want || q.HasDead() {
		t.Fatalf("the dry run gives %+v", got)
	}
	purged := int64(0)
	for more := true; more; {
		if from := q.Unindexed(); q.WantsRecords() {
			q.Index(epoch, Scanned{[]Entry{{from, from + part, Marks{Expiry: epoch + 1}}}, from + part})
		} else {
			q.FinishDead(q.Dead(part))
		}
		step := q.Purge(epoch, &message.ChangeShare{Offset: end})
		purged, more = purged+step.Changed, step.More
		q.Changes(nil)
		if q.pages.bytes > s.IndexBytesMax {
			t.Fatalf("the pages have %d bytes", q.pages.bytes)
		}
	}
	if purged != want.Changed || q.totals.Cancelled != purged || q.Locked() != 3 {
		t.Errorf("%d are purged, with %+v and %d locks", purged, q.totals, q.Locked())
	}
	wantRanges(t, acquire(q, epoch, "b", 100), ranged(end, end+9, 1))
}

func TestUnreadRecordsAreDiscarded(t *testing.T) {
	q := newQueue(plainSettings(), Entry{0, 10, unmarked})
	q.Purge(epoch, &message.ChangeShare{Offset: 5000, Discard: true})
	q.DiscardUnread(5000)
	q.Index(epoch, Scanned{[]Entry{{10, 5002, unmarked}}, 5002}) // this read was under way
	wantRanges(t, acquire(q, epoch, "a", 10), ranged(5000, 5001, 1))
	if q.totals != (message.ShareTotals{Cancelled: 5000}) {
		t.Errorf("the totals are %+v", q.totals)
	}
}

func TestKeysKeepTheirOrderThroughCancelsAndPurges(t *testing.T) {
	r, s := rand.New(rand.NewPCG(1, 1)), plainSettings()
	s.DeadLetterTopic = "dlq.g"
	q, end := newQueue(s), int64(0)
	var unfinished []int64 // the key of each is its offset modulo 3
	isLocked := func(offset int64) bool { return q.locks.of(offset) != nil }
	for range 10_000 {
		offset, discard := max(end-r.Int64N(12), 0), r.IntN(2) == 0
		switch at, step := slices.Index(unfinished, offset), r.IntN(20); {
		case step < 6:
			q.Index(epoch, Scanned{[]Entry{{end, end + 1, Marks{Key: 1 + end%3}}}, end + 1})
			unfinished = append(unfinished, end)
			end++
		case step < 9:
			acquire(q, epoch, "a", 1)
		case step == 9:
			q.Purge(epoch, &message.ChangeShare{Offset: offset, Discard: discard})
			unfinished = slices.DeleteFunc(unfinished, func(o int64) bool { return o < offset && !isLocked(o) })
		case step < 13 && q.Locked() > 0:
			first := q.locks.next(0)
			ack(q, epoch, "a", first, first, message.AckAccept)
			unfinished = slices.DeleteFunc(unfinished, func(o int64) bool { return o == first })
		case at >= 0 && !isLocked(offset):
			q.Cancel(epoch, offset, discard)
			unfinished = slices.Delete(unfinished, at, at+1)
		}
		var isBusy [3]bool
		for _, o := range unfinished {
			if one := q.pages.at(o); !one.in(open) || one.in(dead) || one.in(blocked) != isBusy[o%3] {
				t.Fatalf("of %v, one is %+v", unfinished, q.describeRecord(o))
			}
			isBusy[o%3] = true
		}
		if lag := q.Describe(&message.DescribeShare{}, end).Lag; int(lag) != len(unfinished) {
			t.Fatalf("the lag of %v is %d", unfinished, lag)
		}
	}
}

func TestAShorterBackoffReachesWaitingRecords(t *testing.T) {
	for _, failsOver := range []bool{false, true} {
		s, store := plainSettings(), saved{}
		s.BackoffMillis = 3_600_000
		log := []Entry{{0, 1, unmarked}, {1, 2, Marks{Due: epoch + 5000, Priority: DefaultPriority}}}
		q := newQueue(s, log...)
		acquire(q, epoch, "a", 1)
		ack(q, epoch, "a", 0, 0, message.AckRelease)
		if failsOver {
			store.apply(q.Changes(nil))
			queues, _, _ := Restore(store.entries())
			q = queues[0]
		}
		s.BackoffMaxMillis = 100
		q.Configure(s)
		q.Advance(epoch)
		q.Index(epoch, Scanned{log, 2})
		wantRanges(t, acquire(q, epoch+100, "a", 2))
		wantRanges(t, acquire(q, epoch+101, "a", 2), ranged(0, 0, 2))
	}
}
