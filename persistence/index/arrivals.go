package index

import (
	"slices"
	"sort"
)

// Arrivals has the times of messages whose records have misleading timestamps. Its owner stores it:
// neither the log nor the files of the index have these times.
type Arrivals []Arrival

// Arrival is the time of the messages from one sequence on and before another.
type Arrival struct {
	//lint:ignore U1000 msgpack reads the tag
	_msgpack struct{} `msgpack:",as_array"`
	From, To uint64
	// Earliest is when the first of them arrived, and Time what counts for all, in milliseconds.
	Earliest, Time int64
}

// arrivalsMax limits the entries. Beyond it neighbours are joined, and have the later time.
const arrivalsMax = 512

// Add gives a time to messages after all that have one. They share the last entry if its time
// differs by no more than the tolerance. It reports whether they got an entry of their own.
func (a *Arrivals) Add(from, to uint64, time, tolerance int64) (added bool) {
	all := *a
	if n := len(all); n > 0 && max(time-all[n-1].Time, all[n-1].Time-time) <= tolerance {
		all[n-1].To = to
		return false
	}
	if len(all) == arrivalsMax {
		all = all.joinClosest()
	}
	*a = append(all, Arrival{From: from, To: to, Earliest: time, Time: time})
	return true
}

// joinClosest joins the two neighbours whose messages become younger by the least time.
func (a Arrivals) joinClosest() Arrivals {
	best := 0
	for i := range len(a) - 1 {
		if a[i+1].Time-a[i].Earliest < a[best+1].Time-a[best].Earliest {
			best = i
		}
	}
	a[best].To = a[best+1].To
	a[best].Time = max(a[best].Time, a[best+1].Time)
	return slices.Delete(a, best+1, best+2)
}

// Keep forgets the times of all messages but those from one sequence on and before another.
func (a *Arrivals) Keep(from, to uint64) {
	*a = slices.DeleteFunc(*a, func(one Arrival) bool { return one.To <= from || one.From >= to })
	if n := len(*a); n > 0 {
		(*a)[n-1].To = min((*a)[n-1].To, to)
	}
}

// find returns the entry of a message; nil if it has none.
func (a Arrivals) find(sequence uint64) *Arrival {
	if len(a) == 0 {
		return nil
	}
	i := sort.Search(len(a), func(i int) bool { return a[i].To > sequence })
	if i == len(a) || a[i].From > sequence {
		return nil
	}
	return &a[i]
}

// TimeOf returns the time of a message whose record has a timestamp.
func (a Arrivals) TimeOf(sequence uint64, timestamp int64) int64 {
	if one := a.find(sequence); one != nil {
		return one.Time
	}
	return timestamp
}

// AtTime returns the sequence of the first message that is not older than a time in milliseconds,
// or the next sequence.
func (x *Index) AtTime(millis int64) uint64 {
	first := x.atTimestamp(millis)
	for _, one := range x.Arrivals {
		if one.Time < millis {
			continue
		}
		for sequence := range x.Sequences(one.From, min(one.To, first)) {
			return sequence
		}
	}
	return first
}

// atTimestamp is AtTime for the messages without an entry in Arrivals.
func (x *Index) atTimestamp(millis int64) uint64 {
	for _, b := range x.blocks {
		if b.live == 0 || b.maxTime < millis {
			continue
		}
		for i, e := range x.load(b).entries {
			if e.time >= millis && !b.isRemoved(i) && x.Arrivals.find(b.sequence(i)) == nil {
				return b.sequence(i)
			}
		}
	}
	return x.next
}
