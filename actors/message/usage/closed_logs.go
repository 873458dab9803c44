package usage

import (
	"sync"

	"github.com/troupe-broker/troupe/persistence/ids"
)

// ClosedLogs passes the last sizes of idle logs from their replicas to the node's meter. A closed
// log has no view, and the meter may not have looked since its last change.
//
// It keeps nothing until the meter has called Take once. The zero value is ready.
type ClosedLogs struct {
	mu    sync.Mutex
	sizes map[ids.PartitionID]LogSize
}

// LogSize is the size of a replica.
type LogSize struct {
	// Disk is the bytes of its segments, and Stored the bytes that count for its topic.
	Disk, Stored int64
}

// IsWatched reports whether a meter takes the sizes. l may be nil.
func (l *ClosedLogs) IsWatched() bool {
	if l == nil {
		return false
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.sizes != nil
}

// Add records the size with which a log is closed. The ledger must be watched.
func (l *ClosedLogs) Add(id ids.PartitionID, size LogSize) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.sizes[id] = size
}

// Take returns the logs that were closed since its last call.
func (l *ClosedLogs) Take() map[ids.PartitionID]LogSize {
	l.mu.Lock()
	defer l.mu.Unlock()
	taken := l.sizes
	l.sizes = map[ids.PartitionID]LogSize{}
	return taken
}
