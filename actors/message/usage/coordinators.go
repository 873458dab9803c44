package usage

import (
	"sync"
	"time"
)

// Coordinators is the ledger of the groups, or of the transactional ids, that a node coordinates.
// Nothing is evicted from that state. At the limit the client that floods may create no more, and
// the others share a reserve of a quarter.
type Coordinators struct {
	mu    sync.Mutex
	limit Limit
	size  Size
	// reserveUsed is the growth above the limit. Loaded state does not count, so that other clients
	// keep their reserve after a failover or an upgrade.
	reserveUsed int64
	creators    creators
	refusals    Events
}

// NewCoordinators returns an empty ledger.
func NewCoordinators(limit Limit) *Coordinators {
	return &Coordinators{limit: limit, creators: creators{halfLife: 24 * time.Hour}}
}

// Limit returns the bound.
func (l *Coordinators) Limit() Limit {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.limit
}

func (l *Coordinators) setLimit(limit Limit) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.limit = limit
}

// Replace replaces the size of one coordinator. isLoaded is set for state that comes from the log.
func (l *Coordinators) Replace(before, after Size, isLoaded bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.size.Count += after.Count - before.Count
	l.size.Bytes += after.Bytes - before.Bytes
	if !isLoaded {
		l.reserveUsed += after.Bytes - before.Bytes
	}
	l.reserveUsed = max(min(l.reserveUsed, l.size.Bytes-l.limit.Bytes), 0)
}

// Admit decides whether a client may create a group or a transactional id of that name.
func (l *Coordinators) Admit(c *Client, name string, now time.Time) Verdict {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.creators.fade(now)
	reserves := [...]int64{clientFloods: 0, hostFloods: l.limit.Bytes / 8, othersFlood: l.limit.Bytes / 4}
	if l.size.Bytes >= l.limit.Bytes && l.reserveUsed >= reserves[l.creators.blame(c)] {
		l.creators.count(c, name, refused)
		return Verdict{Refused: true, Logs: l.refusals.add(1, now)}
	}
	l.creators.count(c, name, created)
	return Verdict{}
}

// HasRoom reports whether the state is below half of the limit.
func (l *Coordinators) HasRoom() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.size.Bytes < l.limit.Bytes/2
}

// Excess returns the fraction of the state that is beyond a count, or beyond an eighth of the
// limit.
func (l *Coordinators) Excess(count int) float64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.size.Count == 0 {
		return 0
	}
	return 1 - min(1, float64(count)/float64(l.size.Count), float64(l.limit.Bytes)/8/float64(l.size.Bytes))
}

// Stats returns the state of the ledger.
func (l *Coordinators) Stats(now time.Time) Stats {
	l.mu.Lock()
	defer l.mu.Unlock()
	return Stats{Size: l.size, Limit: l.limit, Refusals: l.refusals, Creators: l.creators.largest(now)}
}
