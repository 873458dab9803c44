//go:build integration

package main

import (
	"fmt"
	"time"

	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/streams"
)

func init() {
	window := streams.JoinWindow{Before: 4 * time.Millisecond, After: 10 * time.Millisecond, Grace: 5 * time.Millisecond}
	topologies["stream-inner-join"] = func(t *streams.Topology) {
		emit(streams.JoinStreams(stream(t, "a"), stream(t, "b"), "joined", window, innerPair, sdk.String()))
	}
	topologies["stream-left-join"] = func(t *streams.Topology) {
		emit(streams.LeftJoinStreams(stream(t, "a"), stream(t, "b"), "joined", window, leftPair, sdk.String()))
	}
	topologies["stream-outer-join"] = func(t *streams.Topology) {
		emit(streams.OuterJoinStreams(stream(t, "a"), stream(t, "b"), "joined", window, outerPair, sdk.String()))
	}

	topologies["stream-table-join"] = func(t *streams.Topology) {
		emit(streams.JoinTable(stream(t, "a"), table(t, "b"), innerPair, sdk.String()))
	}
	topologies["stream-table-left-join"] = func(t *streams.Topology) {
		emit(streams.LeftJoinTable(stream(t, "a"), table(t, "b"), leftPair, sdk.String()))
	}
	topologies["versioned-join"] = func(t *streams.Topology) {
		versions := streams.FromVersionedTable(t, "b", "b", 30*time.Millisecond, sdk.String(), streams.Int64())
		emit(streams.LeftJoinVersioned(stream(t, "a"), versions, leftPair, sdk.String()))
	}
	topologies["global-join"] = func(t *streams.Topology) {
		rows := streams.FromGlobalTable(t, "b", "b", sdk.String(), streams.Int64())
		emit(streams.JoinGlobal(stream(t, "a"), rows, foreignKey, innerPair, sdk.String()))
	}

	topologies["table-inner-join"] = func(t *streams.Topology) {
		emit(streams.JoinTables(table(t, "a"), table(t, "b"), "joined", innerPair, sdk.String()).Stream())
	}
	topologies["table-left-join"] = func(t *streams.Topology) {
		emit(streams.LeftJoinTables(table(t, "a"), table(t, "b"), "joined", leftPair, sdk.String()).Stream())
	}
	topologies["table-outer-join"] = func(t *streams.Topology) {
		emit(streams.OuterJoinTables(table(t, "a"), table(t, "b"), "joined", outerPair, sdk.String()).Stream())
	}
	topologies["foreign-key-join"] = func(t *streams.Topology) {
		emit(streams.JoinForeignKey(table(t, "a"), table(t, "b"), "joined", foreignKey, innerPair, sdk.String()).Stream())
	}
	topologies["foreign-key-left-join"] = func(t *streams.Topology) {
		emit(streams.LeftJoinForeignKey(table(t, "a"), table(t, "b"), "joined", foreignKey, leftPair, sdk.String()).Stream())
	}
}

// foreignKey returns one of five keys for nine values in ten.
func foreignKey(_ string, v int64) (string, bool) { return fmt.Sprint("k", v%5), v%10 != 9 }

func outerPair(_ string, a, b streams.Optional[int64]) string { return text(a) + "+" + text(b) }

func leftPair(key string, a int64, b streams.Optional[int64]) string {
	return outerPair(key, streams.Some(a), b)
}

func innerPair(key string, a, b int64) string { return leftPair(key, a, streams.Some(b)) }
