// Package world is a simulated world for brokers: nodes with simulated stages and disks in memory,
// a network between them and their clients, a virtual clock, and random streams that depend only on
// the seed.
//
// It can harm a node, but does not decide when. Schedules, clients and invariants belong to the
// packages that use it.
package world

import (
	cryptorand "crypto/rand"
	"io"
	"log/slog"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/restart"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/sim/network"
)

// Options describe a world. Only the seed is required.
type Options struct {
	Seed    uint64
	Network network.Options
	// Cluster is the number of nodes, whose ids begin at 1. Up to five of them vote on the
	// metadata. 0 and 1 make one node without peers.
	Cluster int
	// Second is the number of nodes of a second cluster, whose ids follow those of the first.
	Second int
	// Founders is how many of the nodes form the cluster. The others join it. 0 means all, but at
	// most five.
	Founders int
	Mesh     network.MeshOptions
	// NoZerosAhead is that of node.Parts.
	NoZerosAhead bool
	// NoTails has every append written to its file at once.
	NoTails bool
	// Restart bounds the work of each node after a crash.
	Restart restart.Limits
	// Schemas gives every node a registry actor.
	Schemas bool
	// Budgets has every node report the sizes of its partitions.
	Budgets bool
	// RequestBytes and DescriptionBytes are these shares of each node's memory. Without RequestBytes
	// the nodes do not count the memory of their Kafka clients.
	RequestBytes, DescriptionBytes int64
	// Log gets the nodes' log records; nil discards them.
	Log *slog.Logger
	// Trace, if set, is called before every step.
	Trace func(stage.Step)
}

// Start is the time at which every world begins.
var Start = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

// World holds nodes and their clients. It belongs to one goroutine. A process can have one world at
// a time, because raft draws from crypto/rand, which the world replaces.
type World struct {
	Time *stage.Scheduler
	Net  *network.Network
	// Mesh is that of the first cluster.
	Mesh *network.Mesh
	NATS *network.NATS

	clusters   [2]cluster
	opts       Options
	nodes      []*Node
	streams    map[string]*rand.Rand
	cryptoRand io.Reader
}

var worldExists atomic.Bool

// New returns a new world, which must be closed.
func New(o Options) *World {
	if !worldExists.CompareAndSwap(false, true) {
		panic("world: this process has a world already: close it first")
	}
	w := &World{Time: stage.NewScheduler(o.Seed, Start), opts: o, streams: map[string]*rand.Rand{}, cryptoRand: cryptorand.Reader}
	w.Time.Trace = o.Trace
	w.Net = network.New(w.Time, o.Seed, o.Network)
	w.NATS = network.NewNATS(w.Time, o.Seed)
	w.Mesh = network.NewMesh(w.Time, o.Seed, o.Mesh)
	w.clusters[0] = cluster{first: 1, size: max(o.Cluster, 1), founders: o.Founders, mesh: w.Mesh}
	w.clusters[1] = cluster{first: message.NodeID(w.clusters[0].size + 1), size: o.Second, mesh: network.NewMesh(w.Time, o.Seed, o.Mesh)}
	cryptorand.Reader = cryptoReader{stage.Stream(o.Seed, "crypto/rand")}
	return w
}

// Close restores crypto/rand. The nodes are not stopped.
func (w *World) Close() {
	cryptorand.Reader = w.cryptoRand
	worldExists.Store(false)
}

// cryptoReader replaces crypto/rand.Reader.
type cryptoReader struct{ *rand.Rand }

// Read is part of io.Reader. It never fails.
func (c cryptoReader) Read(b []byte) (int, error) {
	for i := range b {
		b[i] = byte(c.Uint32())
	}
	return len(b), nil
}

// Now returns the time since the world began.
func (w *World) Now() time.Duration { return w.Time.Elapsed() }

// Millis returns the clients' clock in milliseconds since 1970.
func (w *World) Millis() int64 { return w.Time.Now().UnixMilli() }

// After calls do once after d.
func (w *World) After(d time.Duration, do func()) { w.Time.After(d, do) }

// Rand returns the random stream of a name, the same one at every call. The seed, the name and the
// earlier draws determine its next value.
func (w *World) Rand(name string) *rand.Rand {
	r := w.streams[name]
	if r == nil {
		r = stage.Stream(w.opts.Seed, name)
		w.streams[name] = r
	}
	return r
}

// Dial connects a client to a node.
func (w *World) Dial(client string, node message.NodeID, h network.Handler) *network.Conn {
	return w.Net.Dial(client, node, h)
}

// RunFor runs the world for d. It returns false if the world has reached stepsMax steps.
func (w *World) RunFor(d time.Duration, stepsMax uint64) bool {
	return w.RunUntil(func() bool { return false }, d, stepsMax) || w.Time.Steps() < stepsMax
}

// RunUntil runs the world until done returns true. It returns false if that has not happened after
// d, or when the world has made stepsMax steps since it began.
func (w *World) RunUntil(done func() bool, d time.Duration, stepsMax uint64) bool {
	end := w.Now() + d
	for !done() {
		if w.Time.Steps() >= stepsMax || !w.Time.StepBefore(end) {
			return done()
		}
	}
	return true
}

// Hash returns a hash of everything that has happened.
func (w *World) Hash() uint64 { return w.Time.Hash() }
