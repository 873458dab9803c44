package nats

import (
	"context"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/internal/memory"
)

// The server slows a publisher down by milliseconds only, and has no limit for what waits for the
// bridge or for another node. So gates and the bridge wait before they give it more.

const (
	// roomPoll is how often a publisher or the bridge looks for room.
	roomPoll = 2 * time.Millisecond
	// bulkReadBytes is the smallest read that waits. Requests and acknowledgements are smaller.
	bulkReadBytes = 16 << 10
	// forwardingMax is the most that waits for the bridge and for routes, whatever the budget.
	forwardingMax = 64 << 20
	// peerPatience is how long publishers wait for another node that takes nothing. It may be lost.
	peerPatience = time.Second
	// congestedFilter is reported like that of a slow reader while the bridge has a backlog.
	congestedFilter = "$TROUPE.congested"
)

// routeProgress is when a route has last written something.
type routeProgress struct {
	// written is about the number of bytes since its start.
	written int64
	at      time.Time
}

// isFull reports whether clients have more than their budget. It checks them first if so much was
// sent that they might.
func (r *readers) isFull() bool {
	if r.unchecked.Load() >= int64(r.budget()/8) {
		r.checkNow()
	}
	return r.exceeded.Load()
}

// checkNow checks the clients although the last check was recent.
func (r *readers) checkNow() {
	r.mu.Lock()
	r.notBefore = time.Time{}
	r.mu.Unlock()
	r.check(time.Now())
}

// awaitRoom delays a publisher while messages wait in the server. Stalled clients cannot do so for
// long, since they are disconnected after readersPatience. isLarge includes other nodes.
func (r *readers) awaitRoom(ctx context.Context, isLarge bool) {
	lacksRoom := func() bool { return r.isFull() || r.congested.Load() || (isLarge && r.waitsForPeer()) }
	if !lacksRoom() {
		return
	}
	r.delayed.Add(1)
	defer r.delayed.Add(-1)
	pause := readersIdlePause / 2
	if isLarge { // these are few, since they have room
		pause = roomPoll
	}
	for sleep(ctx, pause) && lacksRoom() {
		r.check(time.Now())
	}
}

// waitsForPeer reports whether the bridge of any node has had a backlog for a short time.
func (r *readers) waitsForPeer() bool {
	if !r.isAnyCongested() {
		r.peerCongestedAt.Store(nil)
		return false
	}
	r.peerCongestedAt.CompareAndSwap(nil, new(time.Now()))
	since := r.peerCongestedAt.Load()
	return since != nil && time.Since(*since) < peerPatience
}

// watchCopies checks the clients while the server copies one message for more of them than the
// budget allows. That cannot be paused.
func (r *readers) watchCopies(done <-chan struct{}) {
	for {
		select {
		case <-done:
			return
		case <-time.After(roomPoll):
			r.checkNow()
		}
	}
}

// checkForwarding notes how much waits for the bridge and for routes. The caller holds the mutex.
func (r *readers) checkForwarding(now time.Time) {
	limit, total := memory.Shrink(min(r.budget()/4, forwardingMax), memory.IsExceeded()), int(r.inner.Load())
	if has := total > limit; has != r.hasBacklog {
		r.hasBacklog = has
		r.setSlow(congestedFilter, has)
	}
	moving := total
	if len(r.ports) > 0 && r.ports[0].server.NumRoutes() > 0 {
		all, _ := r.ports[0].server.Routez(&server.RoutezOptions{}) // it never fails
		before := r.routes
		r.routes = make(map[uint64]routeProgress, len(all.Routes))
		for _, route := range all.Routes {
			p := before[route.Rid]
			if written := route.OutBytes - int64(route.Pending); written > p.written || route.Pending == 0 {
				p = routeProgress{written, now}
			}
			r.routes[route.Rid] = p
			total += route.Pending
			if now.Sub(p.at) < peerPatience {
				moving += route.Pending
			}
		}
	}
	r.forwarding.Store(int64(total))
	r.congested.Store(moving > limit)
}

// awaitReaders delays deliveries while clients have no room for them, until an answer waits.
func (c *connection) awaitReaders() {
	for b := c.bridge; (b.readers.isFull() || b.readers.crowded.Load()) && !c.isClosed(); time.Sleep(roomPoll) {
		b.mu.Lock()
		hasAnswers := len(c.out.answers) > 0
		b.mu.Unlock()
		if hasAnswers {
			return
		}
		b.readers.check(time.Now())
	}
}
