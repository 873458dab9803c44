package vitals

import (
	"math"
	"slices"
	"time"
)

// arrivalsMax bounds the memory of [Ends].
const arrivalsMax = 32

// Ends follows the end of a partition, to find when a record has arrived. It needs neither the
// records nor the clocks of their producers.
type Ends struct {
	// first is the offset from which arrivals are known. Earlier records had arrived at firstAt.
	first, firstAt int64
	// seenAt is the time of the last measurement; 0: there was none. Times are in milliseconds.
	seenAt   int64
	arrivals []arrival
}

// arrival is a time in which the end has risen to an offset.
type arrival struct{ from, to, end int64 }

// End returns the last end; -1 if there was none.
func (e *Ends) End() int64 {
	switch {
	case e.seenAt == 0:
		return -1
	case len(e.arrivals) == 0:
		return e.first
	}
	return e.arrivals[len(e.arrivals)-1].end
}

// Set records the end at a time. A lower one, as after a truncation, begins anew.
func (e *Ends) Set(now time.Time, end int64) {
	at := now.UnixMilli()
	switch last := e.End(); {
	case last < 0 || end < last:
		*e = Ends{first: end, firstAt: at}
	case end > last:
		e.arrivals = append(e.arrivals, arrival{e.seenAt, at, end})
	}
	e.seenAt = at
	if len(e.arrivals) > arrivalsMax {
		e.joinTwo()
	}
}

// joinTwo joins the two arrivals that are shortest for their age, so that the error of an age stays
// a small share of it.
func (e *Ends) joinTwo() {
	best, least := 0, math.Inf(1)
	for i, a := range e.arrivals[:len(e.arrivals)-1] {
		if share := float64(e.arrivals[i+1].to-a.from) / float64(e.seenAt-a.from+1); share < least {
			best = i
			least = share
		}
	}
	e.arrivals[best+1].from = e.arrivals[best].from
	e.arrivals = slices.Delete(e.arrivals, best, best+1)
}

// Forget drops what concerns only records below an offset.
func (e *Ends) Forget(below int64) {
	n := 0
	for ; n < len(e.arrivals) && e.arrivals[n].end <= below; n++ {
		e.first = e.arrivals[n].end
		e.firstAt = e.arrivals[n].to
	}
	e.arrivals = slices.Delete(e.arrivals, 0, n)
}

// Arrival estimates when the record at an offset below the end has arrived. If known is false, it
// has arrived at that time or at any before.
func (e *Ends) Arrival(offset int64) (at time.Time, known bool) {
	start := e.first
	if offset < start {
		return time.UnixMilli(e.firstAt), false
	}
	for _, a := range e.arrivals {
		if offset < a.end {
			share := (float64(offset-start) + 0.5) / float64(a.end-start)
			return time.UnixMilli(a.from + int64(share*float64(a.to-a.from))), true
		}
		start = a.end
	}
	return time.UnixMilli(e.seenAt), true
}
