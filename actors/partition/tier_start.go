package partition

import (
	"slices"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/partition/producers"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/logview"
)

// The log on the disk of a tiered partition need not begin where the partition does. A follower
// starts where its leader's answer shows (see replica.HandleFetch), with the producers of that
// answer. A leader starts at the end of the tier if its log does not continue it.

// sentProducersMax keeps a snapshot for a follower within fetchBytesLimit.
const sentProducersMax = 100_000

// attachProducers adds the producers to an answer that has a follower of a tiered partition start
// again. Clients can still read the batches before that offset, so a retry must not repeat one.
func (p *Partition) attachProducers(answer *message.ReplicaFetched) {
	if answer.Code != message.OffsetOutOfRange || !p.replica.Leadership().Tier.HasRecords() {
		return
	}
	var earlier producers.Producers
	if !p.producersIncomplete { // else their state may be wrong
		earlier = p.producers.Rewind(answer.LogStart, p.replica.HighWatermark())
	}
	earlier.KeepNewest(sentProducersMax)
	answer.Producers = earlier.Snapshot(answer.LogStart)
}

// startForFollowers is the log start that followers take over. Each replica decides by itself which
// uploaded records stay on its disk, so a new leader with only the tail does not empty the others.
func (p *Partition) startForFollowers() int64 {
	return min(p.log.Start(), p.replica.Leadership().Tier.LogStart(p.log.Start()))
}

// retryRestartAtTier is a message of the partition to itself.
type retryRestartAtTier struct{}

// restartAtTier empties the log of a leader if it does not continue the tier, and reports whether
// it does so. The tier has only committed records, so it outranks the disk.
func (p *Partition) restartAtTier(c stage.Context) bool {
	t := p.replica.Leadership().Tier
	if t == nil || !p.replica.Leads() {
		return false
	}
	epoch := p.log.View(logview.Bounds{}).EpochAt(t.End - 1)
	if p.log.End() >= t.End && (epoch < 0 || t.LastEpoch < 0 || epoch == t.LastEpoch) {
		return false
	}
	from := max(p.sharedWithTier(c), p.log.Start())
	if !p.mustSetAside(from) {
		p.truncate(c, truncation{to: t.End, fully: true})
		return true
	}
	p.compaction.cancel(c, p.localLog())
	p.phase = truncating
	p.pendingTruncation = truncation{to: t.End, fully: true, awaitsCopy: true, copyFrom: from}
	p.truncateOnceSetAside(c)
	return true
}

// sharedWithTier returns an offset below which the tier has all acknowledged records of a log that
// does not continue it. Only an unclean election between the two can have replaced any.
func (p *Partition) sharedWithTier(c stage.Context) int64 {
	l, last := p.replica.Leadership(), p.log.LastEpoch()
	switch {
	case l.Tier.LastEpoch < 0: // DeleteRecords has deleted everything below the end
		return l.Tier.End
	case last > l.Tier.LastEpoch:
		return 0
	case last == l.Tier.LastEpoch || last >= l.UncleanEpoch:
		return l.Tier.End
	}
	img, _ := c.Published(message.BrokerAt(c.Self().Node)).(*image.Image)
	elections := img.ElectionsUpTo(p.carried.ID, l.UncleanEpoch)
	if elections == nil {
		return 0
	}
	afterTier := func(e message.UncleanElection) bool { return e.LeaderEpoch > l.Tier.LastEpoch }
	return min(l.Tier.End, slices.DeleteFunc(slices.Clone(elections), afterTier).SharedEnd(last))
}

// truncateOnceSetAside goes on with a restart at the tier that waits for a copy of the log.
func (p *Partition) truncateOnceSetAside(c stage.Context) {
	switch t := p.pendingTruncation; {
	case !t.awaitsCopy || p.log == nil:
	case p.phase == deleting:
		p.pendingTruncation.awaitsCopy = false
		p.deleteOnceSynced(c)
	case p.setAside.covers(c, p.localLog(), t.copyFrom):
		p.truncate(c, truncation{to: t.to, fully: true})
	}
}
