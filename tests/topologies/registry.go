//go:build integration

package main

import (
	"encoding/json"
	"fmt"

	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/streams"
)

const (
	output      = "out"
	deadLetters = "dead-letters"
)

// topologies has the function that builds each topology. Each file adds its own.
var topologies = map[string]func(*streams.Topology){}

// stream returns an input topic as a stream.
func stream(t *streams.Topology, topic string) streams.Stream[string, int64] {
	return streams.From(t, topic, sdk.String(), streams.Int64())
}

// table returns an input topic as a table of the same name.
func table(t *streams.Topology, topic string) streams.Table[string, int64] {
	return streams.FromTable(t, topic, topic, sdk.String(), streams.Int64())
}

// emit makes a stream the result of its topology.
func emit[V any](s streams.Stream[string, V]) {
	emitAs(s, func(key string) resultKey { return resultKey{Key: &key} })
}

// emitAs is emit for keys of any type.
func emitAs[K, V any](s streams.Stream[K, V], key func(K) resultKey) {
	keys := sdk.Codec[K]{Encode: func(k K) ([]byte, error) { return json.Marshal(key(k)) }}
	s.Encoded(keys, sdk.JSON[V]()).To(output)
}

// group returns one of three keys for a value.
func group(_ string, v int64) string { return fmt.Sprint("g", v%3) }

// text returns a number, or null.
func text(v streams.Optional[int64]) string {
	if !v.OK {
		return "null"
	}
	return fmt.Sprint(v.Value)
}
