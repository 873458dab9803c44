package delivery

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
)

// jobQueue returns a queue with a dead-letter topic and so many jobs.
func jobQueue(jobs int64, keepAlive time.Duration) *Queue {
	s := plainSettings()
	s.DeadLetterTopic = "dlq.g"
	s.KeepAlive = keepAlive
	q := newQueue(s, Entry{First: 0, Next: jobs, Marks: unmarked})
	return q
}

// failOver saves a queue, and returns that of the next leader. Each prefix of the save must load.
func failOver(t *testing.T, q *Queue, store saved, now int64) *Queue {
	t.Helper()
	q.headerDirty = true
	var queues []*Queue
	for _, e := range q.Changes(nil) {
		store.apply([]message.StateEntry{e})
		var err error
		queues, _, err = Restore(store.entries())
		if err != nil {
			t.Fatal(err)
		}
	}
	next := queues[0]
	next.Configure(q.settings)
	next.Advance(now)
	next.Index(now, Scanned{Entries: []Entry{{First: 0, Next: q.frontier, Marks: unmarked}}, Next: q.frontier})
	return next
}

func ackWith(q *Queue, b message.AckBatch, kind message.AckType) {
	b.Types = []message.AckType{kind}
	q.Acknowledge(epoch, &message.AcknowledgeRecords{Session: session("a"), Batches: []message.AckBatch{b}})
}

// nextFetch gives a member the ready jobs, or else a suspect.
func nextFetch(q *Queue) []message.AcquiredRange {
	if got := acquire(q, epoch, "a", 500); len(got) > 0 {
		return got
	}
	return q.AcquireSuspect(epoch, session("a"), true, batchesOf(10))
}

func TestAPoisonJobDiesAlone(t *testing.T) {
	const poison = 7
	for lost, want := range map[bool]int{true: 5 + 2, false: 5 + suspicionMax} {
		q, store, ends := jobQueue(20, 0), saved{}, 0
		for !q.HasDead() {
			got := nextFetch(q)
			if got[0].First > poison || got[0].Last < poison {
				ack(q, epoch, "a", got[0].First, got[0].Last, message.AckAccept)
				continue
			}
			q.EndSession(epoch, &message.EndShareSession{Session: session("a"), Lost: lost})
			ends++
			q = failOver(t, q, store, epoch)
		}
		letter := DeadRecord{Offset: poison, Deliveries: want, Reason: Exhausted}
		if ends != want || !slices.Equal(q.Dead(9), []DeadRecord{letter}) || q.pages.sizes[open] != 1 {
			t.Errorf("lost=%v: %+v are dead after %d ends, and %d open", lost, q.Dead(9), ends, q.pages.sizes[open])
		}
	}
}

func TestAPoisonJobCostsTheOthersFewFetches(t *testing.T) {
	const poison = 250
	q, fetches := jobQueue(500, 0), 0
	for ; q.pages.sizes[open] > 1; fetches++ {
		got := nextFetch(q)
		if first, last := got[0].First, got[0].Last; first > poison || last < poison {
			ack(q, epoch, "a", first, last, message.AckAccept)
		} else {
			q.EndSession(epoch, &message.EndShareSession{Session: session("a"), Lost: true})
		}
	}
	if fetches > 50 {
		t.Errorf("the other 499 jobs take %d fetches", fetches)
	}
}

func TestOnlyALoneJobIsBlamed(t *testing.T) {
	for name, c := range map[string]struct {
		fetches      int
		judged, lone bool
		failures     uint8
	}{
		"alone":                {1, true, true, 1},
		"with another node's":  {1, true, false, 0},
		"without an answer":    {1, false, false, 0},
		"with another fetch's": {2, true, true, 0},
	} {
		for _, lost := range []bool{true, false} {
			q := jobQueue(2, 0)
			for range c.fetches {
				acquire(q, epoch, "a", 1)
			}
			if lost {
				q.EndSession(epoch+29_000, &message.EndShareSession{Session: session("a"), Lost: true})
			}
			q.Advance(epoch + 30_000)
			for _, i := range q.NewInquiries() {
				if c.judged {
					q.Judge(epoch+30_000, i, c.lone)
				}
			}
			q.Advance(epoch + 30_000 + inquiryMillis)
			s := q.pages.at(0)
			if s.failures.get(0)+s.failures.get(1) != c.failures || s.deliveries() != 1 || !q.Holds("a", epoch) {
				t.Errorf("%s, lost=%v: the history is %+v", name, lost, s.history())
			}
		}
	}
}

func TestAReturnedJobNeverFails(t *testing.T) {
	q := jobQueue(2, 0)
	for i := range int16(300) {
		wantRanges(t, acquire(q, epoch, "a", 2), ranged(0, 1, min(i, 255)+1))
		ackWith(q, message.AckBatch{Last: 1, Returned: true}, message.AckRelease)
	}
}

func TestLocksLiveWhileTheirMemberDoes(t *testing.T) {
	for name, c := range map[string]struct {
		sessionEnd, want int64 // in seconds; a session's end of 0: the coordinator does not answer
		refused          bool
	}{
		"alive":                   {9999, 600, false},
		"frozen":                  {100, 100, false},
		"no member":               {1, 30, false},
		"no coordinator":          {0, 75, false},
		"refused acknowledgement": {9999, 30, true},
	} {
		q, second := jobQueue(3, 10*time.Minute), int64(0)
		acquire(q, epoch, "a", 2)
		if c.refused {
			ack(q, epoch, "a", 0, 2, message.AckAccept)
		}
		for q.Locked() > 0 {
			second++
			q.Advance(epoch + 1000*second)
			var members []message.LiveShareMember
			if left := c.sessionEnd - second; left > 0 {
				members = append(members, message.LiveShareMember{Member: "a", SessionMillis: 1000 * min(left, 45)})
			}
			if q.WantsMembers() && c.sessionEnd > 0 {
				q.KeepAlive(epoch+1000*second, members)
			}
		}
		if second != c.want {
			t.Errorf("%s: the locks end after %d s, want %d", name, second, c.want)
		}
	}
}

func TestLocksOutliveTheirLeader(t *testing.T) {
	q, store, now := jobQueue(6, time.Hour), saved{}, int64(epoch+60_000)
	acquire(q, epoch, "a", 4)
	acquire(q, epoch, "forgetful", 1)
	ack(q, epoch, "a", 1, 1, message.AckAccept)
	q = failOver(t, failOver(t, q, store, now), store, now)
	wantRanges(t, acquire(q, now, "b", 9), ranged(5, 5, 1))
	ack(q, now, "a", 0, 0, message.AckAccept)
	ack(q, now, "a", 2, 3, message.AckAccept)
	q.NoteFetch(now, &message.AcquireRecords{Session: session("forgetful"), Serial: true})
	wantRanges(t, acquire(q, now+relayMillis, "b", 9), ranged(4, 4, 2))
	ack(q, now+relayMillis, "b", 4, 5, message.AckAccept)
	q = failOver(t, q, store, now)
	if q.Start() != 6 || len(store) != 1 {
		t.Errorf("the start is %d, and the store has %q", q.Start(), store)
	}
}

func TestAPlainGroupStoresOnlyRenewedLocks(t *testing.T) {
	q := jobQueue(2, 0)
	q.Configure(plainSettings())
	acquire(q, epoch, "a", 2)
	ack(q, epoch, "a", 0, 0, message.AckRenew)
	wantRanges(t, acquire(failOver(t, q, saved{}, epoch), epoch, "b", 2), ranged(1, 1, 1))
}

func TestErrorsAreStoredAndBounded(t *testing.T) {
	q, store := jobQueue(2000, 0), saved{}
	acquire(q, epoch, "a", 2000)
	ackWith(q, message.AckBatch{Last: 1998, Error: strings.Repeat("e", 1024)}, message.AckRelease)
	last := strings.Repeat("f", 1024)
	ackWith(q, message.AckBatch{First: 1999, Last: 1999, Error: last}, message.AckReject)
	q = failOver(t, q, store, epoch)
	letters := Letters{Dead: q.Dead(1), BytesMax: 1 << 20}
	if !strings.Contains(string(letters.Build().Batch), last) || q.pages.errorBytes > retriedErrorBytesMax+2048 {
		t.Fatalf("%+v is dead, and errors take %d bytes", letters.Dead, q.pages.errorBytes)
	}
	letters.BytesMax = 1000
	if size := len(letters.Build().Batch); size > letters.BytesMax || len(q.PageDeletions()) != len(store)-1 {
		t.Errorf("the letter has %d bytes, and a reset deletes %d of %d", size, len(q.PageDeletions()), len(store))
	}
	q.FinishDead(letters.Dead)
	acquire(q, epoch, "a", 2000)
	ack(q, epoch, "a", 0, 1998, message.AckAccept)
	store.apply(q.Changes(nil))
	if len(store) != 1 || q.pages.errorBytes != 0 {
		t.Errorf("%d values and %d bytes remain", len(store), q.pages.errorBytes)
	}
}

// TestTheAdditionsStay has the bytes of feature level 5, and those of a copy for any level.
func TestTheAdditionsStay(t *testing.T) {
	q := jobQueue(4, 0)
	acquire(q, epoch, "a", 3)
	ackWith(q, message.AckBatch{Returned: true}, message.AckRelease)
	ackWith(q, message.AckBatch{First: 1, Last: 1, Error: "no"}, message.AckRelease)
	q.withdraw(q.pages.at(3))
	q.kill(q.pages.at(3), Cancelled)
	q.NoteFirstEnd(3)
	const zero, one = "\x00\x00\x00\x00\x00\x00\x00\x00", "\x00\x00\x00\x00\x00\x00\x00\x01"
	bits, failed := "\x0f"+string(make([]byte, 127)), "\x01\x01\x01\x00\x00"
	want := []message.StateEntry{
		{Name: "p" + one + "\x20" + one[1:], Value: "no"},
		{Name: "p" + one + zero, Value: bits + "\x00\x00\x00\x00\x80\x02" + "\x00\x01\x00\x00\x00" + failed +
			"\x00\x00\x00\x00\x04" + "\x03\x01\x00\x01\x00"},
		{Name: "p" + one + "\x4a\x97\x81\x12\xca\x1b\xbd\xca",
			Value: "\x01a" + string(appendNumbers(nil, epoch)) + "\x00\x01\x02\x00\x00"},
		{Name: "p" + one + "\x60" + zero[1:], Value: "\x01\x00\x00\x04"},
		{Name: "hg", Value: "\x01\x01\x00\x04\x01\x00\x00\x00\x00\x00"},
	}
	if got := q.Changes(nil); !slices.Equal(got, want) {
		t.Errorf("stored %#v", got)
	}
	// A copy has no locks, and its log has other gaps.
	want = []message.StateEntry{want[0], want[1], {Name: want[3].Name, Value: "\x01\x00\x00\x00"}, want[4]}
	if got := q.Truncated(1, 4).Changes(nil); !slices.Equal(got, want) {
		t.Errorf("copied %#v", got)
	}
}
