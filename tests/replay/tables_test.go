//go:build integration

package replay

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/sdk/streams"
)

// fold computes the changes of a table that next updates for each event. Rows expire after
// lifetime, unless that is 0.
func fold(events []event, lifetime time.Duration, next func(old int64, e event) int64) (changes []event) {
	last := map[string]event{}
	expire := func(key string, now time.Duration) {
		if row, ok := last[key]; ok && lifetime > 0 && row.at+lifetime <= now {
			changes = append(changes, event{key: key, at: row.at + lifetime, tombstone: true})
			delete(last, key)
		}
	}
	for _, e := range events {
		expire(e.key, e.at)
		e.n = next(last[e.key].n, e)
		changes = append(changes, e)
		last[e.key] = e
		if e.tombstone {
			delete(last, e.key)
		}
	}
	for _, key := range slices.Sorted(maps.Keys(last)) {
		expire(key, unbounded)
	}
	return changes
}

// addFold adds a table that is computed by fold.
func (g *generator) addFold(in *stream, changes []event, lifetime time.Duration, text string, build func(*builder) liveTable) *table {
	t := table{changes: changes, exact: g.isOrdered(in), timely: in.disorder == 0, held: in.held || lifetime > 0}
	if lifetime == 0 {
		return g.addTable(t, text, build, in.step)
	}
	g.closings++
	return g.addTable(t, fmt.Sprintf("%s, Expire(%v)", text, lifetime), func(b *builder) liveTable { return build(b).Expire(lifetime) }, in.step)
}

// latest adds the table of a stream, which must be ordered.
func (g *generator) latest(in *stream, lifetime time.Duration) *table {
	changes := fold(in.events, lifetime, func(_ int64, e event) int64 { return e.n })
	return g.addFold(in, changes, lifetime, "Table", func(b *builder) liveTable { return b.streams[in].Table(b.name) })
}

func (g *generator) sum(in *stream, lifetime time.Duration) *table {
	changes := fold(withValues(in.events), lifetime, func(old int64, e event) int64 { return old + e.n })
	return g.addFold(in, changes, lifetime, "Reduce(sum)", func(b *builder) liveTable {
		return streams.Reduce(streams.GroupByKey(b.streams[in]), b.name, plus)
	})
}

func plus(a, b Value) Value { return Value{N: a.N + b.N} }

func fromCount[K any](_ K, n int64) Value { return Value{N: n} }

// combine depends on the order of its arguments.
func combine(a, b int64) int64 { return (a*31 + b) % 1_000_003 }

func (g *generator) aggregate() bool {
	in := g.stream()
	switch g.IntN(4) {
	case 0:
		g.sum(in, 0)
		return true
	case 1:
		g.addFold(in, fold(withValues(in.events), 0, func(old int64, _ event) int64 { return old + 1 }), 0, "Count", func(b *builder) liveTable {
			return streams.MapRows(streams.Count(streams.GroupByKey(b.streams[in]), b.name), fromCount, b.values)
		})
		return true
	case 2:
		changes := fold(withValues(in.events), 0, func(old int64, e event) int64 { return combine(old, e.n) })
		g.addFold(in, changes, 0, "Aggregate(a*31+n)", func(b *builder) liveTable {
			return streams.Aggregate(streams.GroupByKey(b.streams[in]), b.name, func(_ Key, v, a Value) Value { return Value{N: combine(a.N, v.N)} }, b.values)
		})
	default:
		g.latest(in, 0)
	}
	return g.isOrdered(in)
}

// expire adds a table whose rows expire. They are all gone in the end, so its changes follow.
func (g *generator) expire() bool {
	in := g.stream()
	return g.changesOf(oneOf(g, g.latest, g.sum)(in, g.offGrid()))
}

func (g *generator) changes() bool { return g.changesOf(oneOf(g, g.table, g.table, g.freshTable)()) }

func (g *generator) changesOf(in *table) bool {
	g.addStream(stream{events: in.changes, held: in.held}, "Stream", func(b *builder) liveStream { return b.tables[in].Stream() }, in.step)
	return in.exact
}

// derive computes a table from the whole rows of two others, at each moment at which one changes.
func derive(left, right *table, compute func(left, right rows) rows) table {
	t := table{timely: left.timely && right.timely, held: left.held || right.held, moments: maps.Clone(left.moments)}
	maps.Copy(t.moments, right.moments)
	var before rows
	for _, at := range slices.Sorted(maps.Keys(t.moments)) {
		now := compute(left.rowsAt(at), right.rowsAt(at))
		for key := range before {
			if _, ok := now[key]; !ok {
				t.changes = append(t.changes, event{key: key, at: at, tombstone: true})
			}
		}
		for key, n := range now {
			if old, ok := before[key]; !ok || old != n {
				t.changes = append(t.changes, event{key: key, n: n, at: at})
			}
		}
		before = now
	}
	return t
}

func (g *generator) mapRows() bool {
	in := g.table()
	out := derive(in, in, func(all, _ rows) rows {
		kept := rows{}
		for key, n := range all {
			if n%4 != 0 {
				kept[key] = n + 5
			}
		}
		return kept
	})
	g.addTable(out, "Filter(n%4 != 0), MapRows(n+5)", func(b *builder) liveTable {
		kept := b.tables[in].Filter(func(k Key, v Value) bool { return k.isCloser() || v.N%4 != 0 })
		return streams.MapRows(kept, func(_ Key, v Value) Value { return Value{N: v.N + 5} }, b.values)
	}, in.step)
	return true
}

// regroup sums up the rows by another key. It filters out groups that have become empty.
func (g *generator) regroup() bool {
	in := g.table()
	out := derive(in, in, func(all, _ rows) rows {
		sums := rows{}
		for key, n := range all {
			sums[g.groupOf(Key{key}, n).ID] += n + 1
		}
		return sums
	})
	g.addTable(out, fmt.Sprintf("GroupRows(n%%%d), AggregateRows(sum of n+1), Filter(n != 0)", g.keyCount), func(b *builder) liveTable {
		groups := streams.GroupRows(b.tables[in], b.name+"-groups", func(k Key, v Value) (Key, Value) { return g.groupOf(k, v.N), v }, b.keys, b.values)
		sums := streams.AggregateRows(groups, b.name, func(_ Key, v, sum Value) Value { return Value{N: sum.N + v.N + 1} },
			func(_ Key, v, sum Value) Value { return Value{N: sum.N - v.N - 1} }, b.values)
		return sums.Filter(func(_ Key, v Value) bool { return v.N != 0 })
	}, in.step)
	return true
}
