package partition

import (
	"fmt"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/record"
)

// Restored batches keep their leader epochs, which clients have stored with their offsets. So
// several leaders append batches of one epoch. Replicas cannot diverge all the same, because each
// leader appends the same batches in the same order, and nothing else before the last of them.

const restoringReason = "the topic is being restored from a backup"

// copyLeader is a partition as the leader of a log that a restore or a mirror writes.
type copyLeader struct{ *Partition }

// restoreBatches appends batches of a backup, and answers when the whole log is committed.
func (p copyLeader) restoreBatches(c stage.Context, from stage.Caller, m *message.RestoreBatches) {
	if code := p.replica.CheckAppend(-1); code != message.OK {
		c.Answer(from, p.appendError(code, refusalReasons[code]))
		return
	}
	if !p.replica.Leadership().Restoring {
		c.Answer(from, p.appendError(message.PolicyViolation, "the topic is not being restored"))
		return
	}
	if m.From == p.log.End() {
		if refusal := p.appendRestored(c, m); refusal != nil {
			c.Answer(from, refusal)
			return
		}
	}
	p.addPendingAck(-1, pendingAck{end: p.log.End(), base: p.log.End(), logAppendTime: -1, from: from})
	p.applyEffects(c, p.replica.Advance())
}

// appendRestored appends a request's batches up to the first one that it refuses.
func (p copyLeader) appendRestored(c stage.Context, m *message.RestoreBatches) *message.Appended {
	var err error
	for raw := m.Batches; len(raw) > 0 && err == nil; {
		b := record.Batch(raw[:record.Batch(raw).Size()])
		if b.BaseOffset() < p.log.End() || b.LeaderEpoch() < max(p.log.LastEpoch(), 0) || b.LeaderEpoch() >= p.replica.Leadership().LeaderEpoch {
			return p.appendError(message.InvalidRecord, fmt.Sprintf("a batch at offset %d of leader epoch %d cannot follow offset %d of epoch %d",
				b.BaseOffset(), b.LeaderEpoch(), p.log.End()-1, p.log.LastEpoch()))
		}
		err = p.writeRestored(c, b)
		raw = raw[len(b):]
	}
	if err == nil && m.Last {
		err = p.abortTxns(c, p.producers.Describe())
	}
	if err == nil {
		return nil
	}
	return p.copyFailed(c, err)
}

// copyFailed returns the refusal after a shortage. After any other error this instance fails.
func (p copyLeader) copyFailed(c stage.Context, err error) *message.Appended {
	if !p.log.CanRetry(err) {
		p.fail(c, fmt.Errorf("append a copied batch: %w", err))
	}
	p.resignForShortage(c, err)
	return p.appendError(message.KafkaStorageError, err.Error())
}

// writeRestored appends one batch. If compaction has removed the first offsets, an empty batch
// holds the log start.
func (p copyLeader) writeRestored(c stage.Context, b record.Batch) error {
	if b.BaseOffset() > p.log.End() || b.Count() == 0 {
		if err := p.log.AllowGaps(); err != nil {
			return err
		}
	}
	if b.BaseOffset() > p.log.End() && p.log.Start() == p.log.End() {
		if err := p.writeAndReplicate(c, record.Placeholder(p.log.End(), b)); err != nil {
			return err
		}
	}
	return p.writeAndReplicate(c, b)
}

// abortTxns aborts the open transactions of some producers. No coordinator knows of them.
func (p copyLeader) abortTxns(c stage.Context, producers []message.ProducerState) error {
	for _, producer := range producers {
		if producer.TxnStart < 0 {
			continue
		}
		marker, err := p.buildTxnMarker(&message.WriteTxnMarker{ProducerID: producer.ID, ProducerEpoch: producer.Epoch}, c.Now().UnixMilli())
		if err != nil {
			return err
		}
		if err := p.writeAndReplicate(c, marker); err != nil {
			return err
		}
	}
	return nil
}

func (p copyLeader) writeAndReplicate(c stage.Context, b record.Batch) error {
	if err := p.writeBatch(c, b, false, c.Now()); err != nil {
		return err
	}
	p.replicateAppended(c, b, message.Trace{})
	return nil
}
