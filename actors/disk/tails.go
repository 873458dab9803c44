package disk

import (
	"time"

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

// logsInUse counts the partitions that take the journal, for the tails. It does so in periods, and
// the larger count of the last two is valid.
type logsInUse struct {
	// period numbers the present one from 1 on.
	period          uint64
	began           time.Time
	present, before int
}

// inUsePeriod outlasts the 30 s for which Linux keeps a dirty page.
const inUsePeriod = time.Minute

func (u *logsInUse) count(now time.Time, p *partitionState, tails *vfs.Tails) {
	if u.period == 0 || now.Sub(u.began).Abs() >= inUsePeriod {
		*u = logsInUse{period: u.period + 1, began: now, before: u.present}
	}
	if p.countedIn != u.period {
		p.countedIn = u.period
		u.present++
		tails.SetLogsInUse(max(u.present, u.before))
	}
}
