package partition

import (
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/partition/replica"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/bufpool"
)

// A leader that sends ahead keeps a follower's fetch parked. It sends the messages that would have
// answered the next fetches, without waiting for those:
//
//	follower ─ ReplicaFetch ─▶ parked ───────────────────────────────▶ answered without records
//	         ◀─ records ─ ◀─ records ─ ◀─ high watermark ─ ◀─ records ─
//	                 ─ report ─▶ ─ report ─▶                     ─ report ─▶
//
// The parked fetch is the session. A lost link, a failed actor and a new leader epoch end it like
// any request, and the leader answers it when anything else needs a decision. The follower then
// fetches from its log's end, and both logs are compared again.

// maySendAhead reports whether the fetch may stay parked while the follower gets messages.
func (q *followerFetch) maySendAhead(r *replica.Replica) bool {
	return q.aheadBytes > 0 && r.MaySendAhead(q.node(), q.message)
}

// aheadDue reports whether a follower is sent its next records now. If they only wait for a pause,
// it schedules the end of that.
func (f *followers) aheadDue(c stage.Context, q *followerFetch, logEnd int64, m *memory) bool {
	pace := q.window.Pace(logEnd, m.nodeFull(q), c.Now())
	if pace == replica.Pause {
		f.resuming.Set(c, q.window.PauseLeft(c.Now()), &resumeSending{})
	}
	return pace == replica.Send
}

// sendRecords sends ahead the batches in a pooled buffer. They are the first of those up to logEnd.
func (q *followerFetch) sendRecords(c stage.Context, r *replica.Replica, raw []byte, logEnd int64, gaps bool) {
	end := nextOffset(raw) // the buffer is gone once it is sent
	q.reading = false
	q.sendAhead(c, fetchedWith(r, raw, gaps))
	q.window.Sent(end, logEnd, bufpool.Size(len(raw)), c.Now())
}

// sendAhead sends a message that leaves the fetch parked.
func (q *followerFetch) sendAhead(c stage.Context, m *message.ReplicaFetched) {
	m.Ahead = &message.Ahead{Fetch: int64(q.from.Request), From: q.window.Next()}
	q.window.SentOffsets(m)
	c.Send(q.from.Address, m)
}

// stopSendingAhead answers a follower's fetch if records were sent ahead for it, so that the
// follower fetches again.
func (f *followers) stopSendingAhead(c stage.Context, r *replica.Replica, node message.NodeID) {
	if i := f.of(node); i >= 0 && f.fetches[i].ahead {
		c.Answer(f.take(i).from, fetchedWith(r, nil, false))
	}
}
