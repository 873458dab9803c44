//go:build integration

package kinds

import (
	"errors"
	"fmt"
	"sync"
	"time"
)

// ledger records pieces of work, and which of them the cluster has acknowledged. It is safe for
// concurrent use.
type ledger struct {
	site *site
	// first is the first ID. Ledgers share no IDs, so a record of a deleted topic is recognized.
	first int

	mu      sync.Mutex
	entries []entry
}

// entry has the times of a piece of work. Each is zero until it has happened.
type entry struct {
	began, acknowledged time.Time
	// finishing and finished are the start and the response of a consumer's last acknowledgement.
	finishing, finished time.Time
}

func (s *site) newLedger() *ledger {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.ledgers++
	return &ledger{site: s, first: s.ledgers * 100_000}
}

// record gives write the next ID, and counts the work as acknowledged if write returns nil. Work
// that failed may or may not have happened.
func (l *ledger) record(write func(id int) error) error {
	l.mu.Lock()
	id := l.first + len(l.entries)
	l.entries = append(l.entries, entry{began: time.Now()})
	l.mu.Unlock()
	if err := write(id); err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.entries[id-l.first].acknowledged = time.Now()
	return nil
}

// finish notes that the cluster has just confirmed a consumer's commit or acknowledgement, which
// was sent at began.
func (l *ledger) finish(id int, began time.Time) {
	if !l.has(id) {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.entries[id-l.first].finishing = began
	l.entries[id-l.first].finished = time.Now()
}

func (l *ledger) entry(id int) entry {
	l.mu.Lock()
	defer l.mu.Unlock()
	if id < l.first || id >= l.first+len(l.entries) {
		return entry{}
	}
	return l.entries[id-l.first]
}

// has reports whether the ID is one of this ledger.
func (l *ledger) has(id int) bool { return !l.entry(id).began.IsZero() }

// isOwed reports whether the work was acknowledged, and no setback excuses its loss.
func (l *ledger) isOwed(id int) bool {
	e := l.entry(id)
	return !e.acknowledged.IsZero() && !l.site.mayHaveUndone(e.began, e.acknowledged)
}

// isFinished reports whether a consumer has finished the work, and no setback excuses another
// delivery.
func (l *ledger) isFinished(id int) bool {
	e := l.entry(id)
	return !e.finished.IsZero() && !l.site.mayHaveUndone(e.finishing, e.finished)
}

// owed returns the IDs for which isOwed holds, in ascending order.
func (l *ledger) owed() (ids []int) {
	for id := l.first; l.has(id); id++ {
		if l.isOwed(id) {
			ids = append(ids, id)
		}
	}
	return ids
}

// atLeastOnce returns an error if seen lacks owed work, or has an ID of another ledger.
func (l *ledger) atLeastOnce(seen []int) error {
	var missing, foreign []int
	isSeen := map[int]bool{}
	for _, id := range seen {
		isSeen[id] = true
		if !l.has(id) {
			foreign = append(foreign, id)
		}
	}
	for _, id := range l.owed() {
		if !isSeen[id] {
			missing = append(missing, id)
		}
	}
	return errors.Join(listError("acknowledged but missing", missing), listError("never written here", foreign))
}

// exactlyOnce is atLeastOnce, and also returns an error if seen has an ID twice.
func (l *ledger) exactlyOnce(seen []int) error {
	var repeated []int
	isSeen := map[int]bool{}
	for _, id := range seen {
		if isSeen[id] {
			repeated = append(repeated, id)
		}
		isSeen[id] = true
	}
	return errors.Join(l.atLeastOnce(seen), listError("repeated", repeated))
}

// listError returns an error with the first of the IDs, or nil if there are none.
func listError(problem string, ids []int) error {
	if len(ids) == 0 {
		return nil
	}
	return fmt.Errorf("%d %s: %v", len(ids), problem, ids[:min(len(ids), 12)])
}
