package snapshots

import (
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/message/restart"
	"github.com/troupe-broker/troupe/persistence/ids"
)

const (
	ms  = time.Millisecond
	mib = 1 << 20
)

// node is a model of a node that appends evenly to its logs.
type node struct {
	ledgers *restart.Node
	pace    *Pace
	now     time.Time
	// unsaved has the bytes of each log since its snapshot.
	unsaved []int64
}

func newNode(logs int) *node {
	n := &node{ledgers: restart.New(restart.Limits{}), unsaved: make([]int64, logs)}
	n.pace = NewPace(n.ledgers.Limits, 0, n.now)
	return n
}

// run returns the snapshots a second, and the bytes that a start would read at the end.
func (n *node) run(length time.Duration, bytesPerSecond int64, round time.Duration) (rate float64, scan int64) {
	written := 0
	for end := n.now.Add(length); n.now.Before(end); {
		n.pace.Observe(n.ledgers.Scans.Appended(), n.now)
		passed := CheckInterval
		for _, id := range n.ledgers.Scans.TakeLargest(n.pace.Budget(), n.pace.RoundLogs()) {
			n.unsaved[id.Index] = 0
			written++
			passed = round + n.pace.Pause(round)
		}
		n.now = n.now.Add(passed)
		scan = 0
		for i := range n.unsaved {
			appended := int64(passed.Seconds()*float64(bytesPerSecond)) / int64(len(n.unsaved))
			n.unsaved[i] += appended
			n.ledgers.Scans.Set(ids.PartitionID{Index: int32(i)}, n.unsaved[i], appended)
			scan += n.unsaved[i]
		}
	}
	return float64(written) / length.Seconds(), scan
}

func TestABusyDiskGetsFewSnapshots(t *testing.T) {
	for name, c := range map[string]struct {
		logs           int
		bytesPerSecond int64
		round          time.Duration
		rateMax        float64
		scanMax        int64
	}{
		"few logs need none":        {logs: 12, bytesPerSecond: 2 * mib, round: 5 * ms, rateMax: 0, scanMax: 128 * mib},
		"the budget is kept":        {100, 40 * mib, 10 * ms, 17, 140 * mib},
		"too many logs":             {2000, 20 * mib, 15 * ms, 34, 700 * mib},
		"a disk with a short queue": {2000, 20 * mib, 50 * ms, 11, 1200 * mib},
		"a disk at its limit":       {200, 110 * mib, 300 * ms, 14, 1000 * mib},
	} {
		rate, scan := newNode(c.logs).run(time.Minute, c.bytesPerSecond, c.round)
		if rate > c.rateMax || scan > c.scanMax {
			t.Errorf("%s: %.0f snapshots a second leave %d MiB", name, rate, scan/mib)
		}
	}
}

func TestAQuietNodeReturnsToLessThanItsBudget(t *testing.T) {
	n := newNode(2000)
	n.run(25*time.Second, 100*mib, 300*ms)
	if _, scan := n.run(20*time.Second, 200<<10, 4*ms); scan > 17*mib {
		t.Errorf("%d MiB are left", scan/mib)
	}
}

func TestALightLoadGetsSmallRounds(t *testing.T) {
	for bytesPerSecond, want := range map[int64]int{200 << 10: 2, 5 * mib: 2, 20 * mib: 8} {
		n := newNode(2000)
		if n.run(5*time.Second, bytesPerSecond, 10*ms); n.pace.RoundLogs() != want {
			t.Errorf("%d bytes a second: %d logs in a round", bytesPerSecond, n.pace.RoundLogs())
		}
	}
}

func TestSnapshotsNeverStarve(t *testing.T) {
	p := NewPace(restart.New(restart.Limits{}).Limits, 0, time.Time{})
	for took, want := range map[time.Duration]time.Duration{time.Minute: pauseMax, -time.Minute: pauseMin} {
		if got := p.Pause(took); got != want {
			t.Errorf("after %v: %v, want %v", took, got, want)
		}
	}
}
