package streams

import (
	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/streams/internal/graph"
	"github.com/troupe-broker/troupe/sdk/streams/internal/state"
	"github.com/troupe-broker/troupe/sdk/streams/internal/task"
)

const (
	// keysPerSecond limits the keys of an input that a task shows to a watch.
	keysPerSecond = 2048
	// storedKeysMax is how many keys of a store a task shows when it starts.
	storedKeysMax = 64
)

// keyedInput is an input of a step that needs all records of a key in one task.
type keyedInput[K any] struct {
	node *graph.Node
	// connect passes the input's keys to a function, which build makes for each task unless it is nil.
	connect func(build func(*task.Task) func(K))
	// store has earlier keys of the input as its rows, in the codec keys. It can be nil.
	store *graph.Store
	keys  sdk.Codec[K]
}

// keyed returns a stream as an input. store can be nil.
func (s Stream[K, V]) keyed(store *graph.Store) keyedInput[K] {
	return keyedInput[K]{s.flow.node, func(build func(*task.Task) func(K)) {
		s.flow.connect(func(t *task.Task) func(event[K, V]) {
			show := build(t)
			if show == nil {
				return nil
			}
			return func(e event[K, V]) {
				if !e.noKey {
					show(e.key)
				}
			}
		})
	}, store, s.keys}
}

func (t Table[K, V]) keyed() keyedInput[K] {
	return keyedInput[K]{t.changes.node, func(build func(*task.Task) func(K)) {
		t.changes.connect(func(of *task.Task) func(change[K, V]) {
			show := build(of)
			if show == nil {
				return nil
			}
			return func(c change[K, V]) { show(c.key) }
		})
	}, t.store, t.keys}
}

// watchPartitions has the application stop if the one or two inputs of a step have equal keys in
// different partitions. It compares keys in the codec of the last input.
func watchPartitions[K any](t *Topology, step, store string, inputs ...keyedInput[K]) *graph.Meeting {
	meeting, keys := &graph.Meeting{Step: step, Store: store}, inputs[len(inputs)-1].keys
	t.graph.Meetings = append(t.graph.Meetings, meeting)
	for i, in := range inputs {
		meeting.Inputs = append(meeting.Inputs, in.node)
		in.connect(func(of *task.Task) func(K) {
			watch := of.Env.Watches[meeting]
			if watch == nil {
				return nil
			}
			show := func(key K) { attempt(func() { watch.Add(i, encode(keys, key), of.ID.Partition) }) }
			attempt(func() { in.showStored(of, show) })
			return limitKeys(of, show)
		})
	}
	return meeting
}

func (in keyedInput[K]) showStored(t *task.Task, show func(K)) {
	if in.store == nil {
		return
	}
	count := 0
	for key := range t.Store(in.store.Name).Scan([]byte{state.Rows}, []byte{state.Rows + 1}) {
		show(decodeStored(in.keys, in.store.Name, key[1:]))
		count++
		if count == storedKeysMax {
			return
		}
	}
}

// limitKeys returns a function that passes on about keysPerSecond, and seldom reads the clock.
func limitKeys[K any](t *task.Task, show func(K)) func(K) {
	const clockEvery = 64
	count, second := 0, int64(0)
	return func(key K) {
		count++
		if count <= keysPerSecond {
			show(key)
		} else if count%clockEvery == 0 && t.Env.Now().Unix() != second {
			count = 0
			second = t.Env.Now().Unix()
		}
	}
}
