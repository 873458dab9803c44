package streams

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/streams/internal/graph"
	"github.com/troupe-broker/troupe/sdk/streams/internal/state"
	"github.com/troupe-broker/troupe/sdk/streams/internal/task"
)

// GroupedRows has the rows of a table in groups with keys of type K. Each row adds a value of type
// V to its group, and takes it back when it changes.
type GroupedRows[K, V any] struct {
	stream Stream[K, retraction]
	values sdk.Codec[V]
	path   graph.Path
}

// retraction has the encoded key of a row, and an encodeRow of the values that leave and enter a
// group for it. A missing one is nil.
type retraction struct{ row, old, new []byte }

// size returns at least the bytes of the encoded form.
func (r retraction) size() int { return 2*binary.MaxVarintLen32 + len(r.row) + len(r.old) + len(r.new) }

// retractions encodes row and old as parts, and then new.
var retractions = sdk.Codec[retraction]{
	Encode: func(r retraction) ([]byte, error) {
		return append(state.AppendPart(state.AppendPart(make([]byte, 0, r.size()), r.row), r.old), r.new...), nil
	},
	Decode: func(b []byte) (r retraction, err error) {
		row, rest, _ := state.CutPart(b)
		old, new, ok := state.CutPart(rest)
		r.row = row
		if len(old) >= state.TimeSize {
			r.old = old[:len(old):len(old)]
		}
		if len(new) >= state.TimeSize {
			r.new = new
		}
		if !ok || len(r.old) != len(old) || len(r.new) != len(new) {
			return r, errors.New("GroupRows has not written it")
		}
		return r, nil
	},
}

// sendRetraction passes a retraction to the task of an encoded group.
type sendRetraction func(group []byte, r retraction, at int64)

// GroupRows groups the rows of a table by new keys, through the topic APP-NAME-repartition. to
// returns the group of a row and what the row adds to it. It must give the same result each time.
func GroupRows[K, V, L, W any](t Table[K, V], name string, to func(K, V) (L, W), keys sdk.Codec[L], values sdk.Codec[W]) GroupedRows[L, W] {
	*t.wantsOld = true
	t.changes.topology.require("the repartition "+name, to, keys, values)
	keys = storing(t.changes.topology, "repartition", name, asKeys(keys))
	values = storing(t.changes.topology, "repartition", name, values)
	type update = event[[]byte, retraction]
	updates := then(t.changes, "group rows", nil, func(of *task.Task, next func(update)) func(change[K, V]) {
		send := func(group []byte, r retraction, at int64) {
			if r.old != nil && r.new != nil && !of.Fits(len(group)+r.size()) {
				next(update{key: group, value: retraction{row: r.row, old: r.old}, time: at})
				r.old = nil
			}
			next(update{key: group, value: r, time: at})
		}
		if t.coalesced {
			send = coalesceRetractions(of, t.store.Name, send)
		}
		// place checks the size, since a coalesced update would fail after its row has changed.
		place := func(key K, encoded []byte, r row[V]) (group, value []byte) {
			if !r.OK {
				return nil, nil
			}
			l, w := to(key, r.Value)
			group, value = encode(keys, l), encodeRow(values, w, r.time)
			if size := len(group) + (retraction{row: encoded, new: value}).size(); !of.Fits(size) {
				task.Fail(sdk.Final(fmt.Errorf("a row of %d bytes is too large for the repartition %s: raise max.request.size and the "+
					"topic's max.message.bytes", size, name)))
			}
			return group, value
		}
		return func(c change[K, V]) {
			key := encode(t.keys, c.key)
			from, old := place(c.key, key, c.old)
			into, new := place(c.key, key, row[V]{c.new, c.time})
			if old != nil && new != nil && bytes.Equal(from, into) {
				send(into, retraction{key, old, new}, c.time)
				return
			}
			if old != nil {
				send(from, retraction{row: key, old: old}, c.time)
			}
			if new != nil {
				send(into, retraction{row: key, new: new}, c.time)
			}
		}
	})
	topology := t.changes.topology
	topic := topology.graph.AddRepartition(name, 0)
	Stream[[]byte, retraction]{flow: updates, keys: sdk.Bytes(), values: retractions}.write(topic)
	return GroupedRows[L, W]{read(topology, topic, keys, retractions, sourceOptions[retraction]{}), values, t.path()}
}

// AggregateRows keeps an aggregate for each group in the store name. It begins as the zero value.
// subtract must undo add. A row that changes within its group gives one update. A group without
// rows keeps its aggregate, unless DeleteIf matches that.
//
// Only values that were added are subtracted. If a change goes to the dead letters, its group keeps
// what it had of that row. A group that has expired begins anew with the rows that change later. A
// row is late for it if it is not newer than all groups that had expired in the task by then.
func AggregateRows[K, V, A any](g GroupedRows[K, V], name string, add, subtract func(key K, value V, sum A) A,
	values sdk.Codec[A]) Table[K, A] {
	s := g.stream
	s.flow.topology.require("the aggregate "+name, add, subtract)
	out := newTable(s.flow.topology, graph.StepAggregateRows, name, s.keys, values)
	out.deletion.onlyEmpty = true
	out.store.Follows = []graph.Path{g.path}
	out.changes = newFlow[change[K, A]](s.flow.topology, &graph.Node{Label: "aggregate rows", Parents: []*graph.Node{s.flow.node},
		Stores: []*graph.Store{out.store}})
	s.flow.connect(func(t *task.Task) func(event[K, retraction]) {
		a := &rowAggregator[K, V, A]{task: t, rows: out.writer(t), ledger: newGroupLedger(t.Store(name)), values: g.values,
			add: add, subtract: subtract}
		a.rows.onExpired = a.ledger.expire
		return a.take
	})
	return out
}

// rowAggregator is the operator of AggregateRows.
type rowAggregator[K, V, A any] struct {
	task          *task.Task
	rows          *rowWriter[K, A]
	ledger        *groupLedger
	values        sdk.Codec[V]
	add, subtract func(key K, value V, sum A) A
}

func (a *rowAggregator[K, V, A]) take(e event[K, retraction]) {
	if e.noKey || e.tombstone {
		a.task.Drop()
		return
	}
	sum := a.rows.getSum(e.key)
	group := a.rows.key[1:]
	if kept, failed := a.ledger.takeKept(group, e.value.row); failed {
		e.value.old = kept
	}
	shown := e.value.new
	if shown == nil {
		shown = e.value.old
	}
	if !a.task.Guard(a.rows.table.store.Name, group, rowValue(shown), func() { a.update(e, group, sum) }) {
		a.ledger.keep(group, e.value.row, e.value.old)
	}
}

// update applies a retraction to the aggregate of its group.
func (a *rowAggregator[K, V, A]) update(e event[K, retraction], group []byte, sum row[A]) {
	r, floor := e.value, a.ledger.floor(group, sum.OK)
	mayBeDeleted := len(a.rows.table.deletion.matches) > 0 // then the zero value stands for the group
	subtracts := r.old != nil && (sum.OK || mayBeDeleted) && state.TimeAt(r.old) > floor
	adds := r.new != nil && state.TimeAt(r.new) > floor
	if r.new != nil && !adds {
		a.task.Late(a.rows.table.store.Name)
	}
	if r.old != nil && r.new == nil && !subtracts {
		a.task.Drop()
	}
	if !adds && !subtracts && (r.old != nil || r.new != nil) {
		return
	}
	if subtracts {
		sum.Value = a.subtract(e.key, decodeInput(a.values, "old value", rowValue(r.old)), sum.Value)
	}
	if adds {
		sum.Value = a.add(e.key, decodeInput(a.values, "new value", rowValue(r.new)), sum.Value)
	}
	if !sum.OK {
		a.ledger.begin(group, floor)
	}
	a.rows.update(e.key, Some(sum.Value), max(sum.time, e.time))
}

// CountRows counts the rows of each group in the store name, as AggregateRows would.
func CountRows[K, V any](g GroupedRows[K, V], name string) Table[K, int64] {
	undecoded := GroupedRows[K, []byte]{g.stream, sdk.Bytes(), g.path}
	return AggregateRows(undecoded, name, func(_ K, _ []byte, n int64) int64 { return n + 1 },
		func(_ K, _ []byte, n int64) int64 { return n - 1 }, Int64())
}
