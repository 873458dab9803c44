package streams

import (
	"slices"

	"github.com/troupe-broker/troupe/sdk/streams/internal/state"
	"github.com/troupe-broker/troupe/sdk/streams/internal/window"
)

// A sliding window can start at any millisecond, but the records in it change only where one enters
// or leaves. So the store has a piece for each such start, and the invariant is: a piece has the
// aggregate of every window that starts from it up to the next piece. No record is stored, and
// aggregates are never merged.
//
// For example, take windows of 10 ms that count. A record at 100 makes the pieces 90 (count 1) and
// 101 (empty). A record at 104 splits them at 94 and 105, and is added to those between: 90 has 1,
// 94 has 2, 101 has 1, and 105 is empty. Had the piece at 94 begun empty instead of as a copy of
// 90, its window would lack the first record.
//
// The pieces are committed in the transaction that has the input's offset. After a crash in the
// middle of an update, the store returns to the last commit, and the record is added once.

// slidingWindows keeps the pieces of each key. With OnClose, the agenda has an entry for each
// window, with the record's key.
type slidingWindows[K, V, A any] struct {
	*windowStore[K, V, A]
	pieces []slidingPiece
}

// slidingPiece is a piece as it was before a record.
type slidingPiece struct {
	start int64
	window.Piece
}

func (w *slidingWindows[K, V, A]) update(e event[K, V], key []byte) bool {
	left := max(e.time-w.layout.Size, 0)
	first := max(left, w.layout.FirstOpen(w.store.Time()))
	if first > e.time {
		return false
	}
	defer func() { clear(w.pieces) }()
	w.split(key, first, e.time+1)
	containing, right := w.pieces[:len(w.pieces)-1], w.pieces[len(w.pieces)-1]
	if first != left && !slices.ContainsFunc(containing, slidingPiece.Defined) {
		return false
	}
	for _, p := range containing {
		sum, stored := w.with(w.decodeSum(p.Aggregate()), e, w.layout.At(p.start))
		w.replace(e.key, key, p, window.NewPiece(p.Defined() || p.start == left, stored), sum)
	}
	if !right.Defined() {
		w.replace(e.key, key, right, window.NewPiece(true, right.Aggregate()), w.decode(right.Aggregate()))
	}
	return true
}

// split reads the pieces of a key from first to last. It makes those at both ends if they are
// missing, from the pieces before them.
func (w *slidingWindows[K, V, A]) split(key []byte, first, last int64) {
	w.pieces = append(w.pieces[:0], slidingPiece{start: first})
	var before window.Piece
	for start, p := range w.layout.Scan(w.store, key, first-w.layout.Size, last) {
		switch {
		case start < first:
			before = append(before[:0], p...)
		case start == first:
			w.pieces[0].Piece = slices.Clone(p)
		default:
			w.pieces = append(w.pieces, slidingPiece{start, slices.Clone(p)})
		}
	}
	if w.pieces[0].Piece == nil {
		w.pieces[0].Piece = window.NewPiece(false, before.Aggregate())
	}
	if end := w.pieces[len(w.pieces)-1]; end.start != last {
		w.pieces = append(w.pieces, slidingPiece{last, window.NewPiece(false, end.Aggregate())})
	}
}

// replace stores a piece, whose aggregate is sum.
func (w *slidingWindows[K, V, A]) replace(key K, encoded []byte, old slidingPiece, p window.Piece, sum row[A]) {
	w.store.Put(w.rowKey(encoded, old.start), p)
	switch {
	case p.Result() == nil && old.Result() == nil:
	case w.agenda == nil:
		w.forward(key, w.layout.At(old.start), old.Result(), sum)
	case old.Result() == nil:
		w.agenda.Add(old.start+w.layout.Delay(), encoded, nil)
	}
}

func (w *slidingWindows[K, V, A]) close(entry state.Appointment) {
	start := entry.Due - w.layout.Delay()
	if result := window.Piece(w.store.Get(w.rowKey(entry.Key, start))).Result(); result != nil {
		w.forwardClosed(entry.Key, w.layout.At(start), result)
	}
}
