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
	giveUp(c stage.Context, d *reader, next uint64)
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
	alarm alarm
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
	l.alarm.set(c, c.Now().Add(pause), &checkLanes{})
}

// park adds an output to its owner's lane.
func (d *reader) park(c stage.Context, o output) {
	if d.lanes == nil {
		d.lanes = &lanes{byOwner: map[any]*lane{}, reads: map[uint64]time.Time{}}
	}
	l := d.lanes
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
	if s.reader.lanes != nil {
		s.reader.lanes.alarm.at = time.Time{}
		s.continueLanes(c)
		s.advance(c)
	}
}

// continueLanes continues the lanes if the stream may deliver.
func (s *Stream) continueLanes(c stage.Context) {
	switch {
	case s.closing:
	case s.replica.maybeDeposed(c):
		s.reader.lanes.checkAfter(c, deposedCheck)
	default:
		s.dropBefore(c, s.replica.bounds(c).Start())
		s.reader.continueLanes(c, s.continueLanes)
	}
}

// continueLanes sends what the lanes can send, and reads what they lack. afterRead is called when
// such a read has succeeded.
func (d *reader) continueLanes(c stage.Context, afterRead func(stage.Context)) {
	l, now := d.lanes, c.Now()
	for sequence, retryAt := range l.reads {
		if !retryAt.IsZero() && !now.Before(retryAt) {
			delete(l.reads, sequence)
		}
	}
	l.limitRequests(now)
	var waiting []*lane
	for i := 0; i < len(l.all); i++ { // an output can add lanes
		if one := l.all[i]; d.continueLane(c, one, afterRead) {
			waiting = append(waiting, one)
		} else {
			delete(l.byOwner, one.owner)
			if k, ok := one.owner.(*consumer.Consumer); ok {
				d.agenda.wake(k.Name) // it gets turns again
			}
		}
		if d.lanes != l { // an output has reset the stream
			return
		}
	}
	l.all = waiting
	if len(l.all) == 0 && len(l.reads) == 0 && now.Sub(l.usedAt) >= chunksIdle {
		l.alarm.timer.Stop()
		d.lanes = nil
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

// continueLane sends a lane's outputs as far as their messages are in memory, and reports whether
// it still waits. Outputs whose messages are on the disk return to the reader.
func (d *reader) continueLane(c stage.Context, one *lane, afterRead func(stage.Context)) (waits bool) {
	for l := d.lanes; len(one.outputs) > 0 && d.lanes == l; one.outputs = one.outputs[1:] {
		o, r := one.outputs[0], (*Record)(nil)
		switch k := l.chunkOf(o.sequence); {
		case o.sequence == 0 || !d.index.content.Has(o.sequence):
		case k != nil:
			r = d.remoteRecord(k, o.sequence)
		case d.replica.isRemote(c, o.sequence):
			return d.awaitRemote(c, one, afterRead)
		default:
			d.putBack(one.outputs)
			return false
		}
		d.sendOutput(c, &o, r)
	}
	return false
}

// remoteRecord returns a message of a chunk. If compaction has removed its record before the
// upload, the result is nil, and the message is removed.
func (d *reader) remoteRecord(k *remoteChunk, sequence uint64) *Record {
	r := k.find(sequence)
	if r == nil {
		m, _ := d.index.content.Remove(sequence)
		d.agenda.removed(m)
	}
	return r
}

// awaitRemote has the first message of a lane read, and reports whether the lane waits for it.
func (d *reader) awaitRemote(c stage.Context, one *lane, afterRead func(stage.Context)) (waits bool) {
	l, b, sequence := d.lanes, d.replica.bounds(c), one.outputs[0].sequence
	if owner, ok := one.owner.(impatient); ok && !c.Now().Before(one.deadline) {
		owner.giveUp(c, d, sequence)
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
	d.remote.read(c, b, int64(sequence)-1, most, func(c stage.Context, k *remoteChunk) {
		if k.err != nil {
			d.remote.warn(c, int64(sequence)-1, k.err)
			l.reads[sequence] = c.Now().Add(lanePause)
			return
		}
		delete(l.reads, sequence)
		l.addChunk(k, c.Now())
		afterRead(c)
	})
	return true
}

// prefetch owns the read of a consumer's next message.
type prefetch struct{ consumer *consumer.Consumer }

// giveUp has the consumer ask again if it still has a client.
func (p prefetch) giveUp(_ stage.Context, d *reader, _ uint64) { d.agenda.wake(p.consumer.Name) }

// readable returns consumer.Consumer.Readable for a turn, which also starts the prefetch.
func (d *reader) readable(c stage.Context, k *consumer.Consumer) func(sequence uint64) bool {
	if d.replica.leadership.Tier == nil && d.lanes == nil {
		return nil
	}
	b, parked := d.replica.bounds(c), d.lanes.of(k) != nil
	return func(sequence uint64) bool {
		if parked || !b.IsRemote(int64(sequence)-1) || d.lanes.chunkOf(sequence) != nil {
			return !parked
		}
		if d.lanes.of(prefetch{k}) == nil {
			d.park(c, output{owner: prefetch{k}, sequence: sequence, send: func(stage.Context, *Record) { d.agenda.wake(k.Name) }})
		}
		return false
	}
}
