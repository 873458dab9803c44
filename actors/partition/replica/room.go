package replica

import (
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
)

// roomPollInterval is the least time between two polls in one leader epoch.
const roomPollInterval = time.Second

// RoomPoll decides whether a leader with a full disk hands its partition over. It does so only if
// enough in-sync followers have room to commit records. Otherwise the next leader would refuse them
// too, and each change would interrupt consumers and deletions.
type RoomPoll struct {
	leaderEpoch int32
	began       time.Time
	// awaited are the followers that have not answered.
	awaited []message.NodeID
	// full are those that have no room.
	full []message.NodeID
	// missing is how many more must have room.
	missing int
}

// RoomVerdict is the result of a RoomPoll.
type RoomVerdict struct {
	HandsOver bool
	// Full are the followers that must not lead next.
	Full []message.NodeID
}

// Begin returns the followers to ask; none if they are too few, or were just asked.
func (p *RoomPoll) Begin(l *message.Leadership, now time.Time) []message.NodeID {
	if p.leaderEpoch == l.LeaderEpoch && now.Sub(p.began).Abs() < roomPollInterval {
		return nil
	}
	*p = RoomPoll{leaderEpoch: l.LeaderEpoch, began: now, missing: max(int(l.Config.MinInsyncReplicas), 1)}
	if len(l.ISR) > p.missing {
		p.awaited = except(l.ISR, l.Leader)
	}
	return p.awaited
}

// BeganAfter reports whether the last poll is more recent than a time. A nil poll is not.
func (p *RoomPoll) BeganAfter(t time.Time) bool { return p != nil && p.began.After(t) }

// Waits reports whether answers are missing. A nil poll waits for none.
func (p *RoomPoll) Waits() bool { return p != nil && len(p.awaited) > 0 }

// Answered takes a follower's answer. The last one decides.
func (p *RoomPoll) Answered(from message.NodeID, m *message.DiskRoom) (v RoomVerdict, decided bool) {
	if !p.Waits() || m.LeaderEpoch != p.leaderEpoch || !slices.Contains(p.awaited, from) {
		return v, false
	}
	p.awaited = except(p.awaited, from)
	if m.HasRoom {
		p.missing--
	} else {
		p.full = append(p.full, from)
	}
	return RoomVerdict{HandsOver: p.missing <= 0, Full: p.full}, !p.Waits()
}

// ResumeAt gives a restarted leader the high watermark that its node has saved, if too few replicas
// are in sync to establish one. The leader is then like a follower that was just elected.
//
// After an unclean election, the saved value may belong to records that were truncated.
func (r *Replica) ResumeAt(saved int64) Effects {
	isStuck := r.Leads() && r.highWatermark == unknown && !r.HasMinISR() && !r.Compares()
	isIntact := r.durable >= r.openedEnd && r.epochStart >= r.openedEnd && r.leadership.UncleanEpoch <= 0
	if !isStuck || !isIntact || saved <= 0 || saved > r.end {
		return r.advance()
	}
	r.highWatermark = saved
	out := r.advance()
	out.HighWatermarkMoved = true
	return out
}

// LeaderAwaits reports whether a new leader needs this follower to copy a batch of a leader epoch
// before it can give clients the latest offset. That is no more than was in flight at the election.
func (r *Replica) LeaderAwaits(batchEpoch int32) bool {
	hasAllCommitted := r.InSync() || (r.leaderHighWatermark != unknown && r.end >= r.leaderHighWatermark)
	return r.Follows() && batchEpoch < r.leadership.LeaderEpoch && hasAllCommitted
}

// PassOver keeps followers from succeeding this leader when it resigns.
func (r *Replica) PassOver(nodes []message.NodeID) {
	for i := range r.followers {
		r.followers[i].passedOver = slices.Contains(nodes, r.followers[i].node)
	}
}

// successors returns the in-sync set that a resigning leader proposes. It is never empty.
func (r *Replica) successors(others []message.NodeID) []message.NodeID {
	for _, f := range r.followers {
		if f.passedOver && len(others) > 1 {
			others = except(others, f.node)
		}
	}
	return others
}
