package controller

import (
	"errors"
	"fmt"
	"path"
	"slices"
	"time"

	"github.com/vmihailenco/msgpack/v5"
	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/controller/floor"
	"github.com/troupe-broker/troupe/actors/controller/metadata"
	"github.com/troupe-broker/troupe/actors/controller/rollback"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/log"
	"github.com/troupe-broker/troupe/persistence/logsync"
	"github.com/troupe-broker/troupe/persistence/record"
	"github.com/troupe-broker/troupe/persistence/snapshot"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

// The files, relative to the data directory.
const (
	logDir       = "metadata/log"
	stateFile    = "metadata/state"
	snapshotFile = "metadata/snapshot"
)

const (
	recoverTimeout = 5 * time.Minute
	loadCost       = 2 * time.Millisecond
	syncCost       = time.Millisecond
)

// start asks the disk actor what the journal has of the metadata log, before the log is opened.
func (k *Controller) start(c stage.Context) {
	k.store.incarnation = c.Rand().Uint64()
	k.machine = metadata.StateMachine{Node: c.Self().Node, Static: k.opts.Static, Random: c.Rand().Uint64, HighestMember: k.highestMember,
		Members: k.memberNodes, Runs: func(n message.NodeID) bool { return k.sessions.running[n] },
		IsYoung: k.young.isYoung, Floor: k.floor.Floor}
	c.Ask(message.DiskAt(c.Self().Node), &message.Recover{Partition: message.MetadataLog}, recoverTimeout)
}

// load reads all files off the actor. The result arrives as a loadResult.
func (k *Controller) load(c stage.Context, m *message.Recovered) {
	if m.Err != nil {
		c.Fail(fmt.Errorf("controller: the journal cannot be read: %w", m.Err))
	}
	files, now := c.FS(), c.Now()
	o := log.Options{FS: files, Dir: logDir, RecoveryPoint: m.RecoveryPoint, LogStart: m.LogStart, Suspect: m.Suspect,
		Config: log.Config{SegmentBytes: k.opts.SegmentBytes}}
	c.Offload(loadCost, func() any {
		l := &loadResult{replayed: len(m.Entries) > 0}
		l.err = l.read(o, m.Entries, now)
		if l.err == nil {
			l.findLogins(files)
			l.levels = l.storedLevels()
		}
		if l.err != nil && l.log != nil {
			l.err = errors.Join(l.err, l.log.Close())
		}
		return l
	})
}

// retryLoad is a message to self: the disk may have room again.
type retryLoad struct{}

// loadResult is the content of the files.
type loadResult struct {
	snapshot *raftpb.Snapshot
	image    *image.Image
	state    hardState
	stamps   rollback.Record
	log      *log.Log
	// entries are those after the snapshot.
	entries  []*raftpb.Entry
	logins   storedLogins
	levels   floor.Stored
	recovery log.Recovery
	// dirty must be synced before raft may rely on the log.
	dirty []logsync.Syncer
	// replayed is set if the journal had entries for the log.
	replayed bool
	err      error
}

func (l *loadResult) read(o log.Options, redo []logsync.JournalEntry, now time.Time) (err error) {
	if err := l.readSnapshot(o.FS); err != nil {
		return err
	}
	l.state, err = readState(o.FS)
	if err != nil {
		return err
	}
	l.stamps, err = ReadStamps(o.FS)
	if err != nil {
		return err
	}
	if l.state.number == 0 {
		// A node with a stamp has had a term and a vote. As an older copy it cannot vote twice.
		l.stamps.Stamp = 0
	}
	// The process that wrote the files may have ended before their names were durable.
	if err := o.FS.SyncDir(path.Dir(stateFile)); err != nil {
		return err
	}
	first := int64(l.snapshot.GetMetadata().GetIndex()) + 1
	o.LogStart = max(o.LogStart, first)
	l.log, l.recovery, err = log.Open(o, now)
	if err != nil {
		return fmt.Errorf("open the metadata log: %w", err)
	}
	if err := l.log.ReplayJournal(redoFrom(redo, first), now); err != nil {
		return fmt.Errorf("replay the journal over the metadata log: %w", err)
	}
	if l.log.End() < first {
		if err := l.log.TruncateAll(first); err != nil {
			return fmt.Errorf("begin the metadata log after its snapshot: %w", err)
		}
	}
	l.dirty = append(l.recovery.Unsynced, l.log.UnsyncedFiles()...)
	return l.readEntries(first)
}

// redoFrom returns the journal's entries for a log that begins at first, after a snapshot.
//
// A truncation below first leaves nothing of the log, and must not move the log's start back: the
// entries that were written again there are in the snapshot, and perhaps nowhere else.
func redoFrom(redo []logsync.JournalEntry, first int64) []logsync.JournalEntry {
	redo = slices.Clone(redo)
	for i := range redo {
		if r := &redo[i]; r.Batch == nil {
			r.BaseOffset = max(r.BaseOffset, first)
		}
	}
	return redo
}

// readSnapshot reads the snapshot. A node that is no founder has none until the leader sends one.
func (l *loadResult) readSnapshot(files vfs.FS) error {
	b, err := loadFile(files, snapshotFile, snapshotFormat)
	if errors.Is(err, snapshot.ErrMissing) {
		l.image = image.Empty()
		l.snapshot = &raftpb.Snapshot{}
		return files.MkdirAll(path.Dir(snapshotFile))
	}
	if err != nil {
		return err
	}
	l.snapshot, err = decodeSnapshot(b)
	if err != nil {
		return fmt.Errorf("%s: %w", snapshotFile, err)
	}
	l.image, err = imageFromSnapshot(l.snapshot)
	return err
}

// imageFromSnapshot returns the image in a snapshot.
func imageFromSnapshot(s *raftpb.Snapshot) (*image.Image, error) {
	records, err := message.DecodeMetadata(s.GetData())
	if err != nil {
		return nil, err
	}
	i, _, err := image.Empty().Apply(int64(s.GetMetadata().GetIndex()), records...)
	return i, err
}

func (l *loadResult) readEntries(first int64) error {
	var failed error
	next := first
	err := l.log.Scan(first, func(b record.Batch) bool {
		var entries []*raftpb.Entry
		entries, failed = decodeEntries(b)
		if failed != nil {
			return false
		}
		for _, e := range entries {
			if int64(e.GetIndex()) == next {
				l.entries = append(l.entries, e)
				next++
			}
		}
		return true
	})
	err = errors.Join(err, failed)
	if err == nil && next != l.log.End() {
		err = fmt.Errorf("entry %d is missing, the log ends at %d", next, l.log.End())
	}
	if err != nil {
		return fmt.Errorf("read the metadata log: %w: restore %s from a copy", err, l.segmentFile(next))
	}
	return nil
}

// segmentFile returns the file that should contain an entry.
func (l *loadResult) segmentFile(index int64) string {
	segments, err := l.log.Segments()
	for _, s := range segments {
		if err == nil && s.Base <= index && index < s.Next {
			return s.File
		}
	}
	return logDir
}

// loaded takes the files over. Raft starts once the log is durable.
func (k *Controller) loaded(c stage.Context, l *loadResult) {
	if vfs.Shortage(l.err) {
		c.Log().Error("metadata log not opened: free space on the disk", "err", l.err)
		c.After(retryDelay, &retryLoad{})
		return
	}
	if l.err != nil {
		c.Fail(fmt.Errorf("controller: %w", l.err))
	}
	if l.recovery.Cut > 0 {
		c.Log().Info("unsynced tail of the metadata log truncated", "bytes", l.recovery.Cut, "end", l.log.End())
	}
	s := &k.store
	s.log = l.log
	s.erasure.stored = l.logins
	s.state = l.state
	s.savedState = l.state.number
	s.memory = raft.NewMemoryStorage()
	k.guard = rollback.New(c.Self().Node, k.opts.Directory, l.stamps)
	k.floor.Stored = l.levels
	k.image = l.image
	k.conf = l.snapshot.GetMetadata().GetConfState()
	var err error
	if !raft.IsEmptySnap(l.snapshot) {
		err = s.memory.ApplySnapshot(l.snapshot)
	}
	err = errors.Join(err, s.memory.Append(l.entries), s.memory.SetHardState(l.hardState()))
	if err != nil {
		c.Fail(fmt.Errorf("controller: hand the metadata log to raft: %w", err))
	}
	k.checkClusterID(c)
	for _, e := range l.entries {
		k.logGrowth.add(len(e.GetData()))
	}
	if l.replayed {
		c.Send(message.DiskAt(c.Self().Node), &message.Replayed{Partition: message.MetadataLog, LogEnd: s.log.End(), Files: l.dirty})
	}
	if len(l.dirty) > 0 {
		s.commit(c, &message.Commit{BaseOffset: s.log.End(), Files: l.dirty})
		return
	}
	k.startRaft(c)
}

// hardState returns the state from which raft starts. The commit index is not stored: the leader
// sends it, or this node becomes the leader.
func (l *loadResult) hardState() *raftpb.HardState {
	meta, s := l.snapshot.GetMetadata(), l.state
	if s.term < meta.GetTerm() {
		s.term = meta.GetTerm()
		s.vote = raft.None
	}
	return &raftpb.HardState{Term: new(s.term), Vote: new(s.vote), Commit: new(l.committedIndex())}
}

// committedIndex returns an index up to which the entries are certainly committed.
//
// That is the last membership change that was applied, if this was saved; otherwise the last but
// one in the log, since a leader proposes no change before it has applied the one before. Raft then
// counts votes by a set of members that differs by one at most from the set in force elsewhere, and
// majorities of two such sets overlap.
func (l *loadResult) committedIndex() uint64 {
	known, last := l.snapshot.GetMetadata().GetIndex(), uint64(0)
	for _, e := range l.entries {
		if e.GetType() != raftpb.EntryNormal {
			known, last = max(known, last), e.GetIndex()
		}
	}
	if last == l.state.confIndex {
		known = max(known, last)
	}
	return known
}

// startRaft starts raft once all commits of the log are durable.
func (k *Controller) startRaft(c stage.Context) {
	if k.store.commitsSynced < k.store.commitsSent {
		return
	}
	k.newRaft(c)
	if k.floor.IsHeld() {
		k.retryWaitingForLeader(c)
		return
	}
	k.greetMissing(c)
	k.awaitWitnesses(c)
	k.scheduleTick(c)
}

// newRaft creates raft on the log in memory, after the entries that are applied.
func (k *Controller) newRaft(c stage.Context) {
	k.raftID = Voter{c.Self().Node, k.guard.Directory()}.RaftID()
	node, err := raft.NewRawNode(&raft.Config{
		ID: k.raftID, Storage: storage{k.store.memory, k.conf, k.latestSnapshot}, Applied: uint64(k.image.Index),
		ElectionTick: electionTicks, HeartbeatTick: heartbeatTicks, MaxSizePerMsg: 1 << 20, MaxInflightMsgs: 64,
		PreVote: true, CheckQuorum: true, AsyncStorageWrites: true, DisableProposalForwarding: true, Logger: raftLogger{c.Log()},
	})
	if err != nil {
		c.Fail(fmt.Errorf("controller: start raft: %w", err))
	}
	k.raft = node
	k.processReady(c)
}

// resumeRaft begins to campaign. A sole voter does so at once, without waiting for an election
// timeout.
func (k *Controller) resumeRaft(c stage.Context) {
	if k.isSoleMember() {
		k.campaign(c, &campaign{})
	} else {
		// No election timeout is needed: members with a leader reject the pre-vote.
		k.campaignSoon(c, 0, startCampaignTries)
	}
}

// stateFormat is the format of the state file: a msgpack array of number, term, vote and, if the
// members have ever changed, the index of the last change.
const stateFormat = 1

func writeState(files vfs.FS, s hardState) error {
	fields := []uint64{s.number, s.term, s.vote}
	if s.confIndex > 0 {
		fields = append(fields, s.confIndex)
	}
	b, err := msgpack.Marshal(fields)
	if err != nil {
		return err
	}
	return snapshot.Save(files, stateFile, stateFormat, b)
}

func readState(files vfs.FS) (hardState, error) {
	b, err := loadFile(files, stateFile, stateFormat)
	if errors.Is(err, snapshot.ErrMissing) {
		return hardState{}, nil
	}
	var fields []uint64
	if err == nil {
		err = msgpack.Unmarshal(b, &fields)
	}
	if err == nil && len(fields) != 3 && len(fields) != 4 {
		err = fmt.Errorf("it has %d fields instead of 3 or 4", len(fields))
	}
	if err != nil {
		return hardState{}, fmt.Errorf("%s: %w", stateFile, err)
	}
	fields = append(fields, 0)
	return hardState{number: fields[0], term: fields[1], vote: fields[2], confIndex: fields[3]}, nil
}

// loadFile reads a file whose format must be the given one.
func loadFile(files vfs.FS, name string, format uint16) ([]byte, error) {
	version, b, err := snapshot.Load(files, name)
	if err == nil && version != format {
		err = fmt.Errorf("%s has format %d and this program reads only format %d: start the newer program that wrote it", name, version, format)
	}
	return b, err
}
