package partition

import (
	"fmt"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/actors/partition/producers"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/persistence/record"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

// append appends a batch, or holds it until the coordinator has verified its transaction.
func (p *Partition) append(c stage.Context, from stage.Caller, m *message.Append) {
	if p.doubtfulTxns.of(record.Batch(m.Batch).ProducerID()) != nil {
		p.refuseAppend(c, from, m.Batch, p.appendError(message.NotEnoughReplicas, doubtfulTxnReason))
		return
	}
	if !p.holdForVerification(c, from, m, m.Batch) {
		p.appendVerified(c, from, m)
	}
}

// refuseAppend refuses an append. The producer's batches after it will be refused, too.
func (p *Partition) refuseAppend(c stage.Context, from stage.Caller, b record.Batch, refusal *message.Appended) {
	p.carried.refused.Note(b, refusal.Code, refusal.Message, c.Now())
	c.Answer(from, refusal)
}

// appendVerified appends one batch to the log and holds the answer until the batch is durable under
// the topic's rule.
func (p *Partition) appendVerified(c stage.Context, from stage.Caller, m *message.Append) {
	b, now := record.Batch(m.Batch), c.Now()
	if refusal := p.validateAppend(m, b, now); refusal != nil {
		refusal.Unwritten = m.If != nil
		p.refuseAppend(c, from, b, refusal)
		return
	}
	v := p.checkSequence(b, m.TxnV2, now)
	if l := p.replica.Leadership(); l.Config.FullBudget != "" && p.localLog().exceedsBudget(m, v) {
		why := protocol.FullBudgetReason(l.Config.FullBudget)
		p.refuseAppend(c, from, b, p.appendError(message.PolicyViolation, why))
		return
	}
	if v.Code != message.OK || v.Duplicate {
		p.answerVerdict(c, from, m, v)
		return
	}
	if m.Follows && !p.producers.Knows(b.ProducerID()) {
		p.refuseAppend(c, from, b, p.appendError(message.NotLeaderOrFollower, "an earlier batch is missing"))
		return
	}
	if !fitsStream(c, p.replica.Leadership(), m) {
		p.refuseAppend(c, from, b, p.appendError(message.PolicyViolation, streamIsFull))
		return
	}
	if id := b.ProducerID(); id >= 0 && !p.producers.Knows(id) &&
		!p.producers.limit(p.localLog(), &p.replica).admits(c, m.Client, b) {
		p.refuseAppend(c, from, b, p.appendError(message.NotEnoughReplicas, tooManyProducers))
		return
	}
	stamp := p.assignOffset(b, now)
	if err := p.writeBatch(c, b, isDeadLetter(p.replica.Leadership(), m), now); err != nil {
		p.appendFailed(c, from, b, err)
		return
	}
	if m.Acks == 0 { // the producer will not repeat the batch if this process is killed
		_ = p.log.WriteTail()
	}
	if spans := p.carried.Spans; spans.Records(m.Trace) {
		spans(m.Trace, "append", now, c.Now())
	}
	p.addPendingAck(m.Acks, pendingAck{end: b.NextOffset(), base: b.BaseOffset(), logAppendTime: stamp, from: from})
	p.replicateAppended(c, b, m.Trace)
}

// writeBatch writes a batch to the log and updates its producer's state. A marker that aborts a
// transaction also gets an entry in the index of aborted transactions.
func (p *Partition) writeBatch(c stage.Context, b record.Batch, hasLetters bool, now time.Time) error {
	a, aborts := p.producers.AbortedTxn(b)
	class, disk := appendClass(&p.replica, b, p.carried.ReserveTopics), vfs.SpaceState{}
	if hasLetters {
		disk = vfs.SpaceOf(c.FS()).State()
		class = p.letterRoom.class(class, disk, len(b))
	}
	p.log.SetClass(class)
	err := error(nil)
	if aborts {
		err = p.log.AppendAbort(b, a, now)
	} else {
		err = p.log.Append(b, now)
	}
	if err != nil {
		return err
	}
	if hasLetters {
		p.letterRoom.written(disk, len(b))
	}
	p.carried.refused.Appended(b)
	p.producers.Append(b, now)
	return nil
}

// replicateAppended has the leader's append made durable, and sends it to the followers.
func (p *Partition) replicateAppended(c stage.Context, b record.Batch, trace message.Trace) {
	l := p.localLog()
	p.commitAppended(c, l, b, trace)
	p.compaction.checkSoon(c, l)
	if p.replica.HasFollowers() {
		p.followers.checkISRSoon(c, &p.replica, p.carried.LagMax)
		p.serveParkedFetches(c, b)
	}
}

// checkSequence compares a batch with its producer's earlier batches: those in the log and, if the
// batch is not the next one, those that were refused.
func (p *Partition) checkSequence(b record.Batch, verified bool, now time.Time) producers.Verdict {
	v := p.producers.Check(b, verified)
	follows := v.Code == message.OK && p.producers.Knows(b.ProducerID())
	if v.Duplicate || follows {
		return v
	}
	if behind := p.carried.refused.CheckFollowing(b, now); behind.Code != message.OK {
		return behind
	}
	return v
}

// assignOffset sets the base offset and the leader epoch, and LogAppendTime if the topic asks for
// it. It returns that time, or -1.
func (p *Partition) assignOffset(b record.Batch, now time.Time) int64 {
	leadership := p.replica.Leadership()
	b.SetBaseOffset(p.log.End())
	b.SetLeaderEpoch(leadership.LeaderEpoch)
	if !leadership.Config.LogAppendTime {
		return -1
	}
	b.SetLogAppendTime(now.UnixMilli())
	return now.UnixMilli()
}

// addPendingAck holds an answer until all in-sync replicas, or this node's disk, have the append.
// The answer to acks=0 waits as well: no client reads it, but it releases the batch's memory.
func (p *Partition) addPendingAck(acks int16, a pendingAck) {
	switch {
	case acks < 0:
		p.acks.all.push(a)
	case p.replica.CommitsLeaderAck(acks):
		p.acks.leader.push(a)
	default:
		p.acks.local.push(a)
	}
}

// commitAppended asks the disk for what the topic's rule demands: one commit for each append, or
// only those of flush.messages, flush.ms and a full segment. A snapshot of producers may follow.
func (p *Partition) commitAppended(c stage.Context, l localLog, batch []byte, trace message.Trace) {
	switch out := p.replica.Appended(l.End(), c.Now()); {
	case !l.leadership.Config.Fsync:
		p.advanceHighWatermarkSoon(c)
		p.commits.scheduleFlush(c, l, int64(len(batch)))
	case out.MayJournal:
		p.commits.commit(c, l, batch, trace)
	default:
		p.commits.commit(c, l, nil, trace)
	}
	p.producers.saveAfter(c, l, &p.commits, len(batch))
}

// answerVerdict answers a batch that is not appended because it is refused or a duplicate. A
// duplicate is acknowledged when the first copy is, and not before (S21).
func (p *Partition) answerVerdict(c stage.Context, from stage.Caller, m *message.Append, v producers.Verdict) {
	if v.Code != message.OK {
		c.Answer(from, p.appendError(v.Code, v.Message))
		return
	}
	stamp := int64(-1)
	if p.replica.Leadership().Config.LogAppendTime {
		stamp = v.Timestamp
	}
	p.addPendingAck(m.Acks, pendingAck{end: v.End, base: v.Base, logAppendTime: stamp, from: from})
	p.applyEffects(c, p.replica.Advance())
}

// appendFailed refuses the append. After a shortage another replica may lead; after any other error
// this instance fails.
func (p *Partition) appendFailed(c stage.Context, from stage.Caller, b record.Batch, err error) {
	p.carried.refused.Note(b, message.KafkaStorageError, err.Error(), c.Now())
	refusal := p.appendError(message.KafkaStorageError, err.Error())
	if p.log.CanRetry(err) {
		p.resignForShortage(c, err)
		p.refuseUnwritten(c, from, refusal)
		return
	}
	c.Answer(from, refusal)
	p.fail(c, fmt.Errorf("append: %w", err))
}

// validateAppend returns the refusal of an append that may not be tried, or nil.
func (p *Partition) validateAppend(m *message.Append, b record.Batch, now time.Time) *message.Appended {
	leadership := p.replica.Leadership()
	if code := p.replica.CheckAppend(m.Acks); code != message.OK {
		return p.appendError(code, refusalReasons[code])
	}
	if leadership.Deleted {
		return p.appendError(message.UnknownTopicOrPartition, "the topic was deleted")
	}
	if leadership.Restoring {
		return p.appendError(message.PolicyViolation, restoringReason)
	}
	if leadership.Mirrored {
		return p.appendError(message.PolicyViolation, mirroredReason)
	}
	if m.FromClient {
		if code, why := validateClientBatch(leadership, b); code != message.OK {
			return p.appendError(code, why)
		}
	}
	switch t := &leadership.Config; {
	case m.If != nil && m.If.LeaderEpoch != leadership.LeaderEpoch:
		return p.appendError(message.FencedLeaderEpoch, "the leader epoch is not the expected one")
	case m.If != nil && m.If.LogEnd != p.log.End():
		return p.appendError(message.OffsetOutOfRange, "the log does not end at the expected offset")
	case len(b) > int(t.MaxMessageBytes) && !isDeadLetter(leadership, m):
		return p.appendError(message.MessageTooLarge, fmt.Sprintf(
			"the batch has %d bytes, more than the %d of max.message.bytes", len(b), t.MaxMessageBytes))
	case int64(len(b)) > t.SegmentBytes:
		return p.appendError(message.RecordListTooLarge, fmt.Sprintf(
			"the batch has %d bytes, more than the %d of segment.bytes", len(b), t.SegmentBytes))
	}
	return nil
}

// isDeadLetter reports whether a share group writes a client's records to a dead-letter topic.
// Their own topic has limited their size.
func isDeadLetter(leadership *message.Leadership, m *message.Append) bool {
	return leadership.Config.TakesDeadLetters && m.FromClient && m.Client == nil
}

// refusalReasons are why an append may not be tried.
var refusalReasons = map[message.Code]string{
	message.NotLeaderOrFollower: "this node does not lead the partition",
	message.NotEnoughReplicas:   "fewer replicas are in sync than min.insync.replicas requires, or in fewer racks than min.insync.racks",
}

// validateClientBatch refuses batches that only brokers may write.
func validateClientBatch(leadership *message.Leadership, b record.Batch) (message.Code, string) {
	switch a := b.Attributes(); {
	case leadership.Internal:
		return message.InvalidTopicException, "clients may not write to internal topics"
	case leadership.Config.PromotedTo != "":
		return message.PolicyViolation, setting.PromotedReason(leadership.Config.PromotedTo)
	case a.Has(record.Control):
		return message.InvalidRecord, "clients may not write control records"
	case a.Has(record.LogAppendTime):
		return message.InvalidTimestamp, "clients may not set the timestamp type LogAppendTime"
	}
	return message.OK, ""
}

// appendError is a refusal. It names the leader, so that the client can go there.
func (p *Partition) appendError(code message.Code, why string) *message.Appended {
	leadership := p.replica.Leadership()
	return &message.Appended{Code: code, Message: why, BaseOffset: -1, LogAppendTime: -1, LogStart: -1,
		Leader: leadership.Leader, LeaderEpoch: leadership.LeaderEpoch}
}
