package kafka

import "time"

// Java's client and librdkafka ask for 500 records unless they are configured, and acknowledge them
// together. With slow jobs one worker would hold the backlog until its locks expire. So a queue
// gives such a client only as many records as it finishes in half a lock's time.

const (
	// defaultPollRecords is the default of max.poll.records.
	defaultPollRecords = 500
	// firstPacedRecords is the limit of a session's first fetch.
	firstPacedRecords = 4
	// paceGrowth is by how much the limit can exceed the last delivery.
	paceGrowth = 8
)

// sharePace measures how fast a session's client works.
type sharePace struct {
	// limit is 0 before the first measurement.
	limit int
	// delivered counts the records since then, and took is the time to their last acknowledgement.
	delivered int
	took      time.Duration
}

// next returns how many records a fetch may get.
func (p *sharePace) next(lock time.Duration) int {
	if p.delivered > 0 && p.took > 0 {
		fits := min(lock/2/max(p.took/time.Duration(p.delivered), 1), defaultPollRecords)
		*p = sharePace{limit: max(min(int(fits), max(paceGrowth*p.delivered, p.limit)), 1)}
	}
	if p.limit == 0 {
		return firstPacedRecords
	}
	return p.limit
}
