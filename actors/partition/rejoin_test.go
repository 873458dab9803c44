package partition

import (
	"slices"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/restart"
)

func TestAFollowerStaysOutWhileItsNodeIsCrowded(t *testing.T) {
	const others = 100
	for name, end := range map[string]func(w *cluster){
		"the others catch up": func(w *cluster) {
			for range others {
				w.restarted.Recovery.SetBehind(false, w.world.Now())
			}
		},
		"a few others never catch up": func(w *cluster) {
			for range others - 3 {
				w.restarted.Recovery.SetBehind(false, w.world.Now())
			}
			w.world.RunFor(5 * time.Second)
		},
		"the ISR needs it": func(w *cluster) {
			w.kill(w.nodes[1])
			w.fence()
		},
		"two minutes pass": func(w *cluster) { w.world.RunFor(2 * time.Minute) },
	} {
		for seed := range uint64(10) {
			w := newClusterWith(t, seed, 3, func(w *cluster) { w.rests = seed%2 == 0 })
			w.appendAcked(3)
			w.kill(w.nodes[2])
			w.fence()
			w.appendAcked(3)
			w.restarted = restart.New(restart.Limits{})
			for range others {
				w.restarted.Recovery.SetBehind(true, w.world.Now())
			}
			w.restart(w.nodes[2])
			w.appendAcked(10)
			for range 5 { // the replicas become idle
				for _, m := range w.nodes {
					m.stage.Send(message.PartitionAt(m.id, here), &message.Sweep{})
				}
				w.world.RunFor(time.Second)
			}
			_, copied := w.read(w.nodes[2])
			if slices.Contains(w.leadership.ISR, 3) || copied.SyncedEnd != int64(w.next) {
				t.Errorf("seed %d: the ISR is %v, and %d of %d records are copied",
					seed, w.leadership.ISR, copied.SyncedEnd, w.next)
			}
			end(w)
			w.world.RunFor(time.Second)
			if !slices.Contains(w.leadership.ISR, 3) {
				t.Errorf("seed %d: %s, and the ISR is %v", seed, name, w.leadership.ISR)
			}
			w.close()
		}
	}
}

func TestOnlyOldRecordsAreABacklog(t *testing.T) {
	var k catchUp
	for i, read := range []struct {
		offset, logEnd int64
		after          time.Duration
		isBacklog      bool
	}{
		{0, 100, 0, true},
		{60, 110, time.Second, true},
		{110, 120, 2 * time.Second, false},
		{120, 130, 3 * time.Second, false},
		{0, 130, 4 * time.Second, true}, // another node has been replaced
		{130, 900, time.Hour, true},
	} {
		if got := k.readsBacklog(read.offset, read.logEnd, noon.Add(read.after)); got != read.isBacklog {
			t.Errorf("read %d is a backlog: %v", i, got)
		}
	}
}
