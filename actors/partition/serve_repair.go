package partition

import (
	"errors"
	"fmt"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/bufpool"
	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/record"
)

// serveRepair reads the records that another replica has lost.
func (p *Partition) serveRepair(c stage.Context, from stage.Caller, m *message.RepairFetch) {
	if from.Address.Kind == message.KindPartition && p.replica.Leads() {
		p.damagedFollowers.note(c, from.Address.Node)
		p.damageFound(c)
	}
	if m.Next == 0 {
		answer := &message.RepairFetched{Code: message.NotLeaderOrFollower}
		switch node := from.Address.Node; {
		case p.replica.CheckFollower(node, m.LeaderEpoch) != message.OK:
		case len(p.repairs.damaged) > 0:
			answer.Code = message.CorruptMessage
		case p.tierLog().hasGap(): // the follower may have the only copy of older records
			answer.Code = message.OffsetNotAvailable
		default:
			p.usedSinceSweep = true
			answer.Code = p.proof.release(c, p.localLog(), &p.replica, node)
			p.followers.releaseUnknownProgress(c, &p.replica)
			p.proposeISR(c)
		}
		c.Answer(from, answer)
		return
	}
	if code := p.localLog().repairCode(m); code != message.OK {
		c.Answer(from, &message.RepairFetched{Code: code})
		return
	}
	if from.Address.Kind == message.KindRemoteReader { // the damaged copy is in the object store
		p.usedSinceSweep = true
		p.tierLog().offerLost(c, m.From, p.producers.LastStableOffset(p.replica.SharedEnd()))
		return
	}
	p.localLog().readForRepair(c, p.published, m, repairRead{from: from})
}

// repairCode returns OK if the records that another replica asks for are the same here.
func (l localLog) repairCode(m *message.RepairFetch) message.Code {
	switch leadership := l.leadership; {
	case m.LeaderEpoch < leadership.LeaderEpoch:
		return message.FencedLeaderEpoch
	case m.LeaderEpoch > leadership.LeaderEpoch:
		return message.UnknownLeaderEpoch
	case m.From >= m.Next || m.Next > l.shared:
		return message.OffsetNotAvailable
	}
	return message.OK
}

// repairRead is the result of reading records for another replica off the actor.
type repairRead struct {
	from stage.Caller
	// refill is the answer to a RefillFetch, without its batches; nil for a RepairFetch.
	refill *message.RefillFetched
	raw    []byte
	err    error
}

// readForRepair reads the records that a request asks for, and completes the result with them.
func (l localLog) readForRepair(c stage.Context, b logview.Bounds, m *message.RepairFetch, result repairRead) {
	v, gaps, maxBytes := l.View(b), l.Gaps(), int(min(max(m.MaxBytes, 0), fetchBytesLimit))
	c.Offload(readCost, func() any {
		result.raw, result.err = readBatches(v, m.From, m.Next, maxBytes, gaps)
		return &result
	})
}

// answer sends the records. It returns the damage that the read has found here; nil if there is
// none.
func (m *repairRead) answer(c stage.Context, refills freshCopies) *logview.Damaged {
	code := message.OK
	damage, damaged := errors.AsType[*logview.Damaged](m.err)
	switch {
	case damaged:
		code = message.CorruptMessage
	case errors.Is(m.err, logview.ErrOffsetOutOfRange):
		code = message.OffsetOutOfRange
	case m.err != nil, len(m.raw) == 0 && m.refill == nil:
		code = message.KafkaStorageError
	}
	if m.refill == nil {
		c.Answer(m.from, &message.RepairFetched{Code: code, Batches: m.raw})
	} else {
		m.refill.Code = code
		m.refill.Batches = m.raw
		refills.sending(m.from.Address.Node, m.raw)
		c.Answer(m.from, m.refill)
	}
	return damage
}

// readBatches reads whole batches into one buffer of bufpool and checks them. It returns those
// before the first damaged one.
func readBatches(v logview.View, at, limit int64, maxBytes int, gaps bool) ([]byte, error) {
	s, err := v.Read(at, limit, maxBytes, true)
	if err != nil || s.Bytes == 0 {
		return nil, err
	}
	raw := bufpool.Get(s.Bytes)[:s.Bytes]
	if _, err := s.File.ReadAt(raw, s.Position); err != nil {
		bufpool.Put(raw)
		return nil, err
	}
	whole, next := 0, s.First
	for whole < len(raw) {
		b, err := record.Check(raw[whole:])
		if err != nil || b.BaseOffset() < next || b.BaseOffset() > next && !gaps {
			break
		}
		whole, next = whole+len(b), b.NextOffset()
	}
	if whole > 0 {
		return raw[:whole], nil
	}
	bufpool.Put(raw)
	damaged, _, err := v.(logview.InspectableView).Verify(next, s.Next)
	if err == nil && len(damaged) > 0 {
		return nil, &damaged[0]
	}
	return nil, fmt.Errorf("no valid batch at offset %d: %w", next, err)
}
