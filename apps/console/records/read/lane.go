package read

import (
	"math"
	"slices"
)

// lane is a partition in a scan. It is read in windows, each from low to high as the protocol
// demands. A forward scan has one window, and a backward scan has one below the other.
type lane[T any] struct {
	scan *Scan[T]
	span
	// floor is the lowest offset of a backward scan.
	floor int64
	// width is the number of offsets of the next window, and windows counts those that are finished.
	width   int64
	windows int

	// queue has the matches that wait for their turn, in the order of the scan.
	queue []match[T]
	// found has the matches of the current window, and fresh those of the current batch. hasDropped is
	// set if lower ones have made room for them.
	found      []match[T]
	fresh      []Record
	hasDropped bool
	// frontier is the timestamp of the last record in the order of the scan that has been examined,
	// and nextFrontier is that after the current window.
	frontier, nextFrontier int64
}

type match[T any] struct {
	offset, timestamp int64
	row               T
}

// askMin is the least number of bytes that a fetch asks of a partition.
const askMin = 16 << 10

func newLane[T any](scan *Scan[T], p *Partition, from, to int64) *lane[T] {
	count := int64(len(scan.topic.Partitions))
	l := &lane[T]{scan: scan, frontier: math.MinInt64, width: 2*int64(scan.Limit)/count + 2}
	l.span = span{Partition: p, first: from, next: from, end: to, ask: min(max(fetchBytes/count, askMin), 256<<10),
		visit: l.examine, flush: l.keepFresh}
	if scan.Backward {
		l.floor = to
		l.frontier = math.MaxInt64
		l.openWindow(from)
	}
	return l
}

func (l *lane[T]) openWindow(end int64) {
	l.end = end
	l.first = min(max(end-l.width, l.floor, l.Start), end)
	l.next = l.first
	l.fetched = 0
	l.widens = l.windows >= 2 // few records match, so the work for more of them is not wasted
	l.nextFrontier = math.MaxInt64
}

func (l *lane[T]) examine(r *Record) (bool, error) {
	if l.scan.Backward && r.Offset < l.floor {
		return true, nil
	}
	if !l.scan.Backward {
		l.frontier = r.Timestamp
	} else if l.nextFrontier == math.MaxInt64 {
		l.nextFrontier = r.Timestamp
	}
	matches, err := l.scan.Match(r)
	if !matches || err != nil {
		return true, err
	}
	depth := l.scan.depth
	if len(l.fresh) == 2*depth {
		l.fresh = slices.Delete(l.fresh, 0, depth)
		l.hasDropped = true
	}
	l.fresh = append(l.fresh, *r)
	return l.scan.Backward || len(l.found)+len(l.fresh) < depth, nil
}

// keepFresh makes rows of a batch's matches while their bytes are valid.
func (l *lane[T]) keepFresh() {
	depth := l.scan.depth
	l.hasDropped = l.hasDropped || len(l.found)+len(l.fresh) > depth
	for i := max(len(l.fresh)-depth, 0); i < len(l.fresh); i++ {
		r := &l.fresh[i]
		l.found = append(l.found, match[T]{r.Offset, r.Timestamp, l.scan.Row(r)})
	}
	l.found = slices.Delete(l.found, 0, max(len(l.found)-depth, 0))
	l.fresh = nil
}

// afterFetch queues the matches whose order is known, and chooses what to fetch next.
func (l *lane[T]) afterFetch() {
	l.trim()
	if !l.scan.Backward {
		l.queue = l.found
		l.found = nil
		if len(l.queue) < l.scan.depth {
			l.ask = min(4*l.ask, fetchBytes)
		}
		return
	}
	if l.next < l.end {
		l.ask = min(2*l.ask, fetchBytes)
		return
	}
	end := max(l.first, l.floor)
	if l.hasDropped {
		end = l.found[0].offset
		l.nextFrontier = l.found[0].timestamp
		l.windows = 0
	} else {
		l.windows++
		l.growWindow()
	}
	if l.nextFrontier != math.MaxInt64 {
		l.frontier = l.nextFrontier
	}
	slices.Reverse(l.found)
	l.queue = l.found
	l.found = nil
	l.hasDropped = false
	l.openWindow(end)
}

// growWindow widens the windows until one fills most of a fetch.
func (l *lane[T]) growWindow() {
	offsets := float64(max(l.end-l.first, 1))
	bytesPerOffset := float64(max(l.fetched, 1)) / offsets
	l.width = int64(max(min(8*offsets, 0.7*fetchBytes/bytesPerOffset, 1<<60), 2))
	l.ask = min(int64(1.3*bytesPerOffset*float64(l.width))+askMin, fetchBytes)
}

// isHungry reports whether the lane needs a fetch before it has a match.
func (l *lane[T]) isHungry() bool { return len(l.queue) == 0 && !l.isDone() }

// head returns the timestamp by which the lane is merged with the others.
func (l *lane[T]) head() int64 {
	if len(l.queue) > 0 {
		return l.queue[0].timestamp
	}
	return l.frontier
}

// position returns the offset up to which all matches have been returned.
func (l *lane[T]) position() int64 {
	switch {
	case len(l.queue) > 0 && l.scan.Backward:
		return l.queue[0].offset + 1
	case len(l.queue) > 0:
		return l.queue[0].offset
	case l.scan.Backward:
		return l.end
	}
	return l.next
}
