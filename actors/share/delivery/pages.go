package delivery

import (
	"cmp"
	"container/heap"
	"slices"
)

// pages are the sets of a queue's offsets, and the columns of its records.
type pages struct {
	// list ascends. A page without open offsets stays until the next save.
	list []*page
	// recent is the result of the last search.
	recent *page
	// sizes, readyAt and suspects are the sums of those of all pages.
	sizes    [sets]int64
	readyAt  [Priorities]int64
	suspects int64
	// errorBytes is the memory of the errors of all pages.
	errorBytes int
	// dirty are the pages that the next save has to write or delete.
	dirty []*page
	wakes wakeHeap
	// bytes is the memory of all pages, as of their last count.
	bytes int64
}

// search returns the position of the first page that has an offset or begins after it.
func (ps *pages) search(offset int64) int {
	i, _ := slices.BinarySearchFunc(ps.list, offset-offset%pageSize, func(p *page, first int64) int { return cmp.Compare(p.first, first) })
	return i
}

// at returns the slot of an offset. Its page is nil if there is none.
func (ps *pages) at(offset int64) slot {
	first := offset - offset%pageSize
	if ps.recent == nil || ps.recent.first != first {
		i := ps.search(offset)
		if i == len(ps.list) || ps.list[i].first != first {
			return slot{}
		}
		ps.recent = ps.list[i]
	}
	return slot{ps.recent, int(offset - first)}
}

// extend opens an offset that is above all open ones.
func (ps *pages) extend(offset int64) slot {
	s := ps.at(offset)
	if s.page == nil {
		ps.list = append(ps.list, &page{first: offset - offset%pageSize})
		s = ps.at(offset)
	}
	ps.add(s, open)
	ps.markDirty(s.page)
	return s
}

// add puts a slot into a set that lacks it.
func (ps *pages) add(s slot, which set) {
	s.sets[which][s.i/64] |= 1 << (s.i % 64)
	ps.resize(s, which, 1)
}

// remove takes a slot out of a set, if it is in there.
func (ps *pages) remove(s slot, which set) {
	if s.in(which) {
		s.sets[which][s.i/64] &^= 1 << (s.i % 64)
		ps.resize(s, which, -1)
	}
}

func (ps *pages) resize(s slot, which set, by int16) {
	s.sizes[which] += by
	ps.sizes[which] += int64(by)
	switch {
	case which != ready:
	case s.isSuspect():
		s.suspects += by
		ps.suspects += int64(by)
	default:
		s.readyAt[s.priority()] += by
		ps.readyAt[s.priority()] += int64(by)
	}
}

// next returns the first member of a set from an offset on.
func (ps *pages) next(which set, from int64) (_ slot, found bool) {
	if ps.sizes[which] == 0 {
		return slot{}, false
	}
	for _, p := range ps.list[ps.search(from):] {
		if p.sizes[which] == 0 {
			continue
		}
		if i := p.sets[which].next(int(max(from-p.first, 0))); i < pageSize {
			return slot{p, i}, true
		}
	}
	return slot{}, false
}

// nextReady returns the first ready record of a priority from an offset on. It skips suspects.
func (ps *pages) nextReady(priority uint8, from int64) (_ slot, found bool) {
	if ps.readyAt[priority] == 0 {
		return slot{}, false
	}
	for _, p := range ps.list[ps.search(from):] {
		if p.readyAt[priority] == 0 {
			continue
		}
		for i := p.sets[ready].next(int(max(from-p.first, 0))); i < pageSize; i = p.sets[ready].next(i + 1) {
			if s := (slot{p, i}); s.priority() == priority && !s.isSuspect() {
				return s, true
			}
		}
	}
	return slot{}, false
}

// topPriority returns the highest priority of a ready record; 0 if there is none.
func (ps *pages) topPriority() uint8 {
	top := uint8(Priorities - 1)
	for top > 0 && ps.readyAt[top] == 0 {
		top--
	}
	return top
}

// wakeBy makes sure that a page is looked at by a time. The time 0 stands for never.
func (ps *pages) wakeBy(p *page, millis int64) {
	switch {
	case millis == 0:
	case p.wakeAt == 0:
		p.wakeAt = millis
		heap.Push(&ps.wakes, p)
	case millis < p.wakeAt:
		p.wakeAt = millis
		heap.Fix(&ps.wakes, p.heapIndex)
	}
}

func (ps *pages) markDirty(p *page) {
	if !p.dirty {
		p.dirty = true
		ps.dirty = append(ps.dirty, p)
	}
}

// count updates bytes after the columns of a page have changed.
func (ps *pages) count(p *page) {
	size := p.bytes()
	ps.bytes += int64(size - p.counted)
	p.counted = size
}

// dropEmpty forgets the pages without open offsets. None of them may be dirty.
func (ps *pages) dropEmpty() {
	ps.recent = nil
	ps.list = slices.DeleteFunc(ps.list, func(p *page) bool {
		if p.sizes[open] > 0 {
			return false
		}
		if p.wakeAt != 0 {
			heap.Remove(&ps.wakes, p.heapIndex)
		}
		ps.bytes -= int64(p.counted)
		return true
	})
}
