package disk

import (
	"time"

	"github.com/troupe-broker/troupe/actors/disk/plan"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/journal"
	"github.com/troupe-broker/troupe/persistence/logsync"
)

// round is the running commit round. The next round reuses its memory.
type round struct {
	// number counts rounds; it is not the sequence of a journal round.
	number  uint64
	running bool
	began   time.Time

	commits []*message.Commit
	// owners has the partition of each commit.
	owners     []*partitionState
	partitions []*partitionState
	// planned is the plan's view of each partition.
	planned []plan.Partition
	entries []journal.Entry
	// markerCount is the number of sync markers at the front of entries that no replica waits for,
	// and markerOwners has their partitions.
	markerCount  int
	markerOwners []*partitionState

	// files are synced directly, each once; fileIndex finds them.
	files       []logsync.Syncer
	fileIndex   map[logsync.Syncer]int
	directBytes int64
	// unwritten is the number of bytes of earlier rounds that the direct syncs may have to write
	// too.
	unwritten int64
	// journalBytes is the size of the journal entries.
	journalBytes int64
	// reservedBytes is the size of the entries that go to the journal whichever way is chosen.
	reservedBytes  int64
	journalErr     error
	syncing        bool
	writingJournal bool
	// markersAfterSync is set when sync markers must follow the direct syncs.
	markersAfterSync bool
	// fallingBack is set when the journal write failed and its partitions are synced directly.
	fallingBack bool
}

// directDone reports the direct syncs: nil, or one error per file.
type directDone struct {
	errs  []error
	began time.Time
}

// journalDone reports the journal write.
type journalDone struct {
	sequence uint64
	err      error
	began    time.Time
}

const (
	// markersMax limits the sync markers of a round that no replica waits for.
	markersMax = 64
	// costMin is the least time that offloaded work is expected to take.
	costMin = 20 * time.Microsecond
)

// commit adds a commit to the next round, which also takes those that are in the mailbox already.
func (d *Disk) commit(c stage.Context, m *message.Commit) {
	if d.openErr != nil || d.closed || !d.shutdownCaller.IsZero() {
		d.refuseCommit(c, m)
		return
	}
	if m.Batch != nil {
		d.pace.Arrived(c.Now(), m.LogEnd-m.BaseOffset, !d.idle())
	}
	d.pending = append(d.pending, m)
	if !d.paused && !d.round.running {
		d.paused = true
		c.Send(c.Self(), &pauseOver{})
	}
}

// startRound starts a round if commits are pending.
func (d *Disk) startRound(c stage.Context) {
	if d.round.running || d.journal == nil {
		return
	}
	if len(d.rereads) > 0 {
		d.startReread(c)
		return
	}
	if len(d.pending) == 0 || d.mustPause(c) {
		return
	}
	d.pace.Began(c.Now())
	d.takePending(d.roundCommits())
	d.resetRound(c.Now())
	d.publishLater(c)
	d.joinCommits(c)
	d.requireDirectForBulk()
	d.holdFlushing()
	d.chooseWays(c.Now())
	d.planRound()
	d.executeRound(c)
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
	d.startRound(c)
}

// roundCommits returns how many of the pending commits the next round takes. Direct syncs cost the
// less the more a round has. The journal gains nothing beyond a few megabytes, and producers that
// wait for the end of one huge round send nothing meanwhile. The last round shows the likely way.
func (d *Disk) roundCommits() int {
	if last := &d.round; last.directBytes > last.journalBytes || d.journal.Room() < d.opts.RoundBytes {
		return len(d.pending)
	}
	n := 0
	for bytes := int64(0); n < len(d.pending) && bytes < d.opts.RoundBytes; n++ {
		bytes += int64(len(d.pending[n].Batch))
	}
	return n
}

// takePending moves the first n pending commits to those that join the round.
func (d *Disk) takePending(n int) {
	all := d.pending
	d.pending = append(d.joining[:0], all[n:]...)
	d.joining = all[:n]
	clear(all[n:])
}

// resetRound clears the round.
func (d *Disk) resetRound(now time.Time) {
	r := &d.round
	*r = round{
		number: r.number + 1, running: true, began: now,
		commits: r.commits[:0], owners: r.owners[:0], partitions: r.partitions[:0], planned: r.planned[:0], entries: r.entries[:0], markerOwners: r.markerOwners[:0], files: r.files[:0], fileIndex: r.fileIndex,
	}
	if r.fileIndex == nil {
		r.fileIndex = map[logsync.Syncer]int{}
	}
	clear(r.fileIndex)
}

// joinCommits adds the commits to the round and sorts them by partition.
func (d *Disk) joinCommits(c stage.Context) {
	r := &d.round
	for _, m := range d.joining {
		p := d.partitionOf(m.Partition)
		switch {
		case p.failedIncarnation != 0 && p.failedIncarnation == m.Incarnation:
			continue // SyncFailed was sent
		case p.files == syncFailed: // sent before the replica learned of the failure
			p.failedIncarnation = m.Incarnation
			c.Send(replicaAddress(c, m.Partition), &message.SyncFailed{Incarnation: m.Incarnation, Err: errSyncFailed})
			continue
		case p.held:
			d.held = append(d.held, m)
			continue
		}
		if p.round != r.number {
			p.joinRound(r.number)
			r.partitions = append(r.partitions, p)
			if p.rewriteLogStart {
				r.reservedBytes += journal.EntryBytes(0)
			}
			if p.replica.IsZero() {
				p.replica = replicaAddress(c, m.Partition)
			}
		}
		p.addCommit(m)
		r.commits = append(r.commits, m)
		r.owners = append(r.owners, p)
		if m.MoveLogStart || m.Truncate {
			r.reservedBytes += journal.EntryBytes(0)
		}
	}
	clear(d.joining)
}

// finishRound answers the commits, and starts the next round.
func (d *Disk) finishRound(c stage.Context) {
	r := &d.round
	r.running = false
	for _, p := range r.partitions {
		d.finishPartition(c, p)
	}
	d.stats.addRound(r, c.Now())
	clear(r.commits)
	clear(r.entries)
	d.nextRound = d.journal.Next()
	d.journalUsed = d.journal.Used()
	d.publishLater(c)
	d.recycleJournal(c)
	d.startRound(c)
	d.checkpointIfDue(c)
}

// finishPartition answers the commits of one partition.
func (d *Disk) finishPartition(c stage.Context, p *partitionState) {
	d.endReplay(c, p.checkpoint.Partition)
	if p.err != nil {
		d.failPartition(c, p, p.err)
		return
	}
	if p.files == syncFailed { // the sync failed or the partition was deleted during the round
		return
	}
	p.checkpoint.LogStart = p.newLogStart
	if p.truncateTo >= 0 { // only the log below the truncation is known to be whole
		p.checkpoint.RecoveryPoint = min(p.checkpoint.RecoveryPoint, p.truncateTo)
		p.flush.end = min(p.flush.end, p.truncateTo)
	}
	p.durableEnd = p.roundEnd
	p.rewriteLogStart = false
	if p.way == plan.Direct {
		p.roundSynced()
		d.checkpoint.directBytes += p.bytes
		if p.markerAfterSync {
			p.marker.written()
		} else {
			d.queueMarker(p)
		}
	} else {
		d.queueWriteback(c, p)
	}
	d.checkpoint.changed = true
	c.Send(p.replica, &message.Synced{Incarnation: p.incarnation, End: p.roundEnd, Commits: p.commits})
}

// failPartition sends SyncFailed. The partition takes no commits until its replica sends Recover.
func (d *Disk) failPartition(c stage.Context, p *partitionState, err error) {
	p.fail()
	d.stats.SyncFailures++
	c.Send(p.replica, &message.SyncFailed{Incarnation: p.incarnation, Err: err})
}
