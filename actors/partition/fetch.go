package partition

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/actors/partition/replica"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/bufpool"
	"github.com/troupe-broker/troupe/persistence/log"
	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/record"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

// mustFetch reports whether this replica is a follower that has no fetch at its leader, has none
// scheduled, and neither rests nor leaves the ISR.
func (p *Partition) mustFetch() bool {
	return p.replica.Follows() && p.fetcher.idle() && !p.replica.Rests(p.phase == open) && !p.recopy.isLeaving
}

// fetch asks the leader for the records after the log's end, unless it was asked already. That
// needs an open log.
func (p *Partition) fetch(c stage.Context) {
	if !p.mustFetch() || p.commits.isBacklogged(&p.replica) {
		return
	}
	p.replica.EndRest()
	switch {
	case p.phase == closed:
		p.openLog(c)
	case p.phase == open && p.removal().MayHaveLostState() && (p.producers.Len() > 0 || lastKnownEpoch(p.log) >= 0):
		p.truncate(c, emptyAt(p.log.End()))
	case p.phase == open && p.fetcher.mayLackStreamIndex(c, p.localLog()):
		p.fetcher.awaitStreamIndex(c, p.localLog())
	case p.phase == open && p.replica.Throttled():
		p.fetchQuota.acquire(c, message.FollowerReplicationQuota, p.carried.FetchMaxBytes)
	case p.phase == open:
		p.fetcher.fetch(c, p.leaderAddress(), p.fetcher.offerAhead(p.fetchRequest(), p.carried.memory.aheadBytes(c)), 0)
	}
}

func (p *Partition) leaderAddress() message.Address {
	return message.PartitionAt(p.replica.Leadership().Leader, p.carried.ID)
}

func (p *Partition) fetchRequest() *message.ReplicaFetch {
	return p.carried.rejoin.withhold(p.replica.FetchRequest(p.log.LastEpoch(), p.log.Start(), p.carried.FetchMaxBytes))
}

// reportSynced reports the synced end and the log start to the leader with the next fetch. If the
// leader has a fetch already, it sends a ReplicaFetch that expects no answer.
func (p *Partition) reportSynced(c stage.Context) {
	if !p.replica.Follows() {
		return
	}
	if p.commits.answered == p.commits.sent {
		p.fetcher.syncedAt = c.Now()
	}
	if p.fetcher.request.IsOpen() {
		c.Send(p.leaderAddress(), p.fetchRequest())
	}
	p.fetch(c)
}

// takeFetched applies a message of the leader, and keeps its buffer while the journal may read it.
// If the node's followers hold too many buffers, the log's files are synced instead.
func (p *Partition) takeFetched(c stage.Context, m *message.ReplicaFetched) {
	journaled, size := p.replica.JournaledEnd(), bufpool.Size(len(m.Batches))
	switch {
	case m.Ahead != nil && !p.fetcher.awaits(m.Ahead): // the fetch has ended while the log was opened
	case m.Ahead != nil && p.commits.isBacklogged(&p.replica):
		p.fetcher.ended(c, 0)
	case m.Ahead != nil && !p.replica.TakesAhead(m):
		p.fetcher.ended(c, 0)
		p.fetch(c)
	default:
		if len(m.Batches) > 0 && !p.carried.memory.mayHold(c.Self().Node, size) {
			p.replica.BypassJournal()
		}
		p.applyFetched(c, m)
	}
	if p.replica.JournaledEnd() == journaled {
		bufpool.Put(m.PooledBuffer)
		return
	}
	p.fetchBuffers.hold(m.PooledBuffer, size, p.commits.sent)
}

// applyFetched does what the leader's message calls for. It reports the new records before they are
// synced, unless the partition is quiet.
func (p *Partition) applyFetched(c stage.Context, m *message.ReplicaFetched) {
	step, at := p.replica.HandleFetched(m, p.history())
	switch {
	case p.setAside.holdsLog(c, p.localLog(), p.removal()), step == replica.BackOff:
		p.fetcher.backOff(c, p.carried.FetchBackoffMax)
		return
	case step == replica.Confirm: // what the leader has deleted must not return with this log
		p.moveLogStart(c, at)
		p.fetcher.backOff(c, p.carried.FetchBackoffMax)
		return
	case step == replica.Truncate, step == replica.TruncateFully:
		v := p.removal().Diverged(at)
		if step == replica.TruncateFully {
			v = p.removal().StartOver(at, m.DivergingEnd)
		}
		if v.SetAside && !p.setAside.covers(c, p.localLog(), v.From) {
			p.fetcher.backOff(c, p.carried.FetchBackoffMax)
			return
		}
		p.truncate(c, truncation{Truncation: v, producers: bytes.Clone(m.Producers), leaderEpoch: m.LeaderEpoch})
		return
	}
	if base, ok := restartFor(p.log, m.Batches); ok {
		p.truncate(c, emptyAt(base))
		return
	}
	p.usedSinceSweep = p.usedSinceSweep || len(m.Batches) > 0
	p.carried.noteLag(c, m.HighWatermark, p.log.End())
	end, err := p.log.End(), allowGaps(p.log, m, &p.replica.Leadership().Config)
	if err == nil {
		err = p.appendFetched(c, m.Batches)
	}
	if m.ArrivedBy > 0 && p.log.End() > end {
		_ = p.log.Backdate(end, time.UnixMilli(m.ArrivedBy)) // without it, the records only stay longer
	}
	switch {
	case err == nil:
		p.fetcher.backoff = 0
	case vfs.Shortage(err):
		if errors.Is(err, vfs.ErrDiskFull) { // the leader has proved that it has all those records
			p.localLog().deleteDamagedCopy(c)
		}
		p.reportDiskFull(c)
		p.fetcher.backOff(c, p.carried.FetchBackoffMax)
	default:
		c.Log().Error("records of the leader not appended; they are fetched again", "topic", p.replica.Leadership().TopicName, "epoch", m.LeaderEpoch, "err", err)
		p.fetcher.backOff(c, p.carried.FetchBackoffMax)
	}
	p.replica.CaughtUpTo(m.HighWatermark)
	// Records that the leader has deleted were committed.
	p.applyEffects(c, p.replica.SetLeaderHighWatermark(max(m.HighWatermark, m.LogStart)))
	p.followLogStart(c, m.LogStart)
	quiet := len(m.Batches) > 0 && p.fetcher.recordsArrived(m, c.Link(p.replica.Leadership().Leader).RoundTrip, c.Now())
	// On probation a sync may take seconds, for which a leader with a full window would send nothing.
	quiet = quiet && !p.replica.OnProbation()
	if quiet && p.replica.Leadership().Config.Fsync && p.commits.pending() {
		return // reportSynced follows
	}
	if len(m.Batches) > 0 && p.fetcher.request.IsOpen() { // the leader has kept the fetch
		c.Send(p.leaderAddress(), p.fetchRequest())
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
	l := p.localLog()
	for len(raw) > 0 {
		if err := l.admitMove(c); err != nil {
			return err
		}
		b, err := record.Check(raw)
		if err != nil {
			return err
		}
		if err := checkFetchedBatch(p.log, b, p.replica.Leadership().LeaderEpoch); err != nil {
			return err
		}
		now := c.Now()
		if err := p.writeBatch(c, b, l.leadership.Config.TakesDeadLetters, now); p.log.CanRetry(err) {
			return err
		} else if err != nil {
			p.fail(c, fmt.Errorf("append: %w", err))
		}
		p.commitAppended(c, l, b, message.Trace{})
		raw = raw[len(b):]
	}
	if p.carried.ResidentBytes >= 0 {
		p.log.DropPageCache(p.carried.ResidentBytes)
	}
	p.compaction.checkSoon(c, l)
	return nil
}

// lastKnownEpoch is the leader epoch of the log's last batch, even if that is deleted; -1 if the
// log knows none.
func lastKnownEpoch(l *log.Log) int32 {
	epoch, _ := l.View(logview.Bounds{}).EpochEnd(math.MaxInt32)
	return epoch
}

// restartFor reports whether an empty log cannot take the first fetched batch, and returns the
// offset at which it has to start again. The log may start inside the batch: a crash leaves such a
// log if the batch is lost and the log start is not. Or its deleted records have a later epoch than
// the batch, because the leader never had them.
func restartFor(l *log.Log, raw []byte) (start int64, ok bool) {
	if l.Start() < l.End() || len(raw) == 0 {
		return 0, false
	}
	b, err := record.Check(raw)
	if err != nil || b.NextOffset() <= l.End() {
		return 0, false
	}
	return min(b.BaseOffset(), l.End()), b.BaseOffset() < l.End() || b.LeaderEpoch() < lastKnownEpoch(l)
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
