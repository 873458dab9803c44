// Package snapshots decides how much of a disk's time goes into the snapshots that shorten a
// restart.
//
// A snapshot costs about five operations, whatever it saves. Keeping a budget of B bytes takes
// R·N/2B snapshots a second if N logs get R bytes a second: 16 for 100 logs at 40 MiB/s, but 800
// for 2,000 logs at 100 MiB/s, which would be all that a cloud's disk can do. So snapshots are
// written in rounds, and the pause after a round is a multiple of its duration. A disk with a queue
// answers late and gets fewer, and the node returns to its budget when the load allows it.
package snapshots

import (
	"time"

	"github.com/troupe-broker/troupe/actors/message/restart"
)

const (
	// The syncs of a round share commits of the file system's journal, but appends wait for all of
	// them: 50 ms for eight logs on a small disk. So only a heavy load gets rounds of that size.
	heavyLogs = 8
	lightLogs = 2
	// A load is heavy from this share of the budget a second on.
	heavyShare = 16
	// CheckInterval is the time until the next check while the node is within its budget.
	CheckInterval = 250 * time.Millisecond

	// A pause is so many times as long as the round before it.
	busyPauses  = 15
	quietPauses = 3
	// pauseMin limits the CPU time on a quick disk. With pauseMax, snapshots never starve.
	pauseMin = 10 * time.Millisecond
	pauseMax = 2 * time.Second
	// A node is quiet while it appends less than this share of its budget a second.
	quietShare = 128
	// A round is due once this share of the budget was appended, which cost far more than the round.
	roundShare = 4
	// rateWindow is the least time over which the rate of appends is measured.
	rateWindow = time.Second
)

// Pace follows a node's rate of appends. Until it is known, the node counts as busy.
type Pace struct {
	limits restart.Limits
	// since is the start of the window, and appendedBefore what Observe got then.
	since          time.Time
	appendedBefore int64
	// bytesPerSecond is the rate in the last window.
	bytesPerSecond int64
}

// NewPace returns the pace of a node that has appended so many bytes until now.
func NewPace(l restart.Limits, appended int64, now time.Time) *Pace {
	return &Pace{limits: l, since: now, appendedBefore: appended, bytesPerSecond: l.ScanBytes / quietShare}
}

// Observe takes the bytes that the node has appended until now.
func (p *Pace) Observe(appended int64, now time.Time) {
	if window := now.Sub(p.since).Abs(); window >= rateWindow { // the clock may have been set back
		p.bytesPerSecond = int64(float64(appended-p.appendedBefore) / window.Seconds())
		p.since = now
		p.appendedBefore = appended
	}
}

func (p *Pace) isQuiet() bool { return p.bytesPerSecond < p.limits.ScanBytes/quietShare }

// Budget returns the bytes that a start may have to read before a round is worth its operations.
func (p *Pace) Budget() int64 {
	if p.isQuiet() {
		return p.limits.QuietBytes()
	}
	return p.limits.ScanBytes
}

// RoundLogs returns the most logs for the next round.
func (p *Pace) RoundLogs() int {
	if p.bytesPerSecond < p.limits.ScanBytes/heavyShare {
		return lightLogs
	}
	return heavyLogs
}

// Pause returns the time between a round that took so long and the next.
func (p *Pace) Pause(took time.Duration) time.Duration {
	pause := quietPauses * took
	if !p.isQuiet() {
		seconds := float64(p.limits.ScanBytes/roundShare) / float64(max(p.bytesPerSecond, 1))
		pause = min(busyPauses*took, time.Duration(seconds*float64(time.Second)))
	}
	return min(max(pause, pauseMin), pauseMax)
}
