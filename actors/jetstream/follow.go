package jetstream

import (
	"errors"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/actors/jetstream/content"
	"github.com/troupe-broker/troupe/actors/jetstream/publishing"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/index"
	"github.com/troupe-broker/troupe/persistence/logview"
)

// follow is how far the index has followed the log.
type follow struct {
	// request is the read, the watch or the opening of the index that is under way; 0: none.
	request stage.RequestID
	// watching is set if request is a WatchLog.
	watching bool
	// leading is set once this replica has begun to lead in the leader epoch.
	leading bool
	// start is the log end at the begin of the leader epoch. The stream is active once the index has
	// everything below it, or up to the first open transaction.
	start int64
	// remember is the sequence of the next message of which only the id is needed; 0: there is none.
	remember uint64
	// epoch is the leader epoch of the last record that was read; -1: unknown.
	epoch int32
	// logStart is the log start when the index was last compared with the log.
	logStart int64
}

const (
	watchTimeout = 10 * time.Second
	followPause  = 100 * time.Millisecond
	followBytes  = 1 << 20
	followCost   = 2 * time.Millisecond
	// followerPause is how long a follower gathers records, which it then reads at once.
	followerPause = time.Second
)

// next is the offset of the next record that the index needs.
func (x *streamIndex) next() int64 { return int64(x.content.NextSequence()) - 1 }

// continueFollow reads the next part of the log, or waits for more. While own appends are under way
// it reads only what precedes them: their answers bring the index up to date.
//
// Followers do the same, so that they can serve clients as soon as they lead.
func (s *Stream) continueFollow(c stage.Context) {
	x := &s.index
	appending := s.active && s.publisher.HasInflight() && !s.publisher.AwaitsLog(x.content)
	if s.replica.leadership == nil || x.follow.request != 0 && !x.follow.watching || appending {
		return
	}
	view := s.replica.log(c)
	if view == nil {
		x.watch(c, &message.WatchLog{HighWatermark: -1})
		return
	}
	b, leads := view.Bounds(), s.replica.leads(c)
	await := &message.WatchLog{HighWatermark: b.HighWatermark, LogStart: b.LogStart, LeaderEpoch: b.LeaderEpoch}
	if leads && (!b.IsLeader || b.LeaderEpoch != s.replica.leadership.LeaderEpoch) {
		x.watch(c, await)
		return
	}
	if x.content != nil && !x.follow.leading && x.hasDiverged(view, b) {
		s.reset(c)
	}
	x.follow.logStart = b.Start()
	if x.content == nil {
		if x.prepareOpen(c, b, await) {
			s.replica.define()
			x.open(c, view, b)
		}
		return
	}
	s.dropBefore(c, s.replica.firstOffset(b))
	if x.beginCopy(c, b, s.active) {
		s.reset(c)
		s.continueFollow(c)
		return
	}
	if leads && !x.follow.leading {
		x.lead(b)
		s.deleted.Lead(b.Start())
		if b.LeaderEpoch > 0 {
			s.barrier.awaitPredecessor(c)
		}
	}
	switch {
	case x.awaitsFiles():
	case x.next() < b.LastStableOffset && s.publisher.AwaitsLog(x.content):
		s.read(c, view, min(b.LastStableOffset, s.publisher.NextBase()))
	case x.next() < b.LastStableOffset || x.follow.remember > 0:
		s.read(c, view, max(b.LastStableOffset, x.next())) // all that the index has was stable before
	case !leads, max(x.next(), b.HighWatermark) < x.follow.start:
		x.watch(c, await)
	case !s.loadState(c), !s.atFirst(c): // it continues with the answer
	default:
		if !s.active {
			s.activate(c)
		}
		x.watch(c, await)
		s.caughtUp(c)
	}
}

// caughtUp continues what has waited for the index to reach the last stable offset.
func (s *Stream) caughtUp(c stage.Context) {
	lacked := s.incomplete
	s.incomplete = s.index.lacksEarlierRecords()
	if lacked && !s.incomplete {
		s.upstreams.configure(c)
	}
	if lacked || s.publisher.HasQueued() || s.publisher.AwaitsLog(s.index.content) {
		s.flush(c)
		s.advance(c)
	}
}

// hasDiverged reports whether the log no longer has the records that the index was made of. That
// happens after an unclean leader election.
func (x *streamIndex) hasDiverged(view logview.View, b logview.Bounds) bool {
	last, epoch := x.next()-1, x.follow.epoch
	switch {
	case b.Start() < x.follow.logStart: // the replica has started over, or has learnt of the tier
		return true
	case last < b.LogStart: // the index may still have ids of lost messages
		return epoch >= 0 && epoch < x.replica.leadership.UncleanEpoch
	}
	return last >= b.LogEnd || epoch >= 0 && view.EpochAt(last) != epoch
}

// lead notes where the log ends at the begin of this replica's leadership.
func (x *streamIndex) lead(b logview.Bounds) {
	x.follow.leading = true
	x.follow.start = b.LogEnd
}

// atFirst reports whether the log has reached the first sequence that the stream's configuration
// asks for. If not, it has the new log begin there.
func (s *Stream) atFirst(c stage.Context) bool {
	first := s.replica.definition.Stream.FirstSeq
	if s.active || s.replica.definition.Restoring || s.index.content.NextSequence() >= first || s.index.content.State().LastTime > 0 {
		return true
	}
	if s.publisher.HasInflight() {
		return false
	}
	for next := s.index.content.NextSequence(); next < first; next += publishing.SkipMax {
		s.applyPublishing(c, s.publisher.Skip(int32(min(first-next, publishing.SkipMax))))
	}
	return false
}

func (x *streamIndex) watch(c stage.Context, m *message.WatchLog) {
	x.follow.watching = true
	x.follow.request = c.Ask(x.replica.partition(c), m, watchTimeout)
}

func (x *streamIndex) logChanged(c stage.Context, m *message.LogChanged) (follow bool) {
	if c.Answers() != x.follow.request {
		return false
	}
	x.follow.request = 0
	x.follow.watching = false
	switch {
	case m.Code != message.OK:
		x.retry(c)
	case !x.replica.leads(c):
		c.After(followerPause, &followAgain{})
	default:
		return true
	}
	return false
}

// retry ends the request that is under way, and has the log followed again after a pause.
func (x *streamIndex) retry(c stage.Context) {
	x.follow.request = 0
	x.follow.watching = false
	c.After(followPause, &followAgain{})
}

// read reads the next records for the index, up to a limit.
func (s *Stream) read(c stage.Context, view logview.View, limit int64) {
	if b, from := view.Bounds(), s.index.readFrom(); b.IsRemote(from) {
		s.index.readRemote(c, b, from, s.addFollowed)
	} else {
		s.index.readLog(c, view, from, limit)
	}
}

// readFrom is the offset of the next record of which the index needs anything.
func (x *streamIndex) readFrom() int64 {
	if x.follow.remember > 0 {
		return int64(x.follow.remember) - 1
	}
	return x.next()
}

// readLog reads records from the disk. The actor receives them as followed.
func (x *streamIndex) readLog(c stage.Context, view logview.View, from, limit int64) {
	d, alone := x.replica.definition, len(x.replica.leadership.Replicas) == 1
	x.follow.watching = false
	x.follow.request = c.Offload(followCost, func() any {
		r, next, _, err := readRecords(view, from, limit, followBytes, &d)
		m := &followed{records: r, from: from, next: next, err: err}
		if alone && errors.Is(err, errDamaged) {
			m.skipDamage(view, from, limit)
		}
		m.epoch = view.EpochAt(m.next - 1)
		return m
	})
}

// readRemote reads records that only the object store has, for add. It never passes any.
func (x *streamIndex) readRemote(c stage.Context, b logview.Bounds, from int64, add func(stage.Context, *followed)) {
	x.follow.watching = false
	// hasDiverged may have lacked an unclean election.
	if b.LeaderEpoch != x.replica.leadership.LeaderEpoch {
		x.retry(c)
		return
	}
	epoch := x.replica.remoteEpoch()
	x.follow.request = x.remote.read(c, b, from, followBytes, func(c stage.Context, k *remoteChunk) {
		x.follow.request = 0
		if k.err != nil {
			x.remote.warn(c, from, k.err)
			x.copier.storeFailed = true
			x.skipExpiredIDs(c)
			c.After(lanePause, &followAgain{})
			return
		}
		add(c, &followed{records: k.records, next: k.next, epoch: epoch})
	})
}

// skipExpiredIDs passes the records that have left the duplicate window. So a store that fails
// holds up a start for that long at most.
func (x *streamIndex) skipExpiredIDs(c stage.Context) {
	if x.follow.remember == 0 {
		return
	}
	x.follow.remember = max(x.follow.remember, x.content.WindowStart(c.Now()))
	if x.follow.remember >= x.content.NextSequence() {
		x.follow.remember = 0
	}
}

// skipDamage continues after the damaged records at an offset.
func (m *followed) skipDamage(view logview.View, from, limit int64) {
	log, ok := view.(logview.InspectableView)
	if !ok {
		return
	}
	if damaged, _, err := log.Verify(from, from+1); err == nil && len(damaged) > 0 {
		m.next = min(damaged[0].Next, limit)
		m.lost = m.err
		m.err = nil
	}
}

// followed are records that were read for the index.
type followed struct {
	records []Record
	from    int64
	next    int64
	epoch   int32 // the leader epoch of the last one
	err     error
	// lost is why the records before next cannot be read. No other replica can repair them.
	lost error
}

// readEnded takes the result of readLog. It reports whether the records are to be added, or to be
// read again at once.
func (x *streamIndex) readEnded(c stage.Context, m *followed) (add, again bool) {
	if c.Answers() != x.follow.request || x.content == nil {
		return false, false
	}
	x.follow.request = 0
	x.replica.reportDamage(c, errors.Join(m.err, m.lost))
	switch {
	case m.err != nil && x.replica.bounds(c).IsRemote(m.from): // its segment was just deleted
		return false, true
	case m.err != nil && m.from < x.replica.bounds(c).Start(): // and the log no longer has the records
		c.After(followPause, &followAgain{})
	case x.replica.hasClosedLog(c, m.err):
		c.After(followPause, &followAgain{})
	case m.err != nil:
		c.Log().Warn("stream: the log cannot be read, trying again", "offset", x.next(), "err", m.err)
		c.After(followPause, &followAgain{})
	case m.lost != nil:
		c.Log().Error("stream: messages are lost, and the stream continues without them", "stream", x.replica.name, "next", m.next+1, "err", m.lost)
		reportSkipped(c, int(m.next-x.next()))
	}
	return m.err == nil, false
}

func (s *Stream) followed(c stage.Context, m *followed) {
	if add, again := s.index.readEnded(c, m); add {
		s.addFollowed(c, m)
	} else if again {
		s.continueFollow(c)
	}
}

// addFollowed adds records to the index, and continues after them.
func (s *Stream) addFollowed(c stage.Context, m *followed) {
	lastID, now := s.index.content.LastID, c.Now()
	for i := range m.records {
		r := &m.records[i]
		switch {
		case r.Offset >= s.index.next():
			s.apply(c, r, now)
		case s.index.follow.remember > 0: // else an own append has added it
			s.index.content.Remember(&content.Record{Sequence: uint64(r.Offset) + 1, Time: min(r.Time, now.UnixMilli()), Headers: r.Headers})
		}
	}
	s.index.passRead(m, lastID, c.Now())
	s.appendedReady(c)
	s.advance(c)
	s.continueFollow(c)
}

// passRead moves the index beyond a read whose records were added. lastID is from before that.
func (x *streamIndex) passRead(m *followed, lastID string, now time.Time) {
	if x.follow.remember > 0 && m.next < x.next() { // only ids were read
		x.follow.remember = uint64(m.next) + 1
		x.content.LastID = lastID
	} else {
		x.follow.epoch = m.epoch
		x.follow.remember = 0
	}
	x.content.Skip(uint64(m.next) + 1)
	x.content.ForgetIDs(now)
}

// apply adds a record to the index.
func (s *Stream) apply(c stage.Context, r *Record, now time.Time) {
	before := uint64(0)
	if s.active && s.republishing.IsSet() {
		before = s.index.content.Last(r.Subject)
	}
	sequence, unwanted := uint64(r.Offset)+1, false
	if s.active && s.replica.definition.Stream.Retention == server.InterestPolicy {
		s.updateCopiers(c)
		unwanted = !s.isNeeded(index.Message{Sequence: sequence, Subject: r.Subject})
	}
	next := content.Record{Sequence: sequence, Unwanted: unwanted, Subject: r.Subject, Size: r.counted(&s.replica.definition.Stream), Time: r.Time,
		Headers: r.Headers, FromKafka: r.fromKafka}
	noted := s.index.content.Arrive(&next, now, !s.replica.agesByArrival())
	r.Time = next.Time
	added, removed := s.index.content.Apply(&next, s.removals(c))
	s.arrived(c, &next, noted)
	if len(removed) == 1 && removed[0].Subject == r.Subject && s.replica.replacesByKey() {
		s.replaced(c, removed[0])
	} else {
		s.removed(c, removed)
	}
	for _, k := range s.consumers.agenda.concerned(added) {
		k.Added(added)
	}
	if s.active {
		s.reader.keep(r)
	}
	if s.active && r.fits() {
		s.republish(c, r, before)
	} else if s.active {
		c.Log().Warn("stream: a record is too large for NATS clients, which go on without it", "stream", s.replica.name, "sequence", sequence,
			"bytes", r.size(), "subject_bytes", len(r.Subject))
	}
	if unwanted {
		s.removeDone(c, []uint64{sequence})
	}
}

// firstOffset returns where the stream begins in its log. A mirror's copy may have been promoted
// before its log start had followed the last cut.
func (r *replica) firstOffset(b logview.Bounds) int64 {
	if m := r.leadership.Mirror; m != nil && r.leadership.UncleanEpoch < m.PromotedEpoch {
		return max(b.Start(), min(m.Start, b.LastStableOffset))
	}
	return b.Start()
}

// dropBefore removes what the log has no more.
func (s *Stream) dropBefore(c stage.Context, start int64) {
	s.index.setLogStart(start)
	if uint64(start) >= s.index.content.NextSequence() {
		s.index.content.RemoveMatching(nil, 0, 0, s.removals(c))
		s.index.content.Skip(uint64(start) + 1)
	} else if m, ok := s.index.content.Next(0, nil); ok && int64(m.Sequence) <= start {
		s.index.content.RemoveMatching(nil, uint64(start)+1, 0, s.removals(c))
	}
}

func (x *streamIndex) setLogStart(start int64) {
	x.content.LogStart = max(x.content.LogStart, start)
	if x.follow.remember > 0 {
		x.follow.remember = max(x.follow.remember, uint64(start)+1)
	}
}
