package world

import (
	"slices"
	"time"

	"github.com/troupe-broker/troupe/node"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

// Stall describes a disk that makes some operations wait. Unlike Node.Slow, it leaves other
// background work alone, so that a node can have a sick disk and otherwise run well.
type Stall struct {
	Ops []vfs.Op
	// Each is the time that one operation takes.
	Each time.Duration
	// Until is the world's time at which the disk recovers, and all waiting operations return.
	Until time.Duration
}

// stallsInSeries limits the operations of one job whose times add up. A real node syncs many files
// in parallel, and a simulated one cannot.
const stallsInSeries = 3

// withStall applies the node's Stall to the operations of a disk.
func (n *Node) withStall(disk vfs.MemoryOptions) vfs.MemoryOptions {
	usual := disk.Latency
	disk.Latency = func(op vfs.Op, path string, bytes int) time.Duration {
		if slices.Contains(n.Stall.Ops, op) && n.Up() && n.world.Now() < n.Stall.Until {
			n.Stage.Stall(n.Stall.Each, min(stallsInSeries*n.Stall.Each, n.Stall.Until-n.world.Now()))
			if op == vfs.OpWrite || op == vfs.OpCreate {
				n.watchWrite(min(n.world.Now()+n.Stall.Each, n.Stall.Until))
			}
		}
		return usual(op, path, bytes)
	}
	return disk
}

// stallCheckInterval is the time between two calls of a real node's vfs.OnStall.
const stallCheckInterval = 250 * time.Millisecond

// watchWrite reports a write that blocks until a time to the node's actors, as the real file system
// does. It watches only the oldest one.
func (n *Node) watchWrite(until time.Duration) {
	s := n.Stage
	if n.writeBlocksIn == s {
		return
	}
	n.writeBlocksIn = s
	var last vfs.Stall
	var check func()
	check = func() {
		if n.Stage != s {
			return
		}
		var now vfs.Stall
		if n.world.Now() < until {
			now = vfs.Stall{Any: last.Any + stallCheckInterval, Write: last.Write + stallCheckInterval}
			n.world.After(stallCheckInterval, check)
		} else {
			n.writeBlocksIn = nil
		}
		node.ReportStall(s, n.ID, last, now)
		last = now
	}
	n.world.After(2*stallCheckInterval, check) // the first real check only notes the call
}
