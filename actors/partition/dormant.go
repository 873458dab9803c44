package partition

import (
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
)

// A replica with a closed log and nothing to do becomes dormant. It drops its activity, and the
// broker actor sends it no Leadership that it could not act on. So a failover costs it nothing.
//
//	ReplicaDormant ─▶ broker … any message ─▶ WakeReplica ─▶ broker ─▶ Leadership, ReplicaWoken
//
// To the replica that is a Leadership that arrives late, which it must always expect.

// wakeTimeout bounds how long requests wait for the broker actor. A new instance of that sends
// every replica its Leadership.
const wakeTimeout = 10 * time.Second

// waking holds requests until the replica has the Leadership that it may have missed. They would
// otherwise be refused by the very replica that the metadata names as their leader.
type waking struct {
	// request is the WakeReplica in flight; 0 if there is none.
	request stage.RequestID
	held    []request
}

// heldContext is the context of a request that has waited.
type heldContext struct {
	stage.Context
	request request
}

func (h heldContext) Message() any             { return h.request.message }
func (h heldContext) Caller() stage.Caller     { return h.request.from }
func (h heldContext) Answers() stage.RequestID { return 0 }

// begin asks the broker actor for the Leadership.
func (w *waking) begin(c stage.Context) {
	w.request = c.Ask(message.BrokerAt(c.Self().Node), &message.WakeReplica{}, wakeTimeout)
}

// intercept reports whether a message waits, or ends the wait. It then passes the held requests to
// receive, in their order.
//
// Only requests wait, because their senders get Down if this instance fails. UnwatchLog must not
// overtake its WatchLog.
func (w *waking) intercept(c stage.Context, receive stage.Actor) bool {
	if c.Answers() == w.request {
		held := w.held
		*w = waking{}
		for _, r := range held {
			receive.Receive(heldContext{c, r})
		}
		return true
	}
	if _, unwatches := c.Message().(*message.UnwatchLog); unwatches || c.Caller().Request != 0 {
		w.held = append(w.held, request{c.Caller(), c.Message()})
		return true
	}
	return false
}

// needsWaking reports whether a dormant replica has anything to do for the message. Changes of the
// topic's settings always reach the replica, so its Leadership is recent enough for a sweep.
func needsWaking(c stage.Context, r *retention, shared *carried) bool {
	switch c.Message().(type) {
	case *stage.Stopping:
		return false
	case *message.Sweep:
		return r.needsSweep(c, localLog{carried: shared, leadership: shared.Leadership}, new(compaction).compacts(shared.Leadership))
	}
	return true
}

// mayBeDormant reports whether a replica does nothing with a Leadership until a request arrives.
// Coordinators and streams act on theirs, and so does the replica of a tiered partition.
func mayBeDormant(l *message.Leadership) bool {
	return !l.Internal && !l.Config.IsStream() && !l.Config.Remote.Enabled && l.Tier == nil && !l.SetAsideFirst && !l.Restoring
}

// isEmpty reports whether the activity of a replica with a closed log can be dropped: nothing waits
// in it, and nothing is under way.
func (a *activity) isEmpty() bool {
	return a.retired == nil && !a.viewPublished && a.parked() == 0 && a.waking.request == 0 && a.holding == nil && len(a.unwritten) == 0 &&
		a.fetcher.idle() && a.fetchBuffers.bytes == 0 &&
		len(a.followers.fetches) == 0 && !a.followers.busy() && !a.setAside.running &&
		!a.isrRequest.IsOpen() && a.serveQuota.idle() && a.fetchQuota.idle() && a.compaction.idle()
}

// parked returns how many requests wait.
func (a *activity) parked() int {
	return a.acks.len() + a.txnVerifications.held() + len(a.deletions) +
		a.watchers.len() + len(a.waitingRequests) + len(a.waking.held)
}

// becomeDormant makes the replica dormant if it may be. That is tried after its start and after
// each sweep, so a replica that is asked for something now and then stays awake.
func (p *Partition) becomeDormant(c stage.Context) {
	switch c.Message().(type) {
	case *message.Recovered, *message.Sweep:
	default:
		return
	}
	r := &p.replica
	if !mayBeDormant(r.Leadership()) || !p.isEmpty() || p.commits.pending() || p.mustFetch() || r.Unproven() || r.Resigned() ||
		len(p.repairs.damaged) > 0 || len(p.doubtfulTxns.txns) > 0 {
		return
	}
	p.waker.stop()
	p.activity = nil
	p.carried.dormant = true
	c.Send(message.BrokerAt(c.Self().Node), &message.ReplicaDormant{})
}
