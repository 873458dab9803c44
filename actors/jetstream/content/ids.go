package content

import (
	"time"

	"github.com/nats-io/nats-server/v2/server"
)

// idRun is a range of messages whose ids leave the duplicate window together.
type idRun struct {
	// first is the sequence of its first message.
	first uint64
	// begin and end are the times of its first and its newest message, in milliseconds.
	begin, end int64
}

// exactRunsMax is how many runs of one millisecond a window has. Further ones span that part of the
// window, so an id may stay a thousandth of the window longer. None leaves earlier.
const exactRunsMax = 1024

// Remember adds a record's message id, if it has one, to the duplicate window.
func (c *Content) Remember(r *Record) {
	id := Value(r.Headers, server.JSMsgId)
	c.LastID = id
	if id != "" && c.Config.Duplicates > 0 {
		c.lastIDTime = max(c.lastIDTime, r.Time)
		c.AddID(id, r.Sequence)
		c.extendRuns(r.Sequence, r.Time)
	}
}

func (c *Content) extendRuns(sequence uint64, at int64) {
	if n := len(c.idRuns); n > 0 {
		last := &c.idRuns[n-1]
		isNear := at-last.begin < c.Config.Duplicates.Milliseconds()/exactRunsMax
		if at <= last.end || (isNear && n >= exactRunsMax) {
			last.end = max(last.end, at)
			return
		}
	}
	c.idRuns = append(c.idRuns, idRun{sequence, at, at})
}

// ForgetIDs forgets the message ids from before the duplicate window.
func (c *Content) ForgetIDs(now time.Time) {
	oldest, expired := now.Add(-c.Config.Duplicates).UnixMilli(), 0
	for expired < len(c.idRuns) && c.idRuns[expired].end < oldest {
		expired++
	}
	switch {
	case expired == 0:
	case expired == len(c.idRuns):
		c.idRuns = nil
		c.ExpireAllIDs()
	default:
		c.idRuns = c.idRuns[expired:]
		c.ExpireIDs(c.idRuns[0].first)
	}
}

// FirstID returns the sequence of the first message with an id in the duplicate window, or the next
// sequence.
func (c *Content) FirstID(now time.Time) uint64 {
	c.ForgetIDs(now)
	if len(c.idRuns) == 0 {
		return c.NextSequence()
	}
	return c.idRuns[0].first
}

// Duplicate returns the sequence of the message with this id, if the duplicate window has one.
func (c *Content) Duplicate(id string, now time.Time) (sequence uint64, ok bool) {
	c.ForgetIDs(now)
	return c.FindID(id)
}
