package replica

import (
	"math"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
)

// follower is the leader's record of another replica.
type follower struct {
	node message.NodeID
	// The follower's log ends at appended and is synced up to synced; both are unknown until its
	// first fetch in this leader epoch.
	appended, synced int64
	// highWatermark is the newest high watermark that the follower knows.
	highWatermark int64
	// logStart is where the follower's log starts.
	logStart int64
	// inMaximalISR: the follower is in the ISR or was proposed for it, and holds back the high
	// watermark.
	inMaximalISR bool
	// unavailable: the follower cannot copy the next records, for example for its full disk.
	unavailable bool
	// unreachableUntil is when the last report of a lost link expires; zero after a fetch.
	unreachableUntil time.Time
	// mustReach is beyond the end at which the follower was unavailable in this leader epoch. Until
	// it gets there or has all records, it would join the ISR only to leave it again.
	mustReach int64
	// passedOver: the follower must not succeed this leader, for example for its full disk.
	passedOver bool
	// compared: in this leader epoch, its log was found not to continue the leader's. Until then
	// the leader counts its questions.
	compared  bool
	questions uint8
	// awake: the follower has fetched in this leader epoch, and since it was last let rest.
	awake bool

	// The follower had all records at caughtUpAt. Once it reaches targetEnd, it has had all records
	// of targetAt. This distinguishes a follower under load, which never has the very last record,
	// from one that falls behind.
	caughtUpAt time.Time
	targetEnd  int64
	targetAt   time.Time

	acks ackTimes

	// reportedEnd and fetchedAt are of the last fetch, and survive changes of the leadership record.
	// They are only shown to people, and decide nothing.
	reportedEnd int64
	fetchedAt   time.Time
}

// durableEnd is the end that counts under the topic's rule.
func (f *follower) durableEnd(fsync bool) int64 {
	if fsync {
		return f.synced
	}
	return f.appended
}

// noteAppend notes the time at which a follower that had all records ceases to have them.
func (f *follower) noteAppend(before, end int64, fsync bool, now time.Time) {
	if f.durableEnd(fsync) >= before {
		f.caughtUpAt = now
		f.targetEnd = end
		f.targetAt = now
	}
}

// fetched takes the progress that a fetch reports. A follower cannot have synced what it has not
// appended.
func (f *follower) fetched(m *message.ReplicaFetch, end int64, fsync bool, now time.Time) {
	f.unavailable = f.unavailable && m.LogEnd <= f.appended
	f.unreachableUntil = time.Time{}
	f.appended = m.LogEnd
	f.reportedEnd = m.LogEnd
	f.fetchedAt = now
	f.synced = min(m.SyncedEnd, m.LogEnd)
	f.highWatermark = m.HighWatermark
	f.logStart = m.LogStart
	switch durable := f.durableEnd(fsync); {
	case durable >= end:
		f.caughtUpAt = now
	case durable >= f.targetEnd:
		f.caughtUpAt = f.targetAt
		f.targetEnd = end
		f.targetAt = now
	}
}

func indexOf(followers []follower, node message.NodeID) int {
	return slices.IndexFunc(followers, func(f follower) bool { return f.node == node })
}

// HasFollowers reports whether this node leads and other nodes copy from it.
func (r *Replica) HasFollowers() bool { return len(r.followers) > 0 }

// Lags returns how far the followers are behind.
func (r *Replica) Lags(now time.Time) (all []message.FollowerLag) {
	for _, f := range r.followers {
		one := message.FollowerLag{Node: f.node, Lag: max(0, r.highWatermark-f.reportedEnd)}
		if !f.fetchedAt.IsZero() {
			one.SinceFetch = max(now.Sub(f.fetchedAt), 1)
		}
		all = append(all, one)
	}
	return all
}

// CheckFollower checks the sender and the leader epoch of a follower's message. It returns OK,
// NotLeaderOrFollower, FencedLeaderEpoch, UnknownLeaderEpoch, or ReplicaNotAvailable for a node
// that has no replica.
func (r *Replica) CheckFollower(from message.NodeID, epoch int32) message.Code {
	switch {
	case !r.Leads():
		return message.NotLeaderOrFollower
	case epoch < r.leadership.LeaderEpoch:
		return message.FencedLeaderEpoch
	case epoch > r.leadership.LeaderEpoch:
		return message.UnknownLeaderEpoch
	case indexOf(r.followers, from) < 0:
		return message.ReplicaNotAvailable
	}
	return message.OK
}

// HandleFetch takes a follower's fetch, which reports how far the follower has appended and synced.
// The answer is nil if the fetch may wait for what NewsFor reports. Otherwise the fetch is refused,
// or the answer shows where the follower's log diverges from the leader's; then the reported
// progress does not count.
func (r *Replica) HandleFetch(from message.NodeID, m *message.ReplicaFetch, log LogHistory, now time.Time) (Effects, *message.ReplicaFetched) {
	if code := r.CheckFollower(from, m.LeaderEpoch); code != message.OK {
		return r.advance(), r.EmptyFetched(code, log.Start())
	}
	f := &r.followers[indexOf(r.followers, from)]
	if start, ok := r.tieredStart(f, m, log); ok {
		return r.advance(), r.EmptyFetched(message.OffsetOutOfRange, start)
	}
	if answer := r.divergingAnswer(m, log); answer != nil {
		return r.advance(), answer
	}
	// A log start within the tier deletes nothing.
	if m.LogStart > max(log.Start(), r.leadership.Tier.OrZero().End) && r.mayHaveLostHistory(f, m) {
		answer := r.EmptyFetched(message.OffsetOutOfRange, log.First())
		answer.DivergingEnd = m.LogEnd // this log has all of the follower's records
		return r.advance(), answer
	}
	f.fetched(m, r.end, r.leadership.Config.Fsync, now)
	r.ackTiming.acknowledged(&f.acks, f.durableEnd(r.leadership.Config.Fsync), now)
	return r.advance(), nil
}

// tieredStart returns where a follower of a tiered partition starts if it has nothing to continue:
// at the end of the tier, so that it copies only the tail. A follower that lags keeps its log.
//
// An empty log moves only before the first answer of this epoch, or it could chase the uploads for
// ever. It then starts again even at its own offset, because a crash may have taken its producers.
func (r *Replica) tieredStart(f *follower, m *message.ReplicaFetch, log LogHistory) (start int64, ok bool) {
	t := r.leadership.Tier
	isNew := m.LastFetchedEpoch < 0 && m.HighWatermark == unknown
	if !t.HasRecords() || !isNew && m.LogEnd >= log.Start() {
		return 0, false
	}
	first := log.First()
	start = first
	if r.leadership.Config.Remote.CopyTailOnly {
		start = max(first, t.End)
	}
	return start, m.LogEnd < first || isNew && (m.LogEnd < start || start > 0 && r.mayHaveLostHistory(f, m))
}

// mayHaveLostHistory reports whether a follower's log start may have been set under a leader whose
// history was lost. If it is above this leader's, the follower has to start again: as a leader it
// would delete records that nobody has asked to delete. An empty log has no epoch to show its
// history.
//
// Each replica applies retention by itself, so a higher log start is valid once the follower has
// had an answer in this epoch, or has been in sync since the last unclean election.
func (r *Replica) mayHaveLostHistory(f *follower, m *message.ReplicaFetch) bool {
	eligible := f.inMaximalISR || slices.Contains(r.leadership.ELR, f.node)
	return !eligible && m.HighWatermark == unknown && m.LastFetchedEpoch < max(r.leadership.UncleanEpoch, 0)
}

// divergingAnswer is the answer to a follower whose log is no prefix of the leader's (KIP-101,
// KIP-595), or nil if it is one. If the logs have nothing in common, the answer shows at which
// offset the follower has to start again.
func (r *Replica) divergingAnswer(m *message.ReplicaFetch, log LogHistory) *message.ReplicaFetched {
	switch {
	case m.LogEnd < log.Start() && m.LogEnd < log.First():
		return r.EmptyFetched(message.OffsetOutOfRange, log.First())
	case m.LastFetchedEpoch < 0 && m.LogEnd <= r.end:
		return nil
	case m.LastFetchedEpoch < 0:
		return r.EmptyFetched(message.OffsetOutOfRange, log.First())
	}
	epoch, end := log.EpochEnd(m.LastFetchedEpoch)
	switch {
	case epoch < 0:
		return r.EmptyFetched(message.OffsetOutOfRange, log.First())
	case epoch == m.LastFetchedEpoch && m.LogEnd <= end:
		return nil
	}
	answer := r.EmptyFetched(message.OK, log.Start())
	answer.DivergingEpoch = epoch
	answer.DivergingEnd = end
	return answer
}

// EmptyFetched is an answer to a fetch without records.
func (r *Replica) EmptyFetched(code message.Code, start int64) *message.ReplicaFetched {
	return &message.ReplicaFetched{Code: code, LeaderEpoch: r.leadership.LeaderEpoch, HighWatermark: r.highWatermark, LogStart: start, DivergingEpoch: -1, DivergingEnd: -1}
}

// ProgressUnknown reports whether a follower has not reported its progress yet.
func (r *Replica) ProgressUnknown(node message.NodeID) bool {
	i := indexOf(r.followers, node)
	return i >= 0 && r.followers[i].appended == unknown
}

// News is what a parked fetch can be answered with.
type News uint8

// The kinds of news for a follower.
const (
	NothingNew News = iota // the follower knows everything
	NewOffsets             // the high watermark or the log start has changed
	NewRecords             // there are records after the follower's end
)

// NewsFor returns what there is to send to a follower.
func (r *Replica) NewsFor(node message.NodeID) News {
	i := indexOf(r.followers, node)
	switch {
	case i < 0:
		return NothingNew
	case r.followers[i].appended < r.end:
		return NewRecords
	case r.followers[i].highWatermark < r.highWatermark, r.followers[i].logStart < r.logStart:
		return NewOffsets
	}
	return NothingNew
}

// ThrottlesFollower reports whether this node's replication quota limits what a follower is sent. A
// follower in sync is never throttled.
func (r *Replica) ThrottlesFollower(node message.NodeID) bool {
	return r.leadership.LeaderThrottled && !slices.Contains(r.leadership.ISR, node)
}

// SetLogStart sets the log start for followers. Everything below it is deleted here for good.
func (r *Replica) SetLogStart(start int64) { r.logStart = max(r.logStart, start) }

// LogStart is the log start that followers are sent.
func (r *Replica) LogStart() int64 { return r.logStart }

// LowWatermark is the smallest log start among the followers that may lead one day: records below
// it cannot come back. It has no limit if there are no followers. It is unknown while so few
// replicas are in sync that others may be elected (KIP-966).
func (r *Replica) LowWatermark() int64 {
	if r.Leads() && !r.HasMinISR() {
		return unknown
	}
	low := int64(math.MaxInt64)
	for i := range r.followers {
		if f := &r.followers[i]; f.inMaximalISR {
			low = min(low, f.logStart)
		}
	}
	return low
}
