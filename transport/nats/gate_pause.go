package nats

import (
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/troupe-broker/troupe/persistence/subject"
)

// pausedFilters are the subjects of the streams, on any node, that have no room for messages
// without a reply.
type pausedFilters struct {
	// isAny spares publishers the mutex while nothing is paused.
	isAny atomic.Bool
	// turn is held by the gate that has continued last. Gates continue one after the other, because
	// all of their input together could exceed a stream's reserve before the next pause begins.
	turn chan struct{}

	mu sync.RWMutex
	// counts has how often each filter is paused, and filters each of them once.
	counts  map[string]int
	filters subject.Routes[string]
	// resumed is closed and replaced when a filter's last pause ends.
	resumed chan struct{}
}

func newPausedFilters() *pausedFilters {
	return &pausedFilters{turn: make(chan struct{}, 1), counts: map[string]int{}, resumed: make(chan struct{})}
}

// set begins a pause of a filter, or ends one that has begun.
func (p *pausedFilters) set(filter string, isPaused bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case isPaused:
		p.counts[filter]++
		if p.counts[filter] == 1 {
			p.filters.Add(filter, filter)
		}
	case p.counts[filter] > 1:
		p.counts[filter]--
	default:
		delete(p.counts, filter)
		p.filters.Remove(filter, filter)
		close(p.resumed)
		p.resumed = make(chan struct{})
	}
	p.isAny.Store(len(p.counts) > 0)
}

// match adds the paused filters of a subject that found does not have yet.
func (p *pausedFilters) match(found []string, to string) []string {
	p.mu.RLock()
	defer p.mu.RUnlock()
	p.filters.Visit(to, func(filter string) {
		if !slices.Contains(found, filter) {
			found = append(found, filter)
		}
	})
	return found
}

// nextChange returns nil if none of the filters is paused, and otherwise a channel that is closed
// when that may have changed.
func (p *pausedFilters) nextChange(filters []string) <-chan struct{} {
	p.mu.RLock()
	defer p.mu.RUnlock()
	if slices.ContainsFunc(filters, func(filter string) bool { return p.counts[filter] > 0 }) {
		return p.resumed
	}
	return nil
}

// unansweredInput describes the messages without a reply that begin in one read of a gate.
type unansweredInput struct {
	// bytes is about their memory.
	bytes int
	// paused are the paused filters that they match.
	paused []string
	// largeTo is the subject of the last one with a large payload; empty: there is none.
	largeTo string
}

// noteUnanswered is called by the session for each message without a reply.
func (g *gate) noteUnanswered(to []byte, size int) {
	if hasPrefix(to, jetStreamPrefix) {
		return
	}
	u := &g.unanswered
	u.bytes += receivedBytes + size
	if size > payloadFree {
		u.largeTo = string(to)
	}
	if paused := g.door.bridge.subscribers.paused; paused.isAny.Load() {
		u.paused = paused.match(u.paused, string(to))
	}
}

// turnPerByte is how long a gate keeps the turn for each byte of its messages.
const turnPerByte = time.Nanosecond

// awaitStreams holds the input back until its streams have room, while other clients continue. It
// returns false if the connection or the door is closed first.
func (g *gate) awaitStreams() bool {
	b, u := g.door.bridge, &g.unanswered
	if len(u.paused) == 0 {
		return true
	}
	b.readers.delayed.Add(1)
	defer b.readers.delayed.Add(-1)
	for paused := b.subscribers.paused; ; {
		var turn chan struct{}
		change := paused.nextChange(u.paused)
		if change == nil {
			turn = paused.turn
		}
		select {
		case <-change:
			continue
		case turn <- struct{}{}:
		case <-g.open.Done():
			return false
		case <-g.door.closed:
			return false
		}
		if paused.nextChange(u.paused) == nil {
			time.AfterFunc(time.Duration(u.bytes)*turnPerByte, func() { <-turn })
			return true
		}
		<-turn
	}
}

// awaitPayloadRoom returns the room for a large payload at a time when its stream has room, too.
// A gate that waits for its stream holds none, since that would stop the publishers of others.
func (g *gate) awaitPayloadRoom(size, copies int) (release func(), err error) {
	b, u := g.door.bridge, &g.unanswered
	for {
		release, err = b.payloads.admit(g.open, size, copies)
		if err != nil || u.largeTo == "" {
			return release, err
		}
		u.paused = b.subscribers.paused.match(nil, u.largeTo)
		if len(u.paused) == 0 {
			return release, nil
		}
		release()
		if !g.awaitStreams() {
			return nil, net.ErrClosed
		}
	}
}
