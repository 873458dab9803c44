package partition

import (
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/partition/replica"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/logview"
)

// logProof is a leader's check of all its committed records, before a follower gives up its own.
// The follower may have the only intact copy of a range whose damage no reader has met here.
type logProof struct {
	// The offsets from next up to end are still to be read.
	next, end int64
	// reading is the result that is awaited; nil if no part is being read.
	reading *logProved
	// readAt is when the last part was read.
	readAt time.Time
}

// proofLifetime is the time after which the log is read again.
const proofLifetime = time.Minute

// logProved is the result of reading a part of the log off the actor.
type logProved scrubbed

// advance reads the next part, and reports whether none is left.
func (k *logProof) advance(c stage.Context, l localLog) (isComplete bool) {
	from, end := max(k.next, l.Start()), min(k.end, l.End())
	if from < end && k.reading == nil {
		v, result := l.View(logview.Bounds{}), &logProved{}
		k.reading = result
		c.Offload(scrubCost, func() any {
			result.damaged, result.next, result.err = scrubRange(v, from, end, scrubBytes)
			return result
		})
	}
	return from >= end
}

// proved goes on with the proof, or returns the damage that it has found. After an error the
// follower's next request goes on.
func (k *logProof) proved(c stage.Context, l localLog, m *logProved) []logview.Damaged {
	if m != k.reading {
		return nil
	}
	k.reading = nil
	switch {
	case !l.open || m.err != nil:
	case slices.ContainsFunc(m.damaged, func(d logview.Damaged) bool { return d.First < d.Next }):
		return m.damaged
	case m.next > k.next:
		k.next = m.next
		k.readAt = c.Now()
		k.advance(c, l)
	}
	return nil
}

// release decides whether a follower of an undamaged leader may empty its log. ReplicaNotAvailable
// means that it has to wait outside of the ISR, where no balance of leaders elects it.
func (k *logProof) release(c stage.Context, l localLog, r *replica.Replica, node message.NodeID) message.Code {
	spansRacks := func(nodes []message.NodeID) bool {
		img := nodeImage(c)
		return img != nil && img.SpansRacks(nodes, int(l.leadership.Config.MinInsyncRacks))
	}
	switch {
	case l.shared < 0 || r.Unproven() || r.Resigned():
		return message.OffsetNotAvailable
	case !r.CanSpare(node, spansRacks):
		return message.NotEnoughReplicas
	case c.Now().Sub(k.readAt).Abs() > proofLifetime:
		*k = logProof{end: l.shared, readAt: c.Now()}
	}
	isProven := k.advance(c, l)
	if !r.Release(node) || !isProven {
		return message.ReplicaNotAvailable
	}
	return message.OK
}
