package partition

import (
	"fmt"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/actors/partition/replica"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/log"
)

// retention deletes the segments that the topic no longer keeps.
type retention struct {
	// sweepDue: before this time a sweep need not open the log; zero: unknown.
	sweepDue time.Time
	// awaitsArrival is set if timestamps alone would make the sweep due long before that.
	awaitsArrival bool
	objects       objectCheck
	groups        groupHold
}

// topicRetention returns what the topic's configuration keeps. Nothing above the high watermark is
// deleted.
func topicRetention(t *setting.Topic, committed int64, now time.Time) log.Retention {
	r := log.Retention{Age: -1, Bytes: -1, Below: committed, ByArrival: t.AgesByArrival}
	if age := t.MaxAgeMillis(now); age >= 0 {
		r.Age = millisDuration(age)
	}
	if t.CleanupDelete {
		r.Bytes = t.RetentionBytes
	}
	return r
}

// diskRetention returns what the disk keeps. Of a tiered partition it deletes only uploaded
// records.
func diskRetention(l *message.Leadership, committed int64, now time.Time) log.Retention {
	r, remote := topicRetention(&l.Config, committed, now), &l.Config.Remote
	if remote.Copy || l.Tier.HasRecords() {
		r.Below = min(committed, l.Tier.OrZero().End)
	}
	if remote.Copy {
		r.Age = -1
		if remote.LocalRetentionMillis >= 0 {
			r.Age = millisDuration(remote.LocalRetentionMillis)
		}
		r.Bytes = remote.LocalRetentionBytes
		r.ByArrival = false // the tier keeps the records
		r.ByLastWrite = true
	}
	return r
}

// needsSweep reports whether something in a closed log can expire or be compacted.
func (r *retention) needsSweep(c stage.Context, l localLog, compacts bool) bool {
	t := &l.leadership.Config
	keepsAll := !compacts && !t.Remote.Enabled && (!t.CleanupDelete || t.RetentionMillis < 0 && t.RetentionBytes < 0)
	isDue := !c.Now().Before(r.sweepDue) || (r.awaitsArrival && isDiskShort(c))
	if keepsAll || !isDue {
		return false
	}
	names, err := c.FS().List(l.carried.ID.Dir())
	return err == nil && len(names) > 0
}

// setSweepDue notes when the next sweep has to open the log. It runs before the log is closed.
func (r *retention) setSweepDue(c stage.Context, l localLog) {
	if l.leadership.Tier.HasRecords() { // each sweep looks at both tiers
		r.sweepDue = time.Time{}
		return
	}
	if end := l.leadership.Config.RetentionPauseEnd(); c.Now().Before(end) {
		r.sweepDue = end
		return
	}
	old := topicRetention(&l.leadership.Config, l.End(), c.Now())
	due, expires, err := l.NextDeletion(old)
	old.ByArrival = false
	byTimestamps, _, _ := l.NextDeletion(old) // it fails only if the first call does
	r.sweepDue = due
	r.awaitsArrival = due.Sub(byTimestamps) > oldArrival
	if err == nil && !expires {
		r.sweepDue = c.Now().Add(timerDelayMax)
	}
}

// worthOpening reports whether a request needs the log.
func (p *Partition) worthOpening(c stage.Context, r request) bool {
	_, sweep := r.message.(*message.Sweep)
	return !sweep || p.removal().MustSetAsideLog() || p.retention.needsSweep(c, p.localLog(), p.compaction.compacts(p.replica.Leadership()))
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
// compaction step, a check of groups or objects, or a copy of the log has to end first.
func (p *Partition) sweep(c stage.Context) (done bool) {
	l := p.localLog()
	if p.setAside.holdsLog(c, l, p.removal()) {
		return false
	}
	p.producers.Expire(c.Now(), l.leadership.Config.ProducerExpiry, p.replica.HighWatermark())
	removable := p.removal().RemovableEnd()
	if removable < 0 {
		return true
	}
	before := l.Start()
	old := diskRetention(l.leadership, removable, c.Now())
	old.Below = min(old.Below, p.holding.all().KeptFrom())
	if p.repairs.needsTier(l) {
		old.Bytes = 0 // readers then get the uploaded records from the store
	}
	if tier := l.leadership.Tier; tier != nil {
		p.followLogStart(c, tier.Start)
	}
	old, hold, awaitsGroups := p.retention.groups.limitRetention(c, l, p.replica.LeadsTier(), old)
	isFirstPass := p.queues.granted == nil
	isTierDue := !awaitsGroups && (isFirstPass || p.queues.granted.purpose == forGroups)
	if p.replica.LeadsTier() && !p.holding.all().KeepTier() && isTierDue {
		p.tiers.state().retentionDue = true
		p.tiers.state().hold = hold
		p.tiers.state().hasQueues = l.hasQueues(c)
		p.advanceTier(c)
	}
	permitted := p.queues.limitRetention(c, l, p.replica.Leads(), old)
	permitted, awaitsStore := p.retention.objects.limitRetention(c, l, &p.queues, permitted)
	if some, err := l.HasOld(permitted, c.Now()); err == nil && some {
		if !p.compaction.cancel(c, l) {
			return false // the pass ends soon
		}
		p.producers.save(c, l)
		p.producers.saveTiered(c, l)
	}
	if isFirstPass { // readers have had a sweep's time
		p.closeRemoved(c)
	}
	urgent := isDiskShort(c)
	segments, err := l.DeleteOld(permitted, c.Now())
	switch {
	case err != nil && l.CanRetry(err):
		c.Log().Warn("old segments not deleted; the next sweep tries again", "topic", l.leadership.TopicName, "err", err)
	case err != nil:
		p.fail(c, fmt.Errorf("delete old segments: %w", err))
	}
	if segments > 0 || l.Start() != before {
		c.Log().Info("old segments were deleted", "topic", l.leadership.TopicName, "segments", segments, "start", l.Start())
		p.repairs.forgetBelow(l.Start(), &p.repairRequest)
		p.producers.resumeSnapshots(c, l, p.repairs.damaged)
		p.replica.SetLogStart(p.startForFollowers())
		p.followers.updateSoon(c, &p.replica)
		p.commits.moveLogStart(c, l, l.Start())
		p.publish(c)
	}
	if urgent {
		p.closeRemoved(c)
	}
	return err == nil && !awaitsStore && !awaitsGroups
}

// sweepAndClose sweeps a log that was opened only for that, and closes it again. No view of it was
// published, so no reader can be using it. If it has to stay open, it is served like any other.
func (p *Partition) sweepAndClose(c stage.Context, opened replica.Effects) {
	p.waitingRequests = nil
	if done := p.sweep(c); !done || p.viewPublished || p.commits.flushedTo < p.log.End() {
		// The sweep has changed something that the disk has to sync, or it is to be tried again.
		if !p.viewPublished {
			p.serveOpened(c, opened)
		}
		return
	}
	if err := p.detachLog(c).Close(); err != nil {
		p.fail(c, fmt.Errorf("close the log: %w", err))
	}
}
