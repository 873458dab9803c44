package bufpool

import (
	"runtime"
	"slices"
	"sync"
)

// hugePool keeps the buffers of one huge class. A sync.Pool hides one buffer for each core from
// all other cores, and with twenty classes of megabytes these add up. Like a sync.Pool, it drops
// what nobody has taken between two garbage collections.
type hugePool struct {
	mu sync.Mutex
	// free is a stack. Its lowest idle buffers were not taken since the last collection.
	free []any
	idle int
	// aging is set while a call of age is due.
	aging bool
}

// Get returns the buffer that was used last; nil if there is none.
func (p *hugePool) Get() any {
	p.mu.Lock()
	defer p.mu.Unlock()
	last := len(p.free) - 1
	if last < 0 {
		return nil
	}
	b := p.free[last]
	p.free = slices.Delete(p.free, last, last+1)
	p.idle = min(p.idle, last)
	return b
}

// Put adds a buffer.
func (p *hugePool) Put(b any) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.free = append(p.free, b)
	p.ageLater()
}

// ageLater has age called after the next collection. The caller holds the lock.
func (p *hugePool) ageLater() {
	if !p.aging && len(p.free) > 0 {
		p.aging = true
		runtime.AddCleanup(new(*byte), (*hugePool).age, p)
	}
}

// age drops the idle buffers.
func (p *hugePool) age() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.free = slices.Delete(p.free, 0, p.idle)
	p.idle = len(p.free)
	p.aging = false
	p.ageLater()
}
