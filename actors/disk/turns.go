package disk

import (
	"cmp"
	"slices"
	"time"
)

// With few logs in use, a checkpoint syncs all of them. It begins at three eighths of the ring, has
// the next three eighths to run in, and leaves only those in use.
//
// Thousands of logs would cost a small disk most of its operations that way. So they take turns:
// checkpoints come four times as often, and each syncs the quarter of the logs that has needed the
// journal longest. The disk has even work, and the journal holds the appends of five such turns.

// turnCount is the number of checkpoints after which each log has had its turn.
const turnCount = 4

// turns has the journal's next round at the beginning of the last checkpoints, the oldest first.
type turns [turnCount - 1]uint64

// next moves the logs whose turn it is to the front, and returns their number. Among them are all
// that need a round from before the oldest turn, so no log holds the journal for longer.
func (t *turns) next(logs []*partitionState, nextRound uint64) int {
	bySince := func(p *partitionState, round uint64) int { return cmp.Compare(p.since, round) }
	slices.SortStableFunc(logs, func(a, b *partitionState) int { return bySince(a, b.since) })
	overdue, _ := slices.BinarySearchFunc(logs, t[0], bySince)
	copy(t[:], t[1:])
	t[len(t)-1] = nextRound
	return max(overdue, (len(logs)+turnCount-1)/turnCount)
}

func (d *Disk) takesTurns() bool { return d.sweeper.tails.AreHeld() }

// checkpointInterval returns the time between two checkpoints while anything changes.
func (d *Disk) checkpointInterval() time.Duration {
	if d.takesTurns() {
		return d.opts.CheckpointInterval / turnCount
	}
	return d.opts.CheckpointInterval
}

// ringLimit returns how much of the ring may be in use before a checkpoint is urgent.
func (d *Disk) ringLimit() int64 { return d.journal.Size() * 3 / 4 }

// turnBytes returns the journal's growth in one turn. A file is freed only as a whole.
func (d *Disk) turnBytes() int64 { return (d.ringLimit() - d.journal.FileBytes()) / (turnCount + 1) }

// ringIsDue reports whether the journal has grown enough for the next checkpoint.
func (d *Disk) ringIsDue() bool {
	if d.takesTurns() {
		return d.checkpoint.written > d.turnBytes() || d.checkpoint.urgent
	}
	return d.journalUsed > d.ringLimit()/2
}
