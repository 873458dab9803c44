// Package disk is the actor that makes appends durable, one per data directory. It commits in
// groups, through a journal or by syncing the logs' own files. It also writes the journal's
// checkpoints, gives a starting replica its recovery point and journal entries, and schedules
// compaction.
//
// The package does not read logs or batches: it gets bytes for the journal and things that can be
// synced. It never repeats a failed sync, and it never drops a journal entry that may still be
// needed.
package disk

import (
	"errors"
	"time"

	"github.com/troupe-broker/troupe/actors/disk/plan"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/journal"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

// Options configures a disk. Zero values stand for the defaults.
type Options struct {
	// Dir is the folder of the journal's files; "journal" by default.
	Dir string
	// CheckpointFile is the path of the journal's checkpoint; "journal.checkpoint" by default.
	CheckpointFile string
	// FileBytes is the size of one journal file; 64 MiB by default.
	FileBytes int64
	// Files is the number of files in the journal's ring, at least 2. By default it depends on the
	// size of the disk: see ringFiles.
	Files int
	// GrowBytes is the step in which a new journal file grows; 1 MiB by default.
	GrowBytes int64
	// Reserve is the journal's space for entries that can go nowhere else when the disk is full;
	// 256 KiB by default.
	Reserve int64
	// RoundBytes is the size of batches at which a round that goes through the journal takes no more
	// commits; 8 MiB by default.
	RoundBytes int64
	// BulkBytes is the backlog of one partition from which its files are synced directly, and the
	// most that counts as one operation of the disk; 256 KiB by default.
	BulkBytes int64
	// RoundInterval is the Interval of plan.Pace.
	RoundInterval time.Duration
	// Tails bounds the appends that logs keep in memory; by default there are none.
	Tails vfs.TailOptions
	// NoZerosAhead is that of journal.Options.
	NoZerosAhead bool
	// AlwaysPacks has the journal compress its rounds, even if the disk has bytes to spare.
	AlwaysPacks bool
	// Parallel is the unit for how many files are synced at a time; 16 by default, and 1 in
	// simulation, where nothing runs in parallel.
	Parallel int
	// CheckpointInterval is the time between checkpoints while anything changes; 60 s by default.
	CheckpointInterval time.Duration
	// Spans records the spans of traced commits; nil if there is no tracing.
	Spans message.SpanRecorder
}

func (o Options) withDefaults() Options {
	setDefault(&o.Dir, "journal")
	setDefault(&o.CheckpointFile, "journal.checkpoint")
	setDefault(&o.FileBytes, 64<<20)
	setDefault(&o.GrowBytes, 1<<20)
	setDefault(&o.Reserve, min(256<<10, o.FileBytes/16))
	setDefault(&o.RoundBytes, 8<<20)
	setDefault(&o.BulkBytes, 256<<10)
	setDefault(&o.Parallel, 16)
	setDefault(&o.CheckpointInterval, time.Minute)
	return o
}

func setDefault[T comparable](v *T, d T) {
	var zero T
	if *v == zero {
		*v = d
	}
}

// Disk is the group commit of one data directory.
//
//	Commit ─┬▶ pending ─▶ plan ─▶ journal round ─▶ Synced; a checkpoint syncs the files later
//	        │              ▼           ▲ markers, truncations, log starts
//	        └─ bulk ─────▶ direct rounds ────────▶ Synced
//	                        ▼        ▲
//	                       writes in slices
type Disk struct {
	opts Options
	plan *plan.Plan
	// scheduler knows of every job that uses the device.
	scheduler *plan.Scheduler
	pace      plan.Pace
	// paused is set while a pauseOver is on its way, which begins the next round.
	paused bool

	// journal is nil until it is open.
	journal *journal.Journal
	// openErr is the reason why the journal cannot be opened; it is final.
	openErr error
	// waitingRecovers wait until the journal is open, or until a checkpoint has finished with the
	// files of a replica whose sync failed.
	waitingRecovers []recoverRequest
	// lostLogsRequest waits until the journal is open; nil if there is none.
	lostLogsRequest *lostLogsRequest
	// startedPartitions is a PartitionsStarted that arrived before the journal was open.
	startedPartitions *message.PartitionsStarted

	partitions map[message.PartitionID]*partitionState
	// order has the same partitions as the map, in a reproducible order.
	order []*partitionState

	// pending has the partition of each commit that may go through the journal, in their order of
	// arrival. It can have more, since a direct round takes all commits of a partition.
	pending []*partitionState
	// synced has the partitions at the step awaitsJournal.
	synced []*partitionState
	round  round
	direct directRounds
	writes directWrites
	// cannotWriteBack is set when the system has no call that writes a file without a sync.
	cannotWriteBack bool
	// diskFullUntil is when batches may go through the journal again after the disk was full.
	diskFullUntil time.Time
	// nextRound is the sequence of the journal's next round, and journalUsed the number of bytes in
	// use. Both are as of the last time that the journal was idle.
	nextRound   uint64
	journalUsed int64
	// pendingMarkers are partitions whose sync markers go along with the next journal write.
	pendingMarkers []*partitionState
	// rereads are replicas that restart after a failed sync and need their journal entries.
	rereads []rereadRequest

	replays    replays
	checkpoint checkpoint
	writeback  writeback
	sweeper    tailSweeper
	inUse      logsInUse
	// firstRound is the first journal round that the durable checkpoint still needs.
	firstRound uint64
	// shutdownCaller is the sender of CloseDisk; zero until a shutdown begins.
	shutdownCaller stage.Caller
	closed         bool

	// cleaner decides which log is compacted next.
	cleaner         plan.Cleaner
	cleanerSettings message.CleanerConfig

	stats stats
}

// Messages that the actor sends to itself.
type (
	checkpointDue struct{}
	flushNext     struct{}
	pauseOver     struct{}
	publishStats  struct{}
	reopen        struct{}
)

// Results of offloaded work.
type (
	journalOpened struct {
		journal *journal.Journal
		found   []journal.PartitionReplay
		from    uint64
		err     error
	}
	entriesLoaded struct {
		to    stage.Caller
		reply *message.Recovered
	}
)

// New returns the actor's constructor. The first call of the constructor makes the disk. Each
// further call, after that actor has failed, makes an actor that refuses everything until the
// process restarts.
func New(o Options) func() stage.Actor {
	o = o.withDefaults()
	var first *Disk
	return func() stage.Actor {
		if first != nil {
			return &failedDisk{first}
		}
		first = &Disk{opts: o, plan: plan.New(o.Parallel), stats: stats{spans: o.Spans}, partitions: map[message.PartitionID]*partitionState{}}
		first.scheduler = plan.NewScheduler(o.BulkBytes)
		first.writes.queues = map[message.TopicID][]*partitionState{}
		first.pace.Interval = o.RoundInterval
		first.direct.queues = map[message.TopicID][]*partitionState{}
		return first
	}
}

// Receive dispatches messages to their handlers.
func (d *Disk) Receive(c stage.Context) {
	switch m := c.Message().(type) {
	case *message.Commit:
		d.commit(c, m)
		d.sweeper.schedule(c)
	case *directDone:
		d.directDone(c, m)
	case *directWritten:
		d.directWritten(c, m.write)
	case *journalDone:
		d.journalDone(c, m)
	case *pauseOver:
		d.endPause(c)
	case *stage.Started, *reopen:
		d.open(c)
	case *journalOpened:
		d.journalOpened(c, m)
	case *message.Recover:
		d.cleaner.Forget(m.Partition) // a replica that restarts reports anew
		d.recover(c, c.Caller(), m.Partition)
		d.compactNext(c)
	case *message.FindLostLogs:
		d.lostLogsRequest = &lostLogsRequest{c.Caller(), m.Logs}
		d.findLostLogs(c)
	case *logsChecked:
		d.logsChecked(c, m)
	case *message.PrioritizeRecovery:
		d.replayFirst(c, m)
	case *entriesLoaded:
		c.Answer(m.to, m.reply)
	case *rereadDone:
		d.rereadDone(c, m)
	case *message.Replayed:
		d.replayed(c, m)
	case *message.PartitionDeleted:
		d.cleaner.Forget(m.Partition)
		d.forgetPartition(m.Partition)
	case *message.PartitionsStarted:
		d.forgetDeleted(c, m)
	case *unknownSetAside:
		d.forgetUnknown(c, m)
	case *message.AwaitFailure: // answered by failedDisk, which replaces this actor after a failure
	case *message.CloseDisk:
		d.shutDown(c)
	case *message.DescribeSync:
		d.describeSync(c)
	case *stage.Stopping:
		d.stop(c)
	default:
		d.receiveBackground(c)
	}
}

// receiveBackground dispatches the messages of checkpoints, writeback, stats and compaction.
func (d *Disk) receiveBackground(c stage.Context) {
	switch m := c.Message().(type) {
	case *checkpointDue:
		d.checkpointDue(c)
	case *flushNext:
		d.flushNext(c)
	case *flushWritten:
		d.flushWritten(c, m.write)
	case *flushDone:
		d.flushDone(c, m)
	case *checkpointSaved:
		d.checkpointSaved(c, m)
	case *journalFilesRemoved:
	case *sweepTails:
		d.sweeper.sweep(c)
	case *tailsSwept:
		d.sweeper.swept(c)
	case *writeBackNext:
		d.writeback.paused = false
		d.startWrites(c)
	case *writtenBack:
		d.writtenBack(c, m.write)
	case *publishStats:
		d.publish(c)
	case *message.DirtyReport:
		d.dirtyReport(c, m)
	case *message.Compacted:
		d.compacted(c, m)
	case *message.CleanerConfig:
		d.setCleaner(c, m)
	default:
		c.Unhandled()
	}
}

// reopenAfter is the pause before the journal is opened again after a shortage.
const reopenAfter = time.Second

// open reads the checkpoint and opens the journal, off the actor.
func (d *Disk) open(c stage.Context) {
	files, o, seed := c.FS(), d.opts, c.Rand().Uint64()
	c.Offload(time.Millisecond, func() any {
		checkpoint, err := journal.LoadCheckpoint(files, o.CheckpointFile)
		if err != nil {
			return &journalOpened{err: err}
		}
		j, found, err := journal.Open(journal.Options{
			FS: files, Dir: o.Dir, FileBytes: o.FileBytes, Files: ringFiles(files, o), GrowBytes: o.GrowBytes, Reserve: o.Reserve, NoZerosAhead: o.NoZerosAhead, Seed: seed,
		}, checkpoint)
		return &journalOpened{journal: j, found: found, from: checkpoint.FirstRound, err: err}
	})
}

// By default the journal takes a 32nd of the disk, but no fewer than 4 files and no more than 16.
// While a checkpoint syncs thousands of log files, appends go on only if the journal has room. More
// files make a start after a crash slower.
const (
	ringShare    = 32
	ringFilesMin = 4
	ringFilesMax = 16
)

// ringFiles returns the number of files in the journal's ring.
func ringFiles(files vfs.FS, o Options) int {
	if o.Files > 0 {
		return max(o.Files, 2)
	}
	total, _, err := files.Usage()
	if err != nil {
		return ringFilesMin
	}
	return int(min(max(total/ringShare/o.FileBytes, ringFilesMin), ringFilesMax))
}

// journalOpened takes over what the journal holds and answers the waiting replicas. During a
// shortage they keep waiting.
func (d *Disk) journalOpened(c stage.Context, m *journalOpened) {
	if vfs.Shortage(m.err) {
		c.Log().Warn("journal cannot be opened during a shortage of disk space, descriptors or memory; trying again", "err", m.err)
		c.After(reopenAfter, &reopen{})
		return
	}
	if m.err != nil {
		d.openErr = m.err
		c.Log().Error("journal cannot be read; no partition is opened", "err", m.err)
		d.failCommits(c, m.err)
	} else {
		d.journal = m.journal
		d.sweeper.tails = vfs.KeepTails(c.FS(), d.opts.Tails)
		d.firstRound = m.from
		d.restorePartitions(m.found)
		d.removeJournalFiles(c, d.journal.Recycle(d.firstRound))
		d.nextRound = d.journal.Next()
		d.journalUsed = d.journal.Used()
	}
	d.recoverWaiting(c)
	d.findLostLogs(c)
	if d.startedPartitions != nil {
		d.forgetDeleted(c, d.startedPartitions)
	}
	d.scheduleCheckpoint(c)
	d.startRounds(c)
	if !d.shutdownCaller.IsZero() {
		d.continueShutdown(c)
	}
}

// restorePartitions sets the state of every partition that the checkpoint or the journal names.
func (d *Disk) restorePartitions(found []journal.PartitionReplay) {
	for _, f := range found {
		p := d.partitionOf(f.Partition)
		p.checkpoint = f.PartitionCheckpoint
		p.durableEnd = f.PartitionCheckpoint.RecoveryPoint
		p.toReplay = f.Entries
		p.since = f.FirstRound
		if f.FirstRound > 0 {
			p.marker.lastRound = f.LastRound
			p.marker.needed = true
			p.maybeUnsynced = f.MaybeUnsynced
			p.rewriteLogStart = f.MaybeUnsynced && f.PartitionCheckpoint.LogStart > 0
		}
	}
}

// partitionOf returns the state of a partition, and creates it if there is none.
func (d *Disk) partitionOf(id message.PartitionID) *partitionState {
	p, ok := d.partitions[id]
	if !ok {
		p = &partitionState{index: len(d.order), checkpoint: journal.PartitionCheckpoint{Partition: id}}
		d.partitions[id] = p
		d.order = append(d.order, p)
	}
	return p
}

// forgetPartition drops the state of a partition. This process skips its journal entries from now
// on, but the next process would find them. So the disk remembers that there may be some: they must
// not be replayed over the files of a replica that comes back to this node.
func (d *Disk) forgetPartition(id message.PartitionID) {
	p, ok := d.partitions[id]
	if !ok {
		return
	}
	d.removePartition(p)
	if d.journal != nil {
		placeholder := d.partitionOf(id)
		placeholder.marker.needed = true
		placeholder.marker.lastRound = d.nextRound
		placeholder.deleted = true
	}
	p.fail()
	p.toReplay = nil
	p.since = 0
}

// removePartition removes a partition from the map and the list.
func (d *Disk) removePartition(p *partitionState) {
	last := d.order[len(d.order)-1]
	d.order[p.index], last.index = last, p.index
	d.order = d.order[:len(d.order)-1]
	delete(d.partitions, p.checkpoint.Partition)
}

// forgetDeleted drops the entries of partitions that no longer exist on this node.
func (d *Disk) forgetDeleted(c stage.Context, m *message.PartitionsStarted) {
	d.startedPartitions = m
	if d.journal == nil {
		return
	}
	known := make(map[message.PartitionID]bool, len(m.Partitions))
	for _, id := range m.Partitions {
		known[id] = true
	}
	var gone []message.PartitionID
	for _, p := range d.order {
		id := p.checkpoint.Partition
		hasReplica := p.recoverRequested || p.incarnation != 0 || len(p.commits) > 0
		if !p.deleted && !hasReplica && !known[id] && id != message.MetadataLog {
			gone = append(gone, id)
		}
	}
	for _, id := range gone {
		if p := d.partitions[id]; len(p.toReplay) > 0 && m.IsUnknown(id) {
			setUnknownAside(c, p)
			continue
		}
		d.forgetPartition(id)
	}
	d.startedPartitions = nil
}

func (d *Disk) stop(c stage.Context) {
	if d.journal != nil && !d.closed && !d.round.running {
		if err := d.journal.Close(); err != nil {
			c.Log().Warn("journal was not closed cleanly", "err", err)
		}
	}
}

// refuseCommit answers a commit with SyncFailed because the journal is closed or cannot be read.
func (d *Disk) refuseCommit(c stage.Context, m *message.Commit) {
	err := d.openErr
	if err == nil {
		err = errClosed
	}
	c.Send(replicaAddress(c, m.Partition), &message.SyncFailed{Incarnation: m.Incarnation, Err: err})
}

var (
	errClosed     = errors.New("the data directory is being closed")
	errSyncFailed = errors.New("an earlier sync of this log failed")
)

// replicaAddress returns the address of a partition's replica; for the metadata log it is the
// controller's.
func replicaAddress(c stage.Context, id message.PartitionID) message.Address {
	if id == message.MetadataLog {
		return message.ControllerAt(c.Self().Node)
	}
	return message.PartitionAt(c.Self().Node, id)
}
