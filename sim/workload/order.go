package workload

import "github.com/troupe-broker/troupe/sim/check"

// lastAck is a partition's newest acknowledgement to a producer without an ID.
type lastAck struct {
	batch *check.Batch
	base  int64
	sent  transmission
}

// checkOrder requires that two batches which were in flight together on one connection are in the
// log in the order in which they were sent. Responses arrive in that order.
func (p *producer) checkOrder(l *partitionWriter, s *sentBatch, base int64) {
	if p.spec.Idempotent || p.spec.Stutter { // a repeated batch has the offset of the first
		return
	}
	before := l.lastAck
	if before.batch != nil && s.lastSent.sentAfter(before.sent) && base < before.base {
		p.history.Fail(check.BatchesKeepOrder, "%s: %v is at %d, and was sent after %v at %d.",
			s.Partition, s.Batch, base, before.batch, before.base)
	}
	l.lastAck = lastAck{batch: s.Batch, base: base, sent: s.lastSent}
	l.lastAck.sent.answered = p.world.Now()
}
