package disk

import (
	"sync"

	"github.com/cockroachdb/pebble/v2"

	"github.com/troupe-broker/troupe/internal/client/delay"
)

// scheduler runs the compactions of a database one at a time, in turn with those of the others. It
// implements pebble.CompactionScheduler and pebble.CompactionGrantHandle.
type scheduler struct {
	health *health
	// slots is shared by the databases. It has a value for each running compaction.
	slots chan struct{}
	// wanted has a value if the database waits for a compaction, and ended after one.
	wanted, ended chan struct{}
	loop          sync.WaitGroup
}

func newScheduler(h *health, slots chan struct{}) *scheduler {
	return &scheduler{health: h, slots: slots, wanted: make(chan struct{}, 1), ended: make(chan struct{}, 1)}
}

// run returns when the database has failed or is being closed.
func (s *scheduler) run(db pebble.DBForCompaction) {
	for {
		select {
		case <-s.wanted:
		case <-s.health.failed:
			return
		}
		select {
		case s.slots <- struct{}{}:
		case <-s.health.failed:
			return
		}
		if s.health.Err() == nil && db.Schedule(s) {
			s.await()
			delay.Wake(s.wanted) // Pebble does not ask again until Schedule has found nothing
		}
		<-s.slots
	}
}

// await waits for the compaction. That of a failed database can last until it is closed.
func (s *scheduler) await() {
	select {
	case <-s.ended:
	case <-s.health.failed:
	}
}

// Register starts the loop, which Unregister waits for. Closing has failed the database by then.
func (s *scheduler) Register(_ int, db pebble.DBForCompaction) { s.loop.Go(func() { s.run(db) }) }
func (s *scheduler) Unregister()                               { s.loop.Wait() }
func (s *scheduler) Done()                                     { delay.Wake(s.ended) }

func (s *scheduler) TrySchedule() (bool, pebble.CompactionGrantHandle) {
	delay.Wake(s.wanted)
	return false, nil
}

func (*scheduler) UpdateGetAllowedWithoutPermission()                {}
func (*scheduler) Started()                                          {}
func (*scheduler) MeasureCPU(pebble.CompactionGoroutineKind)         {}
func (*scheduler) CumulativeStats(pebble.CompactionGrantHandleStats) {}
