package kafka

import (
	"time"

	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/transport/kafka/session"
)

// A connection keeps about a kilobyte for each partition that it fetches, with its watch.
// Five hundred consumers of a thousand partitions would fill a small node that way. So a connection
// without room in the node's share keeps nothing while it waits: it gets no session, and decodes
// its request again after a pause.

const (
	// fetchedPartitionBytes is about what a connection keeps for a partition.
	fetchedPartitionBytes = 1 << 10
	// freePartitions are not counted, so that small consumers never wait for large ones.
	freePartitions = 8
	// rereadInterval is the longest pause of a fetch that keeps nothing.
	rereadInterval = 500 * time.Millisecond
)

// keepPartitions counts the session's partitions against the node's share, and reports whether they
// fit.
func (rd *fetchState) keepPartitions(sessions *Sessions) bool {
	wanted := int64(max(rd.session.Len()-freePartitions, 0)) * fetchedPartitionBytes
	if !sessions.resize(rd.keptBytes, wanted) {
		return false
	}
	rd.keptBytes = wanted
	return true
}

// dropPartitions frees the session and its partitions. Watches on them are ignored when they end.
func (rd *fetchState) dropPartitions(sessions *Sessions) {
	if rd.session.ID != 0 {
		sessions.release(rd.session.ID)
	}
	rd.session.BeginFull()
	rd.session.EndFull()
	rd.session = session.New()
	rd.examined = nil
	rd.toName = nil
	rd.keepPartitions(sessions)
}

// mayDrop reports whether the fetch has no room, and nothing depends on its partitions. Reads from
// the object store do, and so do the ranges that a client of the old format has skipped.
func (f *fetch) mayDrop() bool {
	return f.isUnkept && f.opening == 0 && f.hold == nil && !f.wantsMessageSets() &&
		len(f.r.conn.fetchState.remote) == 0
}

// rereadFetch is the actor's message to itself after the pause of a fetch that keeps nothing.
type rereadFetch struct {
	r *Request
	// left is the rest of its max_wait.
	left    time.Duration
	endSpan func(at time.Time)
}

// pause drops all that the fetch has read, and has it begin again later.
func (f *fetch) pause(c stage.Context) {
	k, pause := f.r.conn, min(f.maxWait, rereadInterval)
	k.fetchState.parked = nil
	k.fetchState.dropPartitions(k.opts.Sessions)
	k.fetchState.rereadTimer = c.After(pause, &rereadFetch{f.r, f.maxWait - pause, f.endSpan})
}

func (k *connection) rereadFetch(c stage.Context, m *rereadFetch) {
	if k.closed {
		return
	}
	f, _ := k.readFetch(c, m.r) // only a request within a session can fail
	f.image = k.latestImage(c, f.image)
	f.maxWait = m.left
	f.endSpan = m.endSpan
	f.readQueued(c)
}
