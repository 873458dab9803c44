package streams

import (
	"slices"

	"github.com/troupe-broker/troupe/sdk/streams/internal/state"
	"github.com/troupe-broker/troupe/sdk/streams/internal/window"
)

// sessionWindows keeps each session in the window.Cell of its end, so a session of any length stays
// above the floor. The agenda has an entry with the record's key for each session, which is due no
// later than it closes. The entry stays while the session grows within its cell.
type sessionWindows[K, V, A any] struct{ *windowStore[K, V, A] }

// openSession is a session with the cell that has it.
type openSession struct {
	window.Session
	cell window.Cell
}

func (w sessionWindows[K, V, A]) update(e event[K, V], key []byte) bool {
	l := w.layout
	cell := window.Cell(w.store.Get(w.rowKey(key, l.CellOf(e.time))))
	point := window.Span{Start: e.time, End: e.time}
	var buffer [2]openSession
	touched := w.touched(buffer[:0], key, e.time, cell)
	merged, sum := point, row[A]{time: state.NoTime}
	for _, s := range touched {
		merged = window.Span{Start: min(merged.Start, s.Start), End: max(merged.End, s.End)}
		later := w.decodeSum(s.Aggregate)
		if sum.OK {
			later.Value = w.merge(e.key, sum.Value, later.Value)
		}
		sum = later
	}
	closes := merged.End + l.Delay()
	if merged.End+l.Size+l.Grace < w.store.Time() {
		return false
	}
	sum, stored := w.with(sum, e, merged)
	if stored == nil {
		w.remove(e, key, touched)
		return true
	}
	if w.agenda != nil && closes == w.store.Time() {
		w.forward(e.key, merged, nil, sum) // it closes with its first record
		return true
	}
	moved := w.replace(key, cell, touched, window.Session{Span: merged, Aggregate: stored})
	switch {
	case w.agenda != nil:
		if moved {
			w.agenda.Add(closes, key, nil)
		}
	case merged == point:
		w.forward(e.key, merged, cell.Find(point), sum)
	default:
		for _, s := range touched {
			w.forward(e.key, s.Span, s.Aggregate, row[A]{time: s.End})
		}
		w.forward(e.key, merged, nil, sum)
	}
	return true
}

// touched appends the open sessions within the gap of a time, in their order. own is the cell of
// that time. Open sessions are more than the gap apart, so there are two at most.
func (w sessionWindows[K, V, A]) touched(to []openSession, key []byte, at int64, own window.Cell) []openSession {
	l := w.layout
	position := l.CellOf(at)
	s, ok := w.open(own)
	if ok {
		to = append(to, s)
	}
	if !ok || s.End < at {
		if later, ok := w.firstOpen(key, position+l.Size+1, at+l.Size); ok && later.Start <= at+l.Size {
			to = append(to, later)
		}
	}
	if before := l.CellOf(at - l.Size); before < position && (len(to) == 0 || to[0].Start > at) {
		if earlier, ok := w.open(w.store.Get(w.rowKey(key, before))); ok && earlier.End >= at-l.Size {
			to = slices.Insert(to, 0, earlier)
		}
	}
	return to
}

// open returns the open session of a cell.
func (w sessionWindows[K, V, A]) open(cell window.Cell) (openSession, bool) {
	for s := range cell.All() {
		if s.End >= w.layout.FirstOpen(w.store.Time()) {
			return openSession{s, cell}, true
		}
	}
	return openSession{}, false
}

// firstOpen returns the first open session in the cells from a position on. It can miss one that
// begins after start. Only a record that is out of order by more than the gap needs a scan.
func (w sessionWindows[K, V, A]) firstOpen(key []byte, from, start int64) (openSession, bool) {
	l := w.layout
	from, last := max(from, l.CellOf(l.FirstOpen(w.store.Time()))), l.CellOf(min(w.store.Seen(), start+w.store.Longest()))
	if from == last {
		return w.open(w.store.Get(w.rowKey(key, last)))
	}
	if from < last {
		for _, cell := range l.Scan(w.store, key, from, last) {
			if s, ok := w.open(slices.Clone(cell)); ok {
				return s, true
			}
		}
	}
	return openSession{}, false
}

// replace stores a session instead of those that it has merged. own is the cell of the record. It
// reports whether the session is new to its cell.
func (w sessionWindows[K, V, A]) replace(key []byte, own window.Cell, old []openSession, merged window.Session) (moved bool) {
	w.store.RaiseLongest(merged.End - merged.Start)
	position := w.layout.CellOf(merged.End)
	target, replaced := own, merged.Span
	moved = true
	for _, s := range old {
		at := w.layout.CellOf(s.End)
		if at == position {
			target, replaced = s.cell, s.Span
			moved = false
		} else if rest := s.cell.Without(s.Span); rest != nil {
			w.store.Put(w.rowKey(key, at), rest)
		} else {
			w.store.Delete(w.rowKey(key, at))
		}
	}
	w.store.Put(w.rowKey(key, position), target.Without(replaced).Append(merged))
	return moved
}

func (w sessionWindows[K, V, A]) close(entry state.Appointment) {
	end := entry.Due - w.layout.Delay()
	// Without a grace, the entries of 0.3.0 are a millisecond early, and can lead to the wrong cell.
	if next := w.layout.CellOf(end + 1); w.layout.Grace == 0 && next > end {
		if slices.ContainsFunc(slices.Collect(window.Cell(w.store.Get(w.rowKey(entry.Key, next))).All()),
			func(s window.Session) bool { return s.End == next }) {
			w.agenda.Add(entry.Due+1, entry.Key, nil)
		}
	}
	for s := range window.Cell(w.store.Get(w.rowKey(entry.Key, w.layout.CellOf(end)))).All() {
		if s.End == end {
			w.forwardClosed(entry.Key, s.Span, s.Aggregate)
		} else if s.End > end {
			w.agenda.Add(s.End+w.layout.Delay(), entry.Key, nil)
		}
	}
}
