//go:build integration

package main

import (
	"cmp"
	"fmt"

	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/streams"
)

func init() {
	topologies["stateless"] = stateless
	topologies["branch-merge"] = branchMerge
}

// stateless drops multiples of 5, doubles the records with even values, and gives all new keys.
func stateless(t *streams.Topology) {
	kept := stream(t, "a").Filter(func(_ string, v int64) bool { return v%5 != 0 })
	more := streams.FlatMapValues(kept, func(_ string, v int64) []int64 {
		if v%2 == 0 {
			return []int64{v, v + 100}
		}
		return []int64{v}
	}, streams.Int64())
	emit(streams.Map(more, func(key string, v int64) (string, string) {
		return group(key, v), fmt.Sprint(cmp.Or(key, "null"), ":", v)
	}, sdk.String(), sdk.String()))
}

// branchMerge labels each record of both topics with the first of three branches that takes it.
func branchMerge(t *streams.Topology) {
	type number = streams.Optional[int64]
	multiple := func(of int64) func(string, number) bool {
		return func(_ string, v number) bool { return v.OK && v.Value%of == 0 }
	}
	label := func(s streams.Stream[string, number], name string) streams.Stream[string, string] {
		return streams.MapValues(s, func(_ string, v number) string { return name + ":" + text(v) }, sdk.String())
	}
	even, rest := streams.WithTombstones(stream(t, "a").Merge(stream(t, "b"))).Branch(multiple(2))
	third, other := rest.Branch(multiple(3))
	emit(label(even, "even").Merge(label(third, "third"), label(other, "other")))
}
