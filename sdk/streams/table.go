package streams

import (
	"slices"
	"time"

	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/streams/internal/graph"
	"github.com/troupe-broker/troupe/sdk/streams/internal/state"
	"github.com/troupe-broker/troupe/sdk/streams/internal/task"
)

// Table has the latest value of each key. Later steps get each change of a row.
type Table[K, V any] struct {
	changes *flow[change[K, V]]
	keys    sdk.Codec[K]
	values  sdk.Codec[V]
	// store has the rows, or those that they are computed from.
	store *graph.Store
	// steps has the labels of the steps that compute the rows from that store.
	steps []string
	// lookup returns the row of a key from that store. It serves tasks and queries.
	lookup func(rows state.Reader, key K) row[V]
	// decodeSum decodes a row that an aggregate continues. Only newTable sets it.
	decodeSum func(stored []byte) row[V]
	// wantsOld is true if a later step needs the old value of a change. Tables that are computed from
	// the same store share it.
	wantsOld *bool
	// rekeyed is true if a row can be in another task than its key belongs to, as that of a window.
	rekeyed bool
	// lifetime is how long rows stay, or 0 for ever. It is nil unless newTable has made the table.
	lifetime *time.Duration
	// deletion is nil unless the table has a store of its own.
	deletion *deletion[K, V]
	// coalesced is true if steps that look up no rows get one change of a row in each transaction.
	coalesced bool
	// final is true if each row has only one change.
	final bool
}

// change is an update of a row. old is missing unless the table's wantsOld is true.
type change[K, V any] struct {
	key  K
	old  row[V]
	new  Optional[V]
	time int64
}

// row is a value with the event time of its last update. A missing one has state.NoTime.
type row[V any] struct {
	Optional[V]
	time int64
}

// newTable returns a table whose store has a rowKey and an encodeRow for each row. The caller sets
// its changes.
func newTable[K, V any](t *Topology, step, name string, keys sdk.Codec[K], values sdk.Codec[V]) Table[K, V] {
	t.require("the table "+name, keys, values)
	store := t.graph.AddStore(&graph.Store{Name: name, Kind: "table", Step: step, Keys: describeKeys(keys, keyOfRow)})
	keys, values = storing(t, "store", name, keys), storing(t, "store", name, values)
	return Table[K, V]{keys: keys, values: values, store: store, wantsOld: new(bool), lifetime: new(time.Duration), deletion: &deletion[K, V]{},
		decodeSum: updating(t, name, values),
		lookup: func(rows state.Reader, key K) row[V] {
			return decodeRow(values, name, rows.Get(rowKey(nil, encode(keys, key))))
		}}
}

// path returns how the table's rows come from its store.
func (t Table[K, V]) path() graph.Path { return graph.Path{Table: t.store, Steps: t.steps} }

// rowWriter updates the rows of a table of newTable within a task, and passes the changes on.
type rowWriter[K, V any] struct {
	table Table[K, V]
	store *state.Store
	next  func(change[K, V])
	// expiry is nil unless rows expire.
	expiry *expiry
	// onExpired gets the key and the time of each row that expires, unless it is nil.
	onExpired func(key []byte, rowTime int64)
	// key is that of the row in the store, and stored its value before the update.
	key, stored []byte
}

// writer returns the table's rowWriter for a task.
func (t Table[K, V]) writer(of *task.Task) *rowWriter[K, V] {
	w := &rowWriter[K, V]{table: t, store: of.Store(t.store.Name), next: t.changes.next(of)}
	w.expiry = task.Shared(of, t.lifetime, func() *expiry { return startExpiry(of, t.store.Name, *t.lifetime, w.forwardExpired) })
	return w
}

// forwardExpired passes on the deletion of a row that has expired.
func (w *rowWriter[K, V]) forwardExpired(key, stored []byte, at int64) {
	t := w.table
	if w.onExpired != nil {
		w.onExpired(key, state.TimeAt(stored))
	}
	c := change[K, V]{key: decodeStored(t.keys, t.store.Name, key), time: at}
	if *t.wantsOld {
		c.old = decodeRow(t.values, t.store.Name, stored)
	}
	w.next(c)
}

// get returns the row of a key, and prepares update.
func (w *rowWriter[K, V]) get(key K) row[V] {
	return decodeRow(w.table.values, w.table.store.Name, w.load(key))
}

// getSum is get for an update that builds on the row.
func (w *rowWriter[K, V]) getSum(key K) row[V] { return w.table.decodeSum(w.load(key)) }

func (w *rowWriter[K, V]) load(key K) (stored []byte) {
	w.key = rowKey(w.key[:0], encode(w.table.keys, key))
	w.stored = w.store.Get(w.key)
	return w.stored
}

// set replaces or deletes the row of a key.
func (w *rowWriter[K, V]) set(key K, value Optional[V], at int64) {
	w.key = rowKey(w.key[:0], encode(w.table.keys, key))
	if *w.table.wantsOld || w.expiry != nil {
		w.stored = w.store.Get(w.key)
	}
	w.update(key, value, at)
}

// update is set after get. The old value is decoded again, because a function may have changed the
// one that get has returned.
func (w *rowWriter[K, V]) update(key K, value Optional[V], at int64) {
	if value.OK && w.table.deletion.removes(key, value.Value) {
		value = Optional[V]{}
	}
	c := change[K, V]{key: key, new: value, time: at}
	if *w.table.wantsOld {
		c.old = decodeRow(w.table.values, w.table.store.Name, w.stored)
	}
	if value.OK && w.expiry != nil {
		w.expiry.update(w.key, w.stored, at)
	}
	if value.OK {
		w.store.Put(w.key, encodeRow(w.table.values, value.Value, at))
	} else {
		w.store.Delete(w.key)
	}
	w.next(c)
}

// FromTable returns a topic as a table in the store name. The last record of a key counts, whatever
// its time. A tombstone deletes the row, and a record without a key is dropped.
func FromTable[K, V any](t *Topology, topic, name string, keys sdk.Codec[K], values sdk.Codec[V], options ...SourceOption[V]) Table[K, V] {
	s := From(t, topic, keys, values, options...)
	s.flow.node.Table = true
	return s.Table(name)
}

// Table returns the latest value of each key in the store name, as FromTable does.
func (s Stream[K, V]) Table(name string) Table[K, V] {
	s.requirePartitioned("the table " + name)
	out := newTable(s.flow.topology, graph.StepTable, name, s.keys, s.values)
	watchPartitions(s.flow.topology, "the table "+name, name, s.keyed(out.store))
	out.changes = newFlow[change[K, V]](s.flow.topology, &graph.Node{Label: "table", Parents: []*graph.Node{s.flow.node},
		Stores: []*graph.Store{out.store}, Need: graph.Sequence})
	s.flow.connect(func(t *task.Task) func(event[K, V]) {
		rows := out.writer(t)
		return func(e event[K, V]) {
			if e.noKey {
				t.Drop()
				return
			}
			rows.set(e.key, Optional[V]{e.value, !e.tombstone}, e.time)
		}
	})
	return out
}

// Stream returns a record for each change of a row. The record of a deleted row is a tombstone.
func (t Table[K, V]) Stream() Stream[K, V] {
	if t.coalesced {
		t.changes.topology.require("Coalesce", t.values)
	}
	out := then(t.changes, "stream", nil, func(of *task.Task, next func(event[K, V])) func(change[K, V]) {
		if t.coalesced {
			return coalesceEvents(of, t, next)
		}
		return func(c change[K, V]) {
			next(event[K, V]{key: c.key, value: c.new.Value, time: c.time, tombstone: !c.new.OK})
		}
	})
	out.node.Updates = !t.final
	return Stream[K, V]{flow: out, keys: t.keys, values: t.values, rekeyed: t.rekeyed}
}

// Filter keeps the rows for which keep returns true. A row that no longer matches is deleted. keep
// must give the same result each time, since the table has no store of its own.
func (t Table[K, V]) Filter(keep func(K, V) bool) Table[K, V] {
	t.changes.topology.require("Filter", keep)
	*t.wantsOld = true
	return derive(t, "filter", t.values, true, func(key K, value V) Optional[V] {
		if keep(key, value) {
			return Some(value)
		}
		return Optional[V]{}
	})
}

// MapRows replaces the value of each row. to must give the same result each time, since the table
// has no store of its own.
func MapRows[K, V, W any](t Table[K, V], to func(K, V) W, values sdk.Codec[W]) Table[K, W] {
	t.changes.topology.require("MapRows", to)
	return derive(t, "map rows", values, false, func(key K, value V) Optional[W] { return Some(to(key, value)) })
}

// derive returns a table whose rows are computed from those of another. With quiet, it passes on no
// change of a row that stays missing.
func derive[K, V, W any](t Table[K, V], label string, values sdk.Codec[W], quiet bool, to func(K, V) Optional[W]) Table[K, W] {
	convert := func(key K, value Optional[V]) Optional[W] {
		if !value.OK {
			return Optional[W]{}
		}
		return to(key, value.Value)
	}
	out := Table[K, W]{keys: t.keys, values: values, store: t.store, wantsOld: t.wantsOld, rekeyed: t.rekeyed, coalesced: t.coalesced,
		final: t.final, steps: append(slices.Clip(t.steps), label)}
	out.changes = then(t.changes, label, nil, func(_ *task.Task, next func(change[K, W])) func(change[K, V]) {
		return func(c change[K, V]) {
			converted := change[K, W]{c.key, row[W]{convert(c.key, c.old.Optional), c.old.time}, convert(c.key, c.new), c.time}
			if !quiet || converted.old.OK || converted.new.OK {
				next(converted)
			}
		}
	})
	out.lookup = func(rows state.Reader, key K) row[W] {
		r := t.lookup(rows, key)
		if value := convert(key, r.Optional); value.OK {
			return row[W]{value, r.time}
		}
		return row[W]{time: state.NoTime}
	}
	return out
}
