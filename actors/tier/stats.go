package tier

import (
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/actors/tier/reading"
	"github.com/troupe-broker/troupe/persistence/logview"
)

const (
	// damagedMax bounds the damaged ranges that a reader publishes.
	damagedMax = 100
	// damageRecheck is the time between two reads of a damaged range, which show when it is mended.
	damageRecheck = 30 * time.Second
)

// ReaderStats is what the reader publishes. Counts are those since its start.
type ReaderStats struct {
	// Hits are the reads that the cache has answered, and Misses the others.
	Hits, Misses int64
	// CacheBytes is the memory of the cache and of running downloads.
	CacheBytes int64
	// Damaged are the ranges that reads have found damaged, and that have not been read since.
	Damaged []reading.Damage
}

// CollectorStats is what the collector publishes.
type CollectorStats struct {
	// Deleted counts the objects since its start.
	Deleted int64
}

// recheckDamage is a message of the reader to itself, and the caller of the read that it causes.
type recheckDamage struct{ reading.Damage }

// probeOffset is an offset in a lost object. It is a message of the collector or the uploader to
// the reader, and the caller of the read that it causes.
type probeOffset struct {
	partition message.PartitionID
	offset    int64
}

// countRead counts the read that has caused effects.
func (s *ReaderStats) countRead(e reading.Effects) {
	if len(e.Answers) > 0 {
		s.Hits++
	} else {
		s.Misses++
	}
}

func (r *Reader) addDamage(c stage.Context, d reading.Damage) {
	r.askReplicas(c, d.Partition, d.Err.First)
	if len(r.stats.Damaged) < damagedMax {
		r.stats.Damaged = append(slices.Clip(r.stats.Damaged), d)
		c.After(damageRecheck, &recheckDamage{d})
	}
}

func (r *Reader) removeDamage(d reading.Damage) {
	r.stats.Damaged = slices.DeleteFunc(slices.Clone(r.stats.Damaged), func(other reading.Damage) bool { return other == d })
	r.machine.Forget(d)
}

// recheck reads the first offset of a damaged range that is still in its partition's tier.
func (r *Reader) recheck(c stage.Context, m *recheckDamage) {
	r.currentRate(c)
	_, p := r.image.Partition(m.Partition)
	if p == nil || !p.Tier.HasRecords() || p.Tier.Start >= m.Err.Next {
		r.removeDamage(m.Damage)
		return
	}
	r.machine.Probe(c.Now(), m, readOfOne(m.Partition, p.Tier, m.Err.First))
}

// readOfOne asks for the batch at an offset, or for the tier's first one.
func readOfOne(id message.PartitionID, tier *logview.Tier, offset int64) *message.ReadRemote {
	first := max(offset, tier.Start)
	return &message.ReadRemote{Partition: id, Tier: tier, Offset: first, Limit: first + 1}
}

func (r *Reader) probe(c stage.Context, m *probeOffset) {
	r.currentRate(c)
	if _, p := r.image.Partition(m.partition); p != nil && p.Tier.HasRecords() {
		r.machine.Probe(c.Now(), m, readOfOne(m.partition, p.Tier, m.offset))
		r.askReplicas(c, m.partition, m.offset) // the cache may hide the loss from that read
	}
}

func (r *Reader) rechecked(c stage.Context, m *recheckDamage, answer *message.RemoteRead) {
	if answer.Code == message.OK {
		r.removeDamage(m.Damage)
		return
	}
	r.askReplicas(c, m.Partition, m.Err.First)
	c.After(damageRecheck, m)
}
