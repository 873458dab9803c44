package jetstream

import (
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
)

// A leader whose connections have broken is replaced before its node's lease ends, and does not
// know that. So a response that rests on its memory alone waits until the metadata quorum has
// confirmed that no other node led when the request arrived.
//
// A confirmation also holds for the requests of the next readLease, and is renewed while they
// arrive. In return, a new leader answers and appends nothing until its predecessor's last
// confirmation has ended. That was requested before the election was committed.

const (
	// readLease is how long a confirmation holds, counted from its request.
	readLease = 20 * time.Millisecond
	// predecessorWait is readLease with a margin for clocks that run at different speeds.
	predecessorWait = readLease + readLease/4
	// barrierTimeout is when the controller is asked again.
	barrierTimeout = 2 * time.Second
	// heldBytesMax limits the reads that wait, each of which counts with heldReadBytes more.
	heldBytesMax  = 4 << 20
	heldReadBytes = 256
)

// readBarrier holds the reads of one leader epoch until its leadership is confirmed.
type readBarrier struct {
	// predecessor is set while an earlier leader may still serve reads.
	predecessor *predecessorEnded
	// confirmedAt is when the last confirmation was requested; zero: there is none.
	confirmedAt time.Time
	// isAsking is set while a request to the controller is open.
	isAsking bool
	// covered is how many of the held reads have arrived before that request.
	covered int
	// held are the reads that wait, from the oldest on, and heldBytes is about their memory.
	held      []heldRead
	heldBytes int
}

// heldRead is a read that waits. end serves it, or gives it up if the leadership is in doubt.
type heldRead struct {
	bytes int
	end   func(c stage.Context, isLeader bool)
}

// predecessorEnded is a message to self: the earlier leaders serve no more reads. Its size is not
// zero, so that each has its own address.
type predecessorEnded struct{ _ byte }

// confirmedWithin reports whether the last confirmation was requested less than a duration ago.
func (b *readBarrier) confirmedWithin(d time.Duration, now time.Time) bool {
	return !now.Before(b.confirmedAt) && now.Before(b.confirmedAt.Add(d))
}

// hold adds a read. It returns false if too many wait.
func (b *readBarrier) hold(bytes int, end func(c stage.Context, isLeader bool)) bool {
	if b.heldBytes >= heldBytesMax {
		return false
	}
	b.held = append(b.held, heldRead{heldReadBytes + bytes, end})
	b.heldBytes += heldReadBytes + bytes
	return true
}

// release ends the first n reads.
func (b *readBarrier) release(c stage.Context, n int, isLeader bool) {
	ended := b.held[:n]
	b.held = slices.Clone(b.held[n:])
	b.covered = max(b.covered-n, 0)
	for _, r := range ended {
		b.heldBytes -= r.bytes
	}
	for _, r := range ended {
		r.end(c, isLeader)
	}
}

// awaitPredecessor begins the wait of a new leader.
func (b *readBarrier) awaitPredecessor(c stage.Context) {
	b.predecessor = &predecessorEnded{}
	c.After(predecessorWait, b.predecessor)
}

// predecessorEnded continues what has waited for the earlier leaders.
func (s *Stream) predecessorEnded(c stage.Context, m *predecessorEnded) {
	if m != s.barrier.predecessor { // it was set before a reset
		return
	}
	s.barrier.predecessor = nil
	s.continueReads(c)
	s.flush(c)
	s.advance(c)
}

// needsBarrier reports whether the quorum has to confirm reads. With a single replica no other node
// can lead. A node without its lease cannot reach the quorum, and maybeDeposed alone decides.
func (r *replica) needsBarrier(c stage.Context) bool {
	if len(r.leadership.Replicas) < 2 {
		return false
	}
	img := imageOf(c)
	return img != nil && !img.Outdated(c.Now())
}

// mayRead reports whether a read need not wait. It must still check maybeDeposed.
func (s *Stream) mayRead(c stage.Context) bool {
	b := &s.barrier
	if b.predecessor != nil || len(b.held) > 0 {
		return false
	}
	if !s.replica.needsBarrier(c) || b.confirmedWithin(readLease/2, c.Now()) {
		return true
	}
	s.confirmLeadership(c)
	return b.confirmedWithin(readLease, c.Now())
}

// holdRead has end called when the leadership is confirmed, or in doubt. It returns false if too
// many reads wait.
func (s *Stream) holdRead(c stage.Context, bytes int, end func(c stage.Context, isLeader bool)) bool {
	if !s.barrier.hold(bytes, end) {
		return false
	}
	s.continueReads(c)
	return true
}

// continueReads serves the held reads that need no further confirmation, or requests one.
func (s *Stream) continueReads(c stage.Context) {
	switch b := &s.barrier; {
	case b.predecessor != nil || len(b.held) == 0:
	case !s.replica.needsBarrier(c) || b.confirmedWithin(readLease, c.Now()):
		b.release(c, len(b.held), !s.replica.maybeDeposed(c))
	default:
		s.confirmLeadership(c)
	}
}

// confirmLeadership asks the controller for current metadata, unless a request is open. The answer
// covers the reads that wait now, however long it takes.
func (s *Stream) confirmLeadership(c stage.Context) {
	b := &s.barrier
	if b.isAsking {
		return
	}
	b.isAsking = true
	b.covered = len(b.held)
	askedAt := c.Now()
	request := c.Ask(message.ControllerAt(c.Self().Node), &message.ReadBarrier{}, barrierTimeout)
	s.asked.onAnswer(request, func(c stage.Context, answer any) {
		b.isAsking = false
		_, isReached := answer.(*message.ReadBarrierReached)
		_, isLate := answer.(*stage.TimedOut)
		switch {
		case isReached && s.replica.leadsInMetadata(c):
			b.confirmedAt = askedAt
			b.release(c, b.covered, !s.replica.maybeDeposed(c))
		case !isLate:
			b.confirmedAt = time.Time{}
			b.release(c, len(b.held), false)
		}
		s.continueReads(c)
	})
}

// leadsInMetadata reports whether the node's metadata has this leadership.
func (r *replica) leadsInMetadata(c stage.Context) bool {
	img := imageOf(c)
	if img == nil {
		return false
	}
	_, p := img.Partition(r.id)
	return p != nil && p.IsLeader(c.Self().Node) && p.LeaderEpoch == r.leadership.LeaderEpoch
}
