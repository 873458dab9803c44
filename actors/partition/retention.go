package partition

import (
	"fmt"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/log"
)

// worthOpening reports whether a request needs the log. A sweep needs it only if something on disk
// can expire or be compacted.
func (p *Partition) worthOpening(c stage.Context, r request) bool {
	if _, sweep := r.message.(*message.Sweep); !sweep || p.holdsDeletions() {
		return true
	}
	t := &p.replica.Leadership().Config
	if !p.compaction.compacts(p.replica.Leadership()) && !t.Remote.Enabled && (!t.CleanupDelete || t.RetentionMillis < 0 && t.RetentionBytes < 0) {
		return false
	}
	if c.Now().Before(p.sweepDue) {
		return false
	}
	names, err := c.FS().List(p.carried.ID.Dir())
	return err == nil && len(names) > 0
}

// onlySweeps reports whether there are requests and all of them are sweeps.
func onlySweeps(requests []request) bool {
	for _, r := range requests {
		if _, sweep := r.message.(*message.Sweep); !sweep {
			return false
		}
	}
	return len(requests) > 0
}

// sweep deletes what retention no longer keeps, and forgets producers that have not written for too
// long. It reports whether it is done: not if the disk is too full even for that, or if a
// compaction step, a timestamp check or a copy of the log has to end first.
func (p *Partition) sweep(c stage.Context) (done bool) {
	if p.setLogAside(c) {
		return false
	}
	t := &p.replica.Leadership().Config
	committed := p.replica.HighWatermark()
	p.producers.Expire(c.Now(), t.ProducerExpiry, committed)
	if committed < 0 || p.awaitsComparison() {
		return true
	}
	before := p.log.Start()
	old := diskRetention(p.replica.Leadership(), committed)
	if p.repairs.needsTier(p.localLog()) {
		old.Bytes = 0 // readers then get the uploaded records from the store
	}
	if tier := p.replica.Leadership().Tier; tier != nil {
		p.followLogStart(c, tier.Start)
	}
	if p.leadsTier() {
		p.tierState().retentionDue = true
		p.advanceTier(c)
	}
	if some, err := p.log.HasOld(old, c.Now()); err == nil && some {
		if !p.compaction.cancel(c, p.localLog()) {
			return false // the pass ends soon
		}
		p.saveProducers(c)
		p.saveTieredProducers(c)
	}
	segments, err := p.log.DeleteOld(old, c.Now())
	switch {
	case err != nil && p.log.CanRetry(err):
		c.Log().Warn("old segments not deleted; the next sweep tries again", "topic", p.replica.Leadership().TopicName, "err", err)
	case err != nil:
		p.fail(c, fmt.Errorf("delete old segments: %w", err))
	}
	if segments > 0 || p.log.Start() != before {
		c.Log().Info("old segments were deleted", "topic", p.replica.Leadership().TopicName, "segments", segments, "start", p.log.Start())
		p.logStartMoved(c)
	}
	return err == nil && !p.readTimestamps(c, old)
}

// setSweepDue notes when the next sweep has to open the log. It runs before the log is closed.
func (p *Partition) setSweepDue(c stage.Context) {
	if p.replica.Leadership().Tier.HasRecords() { // each sweep looks at both tiers
		p.sweepDue = time.Time{}
		return
	}
	due, expires, err := p.log.NextDeletion(retention(&p.replica.Leadership().Config, p.log.End()).Age)
	p.sweepDue = due
	if err == nil && !expires {
		p.sweepDue = c.Now().Add(timerDelayMax)
	}
}

// sweepAndClose sweeps a log that was opened only for that, and closes it again. No view of it was
// published, so no reader can be using it.
func (p *Partition) sweepAndClose(c stage.Context) {
	p.waitingRequests = nil
	if done := p.sweep(c); !done || p.viewPublished || p.flushedTo < p.log.End() {
		// The sweep has changed something that the disk has to sync, or it is to be tried again.
		return
	}
	if err := p.closeLog(c); err != nil {
		p.fail(c, fmt.Errorf("close the log: %w", err))
	}
}

// retention returns what the topic's configuration keeps. Nothing above the high watermark is
// deleted.
func retention(t *setting.Topic, committed int64) log.Retention {
	r := log.Retention{Age: -1, Bytes: -1, Below: committed}
	if t.CleanupDelete && t.RetentionMillis >= 0 {
		r.Age = millisDuration(t.RetentionMillis)
	}
	if t.CleanupDelete {
		r.Bytes = t.RetentionBytes
	}
	return r
}

// logStartMoved publishes the new log start and has the disk record it.
func (p *Partition) logStartMoved(c stage.Context) {
	p.repairs.forgetBelow(p.log.Start())
	p.replica.SetLogStart(p.startForFollowers())
	p.sendCommit(c, &message.Commit{BaseOffset: p.log.Start(), MoveLogStart: true, Files: p.log.UnsyncedFiles()})
	p.publish(c)
}

// deletion is a DeleteRecords that is carried out when the disk has answered awaitedCommits.
type deletion struct {
	awaitedCommits uint64
	target         int64 // the new log start
	from           stage.Caller
}

// deleteRecords has the disk record a new log start (S52). Readers see it, and the client gets its
// answer, only when no crash can bring the records back: a log start that was published must not
// fall.
func (p *Partition) deleteRecords(c stage.Context, from stage.Caller, m *message.DeleteRecords) {
	target := m.Offset
	if target == -1 {
		target = p.replica.HighWatermark()
	}
	if code := p.mayDelete(target); code != message.OK {
		c.Answer(from, &message.RecordsDeleted{Code: code, LowWatermark: -1})
		return
	}
	// The tier first, or it would have a hole.
	if p.leadsTier() && target > p.replica.Leadership().Tier.OrZero().Start {
		t := p.tierState()
		t.deletions = append(t.deletions, deletion{target: target, from: from})
		p.advanceTier(c)
		return
	}
	earlier := int64(-1)
	if n := len(p.deletions); n > 0 {
		earlier = p.deletions[n-1].target
	}
	if target > max(earlier, p.log.Start()) {
		p.saveProducers(c)
		p.sendCommit(c, &message.Commit{BaseOffset: target, MoveLogStart: true, Files: p.log.UnsyncedFiles()})
	}
	p.deletions = append(p.deletions, deletion{p.commitsSent, max(target, earlier), from})
	// Followers may still have what retention has deleted here.
	p.answerDeletions(c, p.commitsAnswered, message.OK)
}

// answerDeletions carries out and answers the deletions that wait for at most the given number of
// commits. It waits until the followers have carried them out as well: otherwise another leader
// would bring the records back.
func (p *Partition) answerDeletions(c stage.Context, commits uint64, code message.Code) {
	n := 0
	for n < len(p.deletions) && p.deletions[n].awaitedCommits <= commits {
		n++
	}
	if n == 0 {
		return
	}
	low := int64(-1)
	if code == message.OK {
		p.replica.SetLogStart(p.deletions[n-1].target)
		p.updateFollowersSoon(c)
		for n > 0 && p.deletions[n-1].target > p.replica.LowWatermark() {
			n--
		}
		if n == 0 {
			return
		}
		if target := p.deletions[n-1].target; target > p.log.Start() {
			p.log.SetStart(target)
			// Publish before the answers, so that a client finds the new log start.
			p.publish(c)
		}
		low = p.replica.Leadership().Tier.LogStart(min(p.log.Start(), p.replica.LowWatermark()))
	}
	if !p.replica.Leads() && code == message.OK { // the new leader may not know of it
		code, low = message.NotLeaderOrFollower, -1
	}
	for _, d := range p.deletions[:n] {
		c.Answer(d.from, &message.RecordsDeleted{Code: code, LowWatermark: low})
	}
	p.deletions = p.deletions[n:]
}

// mayDelete checks whether the log may start at an offset.
func (p *Partition) mayDelete(target int64) message.Code {
	leadership := p.replica.Leadership()
	switch {
	case leadership.Internal:
		return message.InvalidTopicException
	case !p.replica.Leads():
		return message.NotLeaderOrFollower
	case !leadership.Config.CleanupDelete:
		return message.PolicyViolation
	case p.replica.HighWatermark() < 0:
		return message.OffsetNotAvailable
	case p.holdsDeletions(), leadership.Tier.HasRecords() && !leadership.Config.Remote.Enabled:
		return message.KafkaStorageError
	case target < 0 || target > p.replica.HighWatermark():
		return message.OffsetOutOfRange
	}
	return message.OK
}
