//go:build integration

package replay

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/sdk/streams"
)

type (
	windowKey = streams.Windowed[Key]
	grouping  = streams.Grouping[Key, windowKey, Value]
	grouped   = streams.Grouped[Key, Key, Value]
)

// span is a window as its results name it.
type span struct{ start, end time.Duration }

func (s span) name(key string) string { return fmt.Sprintf("%s@%v/%v", key, s.start, s.end) }

// shape describes a kind of windows.
type shape struct {
	text string
	// spans returns the windows for the records of one key. They can be repeated or empty.
	spans       func(events []event) []span
	includesEnd bool
	// disorder is that of the results of OnClose.
	disorder time.Duration
	group    func(g grouped, grace time.Duration, options ...streams.WindowOption) grouping
}

func (g *generator) tumbling() bool {
	size := g.minutes(1, 10, 60)
	return g.windows(shape{text: fmt.Sprintf("Tumbling(%v)", size), spans: fixedSpans(size, size), disorder: size,
		group: func(g grouped, grace time.Duration, options ...streams.WindowOption) grouping {
			return streams.Tumbling(g, size, grace, options...)
		}})
}

func (g *generator) hopping() bool {
	size, advance := g.minutes(10, 15), g.minutes(4, 5)
	return g.windows(shape{text: fmt.Sprintf("Hopping(%v by %v)", size, advance), spans: fixedSpans(size, advance), disorder: size,
		group: func(g grouped, grace time.Duration, options ...streams.WindowOption) grouping {
			return streams.Hopping(g, size, advance, grace, options...)
		}})
}

// fixedSpans relies on an epoch that is a multiple of every advance.
func fixedSpans(size, advance time.Duration) func([]event) []span {
	return func(events []event) (all []span) {
		for _, e := range events {
			for start := e.at.Truncate(advance); start+size > e.at; start -= advance {
				all = append(all, span{start, start + size})
			}
		}
		return all
	}
}

func (g *generator) sliding() bool {
	size := g.minutes(2, 10)
	return g.windows(shape{text: fmt.Sprintf("Sliding(%v)", size), includesEnd: true, disorder: size,
		spans: func(events []event) (all []span) {
			for _, e := range events {
				after := e.at + time.Millisecond
				all = append(all, span{e.at - size, e.at}, span{after, after + size})
			}
			return all
		},
		group: func(g grouped, grace time.Duration, options ...streams.WindowOption) grouping {
			return streams.Sliding(g, size, grace, options...)
		}})
}

func (g *generator) sessions() bool {
	gap := g.minutes(1, 5, 20)
	return g.windows(shape{text: fmt.Sprintf("Sessions(%v)", gap), includesEnd: true,
		spans: func(events []event) (all []span) {
			for _, e := range events {
				if last := len(all) - 1; last >= 0 && e.at-all[last].end <= gap {
					all[last].end = e.at
				} else {
					all = append(all, span{e.at, e.at})
				}
			}
			return all
		},
		group: func(g grouped, grace time.Duration, options ...streams.WindowOption) grouping {
			return streams.Sessions(g, gap, grace, options...)
		}})
}

// sums computes the sum of each window that has records, with the time of its last one.
func (w shape) sums(events []event) (final rows, results []event) {
	final = rows{}
	byKey := map[string][]event{}
	for _, e := range withValues(events) {
		byKey[e.key] = append(byKey[e.key], e)
	}
	for _, key := range slices.Sorted(maps.Keys(byKey)) {
		spans := w.spans(byKey[key])
		slices.SortFunc(spans, func(a, b span) int { return cmp.Compare(a.start, b.start) })
		for _, s := range slices.Compact(spans) {
			sum, count := event{key: key}, 0
			for _, e := range byKey[key] {
				if e.at >= s.start && (e.at < s.end || w.includesEnd && e.at == s.end) {
					sum = event{key: key, n: sum.n + e.n, at: e.at}
					count++
				}
			}
			if count > 0 {
				final[s.name(key)] = sum.n
				results = append(results, sum)
			}
		}
	}
	return final, results
}

// windows adds the sums of a stream in windows: as a table, or as the stream of OnClose.
func (g *generator) windows(w shape) bool {
	in := g.stream()
	grace := in.disorder + g.minutes(0, 0, 1)
	final, results := w.sums(in.events)
	text := fmt.Sprintf("%s with a grace of %v, Reduce(sum)", w.text, grace)
	sums := func(b *builder, options ...streams.WindowOption) streams.Stream[windowKey, Value] {
		return streams.Reduce(w.group(streams.GroupByKey(b.streams[in]), grace, options...), b.name, plus).Stream()
	}
	if g.IntN(2) == 0 {
		g.closings++
		out := stream{events: results, disorder: w.disorder, held: true}
		g.addStream(out, text+", OnClose, KeyBy(inner key), Repartition", func(b *builder) liveStream {
			return streams.KeyBy(sums(b, streams.OnClose()), func(k windowKey, _ Value) Key { return k.Key }, b.keys).Repartition(b.name + "-closed")
		}, in.step)
		return in.disorder < unbounded && g.inTime(in.held)
	}
	s := g.addStep(text, in.step)
	s.isTable = true
	s.want = final.lines()
	s.build = func(b *builder) {
		report(b, sums(b), func(k windowKey) string { return span{k.Start.Sub(epoch), k.End.Sub(epoch)}.name(k.Key.ID) })
	}
	return in.disorder < unbounded && g.inTime(in.held)
}
