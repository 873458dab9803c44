package sdk

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/internal/client/fetch"
)

// TestCursorPassesAGapAtTheEnd has a log without batches before its end, as compaction leaves it in
// older versions of Kafka. The fetches stay where they are, in case the broker was only slow.
func TestCursorPassesAGapAtTheEnd(t *testing.T) {
	c := &cursor{}
	c.moveTo(2)
	gaps := 0
	for i := 1; i < 3*emptyFetchesMax; i++ {
		d := c.apply(&partitionFetch{offset: 2, next: 2, end: 5, replica: -1, responded: true, empty: true}, time.Time{}, time.Time{})
		if passed := i >= emptyFetchesMax; d.caughtUp != passed || (d.next == 5) != passed || c.offset != 2 {
			t.Fatalf("fetch %d delivers %+v, and the next one begins at %d", i, d, c.offset)
		}
		if d.compacted {
			gaps++
		}
	}
	if gaps != 1 {
		t.Errorf("the gap is reported %d times", gaps)
	}
}

// TestDeferredBatchIsNoGap has a broker leave out a partition's large batch, and list that
// partition before the one that it has read first.
func TestDeferredBatchIsNoGap(t *testing.T) {
	c := &cursor{}
	c.moveTo(2)
	kafka, err := newProbe(nil)
	if err != nil {
		t.Fatal(err)
	}
	defer kafka.Close()
	f := newFetcher(inspector{kafka: kafka}, false)
	defer f.bounds.Close()
	for range 2 * emptyFetchesMax {
		b := &brokerFetch{bound: f.bounds.NewFetch(1)}
		b.add(&cursor{partition: 1})
		b.add(c)
		deferred := kmsg.NewFetchResponseTopicPartition()
		deferred.HighWatermark = 5
		served := deferred
		served.Partition = 1
		served.RecordBatches = []byte{0}
		parts := []fetch.Part{{FetchResponseTopicPartition: &deferred, Index: 1}, {FetchResponseTopicPartition: &served, Index: 0}}
		f.parseResponse(b, fetch.Response{Parts: parts})
		if d := c.apply(b.partitions[1], time.Time{}, time.Time{}); d.next != 2 || d.caughtUp || d.compacted {
			t.Fatalf("the cursor at 2 delivers %+v", d)
		}
	}
}

func TestAgreedLayout(t *testing.T) {
	topic := func(id byte) *topicLayout {
		return &topicLayout{id: [16]byte{id}, leaders: map[int32]partitionLeader{0: {}}}
	}
	a, b, missing := topic(1), topic(2), &topicLayout{}
	for i, test := range []struct {
		layouts []*topicLayout
		want    *topicLayout
	}{
		{[]*topicLayout{a, b, b}, b},
		{[]*topicLayout{a, b, a}, a},
		{[]*topicLayout{missing, a, missing}, a},
		{[]*topicLayout{missing, nil, missing}, missing},
		{[]*topicLayout{a, b, nil}, nil},
		{[]*topicLayout{missing, nil, nil}, nil},
		{nil, nil},
	} {
		got, err := agreedLayout(test.layouts)
		if (err != nil) != (test.want == nil) || err == nil && got.id != test.want.id {
			t.Errorf("%d: the layout is %v, %v, want %v", i, got, err, test.want)
		}
	}
}

func TestDeletedKeysAreForgottenOnceAllPartitionsHaveCaughtUp(t *testing.T) {
	rows, now := newTableRows[int](&topicLayout{}), time.Now()
	rows.apply(&rowUpdate[int]{key: "tea"}, now)
	for partition, want := range []int{1, 0} {
		now = now.Add(time.Hour)
		rows.advance(&delivery{partition: int32(partition), caughtUp: true}, now)
		rows.forgetDeleted(2, now)
		if len(rows.deleted) != want {
			t.Errorf("after partition %d, %d keys are remembered", partition, len(rows.deleted))
		}
	}
}

func TestPatientCursorGoesBackAtOnceAfterAFailover(t *testing.T) {
	for epoch, want := range map[int32]int64{-1: 100, 6: 100, 8: 100, 10_007: 90} {
		c := &cursor{patience: time.Minute, recovery: 5007, leader: partitionLeader{epoch: epoch}}
		c.moveTo(100)
		short := &partitionFetch{offset: 100, leader: c.leader, replica: -1, outOfRange: &logRange{0, 90}}
		c.apply(short, time.Now(), time.Now())
		if c.offset != want {
			t.Errorf("a leader of epoch %d leaves the cursor at %d", epoch, c.offset)
		}
	}
}

func TestPatientCursorDoesNotGoBackForADeposedLeader(t *testing.T) {
	c, now := &cursor{patience: time.Minute}, time.Now()
	c.moveTo(100)
	short := &partitionFetch{offset: 100, replica: -1, outOfRange: &logRange{0, 90}}
	complete := &partitionFetch{offset: 100, next: 100, end: 100, replica: -1, responded: true}
	for i, f := range []*partitionFetch{short, short, complete, short, short} {
		now = now.Add(40 * time.Second)
		if c.apply(f, now, now); c.offset != 100 {
			t.Fatalf("fetch %d has moved the cursor to %d", i, c.offset)
		}
	}
	now = now.Add(40 * time.Second)
	if d := c.apply(short, now, now); d == nil || d.jump == nil || d.next != 90 {
		t.Fatalf("a log that stays short delivers %+v", d)
	}
}
