package disk

import (
	"time"

	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/journal"
)

// checkpoint syncs the files whose latest appends are durable only in the journal, a few at a time.
// Then it saves the recovery points and frees the journal's files.
type checkpoint struct {
	// changed is set when something was committed since the last checkpoint began.
	changed bool
	// scheduled is set while the timer of the next checkpoint runs.
	scheduled bool
	running   bool
	// isLate is set if the timer has run out during the last checkpoint.
	isLate bool
	turns  turns
	// urgent leaves out the pauses: the node shuts down, or the ring is nearly full.
	urgent bool
	// haste multiplies the size of a group while the checkpoint is behind.
	haste int
	// partitions is the length of the queue at the beginning.
	partitions int
	// written is by how much the journal has grown since the beginning, and room is how much it may
	// until the end.
	written, room int64
	// awaitsSlice is set while the next write of toWrite waits for the scheduler.
	awaitsSlice bool
	// waitsForRound is set while other jobs use the files that are left in the queue.
	waitsForRound bool
	// writingMarkers is set while the sync markers of a shutdown are written.
	writingMarkers bool
	// savedAt is when the last save began.
	savedAt time.Time
	// deadline is when a shutdown stops syncing files; zero if there is no limit.
	deadline time.Time
	// failedAt is when a checkpoint could not be saved last.
	failedAt time.Time
	// directBytes is the number of bytes that were synced directly since the last save.
	directBytes int64

	// queue are the partitions that are still to be synced, flushing those that are being synced.
	queue    []*partitionState
	flushing []*partitionState
	// toWrite is the rest of flushing whose bytes are not written yet.
	toWrite []*partitionState
	// groupBegan is when flushing was selected.
	groupBegan time.Time
	// files has the files that are being synced.
	files fileSet
	// recycleBefore is the first journal round that is still needed. Files before it are freed as
	// soon as the journal is idle; 0 if there are none.
	recycleBefore uint64
}

// checkpointSaved reports that the checkpoint was written, and the first round that it needs.
type checkpointSaved struct {
	from uint64
	err  error
}

type journalFilesRemoved struct{}

const (
	// checkpointDirectBytes is how much may be synced directly before a checkpoint is written, so
	// that the next start need not read these bytes. checkpointPause is the shortest time between
	// two such checkpoints.
	checkpointDirectBytes = 64 << 20
	checkpointPause       = time.Second
	saveCost              = 2 * time.Millisecond
)

// scheduleCheckpoint starts the timer of the next checkpoint if anything has changed.
func (d *Disk) scheduleCheckpoint(c stage.Context) {
	if cp := &d.checkpoint; cp.changed && !cp.scheduled {
		cp.scheduled = true
		c.After(d.checkpointInterval(), &checkpointDue{})
	}
}

func (d *Disk) checkpointDue(c stage.Context) {
	cp := &d.checkpoint
	cp.scheduled = false
	cp.isLate = cp.running && d.takesTurns()
	d.beginCheckpoint(c)
}

// needsSave reports whether so much was synced directly that the recovery points should be saved.
func (cp *checkpoint) needsSave(now time.Time) bool {
	return cp.directBytes > checkpointDirectBytes && now.Sub(cp.savedAt) > checkpointPause
}

// checkpointIfDue begins a checkpoint when the ring needs one, or much was synced directly.
func (d *Disk) checkpointIfDue(c stage.Context) {
	cp := &d.checkpoint
	d.scheduleCheckpoint(c)
	cp.urgent = cp.urgent || d.journalUsed > d.ringLimit()
	switch {
	case cp.running && cp.waitsForRound:
		cp.waitsForRound = false
		d.flushNext(c)
	case cp.running:
	case !d.shutdownCaller.IsZero() && d.idle():
		d.beginCheckpoint(c)
	case c.Now().Sub(cp.failedAt) < diskFullPause: // a failed checkpoint is not repeated at once
	case cp.changed && (cp.isLate || d.ringIsDue()), cp.needsSave(c.Now()) && !d.takesTurns():
		d.beginCheckpoint(c)
	case cp.needsSave(c.Now()) && !d.closed: // the many other logs keep their pace
		cp.running = true
		d.saveCheckpoint(c)
	}
}

// beginCheckpoint takes the logs whose turn it is, or all if the journal's space is needed at once.
func (d *Disk) beginCheckpoint(c stage.Context) {
	cp := &d.checkpoint
	if cp.running || d.journal == nil || d.closed {
		return
	}
	cp.running = true
	cp.isLate = false
	cp.directBytes = 0
	cp.queue = cp.queue[:0]
	for _, p := range d.order {
		if p.needsFlush() {
			cp.queue = append(cp.queue, p)
		}
	}
	cp.changed = false
	cp.written = 0
	cp.room = d.ringLimit() - d.journalUsed
	if d.takesTurns() && !cp.urgent && !c.Now().Before(d.diskFullUntil) {
		due := cp.turns.next(cp.queue, d.nextRound)
		cp.changed = due < len(cp.queue)
		cp.queue = cp.queue[:due]
		cp.room = min(cp.room, d.turnBytes())
	}
	cp.partitions = len(cp.queue)
	d.paceCheckpoint()
	d.flushNext(c)
}

// saveCheckpoint writes the checkpoint. The journal keeps every round that a partition still needs.
func (d *Disk) saveCheckpoint(c stage.Context) {
	checkpoint := journal.Checkpoint{FirstRound: d.nextRound, Partitions: make([]journal.PartitionCheckpoint, 0, len(d.order))}
	for _, p := range d.order {
		if needed := p.firstNeeded(); needed > 0 {
			checkpoint.FirstRound = min(checkpoint.FirstRound, needed)
		}
		if !p.deleted {
			checkpoint.Partitions = append(checkpoint.Partitions, p.checkpoint)
		}
	}
	d.checkpoint.savedAt = c.Now()
	d.checkpoint.directBytes = 0
	files, path, j, markers := c.FS(), d.opts.CheckpointFile, d.journal, d.shutdownMarkers()
	if len(markers) > 0 {
		cp := &d.checkpoint
		cp.writingMarkers = true
		d.round.running = true // the write takes the place of a round
	}
	c.Offload(saveCost, func() any {
		if len(markers) > 0 {
			if _, err := j.Write(markers); err != nil { // the next start replays more than it must
				return &checkpointSaved{err: err}
			}
		}
		return &checkpointSaved{from: checkpoint.FirstRound, err: checkpoint.Save(files, path)}
	})
}

// checkpointSaved frees the rounds that the journal no longer needs. If the save has only
// interrupted the checkpoint, that goes on.
func (d *Disk) checkpointSaved(c stage.Context, m *checkpointSaved) {
	cp := &d.checkpoint
	cp.running = len(cp.queue) > 0
	cp.urgent = cp.urgent && cp.running
	d.paceCheckpoint()
	if cp.writingMarkers {
		cp.writingMarkers = false
		d.round.running = false
	}
	if m.err != nil {
		c.Log().Error("journal checkpoint could not be written; the journal keeps its entries", "err", m.err)
		cp.failedAt = c.Now()
		cp.changed = true
	} else {
		d.firstRound = m.from
		cp.recycleBefore = m.from
		d.stats.Checkpoints++
		d.forgetRecycled()
	}
	if !d.round.running {
		d.recycleJournal(c)
	}
	if cp.running {
		d.flushNext(c)
		return
	}
	d.scheduleCheckpoint(c)
	d.finishShutdown(c, m.err)
}

// forgetRecycled updates the partitions that have no entries left in the journal, and drops the
// deleted ones among them.
func (d *Disk) forgetRecycled() {
	var gone []*partitionState
	for _, p := range d.order {
		p.marker.recycled(d.firstRound)
		if p.deleted && !p.marker.needed {
			gone = append(gone, p)
		}
	}
	for _, p := range gone {
		d.removePartition(p)
	}
}

// recycleJournal frees journal files. The journal must be idle.
func (d *Disk) recycleJournal(c stage.Context) {
	if d.checkpoint.recycleBefore == 0 {
		return
	}
	d.removeJournalFiles(c, d.journal.Recycle(d.checkpoint.recycleBefore))
	d.journalUsed = d.journal.Used()
	d.checkpoint.recycleBefore = 0
}

// removeJournalFiles deletes journal files that the ring does not need.
func (d *Disk) removeJournalFiles(c stage.Context, paths []string) {
	if len(paths) == 0 {
		return
	}
	files, log := c.FS(), c.Log()
	c.Offload(saveCost, func() any {
		for _, path := range paths {
			if err := files.Remove(path); err != nil {
				log.Warn("journal file could not be removed", "err", err)
			}
		}
		return &journalFilesRemoved{}
	})
}
