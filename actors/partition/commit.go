package partition

import (
	"fmt"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/actors/partition/replica"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

// commit asks the disk to make everything durable that was appended since the last Commit. With the
// batch the disk may use its journal; without it the files have to be synced.
func (p *Partition) commit(c stage.Context, batch []byte, trace message.Trace) {
	p.sendCommit(c, &message.Commit{BaseOffset: p.flushedTo, Batch: batch, Files: p.log.UnsyncedFiles(), Trace: trace})
}

// sendCommit fills in the fields about the log that every Commit has, and sends it.
func (p *Partition) sendCommit(c stage.Context, m *message.Commit) {
	m.Partition = p.carried.ID
	m.Incarnation = p.incarnation
	m.LeaderEpoch = p.replica.Leadership().LeaderEpoch
	if !m.Truncate { // a truncation has set where the log will end
		m.LogEnd = p.log.End()
	}
	p.flushedTo = m.LogEnd
	p.bytesSinceFlush = 0
	p.commitsSent++
	if p.flushScheduled {
		p.flushTimer.Stop()
		p.flushScheduled = false
	}
	c.Send(p.carried.Disk, m)
}

// synced handles the disk's answer that the log is durable up to an offset.
func (p *Partition) synced(c stage.Context, m *message.Synced) {
	if m.Incarnation != p.incarnation {
		return
	}
	p.commitsAnswered += uint64(m.Commits)
	p.fetcher.release(p.commitsAnswered)
	p.carried.suspect = false // the first commit after a failure has all files synced
	out := p.replica.Synced(m.End)
	switch {
	case p.phase == open:
		p.applyEffects(c, out)
		p.publishSynced(c)
		p.reportSynced(c)
	case p.phase == truncating:
		p.truncateOnceSynced(c)
	case p.phase == deleting && (p.log != nil || p.journalCleared):
		p.deleteOnceSynced(c)
	}
}

// syncFailed handles a failed sync. The log above the last Synced may be on disk or not, and a
// second sync would not show it. So this instance ends, and the next one writes that part again
// before it has it synced.
//
// Nothing is truncated. The journal may have some of these records, and would bring them back in
// the place of what was acknowledged since. A producer that repeats a refused batch gets the answer
// for a duplicate. The disk no longer reads the bytes of these appends.
func (p *Partition) syncFailed(c stage.Context, m *message.SyncFailed) {
	switch {
	case m.Incarnation != p.incarnation:
	case p.phase != deleting:
		p.carried.suspect = true
		p.refuseAppended(c, message.KafkaStorageError)
		p.fail(c, fmt.Errorf("sync: %w", m.Err))
	case p.journalCleared && vfs.Shortage(m.Err):
		p.deleteFilesLater(c, m.Err)
	case p.journalCleared:
		c.Log().Error("files of a reassigned replica kept: the journal could not be cleared", "err", m.Err)
		p.stopKeepingFiles(c)
	case p.log != nil:
		p.refuseAppended(c, message.UnknownTopicOrPartition)
		p.deleteFiles(c)
	}
}

// uncommittedReasons are why an append that is in the log is not acknowledged.
var uncommittedReasons = map[message.Code]string{
	message.NotEnoughReplicasAfterAppend: "the in-sync set shrank below min.insync.replicas after the append",
	message.NotLeaderOrFollower:          "another node leads now, and the append may not be committed",
	message.UnknownTopicOrPartition:      "the topic was deleted",
	message.KafkaStorageError:            "the append could not be synced to disk",
}

// answerDurable answers the appends that are durable enough now. A replica that no longer leads
// refuses its appends, but only when the journal no longer reads their bytes.
func (p *Partition) answerDurable(c stage.Context, out replica.Effects) {
	p.answerUpTo(c, &p.acksLocal, out.Durable, message.OK)
	p.answerDeletions(c, p.commitsAnswered, message.OK)
	switch {
	case !p.replica.Leads():
		p.answerUpTo(c, &p.acksAll, out.Durable, message.NotLeaderOrFollower)
	case !p.replica.HasMinISR():
		p.answerUpTo(c, &p.acksAll, out.HighWatermark, message.NotEnoughReplicasAfterAppend)
	default:
		p.answerUpTo(c, &p.acksAll, out.HighWatermark, message.OK)
	}
}

// answerUpTo answers the appends that end at or below an offset.
func (p *Partition) answerUpTo(c stage.Context, q *ackQueue, end int64, code message.Code) {
	for a, ok := q.pop(end); ok; a, ok = q.pop(end) {
		if a.txnMarker {
			c.Answer(a.from, txnMarkerWritten(a.base, code))
			continue
		}
		if code != message.OK {
			c.Answer(a.from, p.appendError(code, uncommittedReasons[code]))
			continue
		}
		leadership := p.replica.Leadership()
		c.Answer(a.from, &message.Appended{BaseOffset: a.base, LogAppendTime: a.logAppendTime, LogStart: leadership.Tier.LogStart(p.log.Start()),
			Leader: leadership.Leader, LeaderEpoch: leadership.LeaderEpoch})
	}
}

// txnMarkerWritten is the answer to WriteTxnMarker.
func txnMarkerWritten(base int64, code message.Code) *message.TxnMarkerWritten {
	if code != message.OK {
		return txnMarkerFailed(code, uncommittedReasons[code])
	}
	return &message.TxnMarkerWritten{Offset: base}
}

// advanceHighWatermarkSoon handles the append together with those that are in the mailbox already,
// so that a burst publishes one view.
func (p *Partition) advanceHighWatermarkSoon(c stage.Context) {
	if !p.advanceScheduled {
		p.advanceScheduled = true
		c.Send(c.Self(), &advanceHighWatermark{})
	}
}

func (p *Partition) advanceHighWatermark(c stage.Context) {
	p.advanceScheduled = false
	if p.phase == open {
		p.applyEffects(c, p.replica.Advance())
	}
}

// scheduleFlush honours flush.messages and flush.ms, and has a full segment synced. Under
// durability=replicated the operating system writes back the rest of the page cache, as with Kafka.
func (p *Partition) scheduleFlush(c stage.Context, t *setting.Topic, bytes int64) {
	p.bytesSinceFlush += bytes
	if p.log.End()-p.flushedTo >= t.FlushMessages || p.bytesSinceFlush >= t.SegmentBytes {
		p.commit(c, nil, message.Trace{})
		return
	}
	if !p.flushScheduled && t.FlushMillis < int64(timerDelayMax/time.Millisecond) {
		p.flushScheduled = true
		p.flushTimer = c.After(time.Duration(t.FlushMillis)*time.Millisecond, &flush{})
	}
}

// timerDelayMax is longer than any timer that is set: a longer delay means never.
const timerDelayMax = 365 * 24 * time.Hour

func (p *Partition) flush(c stage.Context) {
	p.flushScheduled = false
	if p.phase == open && p.flushedTo < p.log.End() {
		p.commit(c, nil, message.Trace{})
	}
}
