package delivery

import (
	"math"
	"slices"
	"testing"

	"github.com/troupe-broker/troupe/actors/message"
)

func TestClaims(t *testing.T) {
	retention := &message.PermitRemoval{Expired: []message.ExpiredPart{{End: 20}, {End: 30}}, OversizeEnd: 20}
	compaction := &message.PermitRemoval{Compaction: true}
	for _, c := range []struct {
		Claim
		removal         *message.PermitRemoval
		needed, evicted int64
	}{
		{Claim{}, retention, math.MaxInt64, 0},
		{Claim{Letters: true}, retention, 10, 30},
		{Claim{Letters: true, Holds: true}, retention, 10, 20},
		{Claim{Holds: true}, retention, 20, 0},
		{Claim{Letters: true}, compaction, 10, 0},
		{Claim{Holds: true}, compaction, math.MaxInt64, 0},
	} {
		needed, evicted := c.NeededFrom(10, c.removal), c.EvictionEnd(c.removal)
		if needed != c.needed || evicted != c.evicted {
			t.Errorf("%+v needs %d and evicts below %d for %+v", c.Claim, needed, evicted, c.removal)
		}
	}
}

func TestEvictionLeavesAJobInFlightAndItsKey(t *testing.T) {
	s := plainSettings()
	s.DeadLetterTopic = "dlq.t"
	q := newQueue(s, Entry{0, 2, Marks{Key: 1}}, Entry{2, 5, Marks{Key: 2, Due: epoch + 1000}})
	wantRanges(t, acquire(q, epoch, "a", 5), ranged(0, 0, 1))
	evicts := func(want ...int64) {
		t.Helper()
		q.Evict(epoch, 4)
		if got := q.Dead(10); !slices.EqualFunc(got, want, func(d DeadRecord, offset int64) bool {
			return d.Offset == offset && d.Reason == Retention
		}) {
			t.Fatalf("%+v are dead, want %v", got, want)
		}
	}
	evicts(2, 3)
	ack(q, epoch, "a", 0, 0, message.AckAccept)
	evicts(1, 2, 3)
	if q.Start() != 1 {
		t.Errorf("the start is %d before the letters are written", q.Start())
	}
	wantRanges(t, acquire(q, epoch+1000, "a", 5), ranged(4, 4, 1))
}

func TestEvictionWaitsForItsLetters(t *testing.T) {
	s := plainSettings()
	s.DeadLetterTopic = "dlq.t"
	q := newQueue(s, Entry{0, 3 * evictedMax, unmarked})
	q.Evict(epoch, math.MaxInt64)
	q.FinishDead(q.Dead(10))
	q.Evict(epoch, math.MaxInt64)
	if q.totals.Evicted != evictedMax+10 {
		t.Errorf("the totals are %+v", q.totals)
	}
}

func TestGapsCountAsDeleted(t *testing.T) {
	q := newQueue(plainSettings(), Entry{0, 10, unmarked})
	q.NoteFirstEnd(15)
	acquire(q, epoch, "a", 2)
	ack(q, epoch, "a", 0, 1, message.AckAccept)
	q.dropIndex()
	q.DropGaps(epoch, FindGaps(Batches{Next: 20}, 0, 20))
	q.Index(epoch, Scanned{Next: 20})
	if q.Deleted() != 8+5 || q.Start() != 20 { // 10 to 14 may have been missing from the beginning
		t.Errorf("%d records are deleted, and the start is %d", q.Deleted(), q.Start())
	}
}

func TestOldGapsAreNoLossAfterAFailover(t *testing.T) {
	q := newQueue(plainSettings())
	q.NoteFirstEnd(15)
	store := saved{}
	store.apply(q.Changes(nil))
	restored, _, err := Restore(store.entries())
	if err != nil {
		t.Fatal(err)
	}
	q = restored[0]
	q.NoteFirstEnd(20)
	q.DropGaps(epoch, []Gap{{0, 20}})
	if q.Deleted() != 5 {
		t.Errorf("%d records are deleted, want 5", q.Deleted())
	}
}
