package partition

import (
	"fmt"
	"math"
	"slices"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/record"
)

// Mirrored batches keep their offsets, and get the leader epochs of this cluster. So replicas
// compare their logs as always, whatever happens to the source.

const mirroredReason = "the topic is a read-only copy of a mirror: write to its source, or run `troupe mirror promote` first"

// abortMirrored is a leader's request to itself to abort the transactions of a mirror's source.
type abortMirrored struct{}

// appendMirrored appends batches of the source, and answers when the whole log is committed.
func (p copyLeader) appendMirrored(c stage.Context, from stage.Caller, m *message.MirrorBatches) {
	l, code := p.replica.Leadership(), p.replica.CheckAppend(-1)
	switch {
	case code != message.OK:
		c.Answer(from, p.appendError(code, refusalReasons[code]))
		return
	case !l.Mirrored || l.LeaderEpoch != m.LeaderEpoch:
		c.Answer(from, p.appendError(message.FencedLeaderEpoch, "the partition has another leader epoch, or is promoted"))
		return
	}
	for raw, continues := m.Batches, m.From == p.log.End(); continues && len(raw) > 0; {
		b := record.Batch(raw[:record.Batch(raw).Size()])
		if b.BaseOffset() < p.log.End() {
			c.Answer(from, p.appendError(message.InvalidRecord, fmt.Sprintf("a batch at offset %d cannot follow offset %d", b.BaseOffset(), p.log.End()-1)))
			return
		}
		b.SetLeaderEpoch(l.LeaderEpoch)
		p.continueOwnTxn(b)
		if err := p.writeRestored(c, b); err != nil {
			c.Answer(from, p.copyFailed(c, err))
			return
		}
		raw = raw[len(b):]
	}
	p.addPendingAck(-1, pendingAck{end: p.log.End(), base: p.log.End(), logAppendTime: -1, from: from})
	p.applyEffects(c, p.replica.Advance())
}

// continueOwnTxn gives a batch its producer's id back if that producer has a transaction open here.
// After a failback, the source has the end of a transaction that began in this log.
func (p copyLeader) continueOwnTxn(b record.Batch) {
	if own := b.ProducerID() &^ message.MirroredProducer; b.Attributes().Has(record.Transactional) && p.producers.InAnyTransaction(own) {
		b.SetProducer(own, b.ProducerEpoch(), b.BaseSequence())
	}
}

// mayHaveToAbort reports whether this is a promoted leader with an open transaction.
func (p copyLeader) mayHaveToAbort() bool {
	l := p.replica.Leadership()
	return l.Mirror != nil && !l.Mirrored && p.replica.Leads() && p.producers.HasOpenTxn()
}

// abortSoon has a promoted leader abort what the source has left open.
func (p copyLeader) abortSoon(c stage.Context) {
	if p.mayHaveToAbort() {
		p.handleRequest(c, request{message: &abortMirrored{}})
	}
}

// abortOpen aborts the transactions from before the promotion. No coordinator would end them.
func (p copyLeader) abortOpen(c stage.Context) {
	if !p.mayHaveToAbort() {
		return
	}
	_, promotedAt := p.log.View(logview.Bounds{}).EpochEnd(p.replica.Leadership().Mirror.PromotedEpoch - 1)
	open := slices.DeleteFunc(p.producers.Describe(), func(x message.ProducerState) bool {
		return x.TxnStart < 0 || x.TxnStart >= promotedAt && x.ID&message.MirroredProducer == 0
	})
	if err := p.abortTxns(c, open); err != nil {
		p.copyFailed(c, err)
		c.After(exhaustedRetryDelay, &abortMirrored{})
	}
}

// mustRewind reports whether the log reaches into what its mirror has voided.
//
// An empty log may know no leader epoch, and its start may be from after the rewind. Until it is
// first served, it counts as from before if it starts beyond the cut, or in the rewind's own epoch.
func (p *Partition) mustRewind() bool {
	l := p.replica.Leadership()
	if l.Mirror == nil || l.Mirror.Rewind.Cause == message.NoRewind || p.log == nil || p.log.End() <= l.Mirror.Rewind.To {
		return false
	}
	epoch := l.Mirror.Rewind.LeaderEpoch
	if last := lastKnownEpoch(p.log); last >= 0 {
		return last < epoch
	}
	isBeyondCut := l.Mirror.Limited && p.log.End() > l.Mirror.End
	isInEpoch := l.LeaderEpoch == epoch && (p.replica.Leads() || !l.Mirror.Limited)
	return l.Mirrored && p.carried.servedEpoch < epoch && (isBeyondCut || isInEpoch)
}

// readableEnds returns how far a mirror lets clients read the log, at all and with read_committed.
// Nothing above them may be compacted, deleted or uploaded, since a failover would truncate it.
func (p *Partition) readableEnds() (end, stable int64) {
	switch m := p.replica.Leadership().Mirror; {
	case p.mustRewind():
		return m.Rewind.To, min(m.Rewind.To, m.Stable)
	case m != nil && m.Limited:
		return m.End, m.Stable
	}
	return math.MaxInt64, math.MaxInt64
}
