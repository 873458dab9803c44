package streams

import (
	"errors"
	"fmt"

	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/streams/internal/graph"
	"github.com/troupe-broker/troupe/sdk/streams/internal/task"
)

// Stream is a sequence of records with keys of type K and values of type V.
//
// A record can have no key. Functions then get the zero value. A record can also be a tombstone,
// without a value. No function is called for it: steps that keep the key pass it on, and the others
// drop it. WithTombstones makes it an ordinary value.
//
// All steps that take a stream get the same keys and values, so their functions must not change
// what those point to. The zero Stream cannot be used: begin with From.
type Stream[K, V any] struct {
	flow   *flow[event[K, V]]
	keys   sdk.Codec[K]
	values sdk.Codec[V]
	// rekeyed is true if a record can be in another task than its key belongs to.
	rekeyed bool
}

// event is a record between two steps. Its headers are those of the task.
type event[K, V any] struct {
	key              K
	value            V
	time             int64
	noKey, tombstone bool
}

// withValue returns an event with the key and time of another.
func withValue[K, V, W any](e event[K, V], value W) event[K, W] {
	return event[K, W]{key: e.key, value: value, time: e.time, noKey: e.noKey, tombstone: e.tombstone}
}

// each adds a step that keeps the keys.
func each[K, V, W any](s Stream[K, V], label string, values sdk.Codec[W], do func(e event[K, V], next func(event[K, W]))) Stream[K, W] {
	out := then(s.flow, label, nil, func(_ *task.Task, next func(event[K, W])) func(event[K, V]) {
		return func(e event[K, V]) { do(e, next) }
	})
	return Stream[K, W]{out, s.keys, values, s.rekeyed}
}

// requirePartitioned is called before a step that needs all records of a key in one task.
func (s Stream[K, V]) requirePartitioned(step string) {
	s.requireSameKeys(step)
	s.flow.topology.gatherKeys(s.flow.node)
}

// requireSameKeys notes a mistake if the keys have changed since the records were read.
func (s Stream[K, V]) requireSameKeys(step string) {
	if s.rekeyed {
		s.flow.topology.graph.Mistake(fmt.Errorf("the keys have changed before %s: call Repartition first, or use GroupBy", step))
	}
}

// Filter keeps the records for which keep returns true.
func (s Stream[K, V]) Filter(keep func(K, V) bool) Stream[K, V] {
	s.flow.topology.require("Filter", keep)
	return each(s, "filter", s.values, func(e event[K, V], next func(event[K, V])) {
		if e.tombstone || keep(e.key, e.value) {
			next(e)
		}
	})
}

// Peek calls a function for each record. Its effects are no part of the transaction.
func (s Stream[K, V]) Peek(do func(K, V)) Stream[K, V] {
	s.flow.topology.require("Peek", do)
	return each(s, "peek", s.values, func(e event[K, V], next func(event[K, V])) {
		if !e.tombstone {
			do(e.key, e.value)
		}
		next(e)
	})
}

// DropTombstones keeps the records that have a value.
func (s Stream[K, V]) DropTombstones() Stream[K, V] {
	return each(s, "drop tombstones", s.values, func(e event[K, V], next func(event[K, V])) {
		if !e.tombstone {
			next(e)
		}
	})
}

// WithTombstones turns each tombstone into a record whose value is missing.
func WithTombstones[K, V any](s Stream[K, V]) Stream[K, Optional[V]] {
	return each(s, "with tombstones", OptionalCodec(s.values), func(e event[K, V], next func(event[K, Optional[V]])) {
		value := Optional[V]{e.value, !e.tombstone}
		e.tombstone = false
		next(withValue(e, value))
	})
}

// Encoded returns the same records with other codecs for the topics and stores that follow. Another
// encoding of a key has another partition, so a step with state needs Repartition first.
func (s Stream[K, V]) Encoded(keys sdk.Codec[K], values sdk.Codec[V]) Stream[K, V] {
	return Stream[K, V]{s.flow, asKeys(keys), values, true}
}

// Merge returns the records of all streams, with the codecs of the first.
func (s Stream[K, V]) Merge(others ...Stream[K, V]) Stream[K, V] {
	all := append([]Stream[K, V]{s}, others...)
	n := &graph.Node{Label: "merge"}
	for _, in := range all {
		n.Parents = append(n.Parents, in.flow.node)
		s.rekeyed = s.rekeyed || in.rekeyed
	}
	s.flow = newFlow[event[K, V]](s.flow.topology, n)
	for _, in := range all {
		in.flow.connect(s.flow.next)
	}
	return s
}

// Branch returns the records for which match returns true, and the rest. A further Branch of the
// rest gives the next case. A tombstone goes to both, since either can have the value it deletes.
func (s Stream[K, V]) Branch(match func(K, V) bool) (matching, rest Stream[K, V]) {
	s.flow.topology.require("Branch", match)
	matching, rest = s, s
	parents := []*graph.Node{s.flow.node}
	matching.flow = newFlow[event[K, V]](s.flow.topology, &graph.Node{Label: "branch", Parents: parents})
	rest.flow = newFlow[event[K, V]](s.flow.topology, &graph.Node{Label: "other branch", Parents: parents})
	yesFlow, noFlow := matching.flow, rest.flow
	s.flow.connect(func(t *task.Task) func(event[K, V]) {
		yes, no := yesFlow.next(t), noFlow.next(t)
		return func(e event[K, V]) {
			switch {
			case e.tombstone:
				yes(e)
				no(e)
			case match(e.key, e.value):
				yes(e)
			default:
				no(e)
			}
		}
	})
	return matching, rest
}

// To writes the records to a topic, with their event times and headers. A missing topic is created
// with the brokers' defaults.
func (s Stream[K, V]) To(topic string) {
	s.flow.topology.require("the codecs that write "+topic, s.keys.Encode, s.values.Encode)
	s.flow.topology.graph.Mistake(graph.CheckName("a topic", topic))
	s.write(graph.Topic{Name: topic})
}

func (s Stream[K, V]) write(topic graph.Topic) {
	s.flow.topology.graph.Add(&graph.Node{Label: "to", Parents: []*graph.Node{s.flow.node}, Topic: topic})
	keys, values := place(s.flow.topology, topic, true, s.keys), place(s.flow.topology, topic, false, s.values)
	s.flow.connect(func(t *task.Task) func(event[K, V]) {
		name := topic.In(t.Env.App)
		return func(e event[K, V]) {
			var key, value []byte
			if !e.noKey {
				key = keys.encodeOutput(t, e.key)
			}
			if !e.tombstone {
				value = values.encodeOutput(t, e.value)
			}
			headers := t.Headers
			t.Headers = keys.outputHeaders(values.outputHeaders(headers))
			t.Emit(name, key, value, e.time)
			t.Headers = headers
		}
	})
}

// Repartition sends each record to the task of its key, through the topic APP-NAME-repartition.
// That has as many partitions as the topics that the stream is joined with, or else as the topics
// that it comes from.
func (s Stream[K, V]) Repartition(name string) Stream[K, V] { return s.repartition(name, 0) }

// RepartitionInto is Repartition with a number of partitions.
func (s Stream[K, V]) RepartitionInto(name string, partitions int32) Stream[K, V] {
	if partitions < 1 {
		s.flow.topology.graph.Mistake(errors.New("the repartition " + name + " needs one partition at least"))
	}
	return s.repartition(name, partitions)
}

func (s Stream[K, V]) repartition(name string, partitions int32) Stream[K, V] {
	return read(s.flow.topology, s.writeRepartition(name, partitions), s.keys, s.values, sourceOptions[V]{})
}

// writeRepartition adds a repartition, and writes the records to it.
func (s Stream[K, V]) writeRepartition(name string, partitions int32) graph.Topic {
	s.flow.topology.require("the repartition "+name, s.keys, s.values)
	topic := s.flow.topology.graph.AddRepartition(name, partitions)
	s.storing("repartition", name).write(topic)
	return topic
}
