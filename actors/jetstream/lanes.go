package jetstream

import (
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/jetstream/consumer"
	"github.com/troupe-broker/troupe/actors/stage"
)

// The reader sends its outputs in order, so one that waited for the object store would hold up all
// clients. Such an output moves to a lane instead, and the later ones of its owner follow it there.
//
// A consumer delivers only what is on the disk or in memory, and a lane prefetches the rest. So no
// time for an acknowledgement runs while the store is slow, and no attempt is counted. Deliveries
// enter a lane only if their records have left the disk or the memory after their turn.

// lane has the outputs of one owner, of which the first waits for the object store.
type lane struct {
	owner   any
	outputs []output
	// deadline is when the outputs are given up, if the owner is impatient.
	deadline time.Time
}

// impatient is an owner whose outputs are dropped if the object store takes too long.
type impatient interface {
	// giveUp ends the work. next is the first message that was not sent.
	giveUp(c stage.Context, s *Stream, next uint64)
}

// lanes is what a stream has while its clients read from the object store.
type lanes struct {
	// all are in the order of their creation.
	all     []*lane
	byOwner map[any]*lane
	// chunks are the latest reads, the oldest first. usedAt is when one was last added.
	chunks []*remoteChunk
	usedAt time.Time
	// reads has the first sequence of each read. The value is zero while it is under way. After a
	// failure it is when the next attempt may begin.
	reads map[uint64]time.Time

	timer   stage.Timer
	timerAt time.Time
}

// checkLanes is a message to self: continue the lanes.
type checkLanes struct{}

const (
	// laneWait is how long impatient owners wait. Their clients give up after 5 s.
	laneWait = 3 * time.Second
	// lanePause is the pause after a failed read, and that between two checks.
	lanePause = 250 * time.Millisecond
	// lanesMax is the number of lanes beyond which requests do not wait.
	lanesMax = 4096
	// laneOutputsMax is the length beyond which a consumer's lane takes no more statuses.
	laneOutputsMax = 1 << 15
	// requestOutputsMax is the number of outputs in all lanes of requests beyond which they do not
	// wait.
	requestOutputsMax = 1 << 18
	remoteReadsMax    = 8
	// The chunks have these limits, and are freed after chunksIdle without a read.
	chunksMax      = 64
	chunksBytesMax = 32 << 20
	chunksIdle     = 10 * time.Second
)

// of returns an owner's lane; nil if it has none. l may be nil.
func (l *lanes) of(owner any) *lane {
	if l == nil {
		return nil
	}
	return l.byOwner[owner]
}

// chunkOf returns the chunk that covers a message; nil if there is none. l may be nil.
func (l *lanes) chunkOf(sequence uint64) *remoteChunk {
	if l == nil {
		return nil
	}
	for _, k := range slices.Backward(l.chunks) {
		if k.covers(sequence) {
			return k
		}
	}
	return nil
}

// addChunk keeps a chunk, and drops the oldest ones beyond the limits.
func (l *lanes) addChunk(k *remoteChunk, now time.Time) {
	bytes, first := k.bytes, len(l.chunks)
	for first > 0 && len(l.chunks)-first < chunksMax-1 && bytes+l.chunks[first-1].bytes <= chunksBytesMax {
		first--
		bytes += l.chunks[first].bytes
	}
	l.chunks = append(slices.Delete(l.chunks, 0, first), k)
	l.usedAt = now
}

// checkAfter has the lanes continued after a pause, unless that happens earlier.
func (l *lanes) checkAfter(c stage.Context, pause time.Duration) {
	if at := c.Now().Add(pause); l.timerAt.IsZero() || at.Before(l.timerAt) {
		l.timer.Stop()
		l.timerAt = at
		l.timer = c.After(pause, &checkLanes{})
	}
}

// park adds an output to its owner's lane.
func (s *Stream) park(c stage.Context, o output) {
	if s.lanes == nil {
		s.lanes = &lanes{byOwner: map[any]*lane{}, reads: map[uint64]time.Time{}}
	}
	l := s.lanes
	one := l.byOwner[o.owner]
	if one == nil {
		one = &lane{owner: o.owner, deadline: c.Now().Add(laneWait)}
		if _, again := o.owner.(prefetch); len(l.all) >= lanesMax && !again {
			one.deadline = c.Now()
		}
		l.all = append(l.all, one)
		l.byOwner[o.owner] = one
		l.checkAfter(c, 0)
	}
	if _, ends := o.owner.(impatient); ends || o.sequence > 0 || len(one.outputs) < laneOutputsMax {
		one.outputs = append(one.outputs, o)
	}
}

// checkLanes handles the lanes' timer.
func (s *Stream) checkLanes(c stage.Context) {
	if s.lanes != nil {
		s.lanes.timerAt = time.Time{}
		s.continueLanes(c)
		s.advance(c)
	}
}

// continueLanes sends what the lanes can send, and reads what they lack.
func (s *Stream) continueLanes(c stage.Context) {
	l, now := s.lanes, c.Now()
	switch {
	case s.closing:
		return
	case s.maybeDeposed(c):
		l.checkAfter(c, deposedCheck)
		return
	}
	for sequence, retryAt := range l.reads {
		if !retryAt.IsZero() && !now.Before(retryAt) {
			delete(l.reads, sequence)
		}
	}
	s.dropBefore(c, s.bounds(c).Start())
	l.limitRequests(now)
	var waiting []*lane
	for i := 0; i < len(l.all); i++ { // an output can add lanes
		if one := l.all[i]; s.continueLane(c, one) {
			waiting = append(waiting, one)
		} else {
			s.endLane(l, one)
		}
		if s.lanes != l { // an output has reset the stream
			return
		}
	}
	l.all = waiting
	if len(l.all) == 0 && len(l.reads) == 0 && now.Sub(l.usedAt) >= chunksIdle {
		l.timer.Stop()
		s.lanes = nil
		return
	}
	l.checkAfter(c, lanePause)
}

// limitRequests ends the wait of the latest requests that have several outputs, if there are too
// many.
func (l *lanes) limitRequests(now time.Time) {
	outputs := 0
	for _, one := range l.all {
		if _, ends := one.owner.(impatient); !ends || len(one.outputs) <= 1 {
			continue
		}
		outputs += len(one.outputs)
		if outputs > requestOutputsMax {
			one.deadline = now
		}
	}
}

// endLane forgets a lane. A consumer gets turns again.
func (s *Stream) endLane(l *lanes, one *lane) {
	delete(l.byOwner, one.owner)
	if k, ok := one.owner.(*consumer.Consumer); ok {
		s.agenda.wake(k.Name)
	}
}

// continueLane sends a lane's outputs as far as their messages are in memory, and reports whether
// it still waits. Outputs whose messages are on the disk return to the reader.
func (s *Stream) continueLane(c stage.Context, one *lane) (waits bool) {
	for l := s.lanes; len(one.outputs) > 0 && s.lanes == l; one.outputs = one.outputs[1:] {
		o, r := one.outputs[0], (*Record)(nil)
		switch k := l.chunkOf(o.sequence); {
		case o.sequence == 0 || !s.content.Has(o.sequence):
		case k != nil:
			r = s.remoteRecord(k, o.sequence)
		case s.isRemote(c, o.sequence):
			return s.awaitRemote(c, one)
		default:
			s.reader.putBack(one.outputs)
			return false
		}
		s.sendOutput(c, &o, r)
	}
	return false
}

// remoteRecord returns a message of a chunk. If compaction has removed its record before the
// upload, the result is nil, and the message is removed.
func (s *Stream) remoteRecord(k *remoteChunk, sequence uint64) *Record {
	r := k.find(sequence)
	if r == nil {
		m, _ := s.content.Remove(sequence)
		s.removed1(m)
	}
	return r
}

// awaitRemote has the first message of a lane read, and reports whether the lane waits for it.
func (s *Stream) awaitRemote(c stage.Context, one *lane) (waits bool) {
	l, b, sequence := s.lanes, s.bounds(c), one.outputs[0].sequence
	if owner, ok := one.owner.(impatient); ok && !c.Now().Before(one.deadline) {
		owner.giveUp(c, s, sequence)
		return false
	}
	if _, reading := l.reads[sequence]; reading || len(l.reads) >= remoteReadsMax || !b.IsRemote(int64(sequence)-1) {
		return true
	}
	most := oneBatch
	if _, ahead := one.owner.(prefetch); ahead || len(one.outputs) > 1 {
		most = followBytes
	}
	if most == followBytes && isBacklogged(c) {
		l.checkAfter(c, backlogPause)
		return true
	}
	l.reads[sequence] = time.Time{}
	s.readRemote(c, b, int64(sequence)-1, most, func(c stage.Context, k *remoteChunk) {
		if k.err != nil {
			s.warnRemote(c, int64(sequence)-1, k.err)
			l.reads[sequence] = c.Now().Add(lanePause)
			return
		}
		delete(l.reads, sequence)
		l.addChunk(k, c.Now())
		s.continueLanes(c)
	})
	return true
}

// prefetch owns the read of a consumer's next message.
type prefetch struct{ consumer *consumer.Consumer }

// giveUp has the consumer ask again if it still has a client.
func (p prefetch) giveUp(_ stage.Context, s *Stream, _ uint64) { s.agenda.wake(p.consumer.Name) }

// readable returns consumer.Consumer.Readable for a turn, which also starts the prefetch.
func (s *Stream) readable(c stage.Context, k *consumer.Consumer) func(sequence uint64) bool {
	if s.leadership.Tier == nil && s.lanes == nil {
		return nil
	}
	b, parked := s.bounds(c), s.lanes.of(k) != nil
	return func(sequence uint64) bool {
		if parked || !b.IsRemote(int64(sequence)-1) || s.lanes.chunkOf(sequence) != nil {
			return !parked
		}
		if s.lanes.of(prefetch{k}) == nil {
			s.park(c, output{owner: prefetch{k}, sequence: sequence, send: func(stage.Context, *Record) { s.agenda.wake(k.Name) }})
		}
		return false
	}
}
