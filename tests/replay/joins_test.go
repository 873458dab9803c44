//go:build integration

package replay

import (
	"fmt"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/sdk/streams"
)

type optional = streams.Optional[Value]

// missing stands for the side that a join lacks.
const missing = 999_983

func joinBoth(_ Key, l, r Value) Value { return Value{N: combine(l.N, r.N)} }

func joinLeft(k Key, l Value, r optional) Value { return joinBoth(k, l, r.Or(Value{N: missing})) }

func joinOuter(k Key, l, r optional) Value { return joinLeft(k, l.Or(Value{N: missing}), r) }

// closers returns the closers of a stream, which an inner join could drop.
func (b *builder) closers(s *stream) liveStream {
	return b.streams[s].DropTombstones().Filter(func(k Key, _ Value) bool { return k.isCloser() })
}

// lookup computes the join of a value with the row of a key.
func lookup(n int64, in rows, key string, keepsLeft bool) (result int64, ok bool) {
	if row, ok := in[key]; ok {
		return combine(n, row), true
	}
	return combine(n, missing), keepsLeft
}

// matches computes a join of streams. kind is "", "Left" or "Outer".
func matches(left, right []event, window streams.JoinWindow, kind string) (out []event) {
	matched := map[int]bool{}
	for _, l := range left {
		before := len(out)
		for i, r := range right {
			if l.key == r.key && r.at >= l.at-window.Before && r.at <= l.at+window.After {
				out = append(out, event{key: l.key, n: combine(l.n, r.n), at: max(l.at, r.at)})
				matched[i] = true
			}
		}
		if len(out) == before && kind != "" {
			out = append(out, event{key: l.key, n: combine(l.n, missing), at: l.at})
		}
	}
	for i, r := range right {
		if !matched[i] && kind == "Outer" {
			out = append(out, event{key: r.key, n: combine(missing, r.n), at: r.at})
		}
	}
	return out
}

func (g *generator) joinStreams() bool {
	left, right, kind := g.stream(), g.otherStream(), oneOf(g, "", "", "Left", "Outer")
	disorder := max(left.disorder, right.disorder)
	window := streams.JoinWindow{Before: g.minutes(0, 5), After: g.minutes(2, 10), Grace: disorder + g.minutes(0, 1)}
	out := stream{events: matches(withValues(left.events), withValues(right.events), window, kind), disorder: disorder, held: left.held || right.held}
	if kind != "" {
		g.closings++
		out.disorder = unbounded
	}
	g.addStream(out, fmt.Sprintf("%sJoinStreams(%+v)", kind, window), func(b *builder) liveStream {
		switch kind {
		case "Left":
			return streams.LeftJoinStreams(b.streams[left], b.streams[right], b.name, window, joinLeft, b.values)
		case "Outer":
			return streams.OuterJoinStreams(b.streams[left], b.streams[right], b.name, window, joinOuter, b.values)
		}
		return streams.JoinStreams(b.streams[left], b.streams[right], b.name, window, joinBoth, b.values).Merge(b.closers(left))
	}, left.step, right.step)
	// A record that is out of order can have a result without a match, and still match later.
	return len(out.events) > 0 && g.inTime(out.held) && (disorder == 0 || kind == "" && disorder < unbounded)
}

// lookups computes the join of each record with the row of its time. ok is false if a record has
// the time of a change, so that either could come first.
func lookups(in *stream, t *table, keepsLeft bool) (out stream, ok bool) {
	out = stream{disorder: in.disorder, held: in.held}
	for _, e := range withValues(in.events) {
		if n, ok := lookup(e.n, t.rowsAt(e.at), e.key, keepsLeft); ok {
			out.events = append(out.events, event{key: e.key, n: n, at: e.at})
		}
	}
	return out, len(out.events) > 0 && !slices.ContainsFunc(in.events, func(e event) bool { return t.moments[e.at] })
}

func (g *generator) joinTable() bool {
	in, kind := oneOf(g, g.stream, g.freshStream)(), oneOf(g, "", "Left")
	t := oneOf(g, g.table, g.table, g.freshTable)()
	out, ok := lookups(in, t, kind != "")
	g.addStream(out, kind+"JoinTable", func(b *builder) liveStream {
		if kind != "" {
			return streams.LeftJoinTable(b.streams[in], b.tables[t], joinLeft, b.values)
		}
		return streams.JoinTable(b.streams[in], b.tables[t], joinBoth, b.values).Merge(b.closers(in))
	}, in.step, t.step)
	return ok && g.inTime(in.held || t.held) && t.timely && in.disorder == 0
}

func (g *generator) joinVersioned() bool {
	in, versions, kind := g.stream(), g.otherStream(), oneOf(g, "", "Left")
	history := in.disorder + g.minutes(1, 30)
	t := &table{changes: versions.events, moments: map[time.Duration]bool{}}
	for _, e := range t.changes {
		t.moments[e.at] = true
	}
	out, ok := lookups(in, t, kind != "")
	g.addStream(out, fmt.Sprintf("%sJoinVersioned with a history of %v", kind, history), func(b *builder) liveStream {
		versioned := b.streams[versions].VersionedTable(b.name, history)
		if kind != "" {
			return streams.LeftJoinVersioned(b.streams[in], versioned, joinLeft, b.values)
		}
		return streams.JoinVersioned(b.streams[in], versioned, joinBoth, b.values).Merge(b.closers(in))
	}, in.step, versions.step)
	return ok && g.inTime(in.held) && g.isOrdered(versions) && in.disorder < unbounded
}

// twoTables returns the last table and another, in any order.
func (g *generator) twoTables() (left, right *table) {
	left = g.table()
	right = oneOf(g, g.tables...)
	if right == left {
		right = g.freshTable()
	}
	if g.IntN(2) == 0 {
		return right, left
	}
	return left, right
}

func (g *generator) joinTables() bool {
	left, right := g.twoTables()
	kind := oneOf(g, "", "Left", "Outer")
	out := derive(left, right, func(left, right rows) rows {
		joined := rows{}
		for key, n := range right {
			if kind == "Outer" {
				joined[key] = combine(missing, n)
			}
		}
		for key, n := range left {
			if result, ok := lookup(n, right, key, kind != ""); ok {
				joined[key] = result
			}
		}
		return joined
	})
	g.addTable(out, kind+"JoinTables", func(b *builder) liveTable {
		switch kind {
		case "Left":
			return streams.LeftJoinTables(b.tables[left], b.tables[right], b.name, joinLeft, b.values)
		case "Outer":
			return streams.OuterJoinTables(b.tables[left], b.tables[right], b.name, joinOuter, b.values)
		}
		return streams.JoinTables(b.tables[left], b.tables[right], b.name, joinBoth, b.values)
	}, left.step, right.step)
	return true
}

func (g *generator) joinForeign() bool {
	left, right := g.twoTables()
	kind := oneOf(g, "", "Left")
	out := derive(left, right, func(left, right rows) rows {
		joined := rows{}
		for key, n := range left {
			if result, ok := lookup(n, right, g.groupOf(Key{key}, n).ID, kind != ""); ok {
				joined[key] = result
			}
		}
		return joined
	})
	g.addTable(out, fmt.Sprintf("%sJoinForeignKey(n%%%d)", kind, g.keyCount), func(b *builder) liveTable {
		refers := func(k Key, v Value) (Key, bool) { return g.groupOf(k, v.N), true }
		if kind != "" {
			return streams.LeftJoinForeignKey(b.tables[left], b.tables[right], b.name, refers, joinLeft, b.values)
		}
		return streams.JoinForeignKey(b.tables[left], b.tables[right], b.name, refers, joinBoth, b.values)
	}, left.step, right.step)
	return true
}
