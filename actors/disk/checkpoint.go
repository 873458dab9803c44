package disk

import (
	"errors"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/disk/plan"
	"github.com/troupe-broker/troupe/actors/message"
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
	// urgent leaves out the pauses: the node shuts down, or the ring is nearly full.
	urgent bool
	// haste multiplies the size of a group while the checkpoint is behind.
	haste int
	// partitions is the length of the queue at the beginning, and journalUsed the journal's size then.
	partitions  int
	journalUsed int64
	// awaitsSlice is set while the next write of toWrite waits for the scheduler.
	awaitsSlice bool
	// waitsForRound is set while other jobs use the files that are left in the queue.
	waitsForRound bool
	// writingMarkers is set while the sync markers of a shutdown are written.
	writingMarkers bool
	began          time.Time
	// deadline is when a shutdown stops syncing files; zero if there is no limit.
	deadline time.Time
	// failedAt is when a checkpoint could not be saved last.
	failedAt time.Time
	// directBytes is the number of bytes that were synced directly since the last checkpoint began.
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

// flushDone reports the syncs of one handful of files: nil, or one error per file.
type flushDone struct {
	errs []error
	job  plan.JobID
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
	// flushPauseMax limits the pause between two groups of files.
	flushPauseMax = 250 * time.Millisecond
	// evenLogs is how many logs a checkpoint syncs in half of its interval, unless it has more or
	// must hurry. That is 66 a second, which a small disk can spare.
	evenLogs = 2000

	// shutdownFlushTimeout limits how long a clean shutdown syncs files. The rest stays in the
	// journal and is replayed at the next start.
	shutdownFlushTimeout = 2 * time.Second
)

// scheduleCheckpoint starts the timer of the next checkpoint if anything has changed.
func (d *Disk) scheduleCheckpoint(c stage.Context) {
	if cp := &d.checkpoint; cp.changed && !cp.scheduled {
		cp.scheduled = true
		c.After(d.opts.CheckpointInterval, &checkpointDue{})
	}
}

func (d *Disk) checkpointDue(c stage.Context) {
	d.checkpoint.scheduled = false
	d.beginCheckpoint(c)
}

// checkpointIfDue begins a checkpoint when much was synced directly, or three eighths of the ring
// are in use. It then has the next three eighths to run in, and they are all that it leaves in use.
func (d *Disk) checkpointIfDue(c stage.Context) {
	cp := &d.checkpoint
	d.scheduleCheckpoint(c)
	cp.urgent = cp.urgent || d.journalUsed*4 > d.journal.Size()*3
	switch {
	case cp.running && cp.waitsForRound:
		cp.waitsForRound = false
		d.flushNext(c)
	case cp.running:
	case !d.shutdownCaller.IsZero() && d.idle():
		d.beginCheckpoint(c)
	case c.Now().Sub(cp.failedAt) < diskFullPause: // a failed checkpoint is not repeated at once
	case d.journalUsed*8 > d.journal.Size()*3 && cp.changed,
		cp.directBytes > checkpointDirectBytes && c.Now().Sub(cp.began) > checkpointPause:
		d.beginCheckpoint(c)
	}
}

func (d *Disk) beginCheckpoint(c stage.Context) {
	cp := &d.checkpoint
	if cp.running || d.journal == nil || d.closed {
		return
	}
	cp.began = c.Now()
	cp.running = true
	cp.changed = false
	cp.directBytes = 0
	d.inUse.endPeriod()
	cp.queue = cp.queue[:0]
	for _, p := range d.order {
		if p.needsFlush() {
			cp.queue = append(cp.queue, p)
		}
	}
	cp.partitions = len(cp.queue)
	cp.journalUsed = d.journalUsed
	d.paceCheckpoint()
	d.flushNext(c)
}

// paceCheckpoint spreads a checkpoint over the time until three quarters of the ring are in use.
// Commits wait less for small groups of files, but a full ring has them all synced directly.
func (d *Disk) paceCheckpoint() {
	cp := &d.checkpoint
	done, due := 1.0, 1.0
	if len(cp.queue) > 0 {
		done = 1 - float64(len(cp.queue))/float64(cp.partitions)
	}
	if room := d.journal.Size()*3/4 - cp.journalUsed; room > 0 && !cp.urgent {
		due = float64(d.journalUsed-cp.journalUsed) / float64(room)
	}
	cp.haste = d.scheduler.Hurry(done, due)
}

// groupFiles returns how many files are synced together: 4 by default, and 128 in the greatest
// haste.
func (d *Disk) groupFiles() int {
	haste := d.checkpoint.haste
	return min(max(d.opts.Parallel*max(haste*haste, 2)/8, 1), d.parallelMax())
}

// groupPause returns the time until the next group, after one with so many logs. It is at least as
// long as that one took, so that commits get their share of the disk. It has a limit, because a
// jump of the clock looks like a long sync, and the journal grows beyond its ring meanwhile.
func (d *Disk) groupPause(now time.Time, logs int) time.Duration {
	cp := &d.checkpoint
	took := now.Sub(cp.groupBegan)
	turns := d.opts.CheckpointInterval / 2 * time.Duration(logs) / time.Duration(max(cp.partitions, evenLogs))
	return min(max(took, turns-took), flushPauseMax)
}

// flushNext syncs the next handful of files, or saves the checkpoint when there are none left.
func (d *Disk) flushNext(c stage.Context) {
	cp := &d.checkpoint
	if !cp.deadline.IsZero() && c.Now().After(cp.deadline) {
		cp.queue = nil
	}
	d.selectFlush()
	switch {
	case len(cp.flushing) > 0:
		cp.groupBegan = c.Now()
		d.continueFlush(c)
	case len(cp.queue) > 0:
		cp.waitsForRound = true
	default:
		d.saveCheckpoint(c)
	}
}

// continueFlush has the next slice of the group written, or syncs the group.
func (d *Disk) continueFlush(c stage.Context) {
	cp := &d.checkpoint
	if len(cp.toWrite) > 0 {
		cp.awaitsSlice = true
		d.startWrites(c)
		return
	}
	cp.files = fileSet{}
	for _, p := range cp.flushing {
		if p.flush.err == nil {
			cp.files.add(p.flush.files)
		}
	}
	files, parallel := cp.files.list, d.groupFiles()
	job := d.scheduler.Begin(c.Now(), plan.Urgent, plan.Load{})
	c.Offload(d.expectedTime(len(files), 0, 0), func() any {
		return &flushDone{errs: journal.SyncAll(files, parallel), job: job}
	})
}

// writeFlush writes the next slice of the group.
func (d *Disk) writeFlush(c stage.Context) {
	cp, w := &d.checkpoint, d.newWrite(c, plan.Background)
	cp.awaitsSlice = false
	for len(cp.toWrite) > 0 && w.add(cp.toWrite[0], cp.toWrite[0].flush.files, cp.toWrite[0].unwritten) {
		cp.toWrite = cp.toWrite[1:]
	}
	d.startWrite(c, w, &flushWritten{w})
}

func (d *Disk) flushWritten(c stage.Context, w *write) {
	d.endWrite(c, w)
	cp := &d.checkpoint
	for i, p := range w.partitions {
		if w.isLast(i) {
			copy(p.flush.files, w.logs[i].Files)
			p.flush.err = w.logs[i].Err
		} else {
			cp.toWrite = slices.Insert(cp.toWrite, 0, p)
		}
	}
	d.continueFlush(c)
	d.startRounds(c)
}

// selectFlush takes partitions from the queue. It leaves those whose files another job uses.
// A partition that was synced directly meanwhile needs nothing of the journal and is done.
// Otherwise no checkpoint would end while every round syncs all files.
func (d *Disk) selectFlush() {
	cp := &d.checkpoint
	cp.flushing = cp.flushing[:0]
	var busy []*partitionState
	for files := 0; len(cp.queue) > 0 && files < d.groupFiles(); {
		p := cp.queue[0]
		cp.queue = cp.queue[1:]
		switch {
		case p.isSyncedByRound():
			if p.firstNeeded() > 0 {
				busy = append(busy, p)
			}
		case p.flush.files != nil:
			busy = append(busy, p)
		case p.needsFlush():
			d.addFlush(p)
			files += len(p.flush.files)
		}
	}
	cp.queue = append(cp.queue, busy...)
}

// addFlush adds a partition's files to those that are synced next.
func (d *Disk) addFlush(p *partitionState) {
	cp := &d.checkpoint
	p.beginFlush()
	if p.step == inJournalRound {
		// These entries were written after the flush began.
		p.flush.since = p.marker.lastRound
	}
	cp.flushing = append(cp.flushing, p)
	if p.unwritten > 0 && !d.cannotWriteBack {
		cp.toWrite = append(cp.toWrite, p)
	} else {
		p.unwritten = 0
	}
}

// flushDone records the synced files, and goes on with the next group.
func (d *Disk) flushDone(c stage.Context, m *flushDone) {
	cp := &d.checkpoint
	d.scheduler.End(c.Now(), m.job)
	d.paceCheckpoint()
	for _, p := range cp.flushing {
		d.finishFlush(c, p, m.errs)
		d.direct.offer(p)
	}
	pause := d.groupPause(c.Now(), len(cp.flushing))
	cp.flushing = cp.flushing[:0]
	d.recoverWaiting(c)
	if len(cp.queue) > 0 && cp.haste == 1 {
		c.After(pause, &flushNext{})
	} else {
		d.flushNext(c)
	}
	d.startRounds(c)
}

// finishFlush records the result of one partition's syncs.
func (d *Disk) finishFlush(c stage.Context, p *partitionState, errs []error) {
	err := p.flush.err
	if err == nil {
		err = d.checkpoint.files.joinErrors(p.flush.files, errs)
	}
	if !p.releaseFiles() {
		return
	}
	if err != nil {
		d.failFiles(c, p, err)
		return
	}
	if p.endFlush(); p.since == 0 {
		d.queueMarker(p)
	}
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

// shutdownMarkers returns sync markers for the files that are synced when the node shuts down. No
// later write would carry them, and the next start would replay the journal's entries for these
// files.
func (d *Disk) shutdownMarkers() (markers []journal.Entry) {
	if d.shutdownCaller.IsZero() || !d.idle() {
		return nil
	}
	room := d.journalRoom()
	for _, p := range d.pendingMarkers {
		room -= journal.EntryBytes(0)
		if room < 0 {
			break
		}
		if p.marker.pending && p.files != syncFailed {
			markers = append(markers, journal.Entry{Kind: journal.SyncMarker, Partition: p.checkpoint.Partition, Offset: p.checkpoint.RecoveryPoint})
		}
	}
	return markers
}

// checkpointSaved frees the rounds that the journal no longer needs.
func (d *Disk) checkpointSaved(c stage.Context, m *checkpointSaved) {
	cp := &d.checkpoint
	cp.running = false
	cp.urgent = false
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

// shutDown makes everything durable and closes the journal.
func (d *Disk) shutDown(c stage.Context) {
	d.shutdownCaller = c.Caller()
	d.checkpoint.deadline = c.Now().Add(shutdownFlushTimeout)
	d.continueShutdown(c)
}

// continueShutdown goes on with a shutdown once the journal is open, or ends it if the journal
// cannot be opened.
func (d *Disk) continueShutdown(c stage.Context) {
	switch {
	case d.openErr != nil:
		d.closed = true
		c.Answer(d.shutdownCaller, &message.DiskClosed{Err: d.openErr})
	case d.journal != nil:
		d.checkpoint.urgent = true
		d.checkpointIfDue(c)
	}
}

// finishShutdown closes the journal once a checkpoint follows the last commit. The journal keeps
// the entries that a partition could not replay or sync.
func (d *Disk) finishShutdown(c stage.Context, err error) {
	if d.shutdownCaller.IsZero() || d.closed {
		return
	}
	if err == nil && (d.checkpoint.changed || !d.idle()) {
		d.checkpoint.urgent = true
		d.checkpointIfDue(c)
		return
	}
	d.closed = true
	c.Answer(d.shutdownCaller, &message.DiskClosed{Err: errors.Join(err, d.journal.Close())})
}
