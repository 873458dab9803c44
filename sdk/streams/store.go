package streams

import (
	"fmt"
	"iter"
	"time"

	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/streams/internal/graph"
	"github.com/troupe-broker/troupe/sdk/streams/internal/state"
	"github.com/troupe-broker/troupe/sdk/streams/internal/task"
)

// Store has keys and values for processors, which list it in their Stores. Each task has rows of
// its own. Processors that share a store run in the same tasks, so their topics must be partitioned
// alike. Reading returns a copy: a change to it needs Put.
type Store[K, V any] struct {
	topology *Topology
	store    *graph.Store
	keys     sdk.Codec[K]
	values   sdk.Codec[V]
	lifetime *time.Duration
	// decode decodes a row for a processor, which may write it back.
	decode func(stored []byte) row[V]
}

// AnyStore is a Store with any types.
type AnyStore interface {
	description() *graph.Store
	open(*task.Task) *openStore
}

// keyedStore is what every Store has beyond the released AnyStore.
type keyedStore interface{ hasSchemaKeys() bool }

var _ keyedStore = Store[int, int]{}

// hasSchemaKeys reports whether the keys of a store are those of a schema registry.
func hasSchemaKeys(store AnyStore) bool {
	s, ok := store.(keyedStore)
	return ok && s.hasSchemaKeys()
}

// openStore is a Store within a task. Its rows are those of newTable.
type openStore struct {
	*state.Store
	// expiry is nil unless rows expire.
	expiry *expiry
	key    []byte
}

// NewStore returns a store with the changelog APP-NAME-changelog.
func NewStore[K, V any](t *Topology, name string, keys sdk.Codec[K], values sdk.Codec[V]) Store[K, V] {
	t.require("the store "+name, keys, values)
	keys = asKeys(keys)
	store := t.graph.AddStore(&graph.Store{Name: name, Kind: "table", Keys: describeKeys(keys, keyOfRow)})
	keys, values = storing(t, "store", name, keys), storing(t, "store", name, values)
	return Store[K, V]{t, store, keys, values, new(time.Duration), updating(t, name, values)}
}

// Expire has each row deleted when the event time of its task has moved on by after since the row's
// last Put. It also applies to the rows that the store has already. It returns the same store.
func (s Store[K, V]) Expire(after time.Duration) Store[K, V] {
	setLifetime(s.topology, s.store, s.lifetime, after)
	return s
}

func (s Store[K, V]) description() *graph.Store { return s.store }

func (s Store[K, V]) hasSchemaKeys() bool { return internal(s.keys).schema != nil }

func (s Store[K, V]) content() content[K, V] {
	return content[K, V]{topology: s.topology, identity: s.store, store: s.store, keys: s.keys, values: s.values, scattered: true,
		lookup: func(rows state.Reader, key K) row[V] {
			return decodeRow(s.values, s.store.Name, rows.Get(rowKey(nil, encode(s.keys, key))))
		}}
}

func (s Store[K, V]) open(t *task.Task) *openStore {
	return task.Shared(t, s.store, func() *openStore {
		return &openStore{Store: t.Store(s.store.Name), expiry: startExpiry(t, s.store.Name, *s.lifetime, func(_, _ []byte, _ int64) {})}
	})
}

// rows returns the store within the task of a call.
func (s Store[K, V]) rows(c *call) *openStore {
	rows := c.stores[s.store]
	if rows == nil && s.store == nil {
		task.Fail(sdk.Stop(fmt.Errorf("a processor uses a %T that was not made by streams.NewStore", s)))
	}
	if rows == nil {
		task.Fail(sdk.Stop(fmt.Errorf("a processor uses the store %s without declaring it: add it to the Processor's Stores", s.store.Name)))
	}
	return rows
}

// at returns the rows, whose key it has set.
func (s Store[K, V]) at(c *call, key K) *openStore {
	rows := s.rows(c)
	rows.key = rowKey(rows.key[:0], encode(s.keys, key))
	return rows
}

// Get returns the value of a key, and whether it has one.
func (s Store[K, V]) Get(step AnyStep, key K) (value V, ok bool) {
	c := step.running()
	defer c.noteFailure()
	rows := s.at(c, key)
	r := s.decode(rows.Get(rows.key))
	return r.Value, r.OK
}

// Put sets the value of a key.
func (s Store[K, V]) Put(step AnyStep, key K, value V) {
	c := step.running()
	defer c.noteFailure()
	rows, now := s.at(c, key), max(c.time, c.task.Time())
	if rows.expiry != nil {
		rows.expiry.update(rows.key, rows.Get(rows.key), now)
	}
	rows.Put(rows.key, encodeRow(s.values, value, now))
}

// Delete removes a key.
func (s Store[K, V]) Delete(step AnyStep, key K) {
	c := step.running()
	defer c.noteFailure()
	rows := s.at(c, key)
	rows.Delete(rows.key)
}

// All returns the task's rows in the order of their encoded keys: with Int64, 10 comes before 9.
// The loop can change the store, and sees the changes to keys that it has not reached.
func (s Store[K, V]) All(step AnyStep) iter.Seq2[K, V] {
	return s.scan(step, func() (from, to []byte) { return []byte{state.Rows}, []byte{state.Rows + 1} })
}

// Range is All for the keys from from up to but without to.
func (s Store[K, V]) Range(step AnyStep, from, to K) iter.Seq2[K, V] {
	return s.scan(step, func() (_, _ []byte) { return rowKey(nil, encode(s.keys, from)), rowKey(nil, encode(s.keys, to)) })
}

func (s Store[K, V]) scan(step AnyStep, bounds func() (from, to []byte)) iter.Seq2[K, V] {
	return func(yield func(K, V) bool) {
		c := step.running()
		defer c.noteFailure()
		for key, stored := range s.rows(c).Scan(bounds()) {
			if !yield(decodeStored(s.keys, s.store.Name, key[1:]), s.decode(stored).Value) {
				return
			}
		}
	}
}
