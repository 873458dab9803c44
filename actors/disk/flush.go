package disk

import (
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/disk/plan"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/journal"
)

// A checkpoint flushes its logs in groups: it has their bytes written, syncs their files, and
// pauses.

// flushDone reports the syncs of one handful of files: nil, or one error per file.
type flushDone struct {
	errs []error
	job  plan.JobID
}

const (
	// flushPauseMax limits the pause between two groups of files.
	flushPauseMax = 250 * time.Millisecond
	// calmPause is the time for each log, unless a checkpoint has too many or must hurry. That makes
	// 40 logs a second, which a small disk can spare.
	calmPause = 25 * time.Millisecond
)

// paceCheckpoint spreads a checkpoint over the time in which the journal fills its room.
// Commits wait less for small groups of files, but a full ring has them all synced directly.
func (d *Disk) paceCheckpoint() {
	cp := &d.checkpoint
	done, due := 1.0, 1.0
	if len(cp.queue) > 0 {
		done = 1 - float64(len(cp.queue))/float64(cp.partitions)
	}
	if cp.room > 0 && !cp.urgent {
		due = float64(cp.written) / float64(cp.room)
	}
	cp.haste = d.scheduler.Hurry(done, due)
}

// groupFiles returns how many files are synced together. Without haste they are few, since a commit
// waits for all of them. In haste a group grows with its square, up to what rounds sync at once.
func (d *Disk) groupFiles() int {
	const calmShare = 4
	haste := d.checkpoint.haste
	if haste <= 1 {
		return max(d.opts.Parallel/calmShare, 1)
	}
	return max(d.parallelMax()*haste*haste/(plan.HasteMax*plan.HasteMax), 1)
}

// groupPause returns the time until the next group, after one with so many logs. Unless a turn has
// to end in time, it is at least as long as that one took, so that commits get their share of the
// disk. It has a limit, because a jump of the clock looks like a long sync, and the journal grows
// beyond its ring meanwhile.
func (d *Disk) groupPause(now time.Time, logs int) time.Duration {
	cp := &d.checkpoint
	took := now.Sub(cp.groupBegan)
	eachLog := min(calmPause, d.checkpointInterval()*5/6/time.Duration(max(cp.partitions, 1)))
	pause := eachLog*time.Duration(logs) - took
	if !d.takesTurns() {
		pause = max(pause, took)
	}
	return min(max(pause, 0), flushPauseMax)
}

// flushNext syncs the next handful of files, or saves the checkpoint when there are none left.
func (d *Disk) flushNext(c stage.Context) {
	cp := &d.checkpoint
	if !cp.deadline.IsZero() && c.Now().After(cp.deadline) {
		cp.queue = nil
	}
	if len(cp.queue) > 0 && cp.needsSave(c.Now()) && d.shutdownCaller.IsZero() {
		d.saveCheckpoint(c) // checkpointSaved goes on
		return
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
