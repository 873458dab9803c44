package streams

import (
	"slices"

	"github.com/troupe-broker/troupe/sdk/streams/internal/state"
)

// fixedWindows are tumbling or hopping. The agenda has one entry for all keys of a window. Its
// value is the first key whose result is not passed on yet.
type fixedWindows[K, V, A any] struct{ *windowStore[K, V, A] }

// One step passes on at most this many results, and stops after this many bytes.
const (
	closeRowsMax  = 256
	closeBytesMax = 256 << 10
)

func (w fixedWindows[K, V, A]) update(e event[K, V], key []byte) bool {
	l := w.layout
	// The floor counts after the grace has been raised: an expired window must not begin again.
	first := max(e.time-l.Size+1, l.FirstOpen(w.store.Time()), w.store.Floor())
	first = (first + l.Advance - 1) / l.Advance * l.Advance
	for start := first; start <= e.time; start += l.Advance {
		rowKey := w.rowKey(key, start)
		old := w.store.Get(rowKey)
		sum, stored := w.with(w.decodeSum(old), e, l.At(start))
		if stored == nil {
			w.store.Delete(rowKey)
		} else {
			w.store.Put(rowKey, stored)
		}
		if w.agenda == nil {
			w.forward(e.key, l.At(start), old, sum)
		} else if old == nil {
			w.agenda.Add(start+l.Delay(), nil, nil)
		}
	}
	return first <= e.time
}

// close passes on some results of a window. A result that fails begins the next step, so that its
// retries are its own and do not repeat the results before it.
func (w fixedWindows[K, V, A]) close(entry state.Appointment) {
	span := w.layout.At(entry.Due - w.layout.Delay())
	rows, bytes := 0, 0
	for key, stored := range w.layout.Keys(w.store, span.Start, entry.Value) {
		if rows == 0 {
			w.forwardClosed(key, span, stored)
		} else if rows == closeRowsMax || bytes >= closeBytesMax || !w.tryClosed(key, span, stored) {
			w.agenda.Add(entry.Due, nil, slices.Clone(key))
			return
		}
		rows++
		bytes += len(key) + len(stored)
	}
}
