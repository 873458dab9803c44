package partition

import (
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/partition/replica"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/bufpool"
)

const (
	// fetchTimeout bounds how long the leader may have no records to send. It is long, because a
	// lost connection is reported at once.
	fetchTimeout = 5 * time.Minute
	// fetchBackoffMin is the first pause after the leader has refused a fetch. Each further pause
	// is twice as long.
	fetchBackoffMin = 10 * time.Millisecond
	// quietBytesMax is the most that one answer brings a quiet partition. After a larger one, the
	// leader may have more.
	quietBytesMax = 64 << 10
)

// fetcher is the state of a follower towards its leader. The follower fetches again before the last
// records are synced, and reports them once they are.
//
//	ReplicaFetch ─▶ leader ─▶ ReplicaFetched ─▶ log ─▶ Commit ─▶ disk ─▶ Synced ─▶ ReplicaFetch
//	                              ◀─ ReplicaFetch ─┘                            (only reports)
//
// The follower of a quiet partition fetches again only after the sync, so one message does both.
//
// A leader that sends ahead keeps the fetch, and the follower only reports. A follower that cannot
// take a message gives the fetch up. It drops what else was sent for it, and fetches again.
type fetcher struct {
	request    pendingAsk    // the fetch that the leader has
	backoff    time.Duration // the last pause
	refetch    stage.Once    // ends that pause
	rejoining  stage.Once    // sends checkRejoin
	quotaBytes int32         // granted for this fetch; 0: not throttled
	// The last records arrived at recordsAt, and the disk last had all commits at syncedAt.
	recordsAt, syncedAt time.Time
	// indexAwaitedAt is the log start of the last AwaitStreamIndex, which takes the place of a fetch.
	indexAwaitedAt int64
	indexRequest   stage.RequestID
}

// idle reports whether the leader has no fetch, and none is scheduled.
func (f *fetcher) idle() bool { return !f.request.IsOpen() && !f.refetch.IsSet() }

// fetch sends a fetch to the leader. It asks for no more than the granted quota; 0: not throttled.
func (f *fetcher) fetch(c stage.Context, leader message.Address, m *message.ReplicaFetch, granted int32) {
	if granted > 0 {
		m.MaxBytes = min(m.MaxBytes, granted)
	}
	f.quotaBytes = granted
	f.ask(c, leader, m)
}

// ask sends a fetch, or a request in its place. Without an answer the follower fetches again: at
// once after a timeout, and otherwise after a pause.
func (f *fetcher) ask(c stage.Context, to message.Address, m any) {
	f.request.Ask(c, to, m, fetchTimeout, func(p *Partition, c stage.Context) {
		p.fetcher.ended(c, 0)
		if _, timedOut := c.Message().(*stage.TimedOut); !timedOut {
			p.fetcher.backOff(c, p.carried.FetchBackoffMax)
		}
		p.fetch(c)
	})
}

// offerAhead lets the leader send ahead, unless the last fetch has failed: a follower with a full
// disk would drop a whole window for each attempt.
func (f *fetcher) offerAhead(m *message.ReplicaFetch, bytes int32) *message.ReplicaFetch {
	if f.backoff == 0 {
		m.AheadBytes = bytes
	}
	return m
}

// fetched reports whether a message belongs to the fetch that the leader has. An answer ends that
// fetch.
func (f *fetcher) fetched(c stage.Context, m *message.ReplicaFetched) bool {
	switch {
	case m.Ahead != nil && f.awaits(m.Ahead):
		return true
	case m.Ahead == nil && f.request.IsAnswered(c):
		f.ended(c, len(m.Batches))
		return true
	}
	bufpool.Put(m.PooledBuffer)
	return false
}

// awaits reports whether a message was sent ahead for the present fetch.
func (f *fetcher) awaits(a *message.Ahead) bool {
	return f.request.IsOpen() && stage.RequestID(a.Fetch) == f.request.ID()
}

// recordsArrived notes a message with records, and reports whether the partition is quiet: the next
// records will hardly wait for a report of these. That holds if it was idle for longer than its
// last sync took. A leader that sends ahead waits only for its pause. So it also holds if its
// messages are further apart than that, or if no report reaches it that soon.
func (f *fetcher) recordsArrived(m *message.ReplicaFetched, roundTrip time.Duration, now time.Time) (quiet bool) {
	syncTook, apart := f.syncedAt.Sub(f.recordsAt), now.Sub(f.recordsAt)
	f.recordsAt = now
	switch {
	case len(m.Batches) > quietBytesMax:
		return false
	case m.Ahead != nil && (apart > 2*replica.AheadPause || roundTrip > replica.AheadPause):
		return true
	}
	return syncTook > 0 && now.Sub(f.syncedAt) > syncTook
}

// ended notes that the leader has no fetch any more, and how many bytes the last one has brought.
func (f *fetcher) ended(c stage.Context, bytes int) {
	returnQuota(c, message.FollowerReplicationQuota, bytes, f.quotaBytes)
	f.request.End()
	f.quotaBytes = 0
}

// backOff gives up the present fetch, and schedules the next one after a pause, which is longer
// each time.
func (f *fetcher) backOff(c stage.Context, longest time.Duration) {
	f.ended(c, 0)
	if f.refetch.IsSet() {
		return
	}
	f.backoff = min(max(2*f.backoff, fetchBackoffMin), longest)
	f.refetch.Set(c, f.backoff, &refetch{})
}

// mayLackStreamIndex reports whether a follower has started where the tier of a stream ends, and
// would be in sync within a moment. It first lets the stream copy the index of the earlier records.
// It could otherwise become the leader, or the only replica, and would serve no NATS client until
// it has downloaded them all.
func (f *fetcher) mayLackStreamIndex(c stage.Context, l localLog) bool {
	tier, start := l.leadership.Tier, l.Start()
	return tier.HasRecords() && l.leadership.Config.IsStream() && start > tier.Start && start == l.End() &&
		start != f.indexAwaitedAt && !slices.Contains(l.leadership.ISR, c.Self().Node)
}

// awaitStreamIndex asks once. Without an answer, the follower goes on as after a failed fetch.
func (f *fetcher) awaitStreamIndex(c stage.Context, l localLog) {
	f.indexAwaitedAt = l.Start()
	f.ask(c, message.StreamAt(c.Self().Node, l.carried.ID), &message.AwaitStreamIndex{LogStart: l.Start()})
	f.indexRequest = f.request.ID()
}

// awaitsStreamIndex reports whether the stream copies its index, for which it needs the log's view.
func (f *fetcher) awaitsStreamIndex() bool {
	return f.request.IsOpen() && f.request.ID() == f.indexRequest
}
