package streams

import (
	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/streams/internal/graph"
	"github.com/troupe-broker/troupe/sdk/streams/internal/state"
	"github.com/troupe-broker/troupe/sdk/streams/internal/task"
	"github.com/troupe-broker/troupe/sdk/streams/internal/window"
)

// windowOperator aggregates in windows of one shape.
type windowOperator[K, V any] interface {
	// update adds a record, whose key is encoded. It returns false if the record is late.
	update(e event[K, V], key []byte) bool
	// close passes on the results that an entry of the agenda stands for.
	close(state.Appointment)
}

func aggregateWindows[K, V, A any](s Stream[K, V], w *windowing, a aggregation[K, V, A]) Table[Windowed[K], A] {
	s.flow.topology.require("the aggregate "+a.name, s.keys, a.values)
	storeKeys := describeKeys(s.keys, w.keyOfWindow)
	watchPartitions(s.flow.topology, "the aggregate "+a.name, a.name, s.keyed(nil))
	s.keys = storing(s.flow.topology, "store", a.name, s.keys)
	a.values = storing(s.flow.topology, "store", a.name, a.values)
	layout, decodeSum := w.layout(), updating(s.flow.topology, a.name, a.values)
	out := Table[Windowed[K], A]{keys: windowKeys(s.keys), values: a.values, wantsOld: new(bool), rekeyed: true, final: w.onClose,
		deletion: &deletion[Windowed[K], A]{}}
	out.store = s.flow.topology.graph.AddStore(&graph.Store{Name: a.name, Kind: w.kind(), Retention: w.size + w.grace + w.retention,
		Clocked: true, Windows: windowListing{layout}, Step: graph.StepAggregate, Keys: storeKeys})
	out.lookup = func(rows state.Reader, key Windowed[K]) row[A] {
		return decodeRow(a.values, a.name, layout.Aggregate(rows, encode(s.keys, key.Key), key.span()))
	}
	out.changes = newFlow[change[Windowed[K], A]](s.flow.topology, &graph.Node{Label: w.name + " " + a.label,
		Parents: []*graph.Node{s.flow.node}, Stores: []*graph.Store{out.store}, Need: a.need()})
	if w.onClose {
		out.changes.node.Delay = layout.Delay()
	}
	s.flow.connect(func(t *task.Task) func(event[K, V]) {
		rows := &windowStore[K, V, A]{aggregation: a, layout: layout, keys: s.keys, task: t, store: t.Store(a.name),
			next: out.changes.next(t), wantsOld: *out.wantsOld, deletion: out.deletion, decodeSum: decodeSum}
		operator, afterRepartition := rows.operator(), s.flow.node.AfterRepartition()
		if w.onClose {
			rows.agenda = state.NewAgenda(rows.store, state.EventAgenda)
			t.OnClose(rows.agenda, rows.store, out.changes.node.Behind, operator.close)
		}
		return func(e event[K, V]) {
			if e.noKey || e.tombstone {
				t.Drop()
				return
			}
			rows.advance(e.time)
			if !operator.update(e, encode(s.keys, e.key)) {
				t.Late(a.name)
			} else if !layout.IsComplete(e.time, rows.store.Time()) {
				t.NoteDelay(task.BeyondGrace, a.name, afterRepartition)
			}
		}
	})
	return out
}

// windowStore has what the operators of all shapes share within a task. A stored aggregate is an
// encodeRow, or nil if it is missing.
type windowStore[K, V, A any] struct {
	aggregation[K, V, A]
	layout *window.Layout
	keys   sdk.Codec[K]
	task   *task.Task
	store  *state.Store
	// agenda has the times at which windows close. It is nil if every update is a result.
	agenda   *state.Agenda
	next     func(change[Windowed[K], A])
	wantsOld bool
	deletion *deletion[Windowed[K], A]
	scratch  []byte
	// decodeSum is decode for an aggregate that is continued.
	decodeSum func(stored []byte) row[A]
}

func (w *windowStore[K, V, A]) operator() windowOperator[K, V] {
	switch w.layout.Shape {
	case window.Sliding:
		return &slidingWindows[K, V, A]{windowStore: w}
	case window.Sessions:
		return sessionWindows[K, V, A]{w}
	}
	return fixedWindows[K, V, A]{w}
}

// advance raises the stream time, and expires old windows whose results are passed on.
func (w *windowStore[K, V, A]) advance(to int64) {
	w.store.Observe(to)
	done := w.store.Time()
	if w.agenda != nil {
		done = max(min(done, w.agenda.Earliest()), 0)
	}
	w.store.Expire(w.layout.Floor(done))
}

// rowKey returns the key of a row in the store. It is valid until the next call.
func (w *windowStore[K, V, A]) rowKey(key []byte, position int64) []byte {
	w.scratch = w.layout.Key(w.scratch[:0], key, position)
	return w.scratch
}

func (w *windowStore[K, V, A]) decode(stored []byte) row[A] {
	return decodeRow(w.values, w.name, stored)
}

// with returns the aggregate of a window with one more record, and its stored form. Both are
// missing if DeleteIf matches.
func (w *windowStore[K, V, A]) with(sum row[A], e event[K, V], span window.Span) (row[A], []byte) {
	sum = row[A]{Some(w.add(e.key, e.value, sum.Optional)), max(sum.time, e.time)}
	if len(w.deletion.matches) > 0 && w.deletion.removes(windowed(e.key, span), sum.Value) {
		return row[A]{time: sum.time}, nil
	}
	return sum, encodeRow(w.values, sum.Value, sum.time)
}

// forward passes on the change of a window from a stored aggregate to a new one.
func (w *windowStore[K, V, A]) forward(key K, span window.Span, old []byte, sum row[A]) {
	c := change[Windowed[K], A]{key: windowed(key, span), new: sum.Optional, time: sum.time}
	if w.wantsOld {
		c.old = w.decode(old)
	}
	w.next(c)
}

// forwardStored passes on the only result of a window.
func (w *windowStore[K, V, A]) forwardStored(key []byte, span window.Span, stored []byte) {
	w.forward(decodeStored(w.keys, w.name, key), span, nil, w.decode(stored))
}

// forwardClosed is forwardStored for an entry of the agenda. A result that fails for good goes to
// the dead letters.
func (w *windowStore[K, V, A]) forwardClosed(key []byte, span window.Span, stored []byte) {
	w.scratch = appendWindowed(w.scratch[:0], key, span)
	w.task.Guard(w.name, w.scratch, rowValue(stored), func() { w.forwardStored(key, span, stored) })
}

// tryClosed is forwardClosed that leaves no trace of a failure, and returns false for it.
func (w *windowStore[K, V, A]) tryClosed(key []byte, span window.Span, stored []byte) bool {
	w.scratch = appendWindowed(w.scratch[:0], key, span)
	return w.task.Try(w.scratch, rowValue(stored), func() { w.forwardStored(key, span, stored) })
}
