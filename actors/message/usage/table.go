package usage

import (
	"maps"
	"strings"
	"sync"
	"sync/atomic"
)

// Other is the name of the entry that all share who have none of their own. No topic can have it.
const Other = "(other)"

// Table has counts for each name, up to a limit. A name keeps its entry until it is forgotten, so
// no count moves from one series to another. Any goroutine may use it.
type Table[C any] struct {
	namesMax int
	// serials is shared by the tables of a ledger.
	serials *atomic.Int64
	// other is nil until it is needed.
	other atomic.Pointer[Entry[C]]

	mu     sync.RWMutex
	byName map[string]*Entry[C]
}

// Entry has the counts of one name.
type Entry[C any] struct {
	Counts C
	// Serial is higher than the serial of every earlier entry of the ledger.
	Serial int64
}

func newTable[C any](namesMax int, serials *atomic.Int64) *Table[C] {
	return &Table[C]{namesMax: namesMax, serials: serials, byName: map[string]*Entry[C]{}}
}

// Of returns the counts of a name. A caller that keeps them asks again from time to time.
func (t *Table[C]) Of(name string) *C {
	if e := t.find(name, t.namesMax); e != nil {
		return &e.Counts
	}
	if t.other.Load() == nil {
		t.other.CompareAndSwap(nil, &Entry[C]{Serial: t.serials.Add(1)})
	}
	return &t.other.Load().Counts
}

// find returns the entry of a name, which it adds if there are fewer than limit. Otherwise it
// returns nil.
func (t *Table[C]) find(name string, limit int) *Entry[C] {
	t.mu.RLock()
	e, isFull := t.byName[name], len(t.byName) >= limit
	t.mu.RUnlock()
	if e != nil || isFull || name == Other {
		return e
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.byName[name] == nil && len(t.byName) < limit {
		t.byName[strings.Clone(name)] = &Entry[C]{Serial: t.serials.Add(1)}
	}
	return t.byName[name]
}

// All returns the entries by name, with Other if it is in use.
func (t *Table[C]) All() map[string]*Entry[C] {
	t.mu.RLock()
	all := maps.Clone(t.byName)
	t.mu.RUnlock()
	if other := t.other.Load(); other != nil {
		all[Other] = other
	}
	return all
}

// Forget drops the entries of some names, which makes room for others.
func (t *Table[C]) Forget(isGone func(name string, counts *C) bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	maps.DeleteFunc(t.byName, func(name string, e *Entry[C]) bool { return isGone(name, &e.Counts) })
}
