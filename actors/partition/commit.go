package partition

import (
	"fmt"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/partition/replica"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

// commits has the disk make the log durable, and counts its answers.
type commits struct {
	// incarnation is sent with every Commit. The disk's answers to an earlier incarnation are
	// ignored.
	incarnation uint64
	// The disk has answered so many of the Commits that this incarnation has sent.
	sent, answered uint64
	// failure is the error of a sync that has failed while the replica is being deleted. The disk
	// ignores this incarnation's further Commits.
	failure error
	// flushedTo is the end of the last Commit. The log above it is only in the page cache.
	flushedTo int64
	// bytesSinceFlush are the bytes in the page cache for which no Commit was sent.
	bytesSinceFlush int64
	// flushing is set while flushTimer runs.
	flushing   stage.Once
	flushTimer stage.Timer
}

// newIncarnation gives this instance a number that identifies it to the disk.
func (k *commits) newIncarnation(c stage.Context, shared *carried) {
	shared.instances++
	k.incarnation = uint64(c.Now().UnixNano())<<8 + shared.instances
	k.sent = 0
	k.answered = 0
	k.failure = nil
}

// pending reports whether a Commit has no answer yet.
func (k *commits) pending() bool { return k.answered < k.sent }

// commit asks the disk to make everything durable that was appended since the last Commit. With the
// batch the disk may use its journal; without it the files have to be synced.
func (k *commits) commit(c stage.Context, l localLog, batch []byte, trace message.Trace) {
	k.send(c, l, &message.Commit{BaseOffset: k.flushedTo, Batch: batch, Files: l.UnsyncedFiles(), Trace: trace})
}

// flush commits what is only in the page cache.
func (k *commits) flush(c stage.Context, l localLog) {
	if k.flushedTo < l.End() {
		k.commit(c, l, nil, message.Trace{})
	}
}

// moveLogStart has the disk record a new log start.
func (k *commits) moveLogStart(c stage.Context, l localLog, start int64) {
	k.send(c, l, &message.Commit{BaseOffset: start, MoveLogStart: true, Files: l.UnsyncedFiles()})
}

// send fills in the fields about the log that every Commit has, and sends it.
func (k *commits) send(c stage.Context, l localLog, m *message.Commit) {
	m.Partition = l.carried.ID
	m.Incarnation = k.incarnation
	m.LeaderEpoch = l.leadership.LeaderEpoch
	if !m.Truncate { // a truncation has set where the log will end
		m.LogEnd = l.End()
	}
	k.flushedTo = m.LogEnd
	k.bytesSinceFlush = 0
	k.sent++
	if k.flushing.IsSet() {
		k.flushTimer.Stop()
		k.flushing.Clear()
	}
	c.Send(l.carried.Disk, m)
}

// scheduleFlush honours flush.messages and flush.ms, and has a full segment synced. Under
// durability=replicated the operating system writes back the rest of the page cache, as with Kafka.
func (k *commits) scheduleFlush(c stage.Context, l localLog, bytes int64) {
	t := &l.leadership.Config
	k.bytesSinceFlush += bytes
	if l.End()-k.flushedTo >= t.FlushMessages || k.bytesSinceFlush >= t.SegmentBytes {
		k.commit(c, l, nil, message.Trace{})
		return
	}
	if t.FlushMillis < int64(timerDelayMax/time.Millisecond) {
		k.flushWithin(c, l, time.Duration(t.FlushMillis)*time.Millisecond)
	}
}

// flushWithin starts the timer of a flush, unless it runs or all appends have their Commit.
func (k *commits) flushWithin(c stage.Context, l localLog, delay time.Duration) {
	if !k.flushing.IsSet() && k.flushedTo < l.End() {
		k.flushTimer = k.flushing.Set(c, delay, &flush{})
	}
}

// synced handles the disk's answer that the log is durable up to an offset.
func (p *Partition) synced(c stage.Context, m *message.Synced) {
	if m.Incarnation != p.commits.incarnation {
		return
	}
	p.commits.answered += uint64(m.Commits)
	p.fetchBuffers.release(p.commits.answered)
	p.carried.suspect = false // the first commit after a failure has all files synced
	out := p.replica.Synced(m.End)
	switch {
	case p.phase == open:
		p.applyEffects(c, out)
		p.publishSynced(c)
		p.reportSynced(c)
		p.advanceRefill(c)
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
	case m.Incarnation != p.commits.incarnation:
	case p.phase != deleting:
		p.carried.suspect = true
		p.refuseAppended(c, message.KafkaStorageError)
		p.fail(c, fmt.Errorf("sync: %w", m.Err))
	case p.journalCleared && vfs.Shortage(m.Err):
		p.deleteFilesLater(c, m.Err)
	case p.journalCleared:
		c.Log().Error("files of a reassigned replica kept: the journal could not be cleared", "err", m.Err)
		p.closeDeleted(c)
		c.Stop(c.Self())
	case p.log != nil && p.reassigned:
		p.commits.failure = m.Err
		p.deleteOnceSynced(c)
	case p.log != nil:
		p.refuseAppended(c, message.UnknownTopicOrPartition)
		p.deleteFiles(c)
	}
}

// uncommittedReasons are why an append that is in the log is not acknowledged.
var uncommittedReasons = map[message.Code]string{
	message.NotEnoughReplicasAfterAppend: "the in-sync set shrank below min.insync.replicas after the append, or below min.insync.racks",
	message.NotLeaderOrFollower:          "another node leads now, and the append may not be committed",
	message.UnknownTopicOrPartition:      "the topic was deleted",
	message.KafkaStorageError:            "the append could not be synced to disk",
}

// answerDurable answers the appends that are durable enough now. A replica that no longer leads
// refuses its appends, but only when the journal no longer reads their bytes.
func (p *Partition) answerDurable(c stage.Context, out replica.Effects) {
	p.answerUpTo(c, &p.acks.local, out.Durable, message.OK)
	p.answerDeletions(c)
	switch {
	case !p.replica.Leads():
		p.answerUpTo(c, &p.acks.all, out.Durable, message.NotLeaderOrFollower)
		p.answerUpTo(c, &p.acks.leader, out.Durable, message.NotLeaderOrFollower)
	case !p.replica.HasMinISR():
		p.answerUpTo(c, &p.acks.all, out.HighWatermark, message.NotEnoughReplicasAfterAppend)
		p.answerUpTo(c, &p.acks.leader, out.Durable, message.OK)
	default:
		p.answerUpTo(c, &p.acks.all, out.HighWatermark, message.OK)
		p.answerUpTo(c, &p.acks.leader, out.HighWatermark, message.OK)
	}
}

// answerUpTo answers the appends that end at or below an offset.
func (p *Partition) answerUpTo(c stage.Context, q *ackQueue, end int64, code message.Code) {
	for a, ok := q.pop(end); ok; a, ok = q.pop(end) {
		switch leadership := p.replica.Leadership(); {
		case a.txnMarker && code != message.OK:
			c.Answer(a.from, txnMarkerFailed(code, uncommittedReasons[code]))
		case a.txnMarker:
			c.Answer(a.from, &message.TxnMarkerWritten{Offset: a.base})
		case code != message.OK:
			c.Answer(a.from, p.appendError(code, uncommittedReasons[code]))
		default:
			c.Answer(a.from, &message.Appended{BaseOffset: a.base, LogAppendTime: a.logAppendTime, LogStart: leadership.Tier.LogStart(p.log.Start()),
				Leader: leadership.Leader, LeaderEpoch: leadership.LeaderEpoch})
		}
	}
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

// timerDelayMax is longer than any timer that is set: a longer delay means never.
const timerDelayMax = 365 * 24 * time.Hour

// backlogMax is the number of unanswered Commits from which a follower on probation stops copying.
const backlogMax = 256

// isBacklogged reports whether a follower fetches only after the next Synced. No producer waits for
// a node on probation, so nothing else bounds the Commits that queue up for a disk that hangs.
func (k *commits) isBacklogged(r *replica.Replica) bool {
	return k.sent >= k.answered+backlogMax && r.OnProbation()
}
