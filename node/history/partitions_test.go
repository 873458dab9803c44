package history

import (
	"math"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/transport/kafka"
)

// TestRatesSurviveANewLeader checks that the sum of two nodes stays the partition's rate, and that
// the first forgets the partition at last.
func TestRatesSurviveANewLeader(t *testing.T) {
	const rate = 1 << 20
	id, now := message.PartitionID{Index: 3}, time.Unix(0, 0)
	first, second := &partitionRates{last: now}, &partitionRates{last: now}
	lead := func(leader, other *partitionRates, span time.Duration) {
		for range span / step {
			now = now.Add(step)
			leader.record(now, map[message.PartitionID]kafka.PartitionBytes{id: {Written: 2 * rate, Read: 4 * rate}})
			other.record(now, nil)
		}
	}
	lead(first, second, time.Hour)
	lead(second, first, 20*time.Second)
	a, b := first.all[id], second.all[id]
	for _, sum := range []float64{a.written + b.written, a.steadyWritten + b.steadyWritten, (a.steadyRead + b.steadyRead) / 2} {
		if math.Abs(sum-rate) > rate/100 {
			t.Errorf("the rates are %+v and %+v", a, b)
		}
	}
	lead(second, first, 2*time.Hour)
	if len(first.all) > 0 {
		t.Errorf("the first node still has %+v", a)
	}
}
