package partition

import (
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/partition/replica"
	"github.com/troupe-broker/troupe/actors/stage"
)

// The followers of an idle partition rest, by the rules in package replica:
//
//	leader closes its log ─ LeaderIdle ─▶ the follower has no fetch
//	leader opens its log ─ WakeFollower, repeated ─▶ ReplicaFetch

// wakeBackoffMin is the first pause before WakeFollower is repeated. Each further pause is twice as
// long.
const wakeBackoffMin = 20 * time.Millisecond

// retryWake is the partition's message to itself: a follower may have missed WakeFollower.
type retryWake struct{}

// letRest answers the parked fetches of the followers that have everything.
func (f *followers) letRest(c stage.Context, r *replica.Replica) {
	f.fetches = slices.DeleteFunc(f.fetches, func(q followerFetch) bool {
		idle := r.LetRest(q.node(), &q.window)
		if idle != nil {
			c.Answer(q.from, idle)
		}
		return idle != nil
	})
}

// waker wakes the resting followers of a leader whose log is open.
type waker struct {
	// retry is set while timer runs.
	retry stage.Once
	timer stage.Timer
	// backoff is the last pause; 0 once all followers are awake.
	backoff time.Duration
}

// wake sends WakeFollower, unless the pause after the last one still runs.
func (w *waker) wake(c stage.Context, r *replica.Replica, o *Options) {
	resting := r.RestingFollowers()
	if len(resting) == 0 {
		w.stop()
		return
	}
	if w.retry.IsSet() {
		return
	}
	for _, node := range resting {
		c.Send(message.PartitionAt(node, o.ID), &message.WakeFollower{})
	}
	w.backoff = min(max(2*w.backoff, wakeBackoffMin), o.FetchBackoffMax)
	w.timer = w.retry.Set(c, w.backoff, &retryWake{})
}

// stop ends the pause, so that the next WakeFollower is sent at once.
func (w *waker) stop() {
	if w.backoff != 0 {
		w.timer.Stop()
		*w = waker{}
	}
}

// receiveRest dispatches the messages that let a follower rest and wake it.
func (p *Partition) receiveRest(c stage.Context) {
	switch m := c.Message().(type) {
	case *message.LeaderIdle:
		if !p.fetcher.request.IsAnswered(c) {
			return
		}
		if !p.replica.AgreesWithIdle(m, p.knownLogStart()) {
			p.fetcher.backOff(c, p.carried.FetchBackoffMax)
			return
		}
		p.fetcher.ended(c, 0)
		p.replica.Rest()
	case *message.WakeFollower:
		p.replica.EndRest()
		p.fetch(c)
	case *retryWake:
		p.waker.retry.Clear()
	}
}
