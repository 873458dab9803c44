package plan

import "time"

// Trickle recognises a partition that brings so few bytes that a sync of its own files would always
// be an operation for next to nothing. Such a partition takes the journal, whatever the scheduler
// believes of the disk: a wrong limit of bytes would otherwise have thousands of them synced.
//
// It is a leaky bucket. The zero Trickle is a partition without appends.
type Trickle struct {
	level float64
	at    time.Time
}

// The bucket, in units of the largest operation. With 256 KiB, a log trickles up to 32 KiB a
// second, and through bursts of 128 KiB.
const (
	trickleRate  = 1.0 / 8
	trickleBurst = 1.0 / 2
)

// Add counts an append.
func (t *Trickle) Add(now time.Time, bytes, unit int64) {
	drained := trickleRate * max(now.Sub(t.at).Seconds(), 0)
	t.level = min(max(t.level-drained, 0)+float64(bytes)/float64(unit), 2*trickleBurst)
	t.at = now
}

// Holds reports whether the partition trickled at its last append.
func (t *Trickle) Holds() bool { return t.level < trickleBurst }
