package streams

import (
	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/streams/internal/graph"
	"github.com/troupe-broker/troupe/sdk/streams/internal/task"
)

// Grouped is a stream whose records are aggregated by their keys, which have the type K. The
// results have keys of type R: K itself, or Windowed[K] after a choice of windows. Records without
// a key and tombstones are dropped.
type Grouped[K, R, V any] struct {
	stream Stream[K, V]
	// windows is nil unless R is Windowed[K].
	windows *windowing
	// anyOrder is true after AnyOrder.
	anyOrder bool
}

// AnyOrder declares that the aggregates of these groups are the same in any order of their records,
// as a sum or a maximum is. After a repartition, records then do not wait for their turn.
func (g Grouped[K, R, V]) AnyOrder() Grouped[K, R, V] {
	g.anyOrder = true
	return g
}

// Grouping is a Grouped or a SessionGrouped.
type Grouping[K, R, V any] interface {
	grouped() Grouped[K, R, V]
}

func (g Grouped[K, R, V]) grouped() Grouped[K, R, V] { return g }

// GroupByKey groups a stream by the keys that it has.
func GroupByKey[K, V any](s Stream[K, V]) Grouped[K, K, V] {
	s.requirePartitioned("GroupByKey")
	return Grouped[K, K, V]{stream: s}
}

// GroupBy groups a stream by new keys, through the topic APP-NAME-repartition.
func GroupBy[K, V, L any](s Stream[K, V], name string, key func(K, V) L, keys sdk.Codec[L]) Grouped[L, L, V] {
	return GroupByKey(KeyBy(s, key, keys).Repartition(name))
}

// aggregation has the functions of an aggregate of type A.
type aggregation[K, V, A any] struct {
	label, name string
	values      sdk.Codec[A]
	// add gets a missing aggregate for the first record.
	add func(key K, value V, sum Optional[A]) A
	// merge combines the aggregates of two sessions. It can be nil for other windows.
	merge func(key K, earlier, later A) A
	// anyOrder is true if add is known to give the same in any order.
	anyOrder bool
}

func (a aggregation[K, V, A]) need() graph.Need {
	if a.anyOrder {
		return graph.AnyOrder
	}
	return graph.Sequence
}

// Aggregate keeps an aggregate for each key in the store name. It begins as the zero value, and add
// returns it with one more record. Its event time is the largest that went into it.
func Aggregate[K, R, V, A any](g Grouped[K, R, V], name string, add func(key K, value V, sum A) A, values sdk.Codec[A]) Table[R, A] {
	g.stream.flow.topology.require("the aggregate "+name, add)
	return aggregate(g, aggregation[K, V, A]{label: "aggregate", name: name, values: values,
		add: func(key K, value V, sum Optional[A]) A { return add(key, value, sum.Value) }})
}

// Count counts the records of each key in the store name.
func Count[K, R, V any](g Grouping[K, R, V], name string) Table[R, int64] {
	return aggregate(g.grouped(), aggregation[K, V, int64]{label: "count", name: name, values: Int64(), anyOrder: true,
		add:   func(_ K, _ V, count Optional[int64]) int64 { return count.Value + 1 },
		merge: func(_ K, a, b int64) int64 { return a + b }})
}

// Reduce keeps a value for each key in the store name: the first, and then its combination with
// each further one. It also combines two sessions that a record connects.
func Reduce[K, R, V any](g Grouping[K, R, V], name string, combine func(sum, value V) V) Table[R, V] {
	g.grouped().stream.flow.topology.require("the aggregate "+name, combine)
	return aggregate(g.grouped(), aggregation[K, V, V]{label: "reduce", name: name, values: g.grouped().stream.values,
		add: func(_ K, value V, sum Optional[V]) V {
			if !sum.OK {
				return value
			}
			return combine(sum.Value, value)
		},
		merge: func(_ K, a, b V) V { return combine(a, b) }})
}

func aggregate[K, R, V, A any](g Grouped[K, R, V], a aggregation[K, V, A]) Table[R, A] {
	a.anyOrder = a.anyOrder || g.anyOrder
	if g.windows != nil {
		return any(aggregateWindows(g.stream, g.windows, a)).(Table[R, A])
	}
	return any(aggregateByKey(g.stream, a)).(Table[R, A])
}

func aggregateByKey[K, V, A any](s Stream[K, V], a aggregation[K, V, A]) Table[K, A] {
	out := newTable(s.flow.topology, graph.StepAggregate, a.name, s.keys, a.values)
	watchPartitions(s.flow.topology, "the aggregate "+a.name, a.name, s.keyed(out.store))
	out.changes = newFlow[change[K, A]](s.flow.topology, &graph.Node{Label: a.label, Parents: []*graph.Node{s.flow.node},
		Stores: []*graph.Store{out.store}, Need: a.need()})
	s.flow.connect(func(t *task.Task) func(event[K, V]) {
		rows := out.writer(t)
		return func(e event[K, V]) {
			if e.noKey || e.tombstone {
				t.Drop()
				return
			}
			sum := rows.getSum(e.key)
			rows.update(e.key, Some(a.add(e.key, e.value, sum.Optional)), max(sum.time, e.time))
		}
	})
	return out
}
