package kafka

import (
	"cmp"
	"slices"
	"sync"

	"github.com/troupe-broker/troupe/internal/memory/shares"
)

// tightDivisor narrows the intake while the process is above its memory limit.
const tightDivisor = 8

// intake shares out the memory for requests. Bytes are counted before they are held, and all
// requests together never hold more than the limit and one request.
//
// A large request gets its memory in steps, as it arrives. Suppose that ten of them have a tenth of
// the limit each, and all need more: none could finish. So the oldest request that does not fit
// gets the overdraft, which is not counted until that request has arrived. The next overdraft waits
// until the count is back within the limit.
type intake struct {
	// isTight reports whether the process is short of memory.
	isTight func() bool

	mu   sync.Mutex
	max  int64
	used int64
	// arriving is the part of used that belongs to requests which are not whole yet.
	arriving  int64
	byHost    map[string]int64
	overdraft *claim
	// queue has the claims that wait, the oldest first.
	queue      []*claim
	lastNumber uint64
	waits      int64
}

// claim is the memory of the request that a connection is reading. Its fields belong to the intake.
type claim struct {
	host string
	// number orders requests by age; 0 before the request has asked for memory.
	number uint64
	// bytes are counted for it, and wants is what it waits for.
	bytes, wants int64
	granted      chan struct{}
}

func newIntake(max int64, isTight func() bool) *intake {
	return &intake{max: max, isTight: isTight, byHost: map[string]int64{}}
}

// setMax changes the limit. Requests keep what they have.
func (t *intake) setMax(bytes int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.max = bytes
	t.admitQueued()
}

func (t *intake) limit() int64 {
	if t.isTight() {
		return t.max / tightDivisor
	}
	return t.max
}

// takeSpare gives a request its first bytes before it has shown that it is on its way. Only half
// of the limit is given out like that.
func (t *intake) takeSpare(c *claim, bytes int) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.queue) > 0 || t.used+int64(bytes) > t.limit()/2 {
		return false
	}
	t.resize(c, int64(bytes))
	return true
}

// takeOrQueue reports whether a request may hold so many bytes in all. If not, it may once the
// claim's granted is closed.
func (t *intake) takeOrQueue(c *claim, bytes int64) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if c.number == 0 {
		t.lastNumber++
		c.number = t.lastNumber
	}
	c.wants = bytes
	t.admitQueued() // the limit may have risen since a garbage collection, and they were first
	if t.overdraft == c || t.admit(c, t.limit()) {
		return true
	}
	c.granted = make(chan struct{})
	at, _ := slices.BinarySearchFunc(t.queue, c, func(a, b *claim) int { return cmp.Compare(a.number, b.number) })
	t.queue = slices.Insert(t.queue, at, c)
	t.waits++
	return false
}

// admit gives a claim what it wants, if that is possible now.
func (t *intake) admit(c *claim, limit int64) bool {
	switch {
	case t.used+c.wants-c.bytes <= limit:
		t.resize(c, c.wants)
	case t.overdraft == nil && (t.used <= limit || t.used == t.arriving):
		t.overdraft = c
	default:
		return false
	}
	return true
}

// admitQueued follows every change that makes room.
func (t *intake) admitQueued() {
	if len(t.queue) == 0 {
		return
	}
	limit := t.limit()
	t.queue = slices.DeleteFunc(t.queue, func(c *claim) bool {
		isAdmitted := t.admit(c, limit)
		if isAdmitted {
			close(c.granted)
		}
		return isAdmitted
	})
}

func (t *intake) resize(c *claim, bytes int64) {
	t.arriving += bytes - c.bytes
	t.count(c.host, bytes-c.bytes)
	c.bytes = bytes
}

func (t *intake) count(host string, bytes int64) {
	t.used += bytes
	t.byHost[host] += bytes
	if t.byHost[host] == 0 {
		delete(t.byHost, host)
	}
}

// blocks reports whether other requests wait, and if so, whether this one has the overdraft.
func (t *intake) blocks(c *claim) (othersWait, hasOverdraft bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return len(t.queue) > 0, len(t.queue) > 0 && t.overdraft == c
}

// shrink returns what a request holds beyond so many bytes.
func (t *intake) shrink(c *claim, bytes int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.resize(c, min(c.bytes, int64(bytes)))
	t.admitQueued()
}

// end frees a claim for the connection's next request. kept bytes stay counted until release: the
// size of a request that has arrived, or zero.
func (t *intake) end(c *claim, kept int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if at := slices.Index(t.queue, c); at >= 0 {
		t.queue = slices.Delete(t.queue, at, at+1)
	}
	if t.overdraft == c {
		t.overdraft = nil
	}
	t.count(c.host, int64(kept))
	t.resize(c, 0)
	c.number = 0
	t.admitQueued()
}

// release returns the memory of requests that had arrived.
func (t *intake) release(host string, bytes int) {
	if bytes == 0 {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.count(host, -int64(bytes))
	t.admitQueued()
}

func (t *intake) use() shares.Use {
	t.mu.Lock()
	defer t.mu.Unlock()
	return shares.Use{Share: shares.Requests, Bytes: t.used, BytesMax: t.limit(), Waits: t.waits,
		Holders: shares.Largest(shares.Host, t.byHost)}
}
