package jetstream

import (
	"errors"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/actors/jetstream/consumer"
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
	// incomplete is set while the stream is active without all records below start.
	incomplete bool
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
func (s *Stream) next() int64 { return int64(s.content.NextSequence()) - 1 }

// continueFollow reads the next part of the log, or waits for more. While own appends are under way
// it reads only what precedes them: their answers bring the index up to date.
//
// Followers do the same, so that they can serve clients as soon as they lead.
func (s *Stream) continueFollow(c stage.Context) {
	appending := s.active && s.publisher.HasInflight() && !s.publisher.AwaitsLog(s.content)
	if s.leadership == nil || s.follow.request != 0 && !s.follow.watching || appending {
		return
	}
	view, _ := c.Published(message.PartitionAt(c.Self().Node, s.id)).(logview.View)
	if view == nil {
		s.watch(c, &message.WatchLog{HighWatermark: -1})
		return
	}
	b, leads := view.Bounds(), s.leads(c, s.leadership)
	await := &message.WatchLog{HighWatermark: b.HighWatermark, LogStart: b.LogStart, LeaderEpoch: b.LeaderEpoch}
	if leads && (!b.IsLeader || b.LeaderEpoch != s.leadership.LeaderEpoch) {
		s.watch(c, await)
		return
	}
	if s.content != nil && !s.follow.leading && s.hasDiverged(view, b) {
		s.reset(c)
	}
	s.follow.logStart = b.Start()
	if s.content == nil {
		switch {
		case s.index.request != 0: // a save of the last index removes files that the next would use
		case s.copier.copy != nil:
			s.askIndexPart(c)
		case s.copier.awaitsLog(s.leadership, b):
			s.watch(c, await)
		default:
			s.openIndex(c, view, b)
		}
		return
	}
	s.dropBefore(c, b.Start())
	if s.beginIndexCopy(c, b) {
		s.continueFollow(c)
		return
	}
	if leads && !s.follow.leading {
		s.lead(b)
	}
	switch {
	case s.next() < b.LastStableOffset && s.publisher.AwaitsLog(s.content):
		s.read(c, view, min(b.LastStableOffset, s.publisher.NextBase()))
	case s.next() < b.LastStableOffset || s.follow.remember > 0:
		s.read(c, view, b.LastStableOffset)
	case !leads, max(s.next(), b.HighWatermark) < s.follow.start:
		s.watch(c, await)
	case !s.loadState(c), !s.atFirst(c): // it continues with the answer
	default:
		if !s.active {
			s.activate(c)
		}
		s.watch(c, await)
		s.caughtUp(c)
	}
}

// caughtUp continues what has waited for the index to reach the last stable offset.
func (s *Stream) caughtUp(c stage.Context) {
	lacked := s.follow.incomplete
	s.follow.incomplete = s.lacksEarlierRecords()
	if lacked && !s.follow.incomplete {
		s.setUpstreams(c)
	}
	if lacked || s.publisher.HasQueued() || s.publisher.AwaitsLog(s.content) {
		s.flush(c)
		s.advance(c)
	}
}

// hasDiverged reports whether the log no longer has the records that the index was made of. That
// happens after an unclean leader election.
func (s *Stream) hasDiverged(view logview.View, b logview.Bounds) bool {
	last, epoch := s.next()-1, s.follow.epoch
	switch {
	case b.Start() < s.follow.logStart: // the replica has started over, or has learnt of the tier
		return true
	case last < b.LogStart: // the index may still have ids of lost messages
		return epoch >= 0 && epoch < s.leadership.UncleanEpoch
	}
	return last >= b.LogEnd || epoch >= 0 && view.EpochAt(last) != epoch
}

// lead begins with what only a leader has.
func (s *Stream) lead(b logview.Bounds) {
	s.follow.leading = true
	s.follow.start = b.LogEnd
	s.consumers = map[string]*consumer.Consumer{}
	s.agenda = newAgenda()
	s.deleted.Lead(b.Start())
}

// atFirst reports whether the log has reached the first sequence that the stream's configuration
// asks for. If not, it has the new log begin there.
func (s *Stream) atFirst(c stage.Context) bool {
	first := s.definition.Stream.FirstSeq
	if s.active || s.definition.Restoring || s.content.NextSequence() >= first || s.content.State().LastTime > 0 {
		return true
	}
	if s.publisher.HasInflight() {
		return false
	}
	for next := s.content.NextSequence(); next < first; next += publishing.SkipMax {
		s.applyPublishing(c, s.publisher.Skip(int32(min(first-next, publishing.SkipMax))))
	}
	return false
}

func (s *Stream) watch(c stage.Context, m *message.WatchLog) {
	s.follow.watching = true
	s.follow.request = c.Ask(message.PartitionAt(c.Self().Node, s.id), m, watchTimeout)
}

func (s *Stream) logChanged(c stage.Context, m *message.LogChanged) {
	if c.Answers() != s.follow.request {
		return
	}
	s.follow.request = 0
	s.follow.watching = false
	switch {
	case m.Code != message.OK:
		c.After(followPause, &followAgain{})
	case !s.leads(c, s.leadership):
		c.After(followerPause, &followAgain{})
	default:
		s.continueFollow(c)
	}
}

// read reads records up to a limit.
func (s *Stream) read(c stage.Context, view logview.View, limit int64) {
	from, d, alone := s.next(), s.definition, len(s.leadership.Replicas) == 1
	if s.follow.remember > 0 {
		from = int64(s.follow.remember) - 1
	}
	s.follow.watching = false
	if b := view.Bounds(); b.IsRemote(from) {
		s.followRemote(c, b, from)
		return
	}
	s.follow.request = c.Offload(followCost, func() any {
		r, next, _, err := readRecords(view, from, limit, followBytes, &d)
		m := &followed{records: r, from: from, next: next, err: err}
		if alone && errors.Is(err, errDamaged) {
			m.skipDamage(view, from, limit)
		}
		m.epoch = view.EpochAt(m.next - 1)
		return m
	})
}

// followRemote is read for records that only the object store has. It never passes any.
func (s *Stream) followRemote(c stage.Context, b logview.Bounds, from int64) {
	if b.LeaderEpoch != s.leadership.LeaderEpoch { // hasDiverged may have lacked an unclean election
		s.follow.request = 0
		c.After(followPause, &followAgain{})
		return
	}
	epoch := s.remoteEpoch()
	s.follow.request = s.readRemote(c, b, from, followBytes, func(c stage.Context, k *remoteChunk) {
		s.follow.request = 0
		if k.err != nil {
			s.warnRemote(c, from, k.err)
			s.copier.storeFailed = true
			s.skipExpiredIDs(c)
			c.After(lanePause, &followAgain{})
			return
		}
		s.addFollowed(c, &followed{records: k.records, next: k.next, epoch: epoch})
	})
}

// skipExpiredIDs passes the records that have left the duplicate window. So a store that fails
// holds up a start for that long at most.
func (s *Stream) skipExpiredIDs(c stage.Context) {
	if s.follow.remember == 0 {
		return
	}
	s.follow.remember = max(s.follow.remember, s.content.WindowStart(c.Now()))
	if s.follow.remember >= s.content.NextSequence() {
		s.follow.remember = 0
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

func (s *Stream) followed(c stage.Context, m *followed) {
	if c.Answers() != s.follow.request || s.content == nil {
		return
	}
	s.follow.request = 0
	if m.err != nil && s.bounds(c).IsRemote(m.from) { // its segment was just deleted
		s.continueFollow(c)
		return
	}
	if m.err != nil {
		c.Log().Warn("stream: the log cannot be read, trying again", "offset", s.next(), "err", m.err)
		c.After(followPause, &followAgain{})
		return
	}
	if m.lost != nil {
		c.Log().Error("stream: messages are lost, and the stream continues without them", "stream", s.name, "next", m.next+1, "err", m.lost)
		reportSkipped(c, int(m.next-s.next()))
	}
	s.addFollowed(c, m)
}

// addFollowed adds records to the index, and continues after them.
func (s *Stream) addFollowed(c stage.Context, m *followed) {
	lastID := s.content.LastID
	for i := range m.records {
		r := &m.records[i]
		switch {
		case r.Offset >= s.next():
			s.apply(c, r)
		case s.follow.remember > 0: // else an own append has added it
			s.content.Remember(&content.Record{Sequence: uint64(r.Offset) + 1, Time: min(r.Time, c.Now().UnixMilli()), Headers: r.Headers})
		}
	}
	if s.follow.remember > 0 && m.next < s.next() { // only ids were read
		s.follow.remember = uint64(m.next) + 1
		s.content.LastID = lastID
	} else {
		s.follow.epoch = m.epoch
		s.follow.remember = 0
	}
	s.content.Skip(uint64(m.next) + 1)
	s.content.ForgetIDs(c.Now())
	s.appendedReady(c)
	s.advance(c)
	s.continueFollow(c)
}

// apply adds a record to the index.
func (s *Stream) apply(c stage.Context, r *Record) {
	before := uint64(0)
	if s.active && s.republishing.IsSet() {
		before = s.content.Last(r.Subject)
	}
	sequence, unwanted := uint64(r.Offset)+1, false
	if s.active && s.definition.Stream.Retention == server.InterestPolicy {
		s.updateCopiers(c)
		unwanted = !s.isNeeded(index.Message{Sequence: sequence, Subject: r.Subject})
	}
	next := content.Record{Sequence: sequence, Unwanted: unwanted, Subject: r.Subject, Size: r.counted(&s.definition.Stream), Time: r.Time,
		Headers: r.Headers, FromKafka: r.fromKafka}
	noted := s.content.Arrive(&next, c.Now(), !s.agesByArrival())
	r.Time = next.Time
	added, removed := s.content.Apply(&next)
	s.arrived(c, &next, noted)
	if len(removed) == 1 && removed[0].Subject == r.Subject && s.replacesByKey() {
		s.replaced(c, removed[0])
	} else {
		s.removed(c, removed)
	}
	for _, k := range s.agenda.concerned(added) {
		k.Added(added)
	}
	if s.active {
		s.reader.keep(r)
	}
	if s.active && r.fits() {
		s.republish(c, r, before)
	} else if s.active {
		c.Log().Warn("stream: a record is too large for NATS clients, which go on without it", "stream", s.name, "sequence", sequence,
			"bytes", r.size(), "subject_bytes", len(r.Subject))
	}
	if unwanted {
		s.removeDone(c, []uint64{sequence})
	}
}

// dropBefore removes what the log has no more.
func (s *Stream) dropBefore(c stage.Context, start int64) {
	s.content.LogStart = max(s.content.LogStart, start)
	if s.follow.remember > 0 {
		s.follow.remember = max(s.follow.remember, uint64(start)+1)
	}
	if uint64(start) >= s.content.NextSequence() {
		s.removed(c, s.content.RemoveMatching(nil, 0, 0))
		s.content.Skip(uint64(start) + 1)
	} else if m, ok := s.content.Next(0, nil); ok && int64(m.Sequence) <= start {
		s.removed(c, s.content.RemoveMatching(nil, uint64(start)+1, 0))
	}
}
