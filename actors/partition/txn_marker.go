package partition

import (
	"fmt"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/record"
)

// writeTxnMarker ends a producer's transaction in this partition. It appends a control batch, and
// answers when that is committed.
func (p *Partition) writeTxnMarker(c stage.Context, from stage.Caller, m *message.WriteTxnMarker) {
	if code := p.replica.CheckAppend(-1); code != message.OK {
		c.Answer(from, txnMarkerFailed(code, refusalReasons[code]))
		return
	}
	if l := p.replica.Leadership(); l.Restoring || l.Mirrored { // the offset is taken
		c.Answer(from, &message.TxnMarkerWritten{Offset: -1})
		return
	}
	if p.doubtfulTxns.refuses(m) {
		c.Answer(from, txnMarkerFailed(message.NotEnoughReplicas, doubtfulTxnReason))
		return
	}
	v := p.producers.CheckTxnMarker(m)
	switch {
	case v.Code != message.OK:
		c.Answer(from, txnMarkerFailed(v.Code, v.Message))
		return
	// The marker is somewhere below the log's end.
	case v.Duplicate:
		p.addPendingAck(-1, pendingAck{end: p.log.End(), base: -1, txnMarker: true, from: from})
		p.applyEffects(c, p.replica.Advance())
		return
	}
	now := c.Now()
	b, err := p.buildTxnMarker(m, now.UnixMilli())
	if err == nil {
		err = p.writeBatch(c, b, false, now)
	}
	if err != nil {
		c.Answer(from, txnMarkerFailed(message.KafkaStorageError, err.Error()))
		if p.log.CanRetry(err) {
			p.resignForShortage(c, err)
			return
		}
		p.fail(c, fmt.Errorf("append a marker: %w", err))
	}
	p.txnVerifications.markStale(m.ProducerID)
	p.addPendingAck(-1, pendingAck{end: b.NextOffset(), base: b.BaseOffset(), txnMarker: true, from: from})
	p.replicateAppended(c, b, message.Trace{})
}

// buildTxnMarker builds the control batch that ends a transaction.
func (p *Partition) buildTxnMarker(m *message.WriteTxnMarker, millis int64) (record.Batch, error) {
	b := record.NewBuilder(p.log.End())
	b.LeaderEpoch = p.replica.Leadership().LeaderEpoch
	b.ProducerID = m.ProducerID
	b.ProducerEpoch = m.ProducerEpoch
	end := record.Marker{Type: record.Abort, CoordinatorEpoch: m.CoordinatorEpoch}
	if m.Commit {
		end.Type = record.Commit
	}
	b.AddControl(millis, end)
	return b.Build(nil)
}

// txnMarkerFailed is the answer for a marker that is not in the log, or may not be committed.
func txnMarkerFailed(code message.Code, why string) *message.TxnMarkerWritten {
	return &message.TxnMarkerWritten{Code: code, Message: why, Offset: -1}
}
