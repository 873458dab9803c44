package partition

import (
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/logview"
)

// logProof is a leader's check of all its committed records, before a follower gives up its own. The
// follower may have the only intact copy of a range whose damage no reader has met here.
type logProof struct {
	// The offsets from next up to end are still to be read.
	next, end int64
	running   bool
	// readAt is when the last part was read.
	readAt time.Time
}

// proofLifetime is the time after which the log is read again.
const proofLifetime = time.Minute

// logProved is the result of reading a part of the log off the actor.
type logProved struct {
	scrubbed
	of *logProof
}

// advance reads the next part, and reports whether none is left.
func (k *logProof) advance(c stage.Context, l localLog) (isComplete bool) {
	from, end := max(k.next, l.Start()), min(k.end, l.End())
	if from < end && !k.running {
		k.running = true
		v, result := l.View(logview.Bounds{}), &logProved{of: k}
		c.Offload(scrubCost, func() any {
			result.damaged, result.next, result.err = scrubRange(v, from, end)
			return result
		})
	}
	return from >= end
}

// proved goes on with the proof. After an error the follower's next request does.
func (p recopier) proved(c stage.Context, m *logProved) {
	m.of.running = false
	switch {
	case m.of != p.proof || p.phase != open || m.err != nil:
	case len(m.damaged) > 0 && m.damaged[len(m.damaged)-1].Next > m.damaged[0].First:
		p.damageFound(c, m.damaged...)
	case m.next > p.proof.next:
		p.proof.next = m.next
		p.proof.readAt = c.Now()
		p.proof.advance(c, p.localLog())
	}
}

// release decides whether a follower may empty its log: see replica.Replica.Release.
func (p recopier) release(c stage.Context, node message.NodeID, leaderEpoch int32) message.Code {
	l := p.localLog()
	switch code := p.replica.CheckFollower(node, leaderEpoch); {
	case code != message.OK:
		return message.NotLeaderOrFollower
	case len(p.repairs.damaged) > 0:
		return message.CorruptMessage
	case p.tierLog().hasGap(): // the follower may have the only copy of older records
		return message.OffsetNotAvailable
	case l.shared < 0 || p.replica.Unproven() || p.replica.Resigned():
		return message.OffsetNotAvailable
	}
	spansRacks := func(nodes []message.NodeID) bool {
		img := nodeImage(c)
		return img != nil && img.SpansRacks(nodes, int(l.leadership.Config.MinInsyncRacks))
	}
	if !p.replica.CanSpare(node, spansRacks) {
		return message.NotEnoughReplicas
	}
	p.usedSinceSweep = true
	if p.proof == nil || c.Now().Sub(p.proof.readAt).Abs() > proofLifetime {
		p.proof = &logProof{end: l.shared, readAt: c.Now()}
	}
	if !p.proof.advance(c, l) {
		return message.OffsetNotAvailable
	}
	isReleased := p.replica.Release(node)
	p.followers.releaseUnknownProgress(c, &p.replica)
	p.proposeISR(c)
	if !isReleased {
		return message.ReplicaNotAvailable
	}
	return message.OK
}
