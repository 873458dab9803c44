package partition

import (
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/usage"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/logview"
)

// closeIfIdle closes a log that was neither written nor watched since the last sweep. Readers then
// find no view and ask for one, which opens the log again. A reader that has a view may use it
// until the next sweep.
func (p *Partition) closeIfIdle(c stage.Context) {
	unused := !p.usedSinceSweep
	p.usedSinceSweep = false
	switch {
	case !unused || !p.isIdle():
	// Under durability=replicated the log is closed when it is synced.
	case p.replica.SyncedEnd() < p.log.End():
		p.commits.commit(c, p.localLog(), nil, message.Trace{})
	default:
		if p.carried.Rests {
			p.followers.letRest(c, &p.replica)
		}
		p.waker.stop()
		reportClosed(c, p.carried.ClosedLogs)
		c.Publish(nil)
		p.viewPublished = false
		if err := p.retireLog(c); err != nil {
			c.Log().Warn("indexes of the log not saved; the next start rebuilds them", "err", err)
		}
	}
}

// reportClosed passes the size of the replica's last view to the ledger.
func reportClosed(c stage.Context, to *usage.ClosedLogs) {
	if !to.IsWatched() {
		return
	}
	if view, ok := c.Published(c.Self()).(logview.View); ok {
		to.Add(c.Self().Partition, usage.LogSize{Disk: view.Bytes(), Stored: logview.StoredBytes(view)})
	}
}

// isIdle reports whether no request waits, no work is under way, and the disk has answered all
// commits.
func (p *Partition) isIdle() bool {
	return p.tiers.idle(p.tierLog()) && !p.fetcher.awaitsStreamIndex() && p.holding == nil && p.queues.idle() &&
		p.watchers.len() == 0 && len(p.txnVerifications) == 0 && len(p.deletions) == 0 && p.acks.len() == 0 &&
		p.commits.answered == p.commits.sent && !p.advanceScheduled && !p.replica.Resigned() && !p.mustFetch() && !p.followers.busy() &&
		!p.isrRequest.IsOpen() && p.serveQuota.idle() && p.repairs.idle() && p.compaction.idle() &&
		p.replica.HighWatermark() == p.log.End() && !p.carried.rejoin.staysOut
}

// retireLog closes the log, except for what its views need.
func (p *Partition) retireLog(c stage.Context) error {
	p.retired = p.detachLog(c)
	p.acks = pendingAcks{}
	p.watchers = watcherQueue{}
	p.deletions = nil
	return p.retired.Retire()
}

// closeRetired closes the log that an earlier sweep has retired.
func (p *Partition) closeRetired(c stage.Context) {
	if p.retired == nil {
		return
	}
	if err := p.retired.Close(); err != nil {
		c.Log().Error("the log was not closed well", "err", err)
	}
	p.retired = nil
}

var (
	_ message.Parker             = (*Partition)(nil)
	_ message.InspectableReplica = (*Partition)(nil)
)

// Parked returns how many requests wait here for the disk, for a change, or for the log to be
// opened.
func (p *Partition) Parked() int {
	if p.activity == nil {
		return 0
	}
	return p.parked()
}

// Reach implements message.InspectableReplica.
func (p *Partition) Reach() int64 {
	if p.phase != open {
		return -1
	}
	return p.log.End()
}

// Durable implements message.InspectableReplica.
func (p *Partition) Durable() int64 { return p.replica.SyncedEnd() }

// Log implements message.InspectableReplica.
func (p *Partition) Log() logview.View {
	if p.phase != open {
		return nil
	}
	return p.log.View(logview.Bounds{})
}

// readHighWatermark answers without opening a closed log, because everything in a closed log is
// committed.
func (p *Partition) readHighWatermark(c stage.Context) {
	answer := &message.HighWatermarkRead{Offset: -1}
	switch {
	case !p.replica.Leads():
	case p.phase == open:
		answer.Offset = p.replica.HighWatermark()
	case p.phase == closed:
		answer.Offset = p.recovered.RecoveryPoint
	}
	cut, _ := p.readableEnds()
	answer.Offset = min(answer.Offset, cut)
	c.Answer(c.Caller(), answer)
}

// knownLogStart returns the log start without opening a closed log, of which it is a lower bound.
func (p *Partition) knownLogStart() int64 {
	if p.phase == open {
		return p.log.Start()
	}
	return p.recovered.LogStart
}
