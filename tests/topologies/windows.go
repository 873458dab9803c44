//go:build integration

package main

import (
	"time"

	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/streams"
)

const (
	windowSize    = 10 * time.Millisecond
	windowAdvance = 4 * time.Millisecond
	windowGrace   = 5 * time.Millisecond
	sessionGap    = 6 * time.Millisecond
)

func init() {
	topologies["tumbling"] = tumbling()
	topologies["tumbling-suppress"] = tumbling(streams.OnClose())
	topologies["hopping"] = hopping()
	topologies["hopping-on-close"] = hopping(streams.OnClose())
	topologies["session"] = sessions()
	topologies["session-suppress"] = sessions(streams.OnClose())
	topologies["sliding"] = func(t *streams.Topology) {
		values := streams.GroupByKey(streams.WithTombstones(stream(t, "a").DropTombstones()))
		emitWindows(streams.Aggregate(streams.Sliding(values, windowSize, windowGrace), "lists", addToList, sdk.String()))
	}
}

func tumbling(options ...streams.WindowOption) func(*streams.Topology) {
	return func(t *streams.Topology) {
		emitWindows(streams.Aggregate(streams.Tumbling(withNulls(t), windowSize, windowGrace, options...), "lists", addToList, sdk.String()))
	}
}

func hopping(options ...streams.WindowOption) func(*streams.Topology) {
	return func(t *streams.Topology) {
		windows := streams.Hopping(withNulls(t), windowSize, windowAdvance, windowGrace, options...)
		emitWindows(streams.Aggregate(windows, "lists", addToList, sdk.String()))
	}
}

func sessions(options ...streams.WindowOption) func(*streams.Topology) {
	return func(t *streams.Topology) {
		merge := func(_, earlier, later string) string { return earlier + "," + later }
		windows := streams.Sessions(withNulls(t), sessionGap, windowGrace, options...)
		emitWindows(streams.AggregateSessions(windows, "lists", addToList, merge, sdk.String()))
	}
}

// withNulls groups the topic a, with its tombstones as values.
func withNulls(t *streams.Topology) streams.Grouped[string, string, streams.Optional[int64]] {
	return streams.GroupByKey(streams.WithTombstones(stream(t, "a")))
}

func addToList(_ string, v streams.Optional[int64], list string) string {
	if list == "" {
		return text(v)
	}
	return list + "," + text(v)
}

func emitWindows(t streams.Table[streams.Windowed[string], string]) {
	emitAs(t.Stream(), func(w streams.Windowed[string]) resultKey {
		return resultKey{Key: &w.Key, Window: []int64{w.Start.UnixMilli(), w.End.UnixMilli()}}
	})
}
