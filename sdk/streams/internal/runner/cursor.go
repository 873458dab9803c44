package runner

import (
	"context"
	"errors"
	"hash/crc32"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/link"
	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/streams/internal/state"
)

// staleRows is the reason why the rest of a topic cannot bring a store up to date.
type staleRows string

func (s staleRows) Error() string { return string(s) }

// stallMin is the shortest pause of reading that can end fromStart.
const stallMin = 10 * time.Second

// cursor is the progress of a store in a partition that it copies.
//
// It begins with the store's last record, and compares it with the log's. After brokers were
// restored from a backup, the same offsets of the same topic can have other records.
//
// The log may no longer have that record. For example, an instance stops at offset 100, the brokers
// return to offset 80, and another instance writes past 100 before the log is compacted. Nothing
// need show that they have returned, as after a start from disk snapshots. So without the record,
// a store starts over.
type cursor struct {
	at state.Checkpoint
	// unverified is true until that record is read. shortSince is when the log was first seen to end
	// before it.
	unverified bool
	shortSince time.Time
	// fromStart is true while the store is read without a stall, and had nothing before. Starting over
	// would then be no faster. lastRead is the time of the last delivery.
	fromStart bool
	lastRead  time.Time
	// outlivesRecords is true if the store needs rows whose records were deleted, as a global table
	// of a topic with a retention does. Starting over would lose them, so only a sign of another
	// history causes it.
	outlivesRecords bool
	// retention returns how long the topic keeps its tombstones.
	retention func(context.Context) time.Duration
}

// resume takes the store's checkpoint, and returns the offset to subscribe at.
func (c *cursor) resume(client link.Client, topic link.Topic, at state.Checkpoint) (offset int64) {
	*c = cursor{at: at, unverified: at.Last.Next > 0, lastRead: time.Now(),
		retention: func(ctx context.Context) time.Duration { return client.DeleteRetention(ctx, topic.Name) }}
	if c.unverified {
		return at.Last.Next - 1
	}
	// The store has no rows, even if it has passed markers and aborted records.
	c.at = state.Checkpoint{Topic: topic.ID, At: time.Now().UnixMilli()}
	c.fromStart = true
	return link.FromStart
}

// pass moves past a delivery. If moved is true, the store must get the delivery's records with at.
// An error of the type staleRows means that the store must start over.
func (c *cursor) pass(ctx context.Context, d *link.Delivery) (moved bool, err error) {
	switch {
	case d.Err != nil:
		return false, d.Err
	case c.outlivesRecords && errors.Is(d.Jump, sdk.ErrRecordsLost) && d.Next <= c.at.Offset:
		c.unverified = false // the store has them
		return false, c.checkHistory(d)
	case d.Jump != nil:
		return false, staleRows(d.Jump.Error())
	}
	if err := c.verify(d); err != nil || c.unverified {
		return false, err
	}
	moved = len(d.Records) > 0 || d.Next > c.at.Offset
	lacking := c.mayLackTombstones(ctx, d) && moved
	if ctx.Err() != nil {
		return false, ctx.Err()
	}
	if lacking {
		return false, staleRows("it is older than the tombstones of its topic")
	}
	if d.CaughtUp {
		c.fromStart = false
		c.at.At = d.AsOf.UnixMilli() // the process may have been paused since
	}
	if moved {
		c.at.Offset = d.Next
	}
	if n := len(d.Records); n > 0 {
		c.at.Last = fingerprintOf(d.Records[n-1])
	}
	cluster := clusterOf(d)
	// A new history is stored even without records.
	moved = moved || c.recoveryEpoch().IsReachedBy(d.LeaderEpoch) || cluster != c.at.Cluster
	c.at.RecoveryEpoch = int32(link.RecoveryEpochAfter(d.LeaderEpoch))
	c.at.Cluster = cluster
	return moved, nil
}

func (c *cursor) recoveryEpoch() link.RecoveryEpoch { return link.RecoveryEpoch(c.at.RecoveryEpoch) }

func clusterOf(d *link.Delivery) uint32 { return crc32.ChecksumIEEE([]byte(d.Cluster)) }

// checkHistory returns an error if a delivery is from after a restore or a failover. Both raise the
// leader epoch. Two restores of one backup raise it alike, but are in different clusters.
func (c *cursor) checkHistory(d *link.Delivery) error {
	recovery := max(c.recoveryEpoch(), link.RecoveryEpochAfter(0)) // older checkpoints have none
	isOtherCluster := c.at.Cluster != 0 && c.at.Cluster != clusterOf(d)
	if recovery.IsReachedBy(d.LeaderEpoch) || isOtherCluster {
		return staleRows("the brokers were restored or have failed over, and its topic lacks its last record")
	}
	return nil
}

// verify takes the store's last record out of the first delivery that reaches it.
func (c *cursor) verify(d *link.Delivery) error {
	if !c.unverified {
		return nil
	}
	if d.Next < c.at.Last.Next {
		if c.shortSince.IsZero() {
			c.shortSince = d.AsOf
		}
		isCut := c.recoveryEpoch().IsReachedBy(d.LeaderEpoch) && d.HighWatermark < c.at.Last.Next
		if isCut || d.AsOf.Sub(c.shortSince) > shortLimit {
			return staleRows("its topic ends before the records that it has")
		}
		return nil
	}
	c.unverified = false
	present := len(d.Records) > 0 && d.Records[0].Offset == c.at.Last.Next-1
	if !present && d.Compacted {
		return staleRows("its last record was compacted, so its rows cannot be verified")
	}
	// A replay can write an equal record at the same offset, but not in the same leader epoch.
	if !present || fingerprintOf(d.Records[0]) != c.at.Last || c.recoveryEpoch().IsReachedBy(d.Records[0].LeaderEpoch) {
		return staleRows("its topic has other records now than it had")
	}
	d.Records = d.Records[1:]
	return nil
}

// mayLackTombstones reports whether compaction can have removed one that the store needs.
func (c *cursor) mayLackTombstones(ctx context.Context, d *link.Delivery) bool {
	if stall := d.Arrived.Sub(c.lastRead); c.fromStart && stall > stallMin && stall > c.retention(ctx) {
		c.fromStart = false
	}
	c.lastRead = d.Arrived
	return d.Compacted && !c.fromStart && time.Since(time.UnixMilli(c.at.At)) > c.retention(ctx)
}

func fingerprintOf(r *kgo.Record) state.Fingerprint {
	sum := crc32.Update(crc32.ChecksumIEEE(r.Key), crc32.IEEETable, r.Value)
	return state.Fingerprint{Next: r.Offset + 1, Timestamp: r.Timestamp.UnixMilli(), Sum: sum}
}
