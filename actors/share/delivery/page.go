package delivery

import (
	"math"
	"math/bits"
)

// pageSize is the number of offsets in a page.
const pageSize = 1024

// bitmap has a bit for each offset of a page.
type bitmap [pageSize / 64]uint64

func (b *bitmap) has(i int) bool { return b[i/64]&(1<<(i%64)) != 0 }

// next returns the first index from i on whose bit is set; pageSize if there is none.
func (b *bitmap) next(i int) int {
	for ; i < pageSize; i = (i/64 + 1) * 64 {
		if rest := b[i/64] >> (i % 64); rest != 0 {
			return i + bits.TrailingZeros64(rest)
		}
	}
	return pageSize
}

// set names a set of offsets. The others are disjoint subsets of open. An open record in none of
// them is locked, or not indexed yet.
type set uint8

const (
	open    set = iota // unfinished
	ready              // it can be acquired
	delayed            // it waits for its due time
	blocked            // it waits for an earlier record with its key
	dead               // it waits to be written to the dead-letter topic
	sets
)

// byteColumn has a byte for each offset of a page. It takes no memory while all are 0.
type byteColumn struct{ values *[pageSize]uint8 }

func (c *byteColumn) get(i int) uint8 {
	if c.values == nil {
		return 0
	}
	return c.values[i]
}

func (c *byteColumn) put(i int, v uint8) {
	if c.values == nil {
		if v == 0 {
			return
		}
		c.values = new([pageSize]uint8)
	}
	c.values[i] = v
}

func (c *byteColumn) bytes() int {
	if c.values == nil {
		return 0
	}
	return pageSize
}

// numberColumn has a number for each offset of a page. It takes no memory while all are 0, and four
// bytes for each while they are within 2^31 of the first: 24 days in milliseconds.
type numberColumn struct {
	base   int64
	narrow *[pageSize]uint32 // the distance from base; 0 stands for 0
	wide   *[pageSize]int64
}

func (c *numberColumn) get(i int) int64 {
	switch {
	case c.wide != nil:
		return c.wide[i]
	case c.narrow == nil || c.narrow[i] == 0:
		return 0
	}
	return c.base + int64(c.narrow[i])
}

func (c *numberColumn) put(i int, v int64) {
	if c.wide == nil && c.narrow == nil {
		if v == 0 {
			return
		}
		c.base = v - 1<<31
		c.narrow = new([pageSize]uint32)
	}
	switch distance := uint64(v - c.base); {
	case c.wide != nil:
		c.wide[i] = v
	case v == 0:
		c.narrow[i] = 0
	case distance > 0 && distance <= math.MaxUint32:
		c.narrow[i] = uint32(distance)
	default:
		wide := new([pageSize]int64)
		for j := range wide {
			wide[j] = c.get(j)
		}
		wide[i] = v
		*c = numberColumn{wide: wide}
	}
}

func (c *numberColumn) bytes() int {
	switch {
	case c.wide != nil:
		return 8 * pageSize
	case c.narrow != nil:
		return 4 * pageSize
	}
	return 0
}

// page has the state of pageSize consecutive offsets. A queue keeps only pages with unfinished
// records, so its memory depends on their number and not on the distance between them.
type page struct {
	first int64
	sets  [sets]bitmap
	// sizes count the members of each set.
	sizes [sets]int16
	// readyAt counts the ready records of each priority, apart from those that suspects counts.
	readyAt  [Priorities]int16
	suspects int16

	// failures counts the deliveries that have failed by the record's own fault, and excused the other
	// ones that have ended.
	failures, excused byteColumn
	// suspicion grows with deliveries that end unacknowledged. That of a ready record does not change.
	suspicion byteColumn
	// errors ascend.
	errors []jobError
	// reasons has the Reason of each dead record.
	reasons byteColumn
	// priorities are stored as their difference from DefaultPriority, so that it takes no memory.
	priorities byteColumn
	// due is the end of a record's delay or backoff, and expiry that of its life, in milliseconds.
	due, expiry numberColumn
	// keys has the hash of each record's key, and successors the next offset with that hash.
	keys, successors numberColumn

	// wakeAt is no later than the next due time or expiry in the page; 0 if it is not in the heap.
	wakeAt    int64
	heapIndex int
	// dirty: the page differs from its stored form. stored: there is one.
	dirty, stored bool
	// counted is the page's part of the queue's bytes.
	counted int
}

// pageBytes is about the size of a page without its columns.
const pageBytes = 900

func (p *page) bytes() int {
	return pageBytes + p.failures.bytes() + p.reasons.bytes() + p.priorities.bytes() +
		p.excused.bytes() + p.suspicion.bytes() +
		p.due.bytes() + p.expiry.bytes() + p.keys.bytes() + p.successors.bytes()
}

// slot is one offset of a page.
type slot struct {
	*page
	i int
}

func (s slot) offset() int64 { return s.first + int64(s.i) }

// in reports whether the offset is in a set. That of a missing page is in none.
func (s slot) in(which set) bool { return s.page != nil && s.sets[which].has(s.i) }

func (s slot) priority() uint8 { return s.priorities.get(s.i) + DefaultPriority }

// deliveries counts those that have ended.
func (s slot) deliveries() int16 { return int16(s.failures.get(s.i)) + int16(s.excused.get(s.i)) }

// isSuspect reports whether a record is only delivered alone.
func (s slot) isSuspect() bool { return s.suspicion.get(s.i) >= isolationSuspicion }

// wakeHeap orders pages by wakeAt. It implements heap.Interface.
type wakeHeap []*page

func (h wakeHeap) Len() int           { return len(h) }
func (h wakeHeap) Less(i, j int) bool { return h[i].wakeAt < h[j].wakeAt }

func (h wakeHeap) Swap(i, j int) {
	h[i], h[j] = h[j], h[i]
	h[i].heapIndex = i
	h[j].heapIndex = j
}

func (h *wakeHeap) Push(x any) {
	p := x.(*page)
	p.heapIndex = len(*h)
	*h = append(*h, p)
}

func (h *wakeHeap) Pop() any {
	last := len(*h) - 1
	p := (*h)[last]
	(*h)[last] = nil
	*h = (*h)[:last]
	p.wakeAt = 0
	return p
}
