//go:build integration

package replay

import (
	"fmt"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/sdk/streams"
)

type (
	processor = streams.Processor[Key, Value, Key, Value]
	liveStep  = streams.Step[Key, Value]
)

// with returns a stream in the same order with other events.
func (s *stream) with(events []event) stream {
	return stream{events: events, disorder: s.disorder, held: s.held}
}

// flatMap computes a step that keeps the keys, and so passes tombstones on.
func flatMap(events []event, to func(int64) []int64) (out []event) {
	for _, e := range events {
		if e.tombstone {
			out = append(out, e)
			continue
		}
		for _, n := range to(e.n) {
			out = append(out, event{key: e.key, n: n, at: e.at})
		}
	}
	return out
}

func keepIf(keep func(int64) bool) func(int64) []int64 {
	return func(n int64) []int64 {
		if keep(n) {
			return []int64{n}
		}
		return nil
	}
}

func (g *generator) stateless() bool {
	in := g.stream()
	switch g.IntN(4) {
	case 0:
		keep := func(n int64) bool { return n%3 != 0 }
		g.addStream(in.with(flatMap(in.events, keepIf(keep))), "Filter(n%3 != 0)", func(b *builder) liveStream {
			return b.streams[in].Filter(func(k Key, v Value) bool { return k.isCloser() || keep(v.N) })
		}, in.step)
	case 1:
		g.addStream(in.with(flatMap(in.events, func(n int64) []int64 { return []int64{n*7 + 1} })), "MapValues(n*7+1)", func(b *builder) liveStream {
			return streams.MapValues(b.streams[in], func(_ Key, v Value) Value { return Value{N: v.N*7 + 1} }, b.values)
		}, in.step)
	case 2:
		events := slices.Clone(in.events)
		for i, e := range events {
			events[i].tombstone = e.tombstone || e.n%5 == 0
		}
		g.addStream(in.with(events), "DeleteIf(n%5 == 0)", func(b *builder) liveStream {
			return b.streams[in].DeleteIf(func(k Key, v Value) bool { return !k.isCloser() && v.N%5 == 0 })
		}, in.step)
	default:
		g.addStream(in.with(flatMap(in.events, func(n int64) []int64 { return []int64{n, n + 1} })), "FlatMapValues(n, n+1)", func(b *builder) liveStream {
			return streams.FlatMapValues(b.streams[in], func(_ Key, v Value) []Value { return []Value{v, {N: v.N + 1}} }, b.values)
		}, in.step)
	}
	return true
}

// branch gives the even values other keys, and merges them with the rest again.
func (g *generator) branch() bool {
	in := g.stream()
	events := withValues(in.events)
	for i, e := range events {
		if e.n%2 == 0 {
			events[i].key = g.groupOf(Key{e.key}, e.n/2).ID
		}
	}
	g.addStream(in.with(events), "Branch(even): KeyBy(n/2); Repartition of both sides, Merge", func(b *builder) liveStream {
		even, rest := b.streams[in].DropTombstones().Branch(func(_ Key, v Value) bool { return v.N%2 == 0 })
		return streams.KeyBy(even, func(k Key, v Value) Key { return g.groupOf(k, v.N/2) }, b.keys).Repartition(b.name).Merge(rest.Repartition(b.name + "-rest"))
	}, in.step)
	return true
}

func (g *generator) merge() bool {
	left, right := g.stream(), g.otherStream()
	out := stream{events: slices.Concat(left.events, right.events), disorder: max(left.disorder, right.disorder), held: left.held || right.held}
	g.addStream(out, "Merge", func(b *builder) liveStream { return b.streams[left].Merge(b.streams[right]) }, left.step, right.step)
	return true
}

// groupOf returns the key that a value refers to.
func (g *generator) groupOf(k Key, n int64) Key {
	if k.isCloser() {
		return k
	}
	return Key{fmt.Sprint("k", n%int64(g.keyCount))}
}

func (g *generator) rekey(in *stream) *stream {
	events := withValues(in.events)
	for i, e := range events {
		events[i].key = g.groupOf(Key{e.key}, e.n).ID
	}
	return g.addStream(in.with(events), fmt.Sprintf("KeyBy(n%%%d), Repartition", g.keyCount), func(b *builder) liveStream {
		return streams.KeyBy(b.streams[in], func(k Key, v Value) Key { return g.groupOf(k, v.N) }, b.keys).Repartition(b.name)
	}, in.step)
}

// deduplicate passes on a key's record unless it has passed on another within a span.
func (g *generator) deduplicate() bool {
	in, span := g.stream(), g.minutes(2, 10, 30)
	var events []event
	passed := map[string]time.Duration{}
	for _, e := range withValues(in.events) {
		if at, ok := passed[e.key]; !ok || e.at >= at+span {
			passed[e.key] = e.at
			events = append(events, e)
		}
	}
	g.addStream(in.with(events), fmt.Sprintf("ProcessValues: deduplicate in a store with Expire(%v)", span), func(b *builder) liveStream {
		seen := streams.NewStore(b.topology, b.name, b.keys, b.values).Expire(span)
		return streams.ProcessValues(b.streams[in].DropTombstones(), processor{
			Stores: []streams.AnyStore{seen},
			OnRecord: func(step *liveStep, r streams.Record[Key, Value]) error {
				if _, ok := seen.Get(step, r.Key); !ok {
					seen.Put(step, r.Key, r.Value)
					step.Emit(r.Key, r.Value)
				}
				return nil
			},
		}, b.values)
	}, in.step)
	return g.isOrdered(in)
}

// timer sums up the records of a key, and emits the sum when the key has been silent for a span.
func (g *generator) timer() bool {
	in, span := g.stream(), g.offGrid()
	var events []event
	pending := map[string]int{}
	for _, e := range withValues(in.events) {
		if i, ok := pending[e.key]; ok && e.at < events[i].at {
			events[i] = event{key: e.key, n: events[i].n + e.n, at: e.at + span}
		} else {
			pending[e.key] = len(events)
			events = append(events, event{key: e.key, n: e.n, at: e.at + span})
		}
	}
	g.closings++
	g.addStream(stream{events: events, held: true}, fmt.Sprintf("ProcessValues: a timer emits the sum after %v of silence", span), func(b *builder) liveStream {
		sums := streams.NewStore(b.topology, b.name, b.keys, b.values)
		return streams.ProcessValues(b.streams[in].DropTombstones(), processor{
			Stores: []streams.AnyStore{sums},
			Timers: b.name + "-timers",
			OnRecord: func(step *liveStep, r streams.Record[Key, Value]) error {
				if r.Key.isCloser() {
					step.Emit(r.Key, r.Value)
					return nil
				}
				sum, _ := sums.Get(step, r.Key)
				sums.Put(step, r.Key, Value{N: sum.N + r.Value.N})
				step.SetTimer(streams.Timer{Clock: streams.EventClock, At: r.Time.Add(span)})
				return nil
			},
			OnTimer: func(step *liveStep, key Key, _ streams.Timer) error {
				sum, _ := sums.Get(step, key)
				sums.Delete(step, key)
				step.Emit(key, sum)
				return nil
			},
		}, b.values)
	}, in.step)
	return in.disorder == 0 && g.inTime(in.held)
}
