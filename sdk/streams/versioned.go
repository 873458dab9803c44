package streams

import (
	"time"

	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/streams/internal/graph"
	"github.com/troupe-broker/troupe/sdk/streams/internal/state"
	"github.com/troupe-broker/troupe/sdk/streams/internal/task"
)

// VersionedTable has the values that each key has had over event time. A version lasts until the
// next one by time, in whichever order they arrive. Of two with the same time the last counts. A
// tombstone is a version without a value.
//
// The history reaches back from the largest time in the table. An update before it is late. A time
// before it finds only the latest version of a key, if that is old enough. Query reads the latest
// versions.
type VersionedTable[K, V any] struct {
	topology *Topology
	node     *graph.Node
	keys     sdk.Codec[K]
	values   sdk.Codec[V]
	// store has the latest version of a key at its rowKey, and the earlier ones at their versionKey.
	store   *graph.Store
	history int64
	input   keyedInput[K]
}

// FromVersionedTable returns a topic as a versioned table in the store name. A record without a key
// is dropped.
func FromVersionedTable[K, V any](t *Topology, topic, name string, history time.Duration, keys sdk.Codec[K], values sdk.Codec[V],
	options ...SourceOption[V]) VersionedTable[K, V] {
	return From(t, topic, keys, values, options...).VersionedTable(name, history)
}

// VersionedTable returns the values of each key over time in the store name, as FromVersionedTable
// does.
func (s Stream[K, V]) VersionedTable(name string, history time.Duration) VersionedTable[K, V] {
	s.flow.topology.require("the table "+name, s.keys, s.values)
	g := &s.flow.topology.graph
	s.requirePartitioned("the table " + name)
	g.Mistake(checkSpans("the history of the table "+name, history))
	for _, source := range s.flow.node.Sources() {
		source.Table = true
	}
	store := g.AddStore(&graph.Store{Name: name, Kind: "versioned table", Clocked: true, Versioned: true, Step: graph.StepTable,
		Keys: describeKeys(s.keys, keyOfRow)})
	watchPartitions(s.flow.topology, "the table "+name, name, s.keyed(store))
	s = s.storing("store", name)
	s.flow.connect(func(t *task.Task) func(event[K, V]) {
		w := &versionWriter{store: t.Store(name), history: history.Milliseconds()}
		w.obsolete = state.NewAgenda(w.store, state.EventAgenda)
		t.OnDue(w.obsolete, w.store.Time, w.remove)
		joined, afterRepartition := joinedUpTo(t, store), s.flow.node.AfterRepartition()
		return func(e event[K, V]) {
			switch {
			case e.noKey:
				t.Drop()
				return
			case e.time+w.history < w.store.Time():
				t.Late(name)
				return
			case e.time < *joined:
				t.NoteDelay(task.LateVersion, name, afterRepartition)
			}
			if e.tombstone {
				w.put(encode(s.keys, e.key), newVersion(e.time, nil))
			} else {
				w.put(encode(s.keys, e.key), newVersion(e.time, encode(s.values, e.value)))
			}
		}
	})
	return VersionedTable[K, V]{topology: s.flow.topology, keys: s.keys, values: s.values, store: store, history: history.Milliseconds(),
		input: s.keyed(store), node: g.Add(&graph.Node{Label: "versioned table", Parents: []*graph.Node{s.flow.node}, Stores: []*graph.Store{store}})}
}

// joinedUpTo returns the largest time that a task has looked up in a versioned table so far.
func joinedUpTo(t *task.Task, table *graph.Store) *int64 {
	return task.Shared(t, table, func() *int64 { return new(int64) })
}

// JoinVersioned is JoinTable with the version that was valid at the time of each record. If the
// table comes after a repartition, records wait in the store TABLE-for-TOPIC until it has reached
// their time.
func JoinVersioned[K, L, R, V any](s Stream[K, L], t VersionedTable[K, R], join func(key K, value L, row R) V,
	values sdk.Codec[V]) Stream[K, V] {
	return joinVersioned(innerJoin, s, t, ofBoth(join), values)
}

// LeftJoinVersioned is LeftJoinTable with the version that was valid at the time of each record.
func LeftJoinVersioned[K, L, R, V any](s Stream[K, L], t VersionedTable[K, R], join func(key K, value L, row Optional[R]) V,
	values sdk.Codec[V]) Stream[K, V] {
	return joinVersioned(leftJoin, s, t, ofLeft(join), values)
}

func joinVersioned[K, L, R, V any](kind joinKind, s Stream[K, L], t VersionedTable[K, R], join joiner[K, L, R, V],
	values sdk.Codec[V]) Stream[K, V] {
	s.requirePartitioned("the join with " + t.store.Name)
	watchPartitions(s.flow.topology, "the join with "+t.store.Name, t.store.Name, s.keyed(nil), t.input)
	s = awaitVersions(s, t)
	n := &graph.Node{Label: kind.String(), Parents: []*graph.Node{s.flow.node, t.node}}
	return joinRows(kind, s, n, join, values, func(of *task.Task) rowFinder[K, L, R] {
		rows, joined, afterRepartition := of.Store(t.store.Name), joinedUpTo(of, t.store), n.AfterRepartition()
		return func(e event[K, L]) (found Optional[R], hasKey bool) {
			if e.noKey {
				return found, false
			}
			*joined = max(*joined, e.time)
			found = t.lookupAt(rows, e.key, e.time).Optional
			if !found.OK && e.time+t.history < rows.Time() {
				of.NoteDelay(task.BeyondGrace, t.store.Name, afterRepartition)
			}
			return found, true
		}
	})
}

// lookupAt returns the row that a key had at a time.
func (t VersionedTable[K, V]) lookupAt(rows *state.Store, key K, at int64) row[V] {
	encoded := encode(t.keys, key)
	latest := version(rows.Get(rowKey(nil, encoded)))
	if latest == nil || latest.time() <= at {
		return t.rowOf(latest)
	}
	if at+t.history >= rows.Time() {
		for _, earlier := range rows.ScanBack(versionKey(nil, encoded, 0), versionKey(nil, encoded, at+1)) {
			return t.rowOf(earlier)
		}
	}
	return t.rowOf(nil)
}

// content has the latest version of each key.
func (t VersionedTable[K, V]) content() content[K, V] {
	return content[K, V]{topology: t.topology, identity: t.store, store: t.store, keys: t.keys, values: t.values,
		lookup: func(rows state.Reader, key K) row[V] { return t.rowOf(rows.Get(rowKey(nil, encode(t.keys, key)))) }}
}

// rowOf decodes a version. It returns a missing row for nil.
func (t VersionedTable[K, V]) rowOf(v version) row[V] {
	if v == nil || v.isTombstone() {
		return row[V]{time: state.NoTime}
	}
	return row[V]{Some(decodeStored(t.values, t.store.Name, v[state.TimeSize+1:])), v.time()}
}

// version is the stored form of a version: its time and, unless it is a tombstone, the byte 1 and
// its value.
type version []byte

func newVersion(at int64, value []byte) version {
	v := state.AppendTime(make([]byte, 0, state.TimeSize+1+len(value)), at)
	if value == nil {
		return v
	}
	return append(append(v, 1), value...)
}

func (v version) time() int64       { return state.TimeAt(v) }
func (v version) isTombstone() bool { return len(v) == state.TimeSize }

// versionKey appends the key of a version that is not the latest.
func versionKey(to, key []byte, at int64) []byte {
	return state.AppendTime(state.AppendPart(append(to, state.Index), key), at)
}

// versionWriter updates a versioned table within a task. Each version is a key of the changelog, so
// compaction keeps it until it is deleted here.
type versionWriter struct {
	store   *state.Store
	history int64
	// obsolete has the store's key of each version that will leave the history, after one of the bytes
	// below.
	obsolete *state.Agenda
	key      []byte
}

// A tombstone is removed after the versions before it, so that none of them comes back.
const (
	earlierVersion byte = iota
	latestTombstone
)

func (w *versionWriter) put(key []byte, v version) {
	w.store.Observe(v.time())
	w.key = rowKey(append(w.key[:0], latestTombstone), key)
	latest := version(w.store.Get(w.key[1:]))
	if latest != nil && latest.time() > v.time() {
		w.putEarlier(key, v, latest.time())
		return
	}
	w.store.Put(w.key[1:], v)
	if v.isTombstone() {
		w.obsolete.Add(v.time()+w.history, w.key, nil)
	}
	if latest != nil && latest.time() < v.time() {
		w.putEarlier(key, latest, v.time())
	}
}

// putEarlier keeps a version until the history begins with a later one.
func (w *versionWriter) putEarlier(key []byte, v version, later int64) {
	w.key = versionKey(append(w.key[:0], earlierVersion), key, v.time())
	w.store.Put(w.key[1:], v)
	w.obsolete.Add(later+w.history, w.key, nil)
}

// remove deletes a version that has left the history.
func (w *versionWriter) remove(e state.Appointment) {
	key := e.Key[1:]
	if e.Key[0] == latestTombstone {
		if v := version(w.store.Get(key)); v == nil || !v.isTombstone() || v.time()+w.history > w.store.Time() {
			return
		}
	}
	w.store.Delete(key)
}
