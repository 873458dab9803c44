package memory

import (
	"runtime"
	"runtime/metrics"
	"sync"
	"sync/atomic"
)

var (
	exceeded atomic.Bool
	watching sync.Once
)

// IsExceeded reports whether the last garbage collection has left more than the limit.
//
// Each share of memory has a bound of its own, but together they are larger than the limit. So
// whatever lets bytes into the process lets few in while this is true.
func IsExceeded() bool {
	watching.Do(watchCollections)
	return exceeded.Load()
}

// ExceededDivisor divides a share that lets bytes into the process, while the limit is exceeded.
const ExceededDivisor = 8

// Shrink returns the present size of such a share.
func Shrink(bytes int, isExceeded bool) int {
	if isExceeded {
		return bytes / ExceededDivisor
	}
	return bytes
}

// watchCollections compares the heap with the limit now, and again after the next collection.
func watchCollections() {
	exceeded.Store(Live() > Limit())
	runtime.AddCleanup(new(*byte), func(struct{}) { watchCollections() }, struct{}{})
}

// Live returns the bytes that the last garbage collection has left.
func Live() int64 {
	sample := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	metrics.Read(sample)
	return int64(sample[0].Value.Uint64())
}
