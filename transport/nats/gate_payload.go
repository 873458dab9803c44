package nats

import (
	"bytes"
	"context"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// A client that has room while others wait must send progressMin bytes within stallChecks
	// intervals. Checks are counted, since the node itself may have been paused.
	progressMin = 32 << 10
	stallChecks = 8
	// lineReadBytes is how much is read after a large payload. A gate keeps it while it waits.
	lineReadBytes = 3 << 10
)

// largePayload is a payload that a client is sending with room.
type largePayload struct {
	// number is that of the session. It belongs to Read, as do bytes and missing.
	number uint64
	// bytes is the memory of all copies that the server will make.
	bytes int
	// missing is how much the client has yet to send; 0 if that is nothing, or not known.
	missing int
	// isComplete is set once the server has been given the last bytes.
	isComplete atomic.Bool
	// received counts the bytes since the admission.
	received atomic.Int64
	// release gives the room back, and closes released. It may be called several times.
	release  func()
	released chan struct{}
}

// admitPayload waits until a payload that has begun at the end of the input may take its memory.
func (g *gate) admitPayload(size, missing int, number uint64) error {
	b := g.door.bridge
	copies := max(b.outlets.countSubscribers(subjectOfLast(g.input, size, missing)), 1)
	release, err := g.awaitPayloadRoom(size, copies)
	if err != nil {
		return err
	}
	b.readers.awaitRoom(g.open, true)
	p := &largePayload{number: number, bytes: size * copies, missing: missing, released: make(chan struct{})}
	p.release = sync.OnceFunc(func() {
		release()
		close(p.released)
	})
	g.large = p
	go g.watchPayload(p, b.payloads.roomFor(size))
	return g.socket.SetReadDeadline(time.Now().Add(payloadTimeout))
}

// subjectOfLast returns the subject of the incomplete message at the end of a session's output. It
// is empty if the session holds that message back.
func subjectOfLast(input []byte, size, missing int) string {
	end := len(input) - (size + len(lineEnd) - missing) - len(lineEnd)
	if missing == 0 || end < 0 {
		return ""
	}
	_, args, _ := bytes.Cut(input[bytes.LastIndexByte(input[:end], '\n')+1:end], []byte(" "))
	to, _, _ := bytes.Cut(args, []byte(" "))
	return string(to)
}

// countSubscribers returns how many copies of a message this node's clients get, without those for
// queue groups.
func (t *outlets) countSubscribers(to string) (count int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.filters.Visit(to, func(s *localSubscription) {
		if s.queue == "" {
			count++
		}
	})
	return count
}

// watchPayload returns the room if the connection ends, or if the client stalls while others wait.
func (g *gate) watchPayload(p *largePayload, room *payloadRoom) {
	ticker := time.NewTicker(recheckInterval)
	defer ticker.Stop()
	for stalls, mark := 0, int64(0); ; {
		select {
		case <-p.released:
			return
		case <-g.open.Done():
			p.release()
			return
		case <-ticker.C:
		}
		stalls++
		if received := p.received.Load(); received-mark >= progressMin || p.isComplete.Load() || g.door.lacksLease() {
			mark = received
			stalls = 0
		}
		if _, waiting := room.usage(); stalls >= stallChecks && waiting > 0 {
			g.door.bridge.payloads.stalled.Add(1)
			g.mu.Lock()
			who := g.who
			g.mu.Unlock()
			g.disconnect(&who, "it has stalled within a large message, and other clients wait for the memory")
			room.preferNewest(p.release)
			return
		}
	}
}

// continuePayload notes a read of a gate that has room. The room lasts until the server has parsed
// the message, unless the next one has begun.
func (g *gate) continuePayload(read, missing int, number uint64) {
	p, readers := g.large, &g.door.bridge.readers
	p.received.Add(int64(read))
	switch {
	case number == p.number:
		p.missing = missing
	case read == p.missing:
		p.isComplete.Store(true)
		if p.bytes > readers.budget() {
			go readers.watchCopies(p.released)
		}
	default:
		g.endPayload()
	}
}

// endPayload returns the room. From now on the message counts as unread.
func (g *gate) endPayload() {
	g.door.bridge.readers.unchecked.Add(int64(g.large.bytes))
	g.large.release()
	g.large = nil
	_ = g.socket.SetReadDeadline(time.Time{}) // a closed socket fails in the next read
}

// limitRead shortens the buffer of a read, so that it ends with a large payload. Otherwise the
// server would keep that payload while the gate waits for the room of the next one.
func (g *gate) limitRead(p []byte) []byte {
	switch {
	case g.large == nil:
	case g.large.isComplete.Load():
		g.endPayload()
		return p[:min(len(p), lineReadBytes)]
	case g.large.missing > 0:
		return p[:min(len(p), g.large.missing)]
	}
	return p
}

// sleep returns false if the context ends first.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-ctx.Done():
		return false
	}
}
