package nats

import (
	"slices"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
)

// A publisher that gives no reply subject would not notice a refusal. So each stream has a window
// for such messages. The bridge asks the stream to confirm its room for them, and gates pause the
// publishers of its subjects while a whole window is unconfirmed.

const (
	// confirmBytes is how much a stream gets before it is asked.
	confirmBytes = 256 << 10
	// windowMin and windowMax limit a stream's part of the node's window.
	windowMin = 2 * confirmBytes
	windowMax = 8 << 20
	// windowDivisor is the node's window as a part of what may wait for the disk.
	windowDivisor = 8
	// roomTimeout is when a stream is asked again.
	roomTimeout = 10 * time.Second
)

// inflow counts the messages without a reply for which a stream has not confirmed its room.
type inflow struct {
	// asked are the bytes before the open request; 0: there is none.
	asked int
	// later are the bytes since the last request.
	later int
	// paused are the filters that are announced as paused. A paused stream has an open request.
	paused []string
}

// isUnanswered reports whether a message is for a stream's log, and gets no response.
func isUnanswered(m *message.NATSMessage) bool {
	return m.Reply == "" && !strings.HasPrefix(m.Subject, jetStreamPrefix)
}

// countInflow counts a batch that an actor is about to get. If it returns true, the caller calls
// askForRoom after the batch is sent.
func (b *bridge) countInflow(owner message.Address, batch *message.ReceivedNATS) (mustAsk bool) {
	bytes := 0
	for i := range batch.Messages {
		if m := &batch.Messages[i]; isUnanswered(m) {
			bytes += receivedSize(m)
		}
	}
	if bytes == 0 {
		return false
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.inflows[owner] == nil {
		b.inflows[owner] = &inflow{}
	}
	b.inflows[owner].later += bytes
	return b.updateInflow(owner)
}

// askForRoom sends the request of an inflow, and the next one when that is due.
func (b *bridge) askForRoom(owner message.Address) {
	b.stage.Ask(owner, &message.AwaitRoom{}, roomTimeout, func(answer any) {
		if _, isLate := answer.(*stage.TimedOut); isLate || b.confirmInflow(owner) {
			b.askForRoom(owner)
		}
	})
}

// confirmInflow ends the open request. It returns true if the next one is due.
func (b *bridge) confirmInflow(owner message.Address) (mustAsk bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.inflows[owner].asked = 0
	b.askedStreams--
	return b.updateInflow(owner)
}

// updateInflow pauses or resumes an actor's publishers, and begins a request if one is due. The
// caller holds the mutex.
func (b *bridge) updateInflow(owner message.Address) (mustAsk bool) {
	f := b.inflows[owner]
	var filters []string
	if owned := b.routes.owned[owner]; owned != nil {
		filters = owned.Published
	}
	mustAsk = len(filters) > 0 && f.asked == 0 && f.later >= confirmBytes
	if mustAsk {
		f.asked = f.later
		f.later = 0
		b.askedStreams++
	}
	if len(filters) == 0 && f.asked == 0 {
		delete(b.inflows, owner)
	}
	window := int(b.queueBytes.Load()) / windowDivisor / max(b.askedStreams, 1)
	if f.asked+f.later < min(max(window, windowMin), windowMax) {
		filters = nil
	}
	if !slices.Equal(filters, f.paused) {
		b.setPaused(filters, true)
		b.setPaused(f.paused, false)
		f.paused = filters
	}
	return mustAsk
}

// setPaused pauses the publishers of filters on all nodes, or ends that. Other nodes learn it from
// a subscription, which ends by itself if this node is lost. The caller holds the mutex.
func (b *bridge) setPaused(filters []string, isPaused bool) {
	for _, filter := range filters {
		b.subscribers.paused.set(filter, isPaused)
		switch s := (subscription{subject: b.subscribers.pausedPrefix + filter}); {
		case b.subscribers.pausedPrefix == "":
		case isPaused:
			b.addSubscription(s)
		default:
			b.removeSubscription(s)
		}
	}
}
