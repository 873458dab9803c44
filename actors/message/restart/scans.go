package restart

import (
	"bytes"
	"cmp"
	"slices"
	"sync"

	"github.com/troupe-broker/troupe/persistence/ids"
)

// Scans is the ledger of the bytes that a start would read from each open log, and that a snapshot
// would save. The broker actor watches it while their sum is above Limits.QuietBytes.
type Scans struct {
	quietBytes int64

	mu sync.Mutex
	// logs has the logs with bytes to read, and total their sum.
	logs  map[ids.PartitionID]int64
	total int64
	// appended is the size of all appends that were reported.
	appended int64
	// isWatched is set from the Set that calls for the broker actor until Unwatch succeeds.
	isWatched bool
}

// Set sets the bytes of a log, which has appended so much since its last call. It reports whether
// the caller must send message.SnapshotsDue.
func (s *Scans) Set(id ids.PartitionID, bytes, appended int64) (isDue bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.total += bytes - s.logs[id]
	s.appended += appended
	switch {
	case bytes == 0:
		delete(s.logs, id)
	case s.logs == nil:
		s.logs = map[ids.PartitionID]int64{id: bytes}
	default:
		s.logs[id] = bytes
	}
	isDue = !s.isWatched && s.total > s.quietBytes
	s.isWatched = s.isWatched || isDue
	return isDue
}

// Appended returns the size of the node's appends since its start.
func (s *Scans) Appended() int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.appended
}

// Unwatch reports whether so little is left that the broker actor may stop watching.
func (s *Scans) Unwatch() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.isWatched = s.total > s.quietBytes
	return !s.isWatched
}

// scan is the entry of one log.
type scan struct {
	id    ids.PartitionID
	bytes int64
}

func largestFirst(a, b scan) int {
	if a.bytes != b.bytes {
		return cmp.Compare(b.bytes, a.bytes)
	}
	return cmp.Or(bytes.Compare(a.id.Topic[:], b.id.Topic[:]), cmp.Compare(a.id.Index, b.id.Index))
}

// TakeLargest removes the largest entries until the rest is within a budget, but no more than most.
// The caller must send each of these replicas message.SaveSnapshot, after which it sets its entry
// again. So a replica that has ended is chosen only once.
func (s *Scans) TakeLargest(budget int64, most int) (taken []ids.PartitionID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.total <= budget {
		return nil
	}
	largest := make([]scan, 0, most+1)
	for id, bytes := range s.logs {
		if at, _ := slices.BinarySearchFunc(largest, scan{id, bytes}, largestFirst); at < most {
			largest = slices.Insert(largest, at, scan{id, bytes})
			largest = largest[:min(len(largest), most)]
		}
	}
	for _, l := range largest {
		if s.total <= budget {
			break
		}
		s.total -= l.bytes
		delete(s.logs, l.id)
		taken = append(taken, l.id)
	}
	return taken
}
