package chaos

import (
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/troupe-broker/troupe/internal/history"
)

// watch follows the connections of a run, and fires its fault.
type watch struct {
	kind     kind
	recorder *recorder
	// usualWrites is the number of records that the service writes in a run without faults.
	usualWrites int64
	// fire completes a fault. It must not block.
	fire func(*shot)

	// mu guards the fields below, each connection, and the client and marks of each process.
	mu      sync.Mutex
	traffic *traffic
	trigger trigger
	// isArmed is set while the fault may fire.
	isArmed bool
	// fed has the ends of the input that is written, and isFeeding is set while more follows at once.
	fed       offsets
	isFeeding bool
	shots     []*shot
	// connections counts all that were opened.
	connections int
}

// shot is one firing of a fault.
type shot struct {
	process *process
	at      position
	extents []extent
	// number counts the shots of a run from 1.
	number int
	began  time.Duration
	// answered gets whether the request has succeeded.
	answered chan bool
	// miss is the reason why the shot shows nothing; empty if it has hit. It is final once isOver is
	// set.
	miss   string
	isOver bool
}

const tooLate = "it fired only after the work was done: give the service more input"

// locked calls a function under the lock.
func (w *watch) locked(f func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	f()
}

// open returns the tap for a new connection of a process.
func (w *watch) open(p *process, node int) tap {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.connections++
	p.client.connections++
	return &connection{watch: w, process: p, pending: map[int32]*exchange{},
		traffic: history.Traffic{Node: node, Connection: w.connections, Client: p.name}}
}

// consider fires the fault if a request or response triggers it, and returns the shot or nil. The
// caller holds mu.
func (w *watch) consider(p *process, a action, extents []extent) *shot {
	if len(extents) == 0 {
		return nil
	}
	t := w.traffic
	done, share := t.accepted, 0.0
	switch a {
	case committing:
		done = t.after(extents)
		share = float64(done.sum()) / float64(t.input.count)
		// A commit during the feed does not count: it is early only by chance.
		t.hasCommittedEarly = t.hasCommittedEarly || (!w.isFeeding && !done.covers(p.client.fetched))
	case producing:
		share = float64(t.written.sum()) / float64(max(w.usualWrites, 1))
	}
	if !w.isArmed || a != w.kind.firesAt() || p.isHit {
		return nil
	}
	at, fires := w.trigger.fire(extents, share)
	if !fires {
		return nil
	}
	if a == committing {
		// The handler must not get further than it was when its client sent the commit.
		p.group.freeze()
		p.isMuted = true
	}
	p.isHit = a != producing && w.kind != nodeDown
	s := &shot{process: p, at: at, extents: extents, number: len(w.shots) + 1, began: w.recorder.now(),
		answered: make(chan bool, 1)}
	if w.isLate(p, done) {
		s.miss = tooLate
	}
	w.shots = append(w.shots, s)
	w.fire(s)
	return s
}

// isLate reports whether no work is left that a fault could harm. done has the commits, with the
// one that triggers it.
func (w *watch) isLate(p *process, done offsets) bool {
	if w.kind != killAfterCommit {
		return done.sum() >= int64(w.traffic.input.count)
	}
	// This fault needs an instance at work: it has input that its commit does not cover.
	for own := range p.client.fetched {
		isComing := w.isFeeding && w.fed[own] < int64(len(w.traffic.input.records[own]))
		if done[own] < w.fed[own] || isComing {
			return false
		}
	}
	return true
}

// progress returns how many shots are over, and how many are not.
func (w *watch) progress() (over, running int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, s := range w.shots {
		if s.isOver {
			over++
		}
	}
	return over, len(w.shots) - over
}

// leftovers returns the memberships and transactional IDs of a process.
func (w *watch) leftovers(p *process) (members []member, transactions []string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for id, owner := range w.traffic.owners {
		if owner == p.client {
			transactions = append(transactions, id)
		}
	}
	return slices.Collect(maps.Keys(p.client.members)), transactions
}
