package node

import (
	"cmp"
	"runtime/debug"
	"runtime/metrics"
	"time"

	"github.com/troupe-broker/troupe/internal/memory"
)

const (
	memoryCheckInterval = 10 * time.Second
	idleAllocatedMax    = 4 << 20 // a node that allocates less in that time is idle
	releasableMin       = 2 << 20 // less is not worth a collection
	releasableShare     = 16      // nor is less than this part of the live heap
)

// memoryNeeded is the smallest container in which a node withstands ordinary clients.
const memoryNeeded = 256 << 20

// limitMemory sets the memory limit of the process. By default half is left to the page cache.
//
// Below the limit garbage is collected at the runtime's own pace. That keeps an idle broker small,
// because its data is in the page cache and the memory of requests is reused.
func (n *Node) limitMemory(configured int64) {
	memory.SetLimit(cmp.Or(configured, memory.Available()/2))
	memory.AddBallast()
	if warning := memory.Shortfall("a node", memoryNeeded); warning != "" {
		n.log.Warn(warning)
	}
	if memory.Limit() >= memory.Available() {
		n.log.Warn("memory.limit.bytes or GOMEMLIMIT is not below the memory of the machine or container, "+
			"so the kernel may kill the node", "limit", memory.Limit(), "available", memory.Available())
	}
}

// followContainer adapts the memory limit and its shares if the container has been resized.
func (n *Node) followContainer() {
	before := memory.Available()
	if memory.Refresh() == before {
		return
	}
	n.limitMemory(n.config.Layers().Number("memory.limit.bytes"))
	n.memory.resize(memory.Limit())
	n.log.Info("the memory of the machine or container has changed",
		"available", memory.Available(), "limit", memory.Limit())
}

// watchMemory follows the container's limit and samples the shares of memory until the node closes.
// It returns memory to the operating system while the node is idle.
//
// Go's runtime keeps what the next busy time would need, and lets garbage double the heap. An idle
// broker should be small.
func (n *Node) watchMemory() {
	ticker := time.NewTicker(memoryCheckInterval)
	defer ticker.Stop()
	var h heapSample
	for {
		select {
		case <-n.closed:
			return
		case <-ticker.C:
			n.memory.sample()
			if n.machine.inTest() {
				continue
			}
			n.followContainer()
			if h.canRelease() {
				debug.FreeOSMemory()
			}
		}
	}
}

// heapSample is the last sample of the process's memory.
type heapSample struct{ allocated uint64 }

// canRelease takes the next sample, and reports whether the node is idle and has memory to return.
func (h *heapSample) canRelease() bool {
	s := []metrics.Sample{{Name: "/gc/heap/allocs:bytes"}, {Name: "/gc/heap/live:bytes"},
		{Name: "/memory/classes/heap/objects:bytes"}, {Name: "/memory/classes/heap/free:bytes"}}
	metrics.Read(s)
	allocated, live, held := s[0].Value.Uint64(), s[1].Value.Uint64(), s[2].Value.Uint64()+s[3].Value.Uint64()
	calm := allocated-h.allocated < idleAllocatedMax
	h.allocated = allocated
	return calm && held > live+max(releasableMin, live/releasableShare)
}
