package disk

import (
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

// tailSweeper bounds the age of the logs' tails in memory, with one timer for all of them. A Commit
// follows each append to a tail, and starts the timer.
type tailSweeper struct {
	tails *vfs.Tails
	// running is set while the timer or a sweep runs.
	running bool
}

// Messages that the actor sends to itself.
type (
	sweepTails struct{}
	tailsSwept struct{}
)

func (s *tailSweeper) schedule(c stage.Context) {
	if !s.running && s.tails.Any() {
		s.running = true
		c.After(s.tails.Interval(), &sweepTails{})
	}
}

func (s *tailSweeper) sweep(c stage.Context) {
	tails := s.tails
	c.Offload(writebackCost, func() any {
		tails.Sweep()
		return &tailsSwept{}
	})
}

func (s *tailSweeper) swept(c stage.Context) {
	s.running = false
	s.schedule(c)
}

// logsInUse counts the partitions that take the journal, for the tails. A period lasts from the
// beginning of one checkpoint to that of the next, and the larger count of the last two is valid.
type logsInUse struct {
	period          uint64
	present, before int
}

func (u *logsInUse) count(p *partitionState, tails *vfs.Tails) {
	if p.countedIn != u.period+1 {
		p.countedIn = u.period + 1
		u.present++
		tails.SetLogsInUse(max(u.present, u.before))
	}
}

func (u *logsInUse) endPeriod() { *u = logsInUse{period: u.period + 1, before: u.present} }
