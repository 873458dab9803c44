package disk

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"
)

// Logs are written at random, and ever fewer of them.
func TestEachLogHasItsTurnInTime(t *testing.T) {
	chance := rand.New(rand.NewPCG(1, 1))
	logs := make([]*partitionState, 2000)
	for i := range logs {
		logs[i] = new(partitionState)
	}
	var order turns
	const roundsInTurn = 1000
	for turn := range uint64(40) {
		for _, p := range logs[:len(logs)>>(turn/5)] {
			if p.since == 0 && chance.IntN(4) > 0 {
				p.since = turn*roundsInTurn + 1 + chance.Uint64N(roundsInTurn-1)
			}
		}
		queue := slices.DeleteFunc(slices.Clone(logs), func(p *partitionState) bool { return p.since == 0 })
		due := order.next(queue, (turn+1)*roundsInTurn)
		if due > len(logs)/3 {
			t.Errorf("turn %d has %d logs", turn, due)
		}
		for i, p := range queue {
			if i < due {
				p.since = 0
			} else if p.since/roundsInTurn+turnCount-1 <= turn {
				t.Fatalf("turn %d leaves a log that needs round %d", turn, p.since)
			}
		}
	}
}

// A start reads what was synced directly since the last save.
func TestManySlowLogsDelayNoSaveOfBulk(t *testing.T) {
	c := newCloud(t, gp3)
	slow := c.produce(load{partitions: 2000, rate: 2000, batch: 15, inFlight: 5})
	c.produce(bulkLoad)
	c.run(5*time.Second, 0)
	for range 4 {
		before := c.stats().Checkpoints
		if c.run(0, 10*time.Second); c.stats().Checkpoints == before {
			t.Errorf("no checkpoint was saved in 10 s: %v", slow)
		}
	}
}
