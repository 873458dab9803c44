package sdk

import (
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/internal/client/fault"
	"github.com/troupe-broker/troupe/internal/client/link"
)

// cursor is a reader's place in one partition. It decides what the result of a fetch means.
type cursor struct {
	partition int32
	leader    partitionLeader
	// replica is the follower to which the leader has sent the reader (client.rack). It counts until
	// replicaUntil.
	replica      int32
	replicaUntil time.Time

	// offset is where the next fetch begins.
	offset int64
	// atStart is true while offset stands for the start of the log, wherever that is.
	atStart bool
	// epoch is the leader epoch of the batch before offset, or -1. epochStart is the first offset
	// that was read in this epoch.
	epoch      int32
	epochStart int64
	// reached is offset, or above it if the log has no batches in between.
	reached int64
	// emptyFetches counts the fetches in a row that returned nothing from below the log's end.
	emptyFetches int
	// confirmed is true if the last fetch has succeeded with this leader. Otherwise the next one
	// does not wait for records.
	confirmed bool
	retries   retries
	// held is true while the partition must not be fetched. It can be nil.
	held *atomic.Bool
	// patience is how long the cursor waits for another leader before it goes back for one that may
	// be deposed. behindSince is when that wait began.
	patience    time.Duration
	behindSince time.Time
	// recovery ends that wait, as long as the cursor has read nothing.
	recovery link.RecoveryEpoch
}

// delivery is the news of one partition.
type delivery struct {
	partition int32
	records   []*kgo.Record
	// next is the offset below which everything is delivered, in the log of this leader epoch.
	next        int64
	leaderEpoch int32
	// caughtUp is true if the broker had nothing more for the reader at the time asOf.
	caughtUp      bool
	asOf          time.Time
	highWatermark int64
	// compacted is true if compaction has removed records that would be part of the delivery.
	compacted bool
	// jump is set if the cursor was moved to next. It wraps ErrRecordsLost or ErrLogReplaced.
	jump error
}

const (
	// replicaLease is how long a follower is read before the leader is asked again.
	replicaLease = 30 * time.Second
	// emptyFetchesMax fetches show that a log has no batches before its end. Compaction leaves
	// such logs in Kafka before 4.0.
	emptyFetchesMax = 3
)

// source returns the broker for the next fetch.
func (c *cursor) source(now time.Time) int32 {
	if now.Before(c.replicaUntil) {
		return c.replica
	}
	return c.leader.broker
}

// setLeader installs the leader of new metadata. A lower epoch is out of date, unless the known
// leader fails: a cluster can be restored from a backup.
func (c *cursor) setLeader(leader partitionLeader) {
	if leader == c.leader || leader.epoch < c.leader.epoch && c.retries.err == nil {
		return
	}
	c.leader = leader
	c.replicaUntil = time.Time{}
	c.confirmed = false
	c.retries.due = time.Time{}
}

// moveTo sets the cursor to an offset at which it has read nothing.
func (c *cursor) moveTo(offset int64) {
	c.offset = offset
	c.reached = offset
	c.epoch = -1
	c.epochStart = offset
	c.emptyFetches = 0
	c.confirmed = false
}

// apply takes the result of a fetch that was sent at a time. It returns nil if there is no news.
func (c *cursor) apply(f *partitionFetch, sent, now time.Time) *delivery {
	if f.offset != c.offset || f.leader != c.leader {
		return nil
	}
	if f.err != nil {
		c.replicaUntil = time.Time{}
		c.confirmed = false
		c.retries.fail(f.err, sent, now)
		return nil
	}
	switch {
	case c.awaitsLeader(f, now):
		c.confirmed = false
		c.retries.fail(errLeaderBehind, sent, now)
	case f.outOfRange != nil:
		return c.returnToLog(f.outOfRange.start, f.outOfRange.end, sent, now)
	case f.diverging != nil:
		common := min(c.offset, f.diverging.EndOffset)
		if f.diverging.Epoch < c.epoch {
			common = min(common, c.epochStart)
		}
		return c.truncate(common)
	case f.replica >= 0:
		c.replica = f.replica
		c.replicaUntil = now.Add(replicaLease)
	case f.responded:
		return c.advance(f)
	}
	return nil
}

var errLeaderBehind = errors.New("the leader's log ends before the offset to read")

// awaitsLeader reports whether a response would move the cursor back, and could be that of a leader
// which does not know yet that it was replaced.
func (c *cursor) awaitsLeader(f *partitionFetch, now time.Time) bool {
	if c.epoch < 0 && c.recovery.IsReachedBy(c.leader.epoch) {
		return false
	}
	older := c.epoch > c.leader.epoch && c.leader.epoch >= 0
	if behind := f.outOfRange != nil && (older || c.offset > f.outOfRange.end) || f.diverging != nil && older; !behind {
		c.behindSince = time.Time{}
		return false
	}
	if c.behindSince.IsZero() {
		c.behindSince = now
	}
	return now.Sub(c.behindSince) < c.patience
}

// advance moves the cursor over the batches of a fetch.
func (c *cursor) advance(f *partitionFetch) *delivery {
	c.retries = retries{}
	c.confirmed = true
	d := &delivery{partition: c.partition, records: f.records, leaderEpoch: c.leader.epoch, highWatermark: f.highWatermark}
	if f.next > c.offset {
		if f.lastEpoch != c.epoch {
			c.epoch = f.lastEpoch
			c.epochStart = c.offset
		}
		c.offset = f.next
		c.atStart = false
		c.emptyFetches = 0
		c.reached = max(c.reached, f.next)
		d.compacted = f.compacted
	} else if c.reached < f.end {
		c.confirmed = false
		if f.empty {
			c.emptyFetches++
		}
		if c.emptyFetches >= emptyFetchesMax {
			c.emptyFetches = 0
			c.reached = f.end
			d.compacted = true
		}
	}
	d.next = c.reached
	d.caughtUp = c.reached >= f.end
	return d
}

// errOffsetRefused passes when the log's ends and the leader's response fit together again.
var errOffsetRefused = errors.New("the leader refuses an offset within its log")

// returnToLog moves a cursor whose offset is out of range into a log with these ends.
func (c *cursor) returnToLog(start, end int64, sent, now time.Time) *delivery {
	switch from := c.reached; {
	case c.offset < start:
		c.moveTo(start)
		if c.atStart || from >= start {
			return nil
		}
		lost := fmt.Errorf("%w: the offsets %d to %d were deleted before they were read", ErrRecordsLost, from, start-1)
		return &delivery{partition: c.partition, next: start, leaderEpoch: c.leader.epoch, jump: lost}
	case c.offset > end || c.epoch > c.leader.epoch && c.leader.epoch >= 0:
		return c.truncate(max(start, min(end, c.epochStart)))
	case c.epoch >= 0:
		c.epoch = -1 // the log has no batch of this epoch any more
	default:
		c.retries.fail(errOffsetRefused, sent, now)
	}
	return nil
}

// truncate moves the cursor back, because the log differs from what was read above an offset.
func (c *cursor) truncate(offset int64) *delivery {
	replaced := fmt.Errorf("%w: it was truncated, and reading goes back from offset %d to %d", ErrLogReplaced, c.offset, offset)
	c.moveTo(offset)
	return &delivery{partition: c.partition, next: offset, jump: replaced}
}

// retries has the failures in a row of one kind of request. The zero value has none.
type retries struct {
	count int
	// err is the last error, and sent the time at which its request was sent.
	err  error
	sent time.Time
	// since is the time at which the first failed request was sent.
	since time.Time
	// due is the earliest time for the next request.
	due time.Time
}

// readBackoff is the pause after failed requests of a reader.
var readBackoff = delay.Backoff{Min: 50 * time.Millisecond, Max: 3 * time.Second}

func (r *retries) fail(err error, sent, now time.Time) {
	if r.count == 0 {
		r.since = sent
	}
	r.count++
	r.err = err
	r.sent = sent
	r.due = now.Add(readBackoff.After(r.count))
}

// advanceTo makes the next request due no later than at.
func (r *retries) advanceTo(at time.Time) {
	if at.Before(r.due) {
		r.due = at
	}
}

// needsUser reports whether the last error does not pass by itself.
func (r *retries) needsUser() bool {
	if r.err == nil {
		return false
	}
	_, tooLarge := errors.AsType[*kgo.ErrDecompressTooLarge](r.err)
	return tooLarge || codecRefused(r.err) || fault.Incurable(r.err)
}
