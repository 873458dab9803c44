package disk

import (
	"errors"
	"slices"

	"github.com/troupe-broker/troupe/actors/disk/plan"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
)

// Journal rounds and direct rounds run independently. A partition is in at most one round, which
// has its oldest commits, so no answer overtakes an earlier commit.

// step is where the oldest commits of a partition are.
type step uint8

const (
	// outsideRounds is also the step of commits that wait for a journal round or for a flush.
	outsideRounds step = iota
	// awaitsSync is in a queue of its topic.
	awaitsSync
	// inDirectRound lasts from the first write to the end of the sync.
	inDirectRound
	// awaitsJournal has synced files, but still needs journal entries.
	awaitsJournal
	inJournalRound
)

// commit queues a commit. Its round also takes those that are in the mailbox already.
func (d *Disk) commit(c stage.Context, m *message.Commit) {
	if d.openErr != nil || d.closed || !d.shutdownCaller.IsZero() {
		d.refuseCommit(c, m)
		return
	}
	p, now := d.partitionOf(m.Partition), c.Now()
	if p.replica.IsZero() {
		p.replica = replicaAddress(c, m.Partition)
	}
	if rejectIfFailed(c, p, m) {
		return
	}
	p.addCommit(m, now)
	if m.Batch != nil {
		d.scheduler.Arrived(now, m.Partition.Topic, int64(len(m.Batch)))
		d.pace.Arrived(now, m.LogEnd-m.BaseOffset, !d.idle())
		p.trickle.Add(now, int64(len(m.Batch)), d.opts.BulkBytes)
		p.mustSync = p.bulk.Observe(now, p.laterBytes, d.opts.BulkBytes) || p.mustSync
	}
	if p.mustSync {
		d.plan.Bypassed(int64(len(m.Batch)))
		d.direct.offer(p)
	} else {
		d.pending = append(d.pending, p)
	}
	if !d.paused && d.canStartRound() {
		d.paused = true
		c.Send(c.Self(), &pauseOver{})
	}
}

// rejectIfFailed reports whether a commit was sent before its replica learned of a failed sync.
// Each incarnation gets one SyncFailed, and none while the journal reads its batches.
func rejectIfFailed(c stage.Context, p *partitionState, m *message.Commit) bool {
	if p.failedIncarnation != 0 && p.failedIncarnation == m.Incarnation {
		return true
	}
	if p.files != syncFailed || p.step == inJournalRound {
		return false
	}
	p.failedIncarnation = m.Incarnation
	c.Send(p.replica, &message.SyncFailed{Incarnation: m.Incarnation, Err: errSyncFailed})
	return true
}

// idle reports whether no round runs or is due. Commits may still wait for a checkpoint's flush.
func (d *Disk) idle() bool {
	return !d.round.running && len(d.pending)+len(d.synced)+d.direct.partitions == 0 && !d.writeback.holdsUpCommits()
}

func (d *Disk) canStartRound() bool { return d.direct.canStart() || d.canStartJournalRound() }

// startRounds starts all rounds that can run now. The journal's round is planned first, since it
// can pass partitions on to the direct rounds.
func (d *Disk) startRounds(c stage.Context) {
	if d.journal == nil {
		return
	}
	if len(d.rereads) > 0 && !d.round.running {
		d.startReread(c)
	}
	d.startWrites(c)
	if !d.canStartRound() || d.mustPause(c) {
		return
	}
	hasBegun := d.startJournalRound(c)
	for d.direct.canStart() {
		hasBegun = true
		d.startDirectRound(c)
	}
	d.startWrites(c)
	if hasBegun {
		d.pace.Began(c.Now())
		d.publishLater(c)
	}
}

// mustPause reports whether the next round must wait, and then makes sure that a timer starts it.
func (d *Disk) mustPause(c stage.Context) bool {
	pause := d.pace.Pause(c.Now())
	if pause > 0 && !d.paused {
		d.paused = true
		c.After(pause, &pauseOver{})
	}
	return pause > 0
}

func (d *Disk) endPause(c stage.Context) {
	d.paused = false
	d.startRounds(c)
	if d.journal != nil && d.idle() { // the last commits may have been dropped during a shutdown
		d.checkpointIfDue(c)
	}
}

// continueAfterRound starts the work that has waited for a round.
func (d *Disk) continueAfterRound(c stage.Context) {
	d.publishLater(c)
	d.startRounds(c)
	d.checkpointIfDue(c)
}

// finishPartition answers the commits that a partition has in its round.
func (d *Disk) finishPartition(c stage.Context, p *partitionState) {
	d.endReplay(c, p.checkpoint.Partition)
	d.stats.addCommits(p.commits[:p.taken], p.began, c.Now())
	load := plan.Load{Operations: len(p.roundFiles), Bytes: p.bytes}
	d.scheduler.Answered(p.checkpoint.Partition.Topic, load, c.Now().Sub(p.waitingSince))
	p.waitingSince = p.began
	p.commits = slices.Delete(p.commits, 0, p.taken)
	p.taken = 0
	wasInJournal := p.step == inJournalRound
	p.step = outsideRounds
	if p.err != nil {
		d.failPartition(c, p, p.err)
		return
	}
	if p.files == syncFailed { // the partition was deleted during the round
		return
	}
	p.roundIsDurable()
	if p.way == plan.Direct {
		p.roundSynced()
		d.checkpoint.directBytes += p.bytes
		if wasInJournal { // that round had a marker of the sync
			p.marker.written()
		} else {
			d.queueMarker(p)
		}
	} else {
		d.inUse.count(c.Now(), p, d.sweeper.tails)
		d.queueWriteback(p)
	}
	d.checkpoint.changed = true
	c.Send(p.replica, &message.Synced{Incarnation: p.incarnation, End: p.roundEnd, Commits: p.answers})
	d.direct.offer(p)
}

// failFiles follows an error of a background job.
func (d *Disk) failFiles(c stage.Context, p *partitionState, err error) {
	if p.step != inJournalRound {
		d.failPartition(c, p, err)
		return
	}
	// The journal's write may still read the partition's batches. SyncFailed gives their memory back,
	// so it is sent when the round is over.
	p.err = errors.Join(p.err, err)
	p.files = syncFailed
}

// failPartition sends SyncFailed. The partition takes no commits until its replica sends Recover.
func (d *Disk) failPartition(c stage.Context, p *partitionState, err error) {
	later := p.commits
	p.fail()
	d.stats.SyncFailures++
	c.Send(p.replica, &message.SyncFailed{Incarnation: p.incarnation, Err: err})
	for _, m := range later {
		rejectIfFailed(c, p, m)
	}
}
