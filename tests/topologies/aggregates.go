//go:build integration

package main

import (
	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/streams"
)

func init() {
	topologies["count"] = func(t *streams.Topology) {
		emit(streams.Count(streams.GroupByKey(stream(t, "a")), "counts").Stream())
	}
	topologies["reduce"] = func(t *streams.Topology) {
		hash := func(sum, v int64) int64 { return (sum*31 + v) % 1000003 }
		emit(streams.Reduce(streams.GroupByKey(stream(t, "a")), "hashes", hash).Stream())
	}
	topologies["rekey-sum"] = func(t *streams.Topology) {
		groups := streams.GroupBy(stream(t, "a"), "groups", group, sdk.String())
		emit(streams.Aggregate(groups, "sums", plus, streams.Int64()).Stream())
	}
	topologies["table-filter"] = func(t *streams.Topology) {
		even := table(t, "a").Filter(func(_ string, v int64) bool { return v%2 == 0 })
		emit(streams.MapRows(even, func(_ string, v int64) int64 { return v * 10 }, streams.Int64()).Stream())
	}
	topologies["cogroup"] = func(t *streams.Topology) {
		a, b := streams.GroupByKey(stream(t, "a")), streams.GroupByKey(stream(t, "b"))
		both := streams.Cogroup(streams.Adding(a, plus), streams.Adding(b, minus))
		emit(streams.Aggregate(both, "sums", streams.Apply, streams.Int64()).Stream())
	}
	topologies["table-aggregate"] = func(t *streams.Topology) {
		place := func(key string, v int64) (string, int64) { return group(key, v), v }
		groups := streams.GroupRows(table(t, "a"), "groups", place, sdk.String(), streams.Int64())
		emit(streams.AggregateRows(groups, "sums", plus, minus, streams.Int64()).Stream())
	}
}

func plus(_ string, v, sum int64) int64  { return sum + v }
func minus(_ string, v, sum int64) int64 { return sum - v }
