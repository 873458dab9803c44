package shares

import (
	"sync"
	"sync/atomic"
)

// Pool divides a share among holders that can live with less, such as the indexes of streams. It
// is safe for concurrent use.
//
// A holder may take half of what the others leave. So ten holders that all want more get an
// eleventh each, and the last eleventh is free for a newcomer. Nobody has to wait for another.
type Pool struct {
	share    *Share
	bytesMax atomic.Int64
	bytes    atomic.Int64
	waits    atomic.Int64

	mu sync.Mutex
	// names has the holdings that are not empty, with their topics.
	names map[*Holding]string
}

// NewPool returns a pool with so many bytes.
func NewPool(s *Share, bytes int64) *Pool {
	p := &Pool{share: s, names: map[*Holding]string{}}
	p.Resize(bytes)
	return p
}

// Resize changes the size of the pool. Holders follow when they next ask what is allowed.
func (p *Pool) Resize(bytes int64) { p.bytesMax.Store(bytes) }

// Holding is one holder's part of a pool. It belongs to one goroutine.
type Holding struct {
	pool  *Pool
	bytes atomic.Int64
}

// NewHolding returns an empty holding. The holder sets it to zero when it ends.
func (p *Pool) NewHolding() *Holding { return &Holding{pool: p} }

// Set notes what is held for a topic.
func (h *Holding) Set(topic string, bytes int64) {
	p, before := h.pool, h.bytes.Load()
	if before == bytes {
		return
	}
	h.bytes.Store(bytes)
	p.bytes.Add(bytes - before)
	if before > 0 && bytes > 0 {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if bytes > 0 {
		p.names[h] = topic
	} else {
		delete(p.names, h)
	}
}

// Allowed returns how much may be held.
func (h *Holding) Allowed() int64 { return h.pool.Allowed(h.bytes.Load()) }

// Allowed returns how much a holder may have who has so many of the pool's bytes. That is never
// less than 256 KiB, or than a sixteenth of a tiny pool.
func (p *Pool) Allowed(own int64) int64 {
	return max(p.HalfOfRest(own), min(256<<10, p.bytesMax.Load()/16), 1)
}

// HalfOfRest is Allowed without a minimum, for holders of which there may be very many.
func (p *Pool) HalfOfRest(own int64) int64 { return (p.bytesMax.Load() - (p.bytes.Load() - own)) / 2 }

// AddWaits counts clients that were delayed or refused for lack of room.
func (p *Pool) AddWaits(n int) { p.waits.Add(int64(n)) }

// Use returns how full the pool is.
func (p *Pool) Use() Use {
	p.mu.Lock()
	defer p.mu.Unlock()
	byTopic := map[string]int64{}
	for h, topic := range p.names {
		byTopic[topic] += h.bytes.Load()
	}
	return Use{Share: p.share, Bytes: p.bytes.Load(), BytesMax: p.bytesMax.Load(), Waits: p.waits.Load(),
		Holders: Largest(Topic, byTopic)}
}
