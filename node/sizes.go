package node

import (
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/actors/tier/reading"
	"github.com/troupe-broker/troupe/internal/memory/shares"
)

// This file has the limits that follow the machine.

// tailsBytes returns the memory for the tails of logs: a share of the memory limit, but no more
// than the cores write out in a moment.
func tailsBytes(memoryLimit int64, cores int) int64 {
	const eachCore = 64 << 20
	return min(shares.Tails.Of(memoryLimit), eachCore*int64(max(cores, 2)))
}

// actorWorkers returns the number of workers for actors. A partition that writes megabytes keeps
// its worker for milliseconds, so a busy topic must leave some for the others.
func actorWorkers(cores int) int {
	const least, eachCore = 16, 2
	return max(least, eachCore*cores)
}

// plainOffloads returns the number of workers for disks, decompression and other offloaded work.
// There are always some left for the disk while all cores compute.
func plainOffloads(cores int) int {
	const least, eachCore = 32, 4
	return max(least, eachCore*cores)
}

// storeOffloads returns how many requests to the object store may be in flight. The stage has that
// many more workers, so a store that hangs takes none of those that disks need.
func storeOffloads(l setting.Layers) int {
	const besideReads = 8
	return reading.CallsMax(l.Number("remote.storage.cache.bytes")) + besideReads
}

// Offloads returns the number of workers for the offloaded work of a node's stage.
func Offloads(c *Config, cores int, hasStore bool) int {
	if hasStore {
		return plainOffloads(cores) + storeOffloads(c.Layers())
	}
	return plainOffloads(cores)
}
