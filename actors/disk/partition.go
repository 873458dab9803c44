package disk

import (
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/disk/plan"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/persistence/journal"
	"github.com/troupe-broker/troupe/persistence/logsync"
)

// partitionState is the disk's state of one partition.
type partitionState struct {
	// replica is the address that answers are sent to.
	replica message.Address
	// index is the position in Disk.order.
	index int

	// checkpoint is the partition's part of the next checkpoint.
	checkpoint journal.PartitionCheckpoint
	// durableEnd is the offset up to which the log is durable, in its files or in the journal.
	durableEnd int64
	// newLogStart becomes the checkpoint's log start when the running round is durable.
	newLogStart int64

	// toReplay are the journal entries that the replica must replay; nil once it has.
	toReplay []journal.EntryRef
	// recoverRequested is set when a replica has sent Recover.
	recoverRequested bool
	// since is the first round that the journal must keep for the partition; 0 if there is none.
	since  uint64
	marker syncMarker
	// deleted is set when the partition was dropped and nothing was committed since. The journal
	// may still have entries of it; nothing else is known.
	deleted bool
	// maybeUnsynced is set when the entries found at the start may never have been synced. The
	// log's own files must be synced then.
	maybeUnsynced bool
	// rewriteLogStart is set when the log start found in the journal may never have been synced. No
	// file holds it, so it is written to the journal again.
	rewriteLogStart bool

	// unsyncedFiles are the files whose latest writes are only in the journal, and those that the
	// running round has changed.
	unsyncedFiles []logsync.Syncer
	flush         partitionFlush

	bulk    plan.Bulk
	trickle plan.Trickle
	// countedIn is the period of logsInUse that has counted the partition last, from 1 on.
	countedIn uint64
	// unwritten is the number of appended bytes that may not have been sent to the device.
	unwritten int64
	// writeLimit is how many more of them are written before the next sync. Without it, a partition
	// that is appended to all the time would never be synced.
	writeLimit int64
	// writebackQueued is set while the partition is in writeback.queue.
	writebackQueued bool

	files fileState
	// incarnation is the replica's incarnation in its last commit.
	incarnation uint64
	// failedIncarnation is the incarnation that was sent SyncFailed.
	failedIncarnation uint64

	// commits have no answer yet. The oldest is first.
	commits []*message.Commit
	// waitingSince is about when the oldest of them arrived.
	waitingSince time.Time
	// laterBytes is the size of the entries for those batches among them that are in no round.
	laterBytes int64
	// mustSync is set if the commits that are in no round need a direct round.
	mustSync bool

	partitionRound
}

// fileState is what the latest syncs prove about a partition's files.
type fileState uint8

const (
	// filesSound is the state unless a sync fails.
	filesSound fileState = iota
	// syncFailed lasts until the replica sends Recover. The partition takes no commits.
	syncFailed
	// rewriteNeeded lasts until the next successful sync. The files may lack what the page cache
	// has, so the replica writes them again.
	rewriteNeeded
)

// syncMarker is what the journal needs to know of files that were synced directly. Entries that are
// still in the journal may contradict such files, so a replay must skip them.
type syncMarker struct {
	// lastRound is the last round with entries of the partition, even if its write failed.
	lastRound uint64
	// needed is set while the journal has entries that may contradict the files. A direct sync must
	// then be followed by a sync marker.
	needed bool
	// pending is set when the files are synced and the journal has no marker of it yet.
	pending bool
	// queued is set while the partition is in Disk.pendingMarkers.
	queued bool
}

// partitionFlush is a partition's part of a background job. No other job may use its files then.
type partitionFlush struct {
	// files are written by the job; nil if there is no flush.
	files []logsync.Syncer
	// isCheckpoint is set if they are synced too. Otherwise the job is a writeback.
	isCheckpoint bool
	// err is the error of a write before that sync.
	err error
	// invalid is set when a failure has overtaken the flush, whose success then proves nothing.
	invalid bool
	// end is the offset up to which the log is in its files once the flush is done.
	end int64
	// since is the first round of entries that were written after the flush began; 0 if there is
	// none.
	since uint64
}

// partitionRound is a partition's part of one round.
type partitionRound struct {
	step  step
	began time.Time
	way   plan.Way
	// trickles is set if the appends keep to the journal and to their log's tail; see plan.Trickle.
	trickles bool
	// taken is the number of commits in the round, and answers that of the latest incarnation's.
	taken, answers int
	bytes          int64
	// ownEntries counts the truncations and log starts, which go to the journal in either way.
	ownEntries int64
	roundEnd   int64
	// truncateTo is the lowest offset that the round truncates to; -1 if there is none.
	truncateTo int64
	// roundFiles are the files that a direct round syncs.
	roundFiles []logsync.Syncer
	err        error
}

// isSyncedByRound reports whether a direct round is about to sync the partition's files, or its
// commits have no answer yet.
func (p *partitionRound) isSyncedByRound() bool {
	return p.step == awaitsSync || (p.step != outsideRounds && p.way == plan.Direct)
}

// addCommit adds a commit to those that wait for a round.
func (p *partitionState) addCommit(m *message.Commit, now time.Time) {
	if len(p.commits) == 0 {
		p.waitingSince = now
	}
	p.commits = append(p.commits, m)
	p.unwritten += int64(len(m.Batch))
	if m.Batch != nil {
		p.laterBytes += journal.EntryBytes(len(m.Batch))
	} else if len(m.Files) > 0 || (!m.MoveLogStart && !m.Truncate) {
		p.mustSync = true
	}
	if p.deleted { // a sync marker follows the first sync
		p.deleted = false
		p.mustSync = true
	}
}

// joinRound adds the partition to a round, without commits yet.
func (p *partitionState) joinRound(s step, now time.Time) {
	p.partitionRound = partitionRound{step: s, began: now, truncateTo: -1}
	p.newLogStart = p.checkpoint.LogStart
	if p.rewriteLogStart {
		p.ownEntries++
	}
}

// joinDirectRound moves all waiting commits into the partition's direct round, which may have begun
// with an earlier slice.
func (p *partitionState) joinDirectRound(now time.Time) {
	if p.step != inDirectRound {
		p.joinRound(inDirectRound, now)
		p.way = plan.Direct
		p.writeLimit = 2 * p.unwritten
	}
	p.mustSync = false
	for p.taken < len(p.commits) {
		p.takeCommit()
	}
}

// leaveRound makes the commits of the round wait again.
func (p *partitionState) leaveRound() {
	p.step = outsideRounds
	p.taken = 0
	p.laterBytes += p.bytes
}

// takeCommit moves the oldest waiting commit into the round.
func (p *partitionState) takeCommit() *message.Commit {
	m := p.commits[p.taken]
	p.taken++
	for _, f := range m.Files {
		p.addFile(f)
	}
	if p.incarnation != m.Incarnation { // a restarted replica counts its commits from zero
		p.incarnation = m.Incarnation
		p.answers = 0
	}
	p.answers++
	p.roundEnd = m.LogEnd
	if m.Batch != nil {
		p.bytes += journal.EntryBytes(len(m.Batch))
		p.laterBytes -= journal.EntryBytes(len(m.Batch))
	}
	if m.Truncate && (p.truncateTo < 0 || m.LogEnd < p.truncateTo) {
		p.truncateTo = m.LogEnd
	}
	if m.Truncate {
		p.ownEntries++
		p.newLogStart = min(p.newLogStart, m.LogEnd)
	}
	if m.MoveLogStart {
		p.ownEntries++
		p.newLogStart = max(p.newLogStart, m.BaseOffset)
	}
	return m
}

// addFile adds a file to those that have to be synced.
func (p *partitionState) addFile(f logsync.Syncer) {
	if !slices.Contains(p.unsyncedFiles, f) {
		p.unsyncedFiles = append(p.unsyncedFiles, f)
	}
}

// keepRound makes the journal keep the round with this sequence, and all later ones, for the
// partition.
func (p *partitionState) keepRound(sequence uint64) {
	p.marker.lastRound = sequence
	since := &p.since
	if p.flush.isCheckpoint {
		since = &p.flush.since
	}
	if *since == 0 {
		*since = sequence
	}
}

// firstNeeded returns the first round that the journal must keep; 0 if there is none.
func (p *partitionState) firstNeeded() uint64 {
	if p.since == 0 {
		return p.flush.since
	}
	return p.since
}

// roundIsDurable applies the round's end, log start and truncation.
func (p *partitionState) roundIsDurable() {
	p.checkpoint.LogStart = p.newLogStart
	if p.truncateTo >= 0 { // only the log below the truncation is known to be whole
		p.checkpoint.RecoveryPoint = min(p.checkpoint.RecoveryPoint, p.truncateTo)
		p.flush.end = min(p.flush.end, p.truncateTo)
	}
	p.durableEnd = p.roundEnd
	p.rewriteLogStart = false
}

// roundSynced records that all files are synced up to the end of the round.
func (p *partitionState) roundSynced() {
	p.checkpoint.RecoveryPoint = p.roundEnd
	clear(p.unsyncedFiles)
	p.unsyncedFiles = p.unsyncedFiles[:0]
	p.since = 0
	p.flush.since = 0
	p.maybeUnsynced = false
	p.files = filesSound
}

// written records that the journal has a marker of the latest sync.
func (m *syncMarker) written() { *m = syncMarker{queued: m.queued} }

// recycled records that the journal has no rounds before first any more.
func (m *syncMarker) recycled(first uint64) {
	if m.lastRound < first {
		m.lastRound = 0
		m.needed = false
	}
}

// fail marks the partition as failed until its replica sends Recover.
func (p *partitionState) fail() {
	p.files = syncFailed
	p.failedIncarnation = p.incarnation
	p.since = p.firstNeeded()
	p.unsyncedFiles = nil
	p.flush.since = 0
	p.flush.invalid = p.flush.files != nil
	p.marker.pending = false
	p.commits = nil
	p.taken = 0
	p.laterBytes = 0
	p.unwritten = 0
	p.mustSync = false
}

// hasFailed reports whether a flush has failed during the round, or the partition was deleted.
func (p *partitionState) hasFailed() bool { return p.err != nil || p.files == syncFailed }

// recoverySent lets the partition take commits again after a failed sync.
func (p *partitionState) recoverySent() {
	if p.files == syncFailed {
		p.files = rewriteNeeded
	}
}

// needsFlush reports whether a checkpoint must sync files of the partition.
func (p *partitionState) needsFlush() bool {
	return p.files != syncFailed && p.toReplay == nil && (len(p.unsyncedFiles) > 0 || p.since > 0)
}

// beginFlush moves the unsynced files to those that a checkpoint syncs.
func (p *partitionState) beginFlush() {
	p.flush.files = p.unsyncedFiles
	p.flush.isCheckpoint = true
	p.unsyncedFiles = nil
	p.flush.end = p.durableEnd
	p.writeLimit = 2 * p.unwritten
	if p.flush.files == nil {
		p.flush.files = []logsync.Syncer{}
	}
}

// releaseFiles ends a flush. It returns false if a failure has overtaken it.
func (p *partitionState) releaseFiles() (isValid bool) {
	isValid = !p.flush.invalid
	p.flush = partitionFlush{end: p.flush.end, since: p.flush.since}
	return isValid
}

// endFlush records that the flushed files are synced.
func (p *partitionState) endFlush() {
	p.checkpoint.RecoveryPoint = p.flush.end
	p.since = p.flush.since
	p.flush.since = 0
	p.maybeUnsynced = false
	p.files = filesSound
}
