package disk

import (
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/disk/plan"
	"github.com/troupe-broker/troupe/actors/stage"
)

// writeback writes the dirty pages of log files to disk all the time, in small portions. Otherwise
// a checkpoint would have to write all that the journal holds, while the ring fills up.
type writeback struct {
	queue []*partitionState
	// running is the job; nil if there is none.
	running *write
	// paused is set while a writeBackNext is on its way.
	paused bool
}

// writeBackNext ends the pause between two portions.
type writeBackNext struct{}

const (
	// writebackShare divides Options.BulkBytes, for how much of one partition is worth an operation.
	writebackShare = 2
	// crowdedShare takes its place while the tails need room.
	crowdedShare = 8
	// writebackPause is the least time from the beginning of a portion to that of the next.
	writebackPause = 2 * time.Millisecond
	// writebackOverdue multiplies Options.BulkBytes, for how much a partition must have to join the
	// portion of another.
	writebackOverdue = 2
	writebackCost    = 100 * time.Microsecond
)

func (w *writeback) isDue() bool { return len(w.queue) > 0 && w.running == nil && !w.paused }

// holdsUpCommits reports whether a direct round waits for the job.
func (w *writeback) holdsUpCommits() bool {
	mustSync := func(p *partitionState) bool { return p.mustSync }
	return w.running != nil && slices.ContainsFunc(w.running.partitions, mustSync)
}

// writebackBytes returns how much of one partition is worth a write. A saturated disk has no
// operations to spare.
func (d *Disk) writebackBytes() int64 {
	switch {
	case d.scheduler.IsSaturated():
		return writebackOverdue * d.opts.BulkBytes
	case d.sweeper.tails.NeedRoom():
		return d.opts.BulkBytes / crowdedShare
	}
	return d.opts.BulkBytes / writebackShare
}

// queueWriteback queues a partition with enough bytes that may be in the page cache only.
func (d *Disk) queueWriteback(p *partitionState) {
	if p.unwritten >= d.writebackBytes() && !p.writebackQueued && !d.cannotWriteBack {
		p.writebackQueued = true
		d.writeback.queue = append(d.writeback.queue, p)
	}
}

// writeBack writes the next portion. Under load each partition first waits longer for its turn,
// because few large writes cost less than many small ones.
func (d *Disk) writeBack(c stage.Context) {
	b, w := &d.writeback, d.newWrite(c, plan.Background)
	for len(b.queue) > 0 {
		p := b.queue[0]
		if d.needsWriteback(p) {
			bytes, isOverdue := p.unwritten, p.unwritten >= writebackOverdue*d.opts.BulkBytes
			if isOverdue {
				bytes -= bytes % d.opts.BulkBytes // whole operations
			}
			if (len(w.partitions) > 0 && !isOverdue) || !w.add(p, p.unsyncedFiles, bytes) {
				break
			}
			p.flush.files = p.unsyncedFiles
		}
		p.writebackQueued = false
		b.queue = b.queue[1:]
	}
	if len(w.partitions) > 0 {
		b.running = w
		d.startWrite(c, w, &writtenBack{w})
	}
}

// needsWriteback reports whether no sync has written a queued partition, or is about to.
func (d *Disk) needsWriteback(p *partitionState) bool {
	return p.unwritten >= d.writebackBytes() && len(p.unsyncedFiles) > 0 && !p.isSyncedByRound() &&
		p.flush.files == nil && !d.closed
}

func (d *Disk) writtenBack(c stage.Context, w *write) {
	d.endWrite(c, w)
	b := &d.writeback
	b.running = nil
	for i, p := range w.partitions {
		if isValid := p.releaseFiles(); isValid && w.logs[i].Err != nil {
			d.failFiles(c, p, w.logs[i].Err)
		}
		d.queueWriteback(p)
		d.direct.offer(p)
	}
	if pause := writebackPause - max(c.Now().Sub(w.began), 0); pause > 0 {
		b.paused = true
		c.After(pause, &writeBackNext{})
	}
	d.recoverWaiting(c)
	d.continueAfterRound(c)
}
