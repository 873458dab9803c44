package stage

import (
	"log/slog"
	"runtime"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

// Options configure a stage. Zero values select the defaults.
type Options struct {
	// Node is this node's id, a part of every actor's address.
	Node message.NodeID
	// Transport sends envelopes to other nodes; nil: there are none. Messages to other nodes are
	// then dropped, and requests to them are answered with Down at once.
	Transport Transport
	// Links returns the state of the connection to another node; nil: nothing is measured. It is
	// called like the Transport.
	Links func(message.NodeID) LinkState
	// FS has the files of the node's data directory.
	FS vfs.FS
	// Log gets failures and unhandled messages; nil: they are dropped.
	Log *slog.Logger
	// Seed seeds the actors' random streams.
	Seed uint64
	// Workers is the number of goroutines that run actors on the real stage. The default is 2 for
	// each processor and at least 4, because writes to the page cache may stall.
	Workers int
	// Offloads is how many offloaded jobs run at once, 32 by default. The disk, controller and broker
	// actors each have as many of their own.
	Offloads int
	// FailuresMax is how often an actor may fail within FailureWindow before it stays down: 5 times
	// in 60 s by default.
	FailuresMax   int
	FailureWindow time.Duration
	// RestartDelay delays the second restart within FailureWindow, 20 ms by default. Each further
	// restart waits four times as long as the one before. The first does not wait.
	RestartDelay time.Duration
	// ShortageDelay delays a restart after a temporary shortage of disk space, descriptors or
	// memory (vfs.Shortage), 1 s by default.
	ShortageDelay time.Duration
}

func (o Options) withDefaults() Options {
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	if o.Workers <= 0 {
		o.Workers = max(4, 2*runtime.GOMAXPROCS(0))
	}
	if o.Offloads <= 0 {
		o.Offloads = 32
	}
	if o.FailuresMax <= 0 {
		o.FailuresMax = 5
	}
	if o.FailureWindow <= 0 {
		o.FailureWindow = time.Minute
	}
	if o.RestartDelay <= 0 {
		o.RestartDelay = 20 * time.Millisecond
	}
	if o.ShortageDelay <= 0 {
		o.ShortageDelay = time.Second
	}
	return o
}
