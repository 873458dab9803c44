package delivery

import (
	"maps"
	"math"
	"slices"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
)

const epoch = 1_800_000_000_000 // the time at which tests begin

func plainSettings() setting.Share {
	return setting.Share{LockDuration: 30 * time.Second, DeliveryLimit: 5, LocksMax: 2000, Renews: true, IndexBytesMax: 128 << 20}
}

// batchesOf is a log whose batches all have so many records.
type batchesOf int64

func (n batchesOf) Cover(first, _ int64) (from, to int64, ok bool) {
	from = first - first%int64(n)
	return from, from + int64(n), true
}

func newQueue(s setting.Share, entries ...Entry) *Queue {
	q := New("g", 1, 0, 0)
	q.Configure(s)
	if len(entries) > 0 {
		q.Index(epoch, Scanned{Entries: entries, Next: entries[len(entries)-1].Next})
	}
	return q
}

func session(member string) message.ShareSession {
	return message.ShareSession{Group: "g", Member: member}
}

func acquire(q *Queue, now int64, member string, most int) []message.AcquiredRange {
	return q.Acquire(now, &message.AcquireRecords{Session: session(member), MaxRecords: most}, batchesOf(10))
}

func ack(q *Queue, now int64, member string, first, last int64, kind message.AckType) message.Code {
	batches := []message.AckBatch{{First: first, Last: last, Types: []message.AckType{kind}}}
	return q.Acknowledge(now, &message.AcknowledgeRecords{Session: session(member), Batches: batches}).Code
}

func wantRanges(t *testing.T, got []message.AcquiredRange, want ...message.AcquiredRange) {
	t.Helper()
	if !slices.Equal(got, want) {
		t.Fatalf("acquired %v, want %v", got, want)
	}
}

func ranged(first, last int64, count int16) message.AcquiredRange {
	return message.AcquiredRange{First: first, Last: last, DeliveryCount: count}
}

// saved is the store of a partition.
type saved map[string]string

func (s saved) apply(entries []message.StateEntry) {
	for _, e := range entries {
		if e.Deleted {
			delete(s, e.Name)
		} else {
			s[e.Name] = e.Value
		}
	}
}

func (s saved) entries() (all []message.StateEntry) {
	for _, name := range slices.Sorted(maps.Keys(s)) {
		all = append(all, message.StateEntry{Name: name, Value: s[name]})
	}
	return all
}

func TestRepeatedFailuresShrinkDeliveries(t *testing.T) {
	q := newQueue(plainSettings(), Entry{0, 100, unmarked})
	for i, size := range []int64{100, 100, 100, 50, 1} {
		got := q.Acquire(epoch, &message.AcquireRecords{Session: session("a"), MaxRecords: 500, WholeBatches: true}, batchesOf(100))
		wantRanges(t, got, ranged(0, size-1, int16(i+1)))
		ack(q, epoch, "a", 0, size-1, message.AckRelease)
	}
	if q.Start() != 1 || q.totals.Exhausted != 1 {
		t.Errorf("the start is %d, and the totals are %+v", q.Start(), q.totals)
	}
}

func TestAHeldRecordCostsOnePage(t *testing.T) {
	q, store := newQueue(plainSettings(), Entry{0, 1, unmarked}), saved{}
	acquire(q, epoch, "slow", 1)
	for first := int64(1); first < 100_000; first += 1000 {
		q.Index(epoch, Scanned{Entries: []Entry{{first, first + 1000, unmarked}}, Next: first + 1000})
		wantRanges(t, acquire(q, epoch, "a", 1000), ranged(first, first+999, 1))
		ack(q, epoch, "a", first, first+999, message.AckAccept)
		store.apply(q.Changes(nil))
	}
	if len(store) != 2 || len(q.pages.list) != 1 || q.Start() != 0 {
		t.Errorf("%d entries and %d pages remain, and the start is %d", len(store), len(q.pages.list), q.Start())
	}
}

func TestInvalidAcknowledgementsChangeNothing(t *testing.T) {
	q := newQueue(plainSettings(), Entry{0, 20, unmarked})
	acquire(q, epoch, "a", 10)
	acquire(q, epoch, "b", 5)
	accept := []message.AckType{message.AckAccept}
	for name, c := range map[string]struct {
		second message.AckBatch
		want   message.Code
	}{
		"another member's": {message.AckBatch{First: 10, Last: 10, Types: accept}, message.InvalidRecordState},
		"endless":          {message.AckBatch{First: 5, Last: math.MaxInt64, Types: accept}, message.InvalidRecordState},
		"descending":       {message.AckBatch{First: 1, Last: 1, Types: accept}, message.InvalidRequest},
		"backwards":        {message.AckBatch{First: 7, Last: 6, Types: accept}, message.InvalidRequest},
		"without a type":   {message.AckBatch{First: 6, Last: 7}, message.InvalidRequest},
		"too few types":    {message.AckBatch{First: 6, Last: 8, Types: []message.AckType{1, 1}}, message.InvalidRequest},
		"unknown type":     {message.AckBatch{First: 6, Last: 6, Types: []message.AckType{5}}, message.InvalidRequest},
	} {
		m := &message.AcknowledgeRecords{Session: session("a"), Batches: []message.AckBatch{{First: 0, Last: 2, Types: accept}, c.second}}
		if got := q.Acknowledge(epoch, m); got.Code != c.want || q.Start() != 0 || q.Locked() != 15 {
			t.Errorf("%s: %+v, start %d, %d locks", name, got, q.Start(), q.Locked())
		}
	}
}

func TestBackoffDoublesUpToItsLimit(t *testing.T) {
	s := plainSettings()
	s.BackoffMillis = 100
	s.BackoffMaxMillis = 300
	q, now := newQueue(s, Entry{0, 1, unmarked}), int64(epoch)
	wantRanges(t, acquire(q, now, "a", 1), ranged(0, 0, 1))
	for i, wait := range []int64{100, 200, 300, 300} {
		ack(q, now, "a", 0, 0, message.AckRelease)
		wantRanges(t, acquire(q, now+wait, "a", 1))
		now += wait + 1
		wantRanges(t, acquire(q, now, "a", 1), ranged(0, 0, int16(i+2)))
	}
}

func TestOnlyALostSessionBacksOff(t *testing.T) {
	s := plainSettings()
	s.BackoffMillis = 100
	q := newQueue(s, Entry{0, 3, unmarked})
	for _, member := range []string{"lost", "closed", "unanswered"} {
		acquire(q, epoch, member, 1)
	}
	q.EndSession(epoch, &message.EndShareSession{Session: session("lost"), Lost: true})
	q.EndSession(epoch, &message.EndShareSession{Session: session("closed")})
	q.Return(epoch, &message.ReturnRecords{Session: session("unanswered"), Ranges: []message.AcquiredRange{ranged(0, 2, 1)}})
	wantRanges(t, acquire(q, epoch, "a", 10), ranged(1, 1, 2), ranged(2, 2, 1))
}

func TestALongChainOfOneKeyExpires(t *testing.T) {
	s := plainSettings()
	s.Index = setting.ShareIndex{KeyOrder: true, TTLMillis: 5}
	q := newQueue(s, Entry{0, 200_000, Marks{Key: -1, Expiry: epoch + 5, Priority: DefaultPriority}})
	q.Advance(epoch + 5)
	if q.Start() != 200_000 || q.totals.Expired != 200_000 || len(q.lastOfKey) != 0 {
		t.Errorf("the start is %d, with %+v and %d keys", q.Start(), q.totals, len(q.lastOfKey))
	}
}

func TestDelayedRecordsTakeFiveBytesEach(t *testing.T) {
	s := plainSettings()
	s.Index.DelayMaxMillis = math.MaxInt64
	s.IndexBytesMax = 1 << 20
	q, next := newQueue(s), int64(0)
	for ; q.WantsRecords(); next++ {
		q.Index(epoch, Scanned{Entries: []Entry{{next, next + 1, Marks{Due: epoch + 1 + next*7919%86_400_000, Priority: DefaultPriority}}}, Next: next + 1})
	}
	if d := q.Describe(&message.DescribeShare{}, next+1); next < 1<<20/5 || d.Delayed != next || !d.IndexFull {
		t.Errorf("the index is full after %d records: %+v", next, d)
	}
}

func TestDeletedRecordsAreCounted(t *testing.T) {
	q := newQueue(plainSettings(), Entry{0, 10, unmarked})
	acquire(q, epoch, "a", 3)
	if lost := q.DropBelow(epoch, 15); lost != 15 || q.Start() != 15 || q.Locked() != 0 || q.totals.DeletedMillis != epoch {
		t.Errorf("%d are lost, and the start is %d", lost, q.Start())
	}
	if code := ack(q, epoch, "a", 0, 2, message.AckAccept); code != message.OK {
		t.Errorf("the acknowledgement gets %d", code)
	}
}

func TestTruncationForgetsLaterOffsets(t *testing.T) {
	q, store := newQueue(plainSettings(), Entry{0, 3000, unmarked}), saved{}
	acquire(q, epoch, "a", 2000)
	ack(q, epoch, "a", 1, 1999, message.AckAccept)
	ack(q, epoch, "a", 0, 0, message.AckRelease)
	store.apply(q.Changes(nil))
	store.apply(append(q.Truncated(2, 1500).Changes(nil), q.PageDeletions()...))
	queues, garbage, err := Restore(store.entries())
	if err != nil || len(garbage) > 0 {
		t.Fatal(garbage, err)
	}
	q = queues[0]
	q.Configure(plainSettings())
	q.Index(epoch, Scanned{Entries: []Entry{{0, 1502, unmarked}}, Next: 1502})
	wantRanges(t, acquire(q, epoch, "a", 10), ranged(0, 0, 2), ranged(1500, 1501, 1))
}

// TestTheStoredFormatStays has the bytes of feature level 4.
func TestTheStoredFormatStays(t *testing.T) {
	s := plainSettings()
	s.DeadLetterTopic = "dlq.g"
	s.BackoffMillis = 99
	q := New("g", 7, 3, 1024)
	q.Configure(s)
	q.Index(0, Scanned{Entries: []Entry{{1024, 1029, unmarked}}, Next: 1029})
	acquire(q, 0, "a", 4)
	ack(q, 0, "a", 1024, 1024, message.AckAccept)
	ack(q, 0, "a", 1025, 1026, message.AckRelease)
	ack(q, 0, "a", 1027, 1027, message.AckReject)
	want := []message.StateEntry{
		{Name: "p\x00\x00\x00\x00\x00\x00\x00\x07\x00\x00\x00\x00\x00\x00\x04\x00",
			Value: "\x1e" + string(make([]byte, 127)) + "\x01\x02\x01\x00\x64" + "\x03\x01\x01\x01\x00"},
		{Name: "hg", Value: "\x01\x07\x03\x85\x08\x01\x00\x00\x00\x00\x00"},
	}
	if got := q.Changes(nil); !slices.Equal(got, want) {
		t.Errorf("stored %#v", got)
	}
}

func TestMalformedStateIsRefused(t *testing.T) {
	q, store := newQueue(plainSettings(), Entry{0, 5, unmarked}), saved{}
	acquire(q, epoch, "a", 5)
	ack(q, epoch, "a", 0, 4, message.AckRelease)
	store.apply(q.Changes(nil))
	for i, e := range store.entries() {
		for _, value := range []string{"", e.Value[:len(e.Value)-1], e.Value + "\xff", "\x02" + e.Value[1:5]} {
			all := store.entries()
			all[i].Value = value
			if _, _, err := Restore(all); err == nil {
				t.Errorf("%q is accepted as %q", value, e.Name)
			}
		}
	}
}

func TestNumberColumnKeepsAnyNumber(t *testing.T) {
	for _, values := range [][]int64{{epoch, 0, epoch + 1<<31 - 1, epoch - 1<<31 + 1}, {epoch, epoch - 1<<31}, {1, math.MaxInt64}, {math.MinInt64, -1, 1 << 31}} {
		var c numberColumn
		for i, v := range values {
			c.put(i, v)
		}
		for i, v := range append(values, 0) {
			if c.get(i) != v {
				t.Errorf("%v: number %d is %d", values, i, c.get(i))
			}
		}
	}
}
