//go:build integration

package replay

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/sdk/streams"
)

const (
	// Inputs have times on a grid, so that many records meet the edge of a window exactly. No two
	// have the same time.
	tick  = 10 * time.Second
	ticks = 2160
	// unbounded is the disorder of a stream for which no grace is enough.
	unbounded = 1000 * time.Hour
	eventsMax = 1500
	// between is the topic through which two applications are chained.
	between = "between"
)

// stream is a step whose result is a stream.
type stream struct {
	*step
	// events are in the order of their times.
	events []event
	// disorder is how far a record can be behind an earlier one.
	disorder time.Duration
	// held is true if records appear only when a later record has moved time on.
	held bool
}

// inTime reports whether a step that depends on time or order may follow. A quiet task holds its
// results back while other tasks go on, so they can arrive out of turn.
func (g *generator) inTime(held bool) bool { return !held || g.afterHeld }

// isOrdered reports whether the times determine the order of each key's records.
func (g *generator) isOrdered(s *stream) bool {
	seen := map[event]bool{}
	for _, e := range s.events {
		seen[event{key: e.key, at: e.at}] = true
	}
	return s.disorder == 0 && g.inTime(s.held) && len(seen) == len(s.events)
}

// table is a step whose result is a table.
type table struct {
	*step
	// changes are in the order of their times.
	changes []event
	// exact is true if Table.Stream gives just these changes.
	exact bool
	// timely is true if the changes determine the rows at any time between those in moments.
	// Otherwise they determine only the final rows.
	timely  bool
	moments map[time.Duration]bool
	held    bool
}

func (t *table) rowsAt(at time.Duration) rows {
	r := rows{}
	for _, e := range t.changes {
		if e.at <= at {
			r.apply(e)
		}
	}
	return r
}

// kind is a kind of step. add draws one with what it needs, and reports whether it fits.
type kind struct {
	name string
	add  func(*generator) bool
}

var kinds = []kind{
	{"stateless", (*generator).stateless}, {"branch", (*generator).branch}, {"merge", (*generator).merge},
	{"rekey", func(g *generator) bool { return g.rekey(g.stream()) != nil }}, {"chain", (*generator).chain},
	{"deduplicate", (*generator).deduplicate}, {"timer", (*generator).timer},
	{"aggregate", (*generator).aggregate}, {"expire", (*generator).expire}, {"changes", (*generator).changes},
	{"rows", (*generator).mapRows}, {"regroup", (*generator).regroup},
	{"tumbling", (*generator).tumbling}, {"hopping", (*generator).hopping}, {"sliding", (*generator).sliding}, {"sessions", (*generator).sessions},
	{"join-streams", (*generator).joinStreams}, {"join-table", (*generator).joinTable}, {"join-versioned", (*generator).joinVersioned},
	{"join-tables", (*generator).joinTables}, {"join-foreign", (*generator).joinForeign},
}

// generator draws a plan, and computes the batch result of each step as it adds it. It is copied to
// undo a step that does not fit.
type generator struct {
	plan
	*rand.Rand
	keyCount int
	// free has the ticks that no input has yet.
	free []int
	// streams and tables are those of the last application.
	streams []*stream
	tables  []*table
}

// generate returns the plan of a seed. only limits the kinds of its steps, unless it is empty.
func generate(seed uint64, only []string) *plan {
	g, allowed := newGenerator(seed), kindsNamed(only...)
	for range 1 + g.IntN(3) {
		g.add(oneOf(g, allowed...))
	}
	// The last kinds go round with the seed, so that a small sample has all.
	for _, i := range g.Perm(3) {
		g.add(allowed[(int(seed)+i*seedsInCI)%len(allowed)])
	}
	return g.finish()
}

// kindsInTime are the kinds of steps that depend on time or order.
var kindsInTime = kindsNamed("deduplicate", "timer", "expire", "hopping", "sliding", "sessions", "join-streams", "join-versioned")

// generateHeld returns a plan in which a step that depends on time gets the results of OnClose or
// of timers. The kind of that step goes round with the seed.
func generateHeld(seed uint64) *plan {
	for g := newGenerator(seed); ; {
		before := *g
		g.afterHeld = true
		g.add(oneOf(g, kindsNamed("tumbling", "sessions", "timer")...))
		if len(g.streams) > 0 && g.streams[len(g.streams)-1].held {
			held := g.rekey(g.streams[len(g.streams)-1])
			if g.IntN(4) == 0 {
				g.chain()
			}
			g.add(kindsInTime[int(seed)%len(kindsInTime)])
			if len(g.kinds) == 2 && g.steps[len(g.steps)-1].follows(held.step) {
				return g.finish()
			}
		}
		*g = before
	}
}

// kindsNamed returns some kinds, or all if there is no name.
func kindsNamed(names ...string) []kind {
	return slices.DeleteFunc(slices.Clone(kinds), func(k kind) bool { return len(names) > 0 && !slices.Contains(names, k.name) })
}

func newGenerator(seed uint64) *generator {
	g := &generator{plan: plan{seed: seed, applications: 1}, Rand: rand.New(rand.NewPCG(seed, 0))}
	g.partitions = oneOf[int32](g, 3, 3, 3, 4, 4, 8)
	g.keyFormat = oneOf(g, keyFormats...)
	g.valueFormat = oneOf(g, valueFormats...)
	g.onDisk = g.IntN(4) == 0
	g.keyCount = oneOf(g, 3, 8, 20)
	g.free = g.Perm(ticks)
	return g
}

func (g *generator) finish() *plan {
	g.copies = oneOf[int32](g, 1, 1, 1, 2)
	slices.SortStableFunc(g.inputs, func(a, b input) int { return cmp.Compare(a.arrival, b.arrival) })
	return &g.plan
}

// add draws steps of a kind until one fits. It gives up if none does.
func (g *generator) add(k kind) {
	for range 50 {
		before := *g
		if k.add(g) && !slices.ContainsFunc(g.steps, func(s *step) bool { return len(s.want) > eventsMax }) {
			g.kinds = append(g.kinds, k.name)
			return
		}
		*g = before
	}
}

func oneOf[T any](g *generator, choices ...T) T { return choices[g.IntN(len(choices))] }

func (g *generator) minutes(choices ...time.Duration) time.Duration {
	return oneOf(g, choices...) * time.Minute
}

// offGrid returns a span that leads from the time of a record to that of no other.
func (g *generator) offGrid() time.Duration {
	return g.minutes(3, 10, 40) + time.Duration(1+len(g.steps))*time.Millisecond
}

func (g *generator) addStep(text string, parents ...*step) *step {
	s := &step{name: fmt.Sprint("s", len(g.steps)), text: text, application: g.applications - 1, parents: parents}
	g.steps = append(g.steps, s)
	return s
}

// addStream completes a stream that has its events and their order.
func (g *generator) addStream(s stream, text string, build func(*builder) liveStream, parents ...*step) *stream {
	s.step = g.addStep(text, parents...)
	s.events = byTime(s.events)
	for _, e := range s.events {
		s.want = append(s.want, e.String())
	}
	s.build = func(b *builder) {
		b.streams[&s] = build(b)
		report(b, b.streams[&s], keyText)
	}
	g.streams = append(g.streams, &s)
	return &s
}

// addTable completes a table that has its changes.
func (g *generator) addTable(t table, text string, build func(*builder) liveTable, parents ...*step) *table {
	t.step = g.addStep(text, parents...)
	t.changes = byTime(t.changes)
	if t.moments == nil {
		t.moments = map[time.Duration]bool{}
		for _, e := range t.changes {
			t.moments[e.at] = true
		}
	}
	t.isTable = true
	t.want = t.rowsAt(unbounded).lines()
	t.build = func(b *builder) {
		b.tables[&t] = build(b)
		report(b, b.tables[&t].Stream(), keyText)
	}
	g.tables = append(g.tables, &t)
	return &t
}

// stream returns a stream to continue: mostly the last, so that chains grow long.
func (g *generator) stream() *stream {
	switch {
	case len(g.streams) == 0 || g.IntN(12) == 0:
		return g.freshStream()
	case g.IntN(4) == 0:
		return oneOf(g, g.streams...)
	}
	return g.streams[len(g.streams)-1]
}

// otherStream returns the second input of a step.
func (g *generator) otherStream() *stream {
	if len(g.streams) > 1 && g.IntN(3) == 0 {
		return oneOf(g, g.streams...)
	}
	return g.freshStream()
}

// freshStream adds an input, often with a repartition.
func (g *generator) freshStream() *stream {
	s := g.source(oneOf(g, 0, 0, 0, 0, 2*time.Minute))
	if g.IntN(2) == 0 {
		return g.rekey(s)
	}
	return s
}

// table returns a table to continue.
func (g *generator) table() *table {
	if len(g.tables) == 0 {
		return g.freshTable()
	}
	return g.tables[len(g.tables)-1]
}

// freshTable adds an input as a table, often with a repartition.
func (g *generator) freshTable() *table {
	s := g.source(0)
	if g.IntN(3) == 0 {
		s = g.rekey(s)
	}
	return g.latest(s, 0)
}

// source adds an input topic. Its keys are skewed, some of them fall silent early, and it can have
// a long pause.
func (g *generator) source(disorder time.Duration) *stream {
	topic := fmt.Sprint("in", len(g.topics))
	g.topics = append(g.topics, topic)
	count, timeInValue := 40+g.IntN(60), g.IntN(5) == 0
	hasTombstones, pause := !timeInValue && g.IntN(2) == 0, g.IntN(2*ticks)
	s := stream{disorder: disorder}
	for _, at := range g.free[:count] {
		if at >= pause && at < pause+ticks/4 {
			continue
		}
		key := min(g.IntN(g.keyCount), g.IntN(g.keyCount))
		if key%3 == 2 && at > ticks/2 {
			key = 0
		}
		e := event{key: fmt.Sprint("k", key), n: g.Int64N(100), at: time.Duration(at) * tick, tombstone: hasTombstones && g.IntN(8) == 0}
		s.events = append(s.events, e)
		g.inputs = append(g.inputs, input{e, topic, e.at + time.Duration(g.Int64N(int64(disorder)+1)), timeInValue})
	}
	g.free = g.free[count:]
	text := fmt.Sprintf("From(%s): %d records, out of order by %v, EventTime: %v", topic, len(s.events), disorder, timeInValue)
	return g.addStream(s, text, func(b *builder) liveStream {
		if timeInValue {
			return streams.From(b.topology, b.prefix+topic, b.keys, b.values, streams.EventTime(func(v Value) time.Time { return time.UnixMilli(v.At) }))
		}
		return streams.From(b.topology, b.prefix+topic, b.keys, b.values)
	})
}

// chain writes a stream to a topic, with which a second application begins.
func (g *generator) chain() bool {
	if g.applications > 1 {
		return false
	}
	in := g.stream()
	g.needsOrdered = slices.ContainsFunc(g.kinds, func(kind string) bool {
		return !slices.Contains([]string{"stateless", "branch", "merge", "rekey", "deduplicate"}, kind)
	})
	g.applications++
	g.streams = nil
	g.tables = nil
	g.topics = append(g.topics, between)
	g.addStream(*in, "To(between), From(between)", func(b *builder) liveStream {
		b.streams[in].To(b.prefix + between)
		return streams.From(b.topology, b.prefix+"between", b.keys, b.values)
	}, in.step)
	return true
}
