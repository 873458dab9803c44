package partition

import (
	"errors"
	"fmt"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/log"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

// truncation removes the log's tail, or empties the log.
//
//	LowerWatermark ─▶ broker ─▶ WatermarkLowered (only if committed records are removed)
//	  ─▶ Commit{Truncate} ─▶ disk ─▶ Synced ─▶ truncateLog ─▶ truncatedLog ─▶ Commit ─▶ fetch
type truncation struct {
	to    int64
	fully bool // the log is emptied and starts at to
	// keptEnd is where the records end that stay.
	keptEnd int64
	// lowering is the LowerWatermark in flight; 0 if there is none.
	lowering stage.RequestID
	// producers is a snapshot at to, which the leader of leaderEpoch has sent; nil if there is none.
	producers   []byte
	leaderEpoch int32
	// awaitsCopy: the truncation has not begun, because the log from copyFrom on is being set aside.
	awaitsCopy bool
	copyFrom   int64
}

const (
	// truncateCost is the expected duration of a truncation and of loading the producers again.
	truncateCost          = 500 * time.Microsecond
	lowerWatermarkTimeout = time.Minute
)

// truncate has the disk record a truncation before it is made, and sync everything below it, so
// that nothing counts as durable that is not. From then on the truncation is made even if another
// node leads meanwhile: a restart would replay it from the journal.
//
// If committed records are removed, the node first stops expecting them at its next start.
func (p *Partition) truncate(c stage.Context, t truncation) {
	if t.fully || t.to < p.log.End() {
		c.Log().Info("log truncated: it diverges from the leader's", "topic", p.replica.Leadership().TopicName, "end", p.log.End(), "to", t.to, "fully", t.fully)
	}
	if p.flushedTo < p.log.End() {
		p.commit(c, nil, message.Trace{})
	}
	p.compaction.cancel(c, p.localLog())
	p.phase = truncating
	t.keptEnd = t.to
	if t.fully {
		t.keptEnd = min(t.to, p.log.Start())
	}
	p.pendingTruncation = t
	if t.keptEnd >= min(max(p.carried.committed, p.log.Start()), p.log.End()) {
		p.recordTruncation(c)
		return
	}
	if p.viewPublished { // or the broker actor would raise the watermark again
		p.published.SyncedEnd = min(p.published.SyncedEnd, t.keptEnd)
		p.publishView(c)
	}
	lower := &message.LowerWatermark{Partition: p.carried.ID, End: t.keptEnd}
	p.pendingTruncation.lowering = c.Ask(message.BrokerAt(c.Self().Node), lower, lowerWatermarkTimeout)
}

// watermarkLowered goes on, also after a failure: a watermark that is too high loses no record, but
// a replica that waits may never free its disk.
func (p *Partition) watermarkLowered(c stage.Context) {
	if c.Answers() != p.pendingTruncation.lowering {
		return
	}
	p.pendingTruncation.lowering = 0
	switch {
	case p.phase == truncating:
		p.recordTruncation(c)
	case p.phase == deleting && p.log != nil:
		p.deleteOnceSynced(c)
	}
}

func (p *Partition) recordTruncation(c stage.Context) {
	end := p.pendingTruncation.keptEnd
	p.sendCommit(c, &message.Commit{BaseOffset: end, LogEnd: end, Truncate: true})
}

// truncateOnceSynced truncates the log once the disk has answered all commits. The appends that are
// durable were answered then. The other appends are gone, or the new leader acknowledges them.
func (p *Partition) truncateOnceSynced(c stage.Context) {
	t := p.pendingTruncation
	if p.log == nil || t.awaitsCopy || t.lowering != 0 || p.commitsAnswered < p.commitsSent || p.compaction.stepRunning {
		return
	}
	p.answerDurable(c, p.replica.Advance())
	p.refuseAppended(c, message.NotLeaderOrFollower)
	l, files, path, now := p.log, c.FS(), p.carried.ID.Dir(), c.Now()
	p.log = nil
	p.handover = new(log.Handover)
	to := p.handover
	c.Offload(truncateCost, func() any { return &truncatedLog{truncateLog(l, t, files, path, now).handOver(to)} })
}

// truncatedLog is the result of a truncation off the actor: the same log.
type truncatedLog struct{ *openedLog }

// truncateLog truncates the log and loads its producers again. A snapshot of what is gone is
// deleted.
func truncateLog(l *log.Log, t truncation, files vfs.FS, dir string, now time.Time) *openedLog {
	f := &openedLog{log: l}
	err := error(nil)
	if t.fully {
		err = errors.Join(removeSnapshot(files, dir, snapshotName), removeSnapshot(files, dir, tieredSnapshotName), l.TruncateAll(t.to))
	} else {
		err = l.Truncate(t.to)
	}
	if err == nil && t.producers != nil {
		err = writeSnapshot(files, dir, tieredSnapshotName, t.producers)
	}
	if err != nil {
		return f.failed(fmt.Errorf("truncate %s to %d: %w", dir, t.to, err))
	}
	f.loaded, err = loadProducers(files, dir, l, now)
	if err != nil {
		return f.failed(fmt.Errorf("read the producers of %s: %w", dir, err))
	}
	return f
}

// logTruncated takes the log back, has the truncation synced before anything is appended, and goes
// on.
func (p *Partition) logTruncated(c stage.Context, m *truncatedLog) {
	p.handover = nil
	p.log = m.log
	switch {
	case p.phase == deleting:
		p.deleteFiles(c)
		return
	case m.err != nil:
		p.fail(c, m.err)
	}
	p.setProducers(m.loaded)
	p.phase = open
	p.carried.committed = min(p.carried.committed, p.log.End())
	out := p.replica.Truncated(p.log.End())
	if t := &p.pendingTruncation; t.producers != nil && t.leaderEpoch == p.replica.Leadership().LeaderEpoch {
		out = p.replica.SetLeaderHighWatermark(t.to) // the next fetch shows that the answer has arrived
	}
	p.pendingTruncation.producers = nil
	p.log.Configure(logConfig(p.replica.Leadership()))
	p.sendCommit(c, &message.Commit{BaseOffset: p.log.End(), MoveLogStart: p.pendingTruncation.fully, Files: p.log.UnsyncedFiles()})
	out.Changed = true // the leadership may have changed meanwhile
	p.serveOpened(c, out)
}
