package replica

import (
	"cmp"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
)

const (
	// Followers are compared after at least ackSpan and ackSamples timed appends.
	ackSpan    = 5 * time.Second
	ackSamples = 4
	// A follower is late if at least slowAcksMin of its acknowledgements were slow, and these alone
	// took lateRatio times as long as all acknowledgements of the quickest other follower.
	slowAcksMin = 3
	lateRatio   = 3
)

// ackTiming times one append at a time, until all followers in the ISR have acknowledged it. So
// they are compared on the same appends, and an idle partition needs no timer.
type ackTiming struct {
	// The timed append ends at end and was made at appendedAt. So many followers are still awaited.
	end        int64
	appendedAt time.Time
	awaited    int32
	// samples counts the timed appends since began.
	samples int32
	began   time.Time
}

// ackTimes are a follower's times since the last comparison.
type ackTimes struct {
	// total is the sum of all times, and slow the sum of the slowCount slow times.
	total, slow time.Duration
	slowCount   int32
	isAwaited   bool
	// quickest is the shortest time, also before the last comparison; 0: none yet.
	quickest time.Duration
}

// start times an append, unless another is being timed.
func (t *ackTiming) start(followers []follower, isr []message.NodeID, end int64, now time.Time) {
	if t.awaited > 0 || len(followers) == 0 {
		return
	}
	if t.samples == 0 {
		t.began = now
	}
	t.samples++
	t.end = end
	t.appendedAt = now
	for i := range followers {
		if f := &followers[i]; slices.Contains(isr, f.node) {
			f.acks.isAwaited = true
			t.awaited++
		}
	}
}

// acknowledged notes how far a follower's log is durable.
func (t *ackTiming) acknowledged(a *ackTimes, end int64, now time.Time) {
	if !a.isAwaited || end < t.end {
		return
	}
	a.isAwaited = false
	t.awaited--
	took := max(now.Sub(t.appendedAt), 1)
	a.total += took
	a.quickest = min(cmp.Or(a.quickest, took), took)
	if took >= message.SlowAnswer {
		a.slow += took
		a.slowCount++
	}
}

func (t *ackTiming) reset(followers []follower) {
	*t = ackTiming{}
	for i := range followers {
		followers[i].acks = ackTimes{quickest: followers[i].acks.quickest}
	}
}

// LateFollower is a follower for which writes have waited far longer than for the others.
type LateFollower struct {
	Node message.NodeID
	acks ackTimes
}

// IsOnlyDistant reports whether the link's round trip explains the wait. The link's estimate can
// include the pauses of a slow node, which any quicker acknowledgement shows.
func (l LateFollower) IsOnlyDistant(roundTrip time.Duration) bool {
	mean := l.acks.slow / time.Duration(l.acks.slowCount)
	return mean-min(roundTrip, l.acks.quickest) < message.SlowAnswer
}

// TakeLateFollowers compares the followers if that is due, and then starts to measure anew.
func (r *Replica) TakeLateFollowers() (late []LateFollower) {
	t := &r.ackTiming
	if t.awaited > 0 || t.samples < ackSamples || t.appendedAt.Sub(t.began) < ackSpan {
		return nil
	}
	for i := range r.followers {
		f := &r.followers[i]
		isMostlySlow := f.acks.slowCount >= slowAcksMin && 2*f.acks.slow > f.acks.total
		if isMostlySlow && f.acks.slow >= lateRatio*quickestBesides(r.followers, f.node) {
			late = append(late, LateFollower{f.node, f.acks})
		}
	}
	t.reset(r.followers)
	return late
}

// quickestBesides returns the least total time of the other followers; 0 if none was timed.
func quickestBesides(followers []follower, node message.NodeID) (least time.Duration) {
	for i := range followers {
		f := &followers[i]
		isTimed := f.node != node && f.acks.total > 0
		if isTimed && (least == 0 || f.acks.total < least) {
			least = f.acks.total
		}
	}
	return least
}
