package partition

import (
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/disk"
	"github.com/troupe-broker/troupe/actors/disk/plan"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage/stagetest"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

// besideDisk is a stage on which the disk has published its stats.
type besideDisk struct {
	*stagetest.Actor
	stats *disk.Stats
}

func (b besideDisk) Published(message.Address) any { return b.stats }

func TestCompactionLeavesASharedDiskHalfOfTheTime(t *testing.T) {
	const step = 30 * time.Millisecond
	for sharedFor, wantsPause := range map[time.Duration]bool{time.Second: true, -time.Second: false} {
		a := stagetest.New(message.PartitionAt(1, here), nil, vfs.Memory(vfs.MemoryOptions{}), 1)
		a.HoldWork = true
		c := besideDisk{a, &disk.Stats{Usage: plan.Usage{SharedUntil: a.Time.Add(sharedFor)}}}
		new(compaction).pace(c, &stepped{startedAt: a.Time.Add(-step)})
		hasPaused := len(a.Timers) == 1 && a.Timers[0].At.Equal(a.Time.Add(step))
		if hasPaused != wantsPause || hasPaused == (len(a.Work) == 1) {
			t.Errorf("shared for %v: timers %v, %d steps", sharedFor, a.Timers, len(a.Work))
		}
	}
}
