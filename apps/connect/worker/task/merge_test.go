package task

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// TestAMergeGivesTheOrderOfWriting interleaves writes, fetches, added partitions and restarts.
func TestAMergeGivesTheOrderOfWriting(t *testing.T) {
	for seed := range uint64(300) {
		random := rand.New(rand.NewPCG(seed, 0))
		logs, read := make([][]*kgo.Record, 1), make([]int64, 1)
		m, written, taken := newMerge(read), int64(0), int64(0)
		for step := 0; step < 1000 || taken < written; step++ {
			p := random.IntN(len(logs))
			switch q, dice := m.queues[p], random.IntN(200); {
			case step > 100_000:
				t.Fatalf("seed %d: only %d of %d records have come", seed, taken, written)
			case dice == 0 && step < 1000:
				logs = append(logs, nil)
				read = append(read, 0)
				fallthrough
			case dice == 1:
				m = newMerge(read)
			case dice < 60 && step < 1000:
				logs[p] = append(logs[p],
					&kgo.Record{Partition: int32(p), Offset: int64(len(logs[p])), Timestamp: time.UnixMilli(written)})
				written++
			case dice < 110 && int(q.fetched) < len(logs[p]):
				rest := logs[p][q.fetched:]
				q.add(rest[:1+random.IntN(len(rest))])
			case m.needsRound():
				var ends []int64
				for _, log := range logs {
					ends = append(ends, int64(len(log)))
				}
				m.beginRound(ends)
			default:
				if r := m.next(); r != nil {
					if r.Timestamp.UnixMilli() != taken {
						t.Fatalf("seed %d: record %d comes in place %d", seed, r.Timestamp.UnixMilli(), taken)
					}
					read[r.Partition] = r.Offset + 1
					taken++
				}
			}
		}
	}
}

func TestARecordFromTheFutureDoesNotWaitForLaterRounds(t *testing.T) {
	future, later := &kgo.Record{Timestamp: time.UnixMilli(9)}, &kgo.Record{Partition: 1, Timestamp: time.UnixMilli(1)}
	m := newMerge([]int64{0, 0})
	m.queues[0].add([]*kgo.Record{future})
	m.beginRound([]int64{1, 0})
	m.queues[1].add([]*kgo.Record{later})
	if got := []*kgo.Record{m.next(), m.next()}; !slices.Equal(got, []*kgo.Record{future, nil}) || !m.needsRound() {
		t.Errorf("the round has %v", got)
	}
}

func TestOneWrongTimestampDoesNotReorderPartitions(t *testing.T) {
	m := newMerge([]int64{0, 0})
	for p, hours := range [][]int64{{1, 99, 2, 5}, {3, 6, 0, 7}} {
		for offset, hour := range hours {
			m.queues[p].add([]*kgo.Record{{Offset: int64(offset), Timestamp: time.Unix(hour*3600, 0)}})
		}
	}
	m.beginRound([]int64{4, 4})
	var got []int64
	for r := m.next(); r != nil; r = m.next() {
		got = append(got, r.Timestamp.Unix()/3600)
	}
	if !slices.Equal(got, []int64{1, 99, 2, 3, 5, 6, 0, 7}) {
		t.Errorf("the order is %v", got)
	}
}
