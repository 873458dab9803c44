package streams

import (
	"errors"
	"time"

	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/streams/internal/graph"
	"github.com/troupe-broker/troupe/sdk/streams/internal/state"
	"github.com/troupe-broker/troupe/sdk/streams/internal/task"
)

// JoinWindow decides which records of two streams match. The time of a join is the largest event
// time of both. A record is late if that is ahead of it by more than Grace and the larger of Before
// and After. Any other record finds all of its matches.
type JoinWindow struct {
	// Before and After are how much earlier and later than a left record a right one can be. Both
	// ends are included.
	Before, After time.Duration
	// Grace is how long a record waits for matches after its window has ended.
	Grace time.Duration
}

// JoinStreams returns a result for each two records with the same key that match in the window. It
// has the later of their times. The records wait in the store name. Records without a key and
// tombstones are dropped. A result that fails goes to the dead letters, and the other matches of
// its records go on.
func JoinStreams[K, L, R, V any](left Stream[K, L], right Stream[K, R], name string, window JoinWindow,
	join func(key K, left L, right R) V, values sdk.Codec[V]) Stream[K, V] {
	return joinStreams(innerJoin, left, right, name, window, ofBoth(join), values)
}

// LeftJoinStreams is JoinStreams with one more result for each left record without a match, when
// its window and the grace have passed. A left record without a key has its result at once, and so
// has a record that finds no match and arrives after its window. That record can still match later.
func LeftJoinStreams[K, L, R, V any](left Stream[K, L], right Stream[K, R], name string, window JoinWindow,
	join func(key K, left L, right Optional[R]) V, values sdk.Codec[V]) Stream[K, V] {
	return joinStreams(leftJoin, left, right, name, window, ofLeft(join), values)
}

// OuterJoinStreams is LeftJoinStreams for the records of both sides.
func OuterJoinStreams[K, L, R, V any](left Stream[K, L], right Stream[K, R], name string, window JoinWindow,
	join func(key K, left Optional[L], right Optional[R]) V, values sdk.Codec[V]) Stream[K, V] {
	return joinStreams(outerJoin, left, right, name, window, join, values)
}

func joinStreams[K, L, R, V any](kind joinKind, left Stream[K, L], right Stream[K, R], name string, window JoinWindow,
	join joiner[K, L, R, V], values sdk.Codec[V]) Stream[K, V] {
	topology := left.flow.topology
	topology.require("the join "+name, join, left.keys, left.values, right.values)
	left.requirePartitioned("the join " + name)
	right.requirePartitioned("the join " + name)
	topology.graph.Mistake(checkSpans("the window of the join "+name, window.Before, window.After, window.Grace))
	spans := window.spans()
	store := topology.graph.AddStore(&graph.Store{Name: name, Retention: spans.keptFor(), Kind: spans.storeKind(kind), Clocked: true,
		Keys: describeKeys(left.keys, keyOfJoin)})
	watchPartitions(topology, "the join "+name, name, left.keyed(nil), right.keyed(nil))
	left, right = left.storing("store", name), right.storing("store", name)
	out := newFlow[event[K, V]](topology, &graph.Node{Label: kind.String(), Parents: []*graph.Node{left.flow.node, right.flow.node},
		Stores: []*graph.Store{store}})
	if kind.keepsLeft() {
		out.node.Delay = spans.wait(leftSide)
	}
	if kind.keepsRight() {
		out.node.Delay = max(out.node.Delay, spans.wait(rightSide))
	}

	type sides struct {
		left  *joinSide[K, L, R, V]
		right *joinSide[K, R, L, V]
	}
	build := func(t *task.Task) sides {
		return task.Shared(t, store, func() sides {
			buffer := &joinBuffer{joinSpans: spans, name: name, store: t.Store(name)}
			s := sides{
				&joinSide[K, L, R, V]{task: t, buffer: buffer, side: leftSide, waits: kind.keepsLeft(), keys: left.keys,
					own: left.values, other: right.values, join: join, next: out.next(t)},
				&joinSide[K, R, L, V]{task: t, buffer: buffer, side: rightSide, waits: kind.keepsRight(), keys: left.keys,
					own: right.values, other: left.values, join: join.swapped(), next: out.next(t)},
			}
			s.left.afterRepartition = out.node.AfterRepartition()
			s.right.afterRepartition = s.left.afterRepartition
			if kind != innerJoin {
				buffer.waiting = state.NewAgenda(buffer.store, state.EventAgenda)
				t.OnClose(buffer.waiting, buffer.store, out.node.Behind, func(due state.Appointment) {
					if joinKey(due.Key).side() == leftSide {
						s.left.endWait(due.Key)
					} else {
						s.right.endWait(due.Key)
					}
				})
			}
			return s
		})
	}
	left.flow.connect(func(t *task.Task) func(event[K, L]) { return build(t).left.take })
	right.flow.connect(func(t *task.Task) func(event[K, R]) { return build(t).right.take })
	return Stream[K, V]{flow: out, keys: left.keys, values: values}
}

// joinSide joins the records of one stream, with values of type A, with those of the other.
type joinSide[K, A, B, V any] struct {
	task   *task.Task
	buffer *joinBuffer
	side   byte
	// waits is true if a record without a match has a result.
	waits bool
	keys  sdk.Codec[K]
	own   sdk.Codec[A]
	other sdk.Codec[B]
	join  joiner[K, A, B, V]
	next  func(event[K, V])
	// afterRepartition is true if either stream comes through one.
	afterRepartition bool
}

func (s *joinSide[K, A, B, V]) take(e event[K, A]) {
	b := s.buffer
	b.advance(e.time)
	switch {
	case e.tombstone || e.noKey && !s.waits:
		s.task.Drop()
		return
	case e.noKey:
		s.emitAlone(e)
		return
	case b.isLate(e.time):
		s.task.Late(b.name)
		return
	case b.waiting != nil && e.time+b.grace < b.store.Time():
		// Its match can have had a result without one.
		s.task.NoteDelay(task.BeyondGrace, b.name, s.afterRepartition)
	}
	key, stored := encode(s.keys, e.key), append([]byte{joinSettled}, encode(s.own, e.value)...)
	matched := false
	b.match(key, s.side, e.time, func(at int64, other []byte) {
		s.task.Guard(b.name, key, stored[1:], func() {
			own := e.value
			if matched { // the function may have changed it
				own = decodeStored(s.own, b.name, stored[1:])
			}
			s.next(event[K, V]{key: e.key, value: s.join(e.key, Some(own), Some(decodeStored(s.other, b.name, other))), time: max(e.time, at)})
		})
		matched = true
	})
	switch {
	case matched || !s.waits:
	case e.time+b.reach[s.side] < b.store.Time():
		s.emitAlone(e)
	default:
		stored[0] = joinWaiting
	}
	b.add(key, s.side, e.time, stored)
}

func (s *joinSide[K, A, B, V]) emitAlone(e event[K, A]) {
	s.next(withValue(e, s.join(e.key, Some(e.value), Optional[B]{})))
}

// endWait emits a record that has found no match.
func (s *joinSide[K, A, B, V]) endWait(k joinKey) {
	b := s.buffer
	stored := b.store.Get(k)
	if stored == nil {
		task.Fail(sdk.Stop(errors.New("the join " + b.name + " lacks a record that has waited with another window: give it a new name")))
	}
	s.task.Guard(b.name, k.key(), stored[1:], func() {
		s.emitAlone(event[K, A]{key: decodeStored(s.keys, b.name, k.key()), value: decodeStored(s.own, b.name, stored[1:]), time: k.time()})
	})
}
