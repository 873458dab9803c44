package vfs

import (
	"maps"
	"math/rand/v2"
	"slices"
)

// sector is the unit that a disk writes completely or not at all.
const sector = 512

// Crash returns the disk after a loss of power. For each file and directory, r decides whether
// unsynced changes are lost, kept, torn at a sector or written out of order. The old file system
// and its files return ErrCrashed from now on. The new one has the same options, but no locks and
// no injected faults.
func (m *MemoryFS) Crash(r *rand.Rand) *MemoryFS {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.crashed = true
	return m.crashedCopy(r)
}

// CrashClone returns the same disk as Crash, but the old file system stays usable. Tests can check
// any moment of a run with it.
func (m *MemoryFS) CrashClone(r *rand.Rand) *MemoryFS {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.crashedCopy(r)
}

// Kill returns the disk after a kill -9. The page cache survives, and unsynced writes stay
// unsynced. The old file system and its files return ErrCrashed from now on.
func (m *MemoryFS) Kill() *MemoryFS {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.crashed = true
	return &MemoryFS{opts: m.opts, root: m.root, used: m.used, readOnly: m.readOnly}
}

func (m *MemoryFS) crashedCopy(r *rand.Rand) *MemoryFS {
	c := crash{rand: r, nodes: map[*node]*node{}, survived: map[*change]bool{}}
	return &MemoryFS{opts: m.opts, root: c.node(m.root), used: c.used, readOnly: m.readOnly}
}

// crash is one loss of power. Its maps are only used for look-ups and never iterated, so that the
// result is reproducible.
type crash struct {
	rand  *rand.Rand
	nodes map[*node]*node
	// survived has the outcome of each change, because a move between directories is in the lists
	// of both.
	survived map[*change]bool
	used     int64
}

func (c *crash) node(n *node) *node {
	if done := c.nodes[n]; done != nil {
		return done
	}
	after := &node{}
	c.nodes[n] = after
	if n.dir != nil {
		after.dir = c.directory(n.dir)
	} else {
		after.file = c.file(n.file)
		c.used += after.file.live.size
	}
	return after
}

func (c *crash) directory(d *directory) *directory {
	entries := maps.Clone(d.durable)
	if entries == nil {
		entries = map[string]*node{}
	}
	keep := c.chooseSurvivors(len(d.changes))
	for i, ch := range d.changes {
		if c.survives(ch, keep(i)) {
			ch.apply(func(in *directory) map[string]*node {
				if in == d {
					return entries
				}
				return nil
			})
		}
	}
	after := &directory{live: make(map[string]*node, len(entries)), durable: make(map[string]*node, len(entries))}
	for _, name := range slices.Sorted(maps.Keys(entries)) {
		n := c.node(entries[name])
		after.live[name], after.durable[name] = n, n
	}
	return after
}

// survives returns whether a change survives. kept is the outcome if it is not decided yet.
func (c *crash) survives(ch *change, kept bool) bool {
	if ch.done {
		return true
	}
	if known, ok := c.survived[ch]; ok {
		return known
	}
	c.survived[ch] = kept
	return kept
}

// chooseSurvivors decides which of n changes survive: none, all, the first few, or any.
func (c *crash) chooseSurvivors(n int) func(i int) bool {
	if n == 0 {
		return nil
	}
	first := 0
	switch c.rand.IntN(4) {
	case 0:
	case 1:
		first = n
	case 2:
		first = c.rand.IntN(n)
	case 3:
		return func(int) bool { return c.rand.IntN(2) == 0 }
	}
	return func(i int) bool { return i < first }
}

func (c *crash) file(f *file) *file {
	left := f.durable.clone()
	if len(f.unsynced) > 0 {
		switch c.rand.IntN(4) {
		case 0: // all lost
		case 1:
			for _, d := range f.unsynced {
				d.apply(&left)
			}
		case 2:
			c.applyTorn(f.unsynced, &left)
		case 3:
			c.applyReordered(f.unsynced, &left)
		}
		if f.live.size > left.size && c.rand.IntN(4) == 0 {
			left.truncate(f.live.size) // the new size is on disk and the data is not: zeros
		}
	}
	return &file{durable: left, live: left.clone(), modified: f.modified, cache: pageCache{coldBelow: left.size}}
}

// applyTorn keeps the first few writes, and the first few sectors of the next one.
func (c *crash) applyTorn(writes []unsyncedWrite, to *content) {
	whole := c.rand.IntN(len(writes))
	for _, d := range writes[:whole] {
		d.apply(to)
	}
	torn := writes[whole]
	if torn.truncate {
		return
	}
	left := c.rand.IntN(int(sectorCount(torn)) + 1)
	torn.splitSectors(func(part unsyncedWrite, _ int64) {
		if left > 0 {
			part.apply(to)
			left--
		}
	})
}

// applyReordered leaves every sector as it was after one of the writes to it, or before all of
// them. A truncation happened or did not.
func (c *crash) applyReordered(writes []unsyncedWrite, to *content) {
	reached := map[int64]int{} // by sector: the number of writes that it has received
	for i, d := range writes {
		if d.truncate {
			if c.rand.IntN(2) == 0 {
				d.apply(to)
			}
			continue
		}
		d.splitSectors(func(part unsyncedWrite, sector int64) {
			seen, ok := reached[sector]
			if !ok {
				seen = c.rand.IntN(len(writes) + 1)
				reached[sector] = seen
			}
			if i < seen {
				part.apply(to)
			}
		})
	}
}

func sectorCount(d unsyncedWrite) int64 { return (d.at+int64(len(d.data))-1)/sector - d.at/sector + 1 }

// splitSectors splits a write at the sector boundaries of the file.
func (d unsyncedWrite) splitSectors(each func(part unsyncedWrite, sector int64)) {
	at, data := d.at, d.data
	for len(data) > 0 {
		n := min(sector-int(at%sector), len(data))
		each(unsyncedWrite{at: at, data: data[:n]}, at/sector)
		at, data = at+int64(n), data[n:]
	}
}
