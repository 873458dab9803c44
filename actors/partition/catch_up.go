package partition

import "time"

// catchUp tells which reads for followers outside the ISR are a backlog.
//
// A node that returns or is replaced asks for old records of all its partitions at once. On a small
// disk those reads take many seconds, and the reads that producers wait for must not queue behind
// them. Neither must a follower that has read its backlog, or it could not join the ISR before all
// other partitions have caught up.
type catchUp struct {
	// The records from recentFrom on were appended after the read of a backlog that began at readAt.
	recentFrom int64
	readAt     time.Time
}

// recentLasts is for how long such records are likely to be in memory.
const recentLasts = time.Minute

// readsBacklog reports whether a read from an offset on is one.
func (k *catchUp) readsBacklog(offset, logEnd int64, now time.Time) bool {
	if offset >= k.recentFrom && now.Sub(k.readAt).Abs() < recentLasts {
		return false
	}
	*k = catchUp{recentFrom: logEnd, readAt: now}
	return true
}
