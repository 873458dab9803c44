package partition

import (
	"bytes"
	"fmt"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/actors/partition/replica"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/log"
	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/record"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

// mustFetch reports whether this replica is a follower that has no fetch at its leader, and none
// scheduled.
func (p *Partition) mustFetch() bool {
	return p.replica.Follows() && p.fetcher.idle()
}

// fetch asks the leader for the records after the log's end, unless it was asked already. That
// needs an open log.
func (p *Partition) fetch(c stage.Context) {
	switch {
	case !p.mustFetch():
	case p.phase == closed:
		p.openLog(c)
	case p.phase == open && p.hasOnlyLostState():
		p.truncate(c, truncation{to: p.log.End(), fully: true})
	case p.phase == open && p.mayLackStreamIndex(c):
		p.awaitStreamIndex(c)
	case p.phase == open && p.replica.Throttled():
		p.quotas.acquire(c, message.FollowerReplicationQuota, p.carried.FetchMaxBytes)
	case p.phase == open:
		p.fetcher.fetch(c, p.leaderAddress(), p.fetchRequest(), 0)
	}
}

func (p *Partition) leaderAddress() message.Address {
	return message.PartitionAt(p.replica.Leadership().Leader, p.carried.ID)
}

func (p *Partition) fetchRequest() *message.ReplicaFetch {
	return p.replica.FetchRequest(p.log.LastEpoch(), p.log.Start(), p.carried.FetchMaxBytes)
}

// reportSynced reports the synced end and the log start to the leader with the next fetch. If the
// leader has a fetch already, it sends a ReplicaFetch that expects no answer.
func (p *Partition) reportSynced(c stage.Context) {
	if !p.replica.Follows() {
		return
	}
	if p.commitsAnswered == p.commitsSent {
		p.fetcher.syncedAt = c.Now()
	}
	if p.fetcher.request != 0 {
		c.Send(p.leaderAddress(), p.fetchRequest())
	}
	p.fetch(c)
}

// applyFetched does what the leader's answer calls for, and fetches again before the new records
// are synced, unless the partition is quiet.
func (p *Partition) applyFetched(c stage.Context, m *message.ReplicaFetched) {
	step, at := p.replica.HandleFetched(m, p.history())
	if p.setLogAside(c) {
		step = replica.BackOff
	}
	switch step {
	case replica.BackOff:
		p.fetcher.backOff(c, p.carried.FetchBackoffMax)
		return
	case replica.Truncate, replica.TruncateFully:
		// Records below at were deleted by the leader, or it has them.
		from := max(at, p.log.Start())
		switch {
		case step == replica.TruncateFully && m.DivergingEnd == p.log.End():
			from = p.log.End() // the leader has all of these records
		case step == replica.TruncateFully && p.awaitsComparison():
			from = p.log.Start() // the leader no longer knows where the logs diverge
		}
		if p.mustSetAside(from) && !p.setAside.covers(c, p.localLog(), from) {
			p.fetcher.backOff(c, p.carried.FetchBackoffMax)
			return
		}
		t := p.truncationFor(step, at)
		t.producers = bytes.Clone(m.Producers)
		t.leaderEpoch = m.LeaderEpoch
		p.truncate(c, t)
		return
	}
	if base, ok := restartFor(p.log, m.Batches); ok {
		p.truncate(c, truncation{to: base, fully: true})
		return
	}
	p.usedSinceSweep = p.usedSinceSweep || len(m.Batches) > 0
	err := allowGaps(p.log, m, &p.replica.Leadership().Config)
	if err == nil {
		err = p.appendFetched(c, m.Batches)
	}
	switch {
	case err == nil:
		p.fetcher.backoff = 0
	case vfs.Shortage(err):
		p.reportDiskFull(c)
		p.fetcher.backOff(c, p.carried.FetchBackoffMax)
	default:
		c.Log().Error("records of the leader not appended; they are fetched again", "topic", p.replica.Leadership().TopicName, "epoch", m.LeaderEpoch, "err", err)
		p.fetcher.backOff(c, p.carried.FetchBackoffMax)
	}
	// Records that the leader has deleted were committed.
	p.applyEffects(c, p.replica.SetLeaderHighWatermark(max(m.HighWatermark, m.LogStart)))
	p.followLogStart(c, m.LogStart)
	quiet := len(m.Batches) > 0 && p.fetcher.recordsArrived(len(m.Batches), c.Now())
	if quiet && p.replica.Leadership().Config.Fsync && p.commitsAnswered < p.commitsSent {
		return // reportSynced fetches
	}
	p.fetch(c)
}

// reportDiskFull reports to the leader that this follower's disk is full, so that the leader does
// not wait for it.
func (p *Partition) reportDiskFull(c stage.Context) {
	if p.replica.Follows() {
		c.Send(p.leaderAddress(), &message.FollowerDiskFull{LeaderEpoch: p.replica.Leadership().LeaderEpoch})
	}
}

// appendFetched appends the leader's batches as they are. An error is the leader's or the network's
// fault, or a shortage on this node. After any other failure to write, this instance ends.
func (p *Partition) appendFetched(c stage.Context, raw []byte) error {
	for len(raw) > 0 {
		b, err := record.Check(raw)
		if err != nil {
			return err
		}
		if err := checkFetchedBatch(p.log, b, p.replica.Leadership().LeaderEpoch); err != nil {
			return err
		}
		now := c.Now()
		if err := p.writeBatch(b, now); p.log.CanRetry(err) {
			return err
		} else if err != nil {
			p.fail(c, fmt.Errorf("append: %w", err))
		}
		p.commitAppended(c, b, message.Trace{})
		p.saveProducersAfter(c, len(b))
		raw = raw[len(b):]
	}
	if p.carried.ResidentBytes >= 0 {
		p.log.DropPageCache(p.carried.ResidentBytes)
	}
	p.compaction.checkSoon(c, p.localLog())
	return nil
}

// allowGaps lets offsets be missing in the log if they are missing in the leader's.
func allowGaps(l *log.Log, m *message.ReplicaFetched, t *setting.Topic) error {
	if !m.Gaps || len(m.Batches) == 0 {
		return nil
	}
	err := l.AllowGaps()
	if err == nil && (t.CleanupCompact || t.NATSStream == "") { // else no key is compacted
		err = l.NoteGaps(m.Batches, m.HighWatermark, m.LeaderEpoch)
	}
	if err != nil {
		return fmt.Errorf("the leader's log is compacted: %w", err)
	}
	return nil
}

// checkFetchedBatch returns why a batch cannot be the next one of the leader's log, or nil.
func checkFetchedBatch(l *log.Log, b record.Batch, leaderEpoch int32) error {
	end, last := l.End(), l.LastEpoch()
	switch {
	case b.BaseOffset() < end, b.BaseOffset() > end && !l.Gaps(), b.LastOffset() < b.BaseOffset():
		return fmt.Errorf("a batch with offsets %d to %d, but the log ends at %d", b.BaseOffset(), b.LastOffset(), end)
	case b.LeaderEpoch() < last || b.LeaderEpoch() > leaderEpoch:
		return fmt.Errorf("a batch of leader epoch %d, but the log has %d and the leader %d", b.LeaderEpoch(), last, leaderEpoch)
	}
	return nil
}

// followLogStart moves the log start to the leader's once no crash can bring back the records below
// it, as DeleteRecords does. It does not go beyond the log's end: that may be inside one of the
// leader's batches.
func (p *Partition) followLogStart(c stage.Context, start int64) {
	coming := p.log.Start()
	if n := len(p.deletions); n > 0 {
		coming = max(coming, p.deletions[n-1].target)
	}
	start = min(start, p.replica.HighWatermark(), p.log.End())
	if start <= coming {
		return
	}
	p.saveProducers(c)
	p.sendCommit(c, &message.Commit{BaseOffset: start, MoveLogStart: true, Files: p.log.UnsyncedFiles()})
	p.deletions = append(p.deletions, deletion{awaitedCommits: p.commitsSent, target: start})
}

// logHistory is the log's history for the state machine in package replica.
type logHistory struct {
	log  *log.Log
	tier *logview.Tier
}

func (p *Partition) history() logHistory { return logHistory{p.log, p.replica.Leadership().Tier} }

func (l logHistory) Start() int64 { return l.log.Start() }

// First returns the base offset of the batch that contains the log start. If compaction has removed
// that batch, it returns the log start: a new copy starts where this log does, even if the next
// batch comes later.
func (l logHistory) First() int64 {
	s, err := l.log.View(logview.Bounds{}).Read(l.log.Start(), l.log.End(), 1, true)
	if err != nil || s.Bytes == 0 {
		return l.log.Start()
	}
	return min(s.First, l.log.Start())
}

// EpochEnd looks at the log's last epoch first, because that is nearly always the one in question.
// A log that starts where the tier ends has the epoch before its start from the tier.
func (l logHistory) EpochEnd(epoch int32) (int32, int64) {
	if last := l.log.LastEpoch(); epoch == last && last >= 0 {
		return last, l.log.End()
	}
	found, end := l.log.View(logview.Bounds{}).EpochEnd(epoch)
	if t := l.tier; found < 0 && t != nil && t.End == l.log.Start() && 0 <= t.LastEpoch && t.LastEpoch <= epoch {
		return t.LastEpoch, t.End
	}
	return found, end
}
