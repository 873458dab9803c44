package nats

import (
	"context"
	"time"

	"golang.org/x/sync/semaphore"
)

const (
	// payloadFree is the largest payload that needs no room. The server's buffer for a connection
	// has this size.
	payloadFree = 64 << 10
	// payloadLarge separates the two kinds of payloads, so that very large ones delay no usual ones.
	payloadLarge = 2 << 20
	// payloadTimeout is how long a client may take to send a payload that has room.
	payloadTimeout = 30 * time.Second
)

// payloads limits the memory of messages that clients are sending. The server allocates all of a
// message when it has read its size.
type payloads struct {
	// each is the size of both semaphores.
	each         int64
	usual, large *semaphore.Weighted
}

func newPayloads(budget int) *payloads {
	each := int64(budget / 2)
	return &payloads{each: each, usual: semaphore.NewWeighted(each), large: semaphore.NewWeighted(each)}
}

// admit waits until there is room for a payload, in the order of the calls. One is always admitted.
func (p *payloads) admit(ctx context.Context, size int) (release func(), err error) {
	if size <= payloadFree {
		return func() {}, nil
	}
	room, bytes := p.usual, min(int64(size), p.each)
	if size > payloadLarge {
		room = p.large
	}
	if err := room.Acquire(ctx, bytes); err != nil {
		return nil, err
	}
	return func() { room.Release(bytes) }, nil
}
