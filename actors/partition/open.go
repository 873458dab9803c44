package partition

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/partition/producers"
	"github.com/troupe-broker/troupe/actors/partition/replica"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/log"
	"github.com/troupe-broker/troupe/persistence/logsync"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

const (
	// recoverTimeout bounds how long a disk may take to read its journal.
	recoverTimeout = 5 * time.Minute
	// openCost is the expected duration of opening a log.
	openCost = 200 * time.Microsecond
	// diskFullRetryDelay is the pause before a log is opened again after the disk was full.
	diskFullRetryDelay = 10 * time.Second
	// exhaustedRetryDelay is the same for descriptors and memory, which become free sooner.
	exhaustedRetryDelay = time.Second
)

// start asks the disk what it knows before the log is touched.
func (p *Partition) start(c stage.Context) {
	if p.carried.Disk.IsZero() {
		p.carried.Disk = message.DiskAt(c.Self().Node)
	}
	p.commits.newIncarnation(c, p.carried)
	p.openTurn.end(c, p.carried) // an earlier instance may have panicked
	p.replica = replica.New(c.Self().Node, p.carried.Leadership)
	if p.carried.unproven {
		p.replica.Doubt()
	}
	// The leader may count an earlier instance or process as awake.
	if p.carried.instances == 1 && !p.carried.Leadership.FromDisk && p.carried.Rests {
		p.replica.Rest()
	}
	p.replica.RestorePendingISR(p.carried.proposedISR)
	p.requestRecovery(c)
}

// requestRecovery asks the disk what it knows about the log.
func (p *Partition) requestRecovery(c stage.Context) {
	p.recoveryPrioritized = false
	m := &message.Recover{Partition: p.carried.ID}
	p.recoverRequest.Ask(c, p.carried.Disk, m, recoverTimeout, (*Partition).recoverRequestFailed)
}

// prioritizeRecovery asks the disk to answer this partition's Recover before others, because a
// request waits for the log.
func (p *Partition) prioritizeRecovery(c stage.Context) {
	if p.phase == starting && !p.recoveryPrioritized && !onlySweeps(p.waitingRequests) {
		p.recoveryPrioritized = true
		c.Send(p.carried.Disk, &message.PrioritizeRecovery{Partition: p.carried.ID})
	}
}

// recoveryReceived keeps the disk's answer. The log is opened at once if a request waits for it, if
// the journal has to be replayed into it, if a sync of it has failed, or if this replica is a
// follower that does not rest.
func (p *Partition) recoveryReceived(c stage.Context, m *message.Recovered) {
	switch {
	case p.phase == deleting && p.reassigned && vfs.Shortage(m.Err): // the disk still refuses commits
		p.deleteFilesLater(c, m.Err)
	case p.phase == deleting:
		p.deleteFiles(c)
	case m.Err != nil:
		p.fail(c, fmt.Errorf("the journal cannot be read: %w", m.Err))
	default:
		p.carried.suspect = p.carried.suspect || m.Suspect
		m.Suspect = p.carried.suspect
		p.carried.rejoin.isInUse = p.carried.rejoin.isInUse || len(m.Entries) > 0
		p.recovered = *m
		p.phase = closed
		p.waitingRequests = slices.DeleteFunc(p.waitingRequests, func(r request) bool { return !p.worthOpening(c, r) })
		if len(p.waitingRequests) > 0 || len(m.Entries) > 0 || m.Suspect || p.replica.Follows() && !p.replica.Rests(false) || p.replica.LeadsTier() {
			p.openLog(c)
		}
	}
}

// recoverRequestFailed handles a disk that does not answer.
func (p *Partition) recoverRequestFailed(c stage.Context) {
	switch p.phase {
	case starting:
		p.fail(c, fmt.Errorf("%s does not say what it knows of the log", p.carried.Disk))
	case deleting:
		p.deleteFiles(c)
	}
}

// openedLog is the result of opening a log off the actor.
type openedLog struct {
	log           *log.Log
	loaded        logProducers
	recovery      log.Recovery
	synced        int64            // everything below it is durable
	unsyncedFiles []logsync.Syncer // files that have to be synced
	replayed      bool             // the journal had entries for this log
	needsCommit   bool             // what is above synced has to be synced at once
	refilled      *log.Refill      // has replaced damaged segments; nil: none
	err           error
}

// unreadableBatches has the batches whose records cannot be read. The first one is logged, once in
// the life of the process.
func (p *Partition) unreadableBatches(c stage.Context) *log.Unreadable {
	if p.carried.unreadable == nil {
		logger, topic, partition := c.Log(), p.replica.Leadership().TopicName, p.carried.ID.Index
		p.carried.unreadable = &log.Unreadable{Report: func(offset int64, why error) {
			logger.Warn("unreadable records are kept and skipped; an earlier version or another leader has stored them",
				"topic", topic, "partition", partition, "offset", offset, "err", why)
		}}
	}
	return p.carried.unreadable
}

// openLog opens the log off the actor, when it is its turn; an openedLog comes back.
func (p *Partition) openLog(c stage.Context) {
	p.phase = opening
	p.handover = new(log.Handover)
	r, fs, now := p.recovered, c.FS(), c.Now()
	options := log.Options{FS: fs, Dir: p.carried.ID.Dir(), RecoveryPoint: r.RecoveryPoint, LogStart: r.LogStart, Suspect: r.Suspect, Reopened: p.reopened,
		EpochLimit: p.replica.Leadership().LeaderEpoch + 1, Unreadable: p.unreadableBatches(c),
		Config: logConfig(p.replica.Leadership()), OnlyReplica: len(p.replica.Leadership().Replicas) == 1}
	p.recovered = message.Recovered{RecoveryPoint: r.RecoveryPoint, LogStart: r.LogStart}
	loader := &producers.Loader{Ledger: p.carried.Producers, Now: now}
	to := p.handover
	p.openTurn = openTurn{
		work:       func() any { return openAndReplay(fs, options, &r, loader).handOver(to) },
		isRecovery: !p.reopened && p.carried.opensForRecovery(p.replica.Leads(), len(r.Entries) > 0),
	}
	p.openTurn.begin(c, p.carried)
}

// opensForRecovery reports whether opening the log is a part of the node's recovery from its start.
//
// A leader opens an idle log at its first use, which can be hours later. That counts only if all
// turns are taken. Otherwise one such log every few seconds would excuse a slow disk.
func (k *carried) opensForRecovery(leads, hasJournalEntries bool) bool {
	isAwaited := k.unproven && (!leads || k.Restart.Recovery.IsBusy())
	return k.instances == 1 && (hasJournalEntries || isAwaited)
}

// openAndReplay opens a log, replays the journal over it and loads the state of its producers.
//
// Only what is durable counts as synced. A process that is killed between the journal's write and
// its sync leaves a batch that the next one replays. If that one acknowledged the producer's retry
// as a duplicate, a power cut would lose the batch.
func openAndReplay(fs vfs.FS, o log.Options, r *message.Recovered, loader *producers.Loader) *openedLog {
	now, entries := loader.Now, r.Entries
	l, recovery, err := log.Open(o, now)
	if err != nil {
		return &openedLog{err: fmt.Errorf("open %s: %w", o.Dir, err)}
	}
	f := &openedLog{log: l, recovery: recovery, replayed: len(entries) > 0}
	if err := l.ReplayJournal(entries, now); err != nil {
		return f.failed(fmt.Errorf("replay the journal over %s: %w", o.Dir, err))
	}
	f.loaded, err = loadProducers(fs, o.Dir, l, loader)
	if err != nil {
		return f.failed(fmt.Errorf("read the producers of %s: %w", o.Dir, err))
	}
	f.synced = l.End()
	f.unsyncedFiles = recovery.Unsynced
	// Otherwise the first append commits the unsynced files.
	if f.replayed || o.Suspect || len(recovery.Unsynced) > 0 {
		f.unsyncedFiles = append(f.unsyncedFiles, l.UnsyncedFiles()...)
	}
	f.needsCommit = len(recovery.Unsynced) > 0 || (f.replayed && r.MaybeUnsynced)
	if f.needsCommit {
		f.synced = min(o.RecoveryPoint, l.End())
	}
	return f
}

func (f *openedLog) failed(err error) *openedLog {
	f.log.Close()
	return &openedLog{err: err}
}

// handOver closes the log if the actor has stopped and cannot take it.
func (f *openedLog) handOver(to *log.Handover) *openedLog {
	if f.err == nil {
		f.err = to.Give(f.log)
	}
	return f
}

// logOpened takes the log over and serves the requests that waited for it.
func (p *Partition) logOpened(c stage.Context, f *openedLog) {
	p.openTurn.end(c, p.carried)
	p.handover = nil
	p.log = f.log
	switch {
	case p.phase == deleting:
		p.deleteFiles(c)
		return
	case vfs.Shortage(f.err):
		p.retryAfterShortage(c, f.err)
		return
	case f.err != nil:
		p.fail(c, f.err)
	}
	p.reopened = true
	p.reportRecovery(c, f)
	p.producers = f.loaded
	p.phase = open
	p.log.Configure(logConfig(p.replica.Leadership()))
	p.commits.flushedTo = f.synced
	out := p.replica.Opened(p.log.End(), f.synced, c.Now())
	p.syncOpened(c, f)
	if onlySweeps(p.waitingRequests) && !p.mustFetch() && !p.replica.LeadsTier() && !p.replica.Compares() &&
		!p.mustRewind() && !(copyLeader{p}).mayHaveToAbort() && !(p.replica.Leads() && p.localLog().hasQueues(c)) &&
		p.repairs.idle() && p.replica.SyncedEnd() == p.log.End() &&
		!(p.compaction.compacts(p.replica.Leadership()) && p.log.HasDirty()) {
		p.sweepAndClose(c, out)
		return
	}
	p.serveOpened(c, out)
}

// serveOpened serves the requests that waited for the log, and starts what an open log needs:
// fetching, repair, and the checks of the ISR and of compaction.
func (p *Partition) serveOpened(c stage.Context, out replica.Effects) {
	if p.truncateByMetadata(c) {
		return
	}
	p.replica.SetLogStart(p.startForFollowers())
	p.doubtfulTxns.leadAfterUncleanElection(c, p.localLog(), &p.producers)
	p.applyEffects(c, out)
	// A sweep among the waiting requests must not close the log before the others are served.
	p.usedSinceSweep = true
	copyLeader{p}.abortSoon(c)
	p.serveWaiting(c)
	p.followers.checkISRSoon(c, &p.replica, p.carried.LagMax)
	p.fetch(c)
	p.repairs.fetch(c, p.localLog(), &p.repairRequest)
	p.compaction.sealedAtCheck = -1
	p.compaction.checkSoon(c, p.localLog())
}

// serveWaiting handles the requests that have waited, in their order.
func (p *Partition) serveWaiting(c stage.Context) {
	waiting := p.waitingRequests
	p.waitingRequests = nil
	for _, r := range waiting {
		p.handleRequest(c, r)
	}
}

// retryAfterShortage refuses all waiting requests if opening the log has failed for lack of disk
// space, descriptors or memory. It tries again after a pause.
func (p *Partition) retryAfterShortage(c stage.Context, err error) {
	c.Log().Warn("log not opened for lack of disk space, descriptors or memory; it is tried again", "topic", p.replica.Leadership().TopicName, "err", err)
	p.phase = shortage
	if p.replica.Leads() {
		p.resignForShortage(c, err)
	}
	p.refuseWaiting(c, message.KafkaStorageError)
	p.reportDiskFull(c)
	delay := diskFullRetryDelay
	if errors.Is(err, vfs.ErrExhausted) {
		delay = exhaustedRetryDelay
	}
	c.After(delay, &retryOpen{})
}

func (p *Partition) retryOpen(c stage.Context) {
	if p.phase != shortage {
		return
	}
	p.phase = starting
	if p.reassigned {
		p.phase = deleting
	}
	p.requestRecovery(c)
}

// reportRecovery reports the damage that opening has found.
func (p *Partition) reportRecovery(c stage.Context, f *openedLog) {
	p.repairs.add(c, p.localLog(), f.recovery.Quarantine...)
	if f.recovery.Cut > 0 {
		c.Log().Info("log truncated: its unsynced tail was invalid", "bytes", f.recovery.Cut, "end", f.log.End())
	}
}

// syncOpened has the disk sync what opening has changed, and what may not be on disk yet.
func (p *Partition) syncOpened(c stage.Context, f *openedLog) {
	if f.replayed {
		c.Send(p.carried.Disk, &message.Replayed{Partition: p.carried.ID, LogEnd: p.log.End(), Files: f.unsyncedFiles,
			CommitFollows: f.needsCommit})
	}
	if f.needsCommit {
		p.commits.send(c, p.localLog(), &message.Commit{BaseOffset: f.synced, Files: f.unsyncedFiles})
	}
}

// outgrownBytes is how large the last segment of a coordinator's log may always get, whatever is
// before it.
const outgrownBytes = 1 << 20

// logConfig derives the log's configuration from its topic's. The next coordinator replays the log
// of an internal topic as a whole. So that log ends its segments early: its size is then a small
// multiple of its live records, and not all that was written until a segment was full.
func logConfig(leadership *message.Leadership) log.Config {
	t := &leadership.Config
	c := log.Config{SegmentBytes: t.SegmentBytes, SegmentAge: segmentAge(t.SegmentMillis, t.CleanupCompact || t.NATSStream != "", t.MaxCompactionLagMillis),
		IndexIntervalBytes: t.IndexIntervalBytes, Gaps: t.CleanupCompact, Tail: t.Fsync}
	if leadership.Internal && t.CleanupCompact {
		c.OutgrownBytes = outgrownBytes
	}
	return c
}

// segmentAge is the largest age of the active segment. In a compacted topic or a stream it is at
// most max.compaction.lag.ms.
func segmentAge(segmentMillis int64, compact bool, lagMillis int64) time.Duration {
	if compact {
		segmentMillis = min(segmentMillis, lagMillis)
	}
	return time.Duration(segmentMillis) * time.Millisecond
}
