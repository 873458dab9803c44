package controller

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/log"
	"github.com/troupe-broker/troupe/persistence/record"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

// store is raft's storage on this node.
//
// Entries are in a log of their own and, since the last snapshot, also in memory. Term and vote are
// in a small file. Raft's storage writes arrive as messages; their responses are delivered once the
// writes are durable, in order.
type store struct {
	memory      *raft.MemoryStorage
	log         *log.Log
	incarnation uint64

	// writes are in order. The first ones are in the log and wait for the disk.
	writes []storageWrite
	// unwritten is how many writes, at the end, are not in the log yet.
	unwritten int
	// commitsSent and commitsSynced count the commits that the disk actor was sent and has
	// answered.
	commitsSent   int
	commitsSynced int
	state         hardState
	// savedState is the number of the newest state that is durable.
	savedState uint64
	saving     bool
	retrying   bool
	// diskFull is set while the disk has no room.
	diskFull bool
	// diskFullLoggedAt is when that was last logged.
	diskFullLoggedAt time.Time
	// installing is set while the leader's snapshot is being written.
	installing bool
	truncation truncation
	erasure    erasure
}

// truncation is a truncation written ahead: the disk actor is informed first, and the log is
// truncated once that is durable.
type truncation struct {
	// afterCommits is the number of answered commits after which the log is truncated; 0 if there
	// is no truncation.
	afterCommits int
	at           int64
	// all is set if no entry stays and the log starts anew at that index.
	all bool
}

// errTruncating reports that a truncation is not durable yet. Later entries have to wait for it.
var errTruncating = errors.New("the log is about to be cut")

// storageWrite is one of raft's storage writes. It is durable when commits and state are.
type storageWrite struct {
	entries []*raftpb.Entry
	// snapshot comes before the entries; nil once it is durable.
	snapshot *raftpb.Snapshot
	// commits is the number of answered commits that it takes.
	commits int
	// state is the number of the hard state that it takes.
	state     uint64
	responses []*raftpb.Message
}

// hardState is term, vote and the index of the last membership change that was applied. Its number
// rises with every change.
type hardState struct {
	number     uint64
	term, vote uint64
	confIndex  uint64
}

// Messages to self.
type (
	// stateSaved reports that a hard state is durable.
	stateSaved struct {
		number uint64
		err    error
	}
	// retryWrites tries again to write to a disk that was full.
	retryWrites struct{}
)

const (
	// retryDelay is the time between two tries on a full disk.
	retryDelay = 250 * time.Millisecond
	// diskFullLogInterval is the time between two log lines about it.
	diskFullLogInterval = time.Minute
)

// nextIndex returns the index of the next entry.
func (s *store) nextIndex() int64 {
	last, _ := s.memory.LastIndex() // it never fails
	return int64(last) + 1
}

// writeStorage accepts one of raft's storage writes.
func (k *Controller) writeStorage(c stage.Context, m *raftpb.Message) {
	s := &k.store
	w := storageWrite{entries: m.GetEntries(), responses: m.GetResponses(), state: s.state.number}
	if m.GetTerm() > s.state.term && k.leader() == message.NoNode {
		k.leaderless.add()
	}
	if m.Term != nil && (m.GetTerm() != s.state.term || m.GetVote() != s.state.vote) {
		s.state = hardState{s.state.number + 1, m.GetTerm(), m.GetVote(), s.state.confIndex}
		w.state = s.state.number
	}
	var err error
	if snap := m.GetSnapshot(); !raft.IsEmptySnap(snap) {
		w.snapshot = snap
		err = s.memory.ApplySnapshot(snap)
	}
	err = errors.Join(err, s.memory.Append(w.entries))
	if err != nil {
		c.Fail(fmt.Errorf("controller: keep raft's entries: %w", err))
	}
	s.writes = append(s.writes, w)
	s.unwritten++
	k.writePending(c)
}

// writePending writes to the log what is not there yet, and delivers the responses of durable
// writes.
func (k *Controller) writePending(c stage.Context) {
	s := &k.store
	for s.unwritten > 0 && !k.ownDisk.writesBlock {
		w := &s.writes[len(s.writes)-s.unwritten]
		if w.snapshot != nil {
			k.installSnapshot(c, w.snapshot)
			break
		}
		err := k.store.append(c, w)
		if errors.Is(err, errTruncating) {
			break
		}
		if s.log.CanRetry(err) {
			k.retryLater(c, err)
			k.applyUnwritten(c)
			break
		}
		if err != nil {
			c.Fail(fmt.Errorf("controller: write the metadata log: %w", err))
		}
		s.unwritten--
	}
	s.erasure.schedule(c, k.image) // entries can be applied before they are written
	k.saveState(c)
	k.deliverDurable(c)
	s.clearDiskFull(c)
}

// applyUnwritten has raft apply entries that this node has no room for, once enough others have
// written them. Otherwise a leader with a full disk would decide nothing, and any other node would
// not learn which replicas lead. Raft's messages that count this node as a writer still wait.
func (k *Controller) applyUnwritten(c stage.Context) {
	s := &k.store
	for i := len(s.writes) - s.unwritten; i < len(s.writes) && s.writes[i].snapshot == nil; i++ {
		w := &s.writes[i]
		appended := func(m *raftpb.Message) bool { return m.GetType() == raftpb.MsgStorageAppendResp }
		at := slices.IndexFunc(w.responses, appended)
		if at < 0 {
			continue
		}
		stable := w.responses[at]
		w.responses = slices.Delete(w.responses, at, at+1)
		k.deliver(c, stable)
	}
}

// retryLater schedules another try after a write failed for lack of space.
func (k *Controller) retryLater(c stage.Context, err error) {
	s := &k.store
	if s.retrying {
		return
	}
	if !s.diskFull || c.Now().Sub(s.diskFullLoggedAt) >= diskFullLogInterval {
		c.Log().Error("metadata log not written: free space on the disk", "err", err)
		s.diskFullLoggedAt = c.Now()
	}
	s.diskFull = true
	s.retrying = true
	c.After(retryDelay, &retryWrites{})
}

// clearDiskFull ends the state diskFull once everything is written.
func (s *store) clearDiskFull(c stage.Context) {
	if s.diskFull && s.unwritten == 0 && s.savedState == s.state.number {
		s.diskFull = false
		c.Log().Info("metadata log written again")
	}
}

func (k *Controller) retryWrites(c stage.Context) {
	k.store.retrying = false
	k.writePending(c)
	k.processReady(c)
}

// append writes entries to the log and sends them to the disk actor to be made durable. Entries
// that contradict them are truncated first.
func (s *store) append(c stage.Context, w *storageWrite) error {
	if err := s.truncateIfDue(); err != nil {
		return err
	}
	for len(w.entries) > 0 {
		if at := int64(w.entries[0].GetIndex()); at < s.log.End() {
			s.announceTruncation(c, truncation{at: at})
			return errTruncating
		}
		if err := s.appendEntry(c, w.entries[0]); err != nil {
			return err
		}
		w.entries = w.entries[1:]
	}
	w.commits = s.commitsSent
	return nil
}

// announceTruncation writes a truncation ahead.
func (s *store) announceTruncation(c stage.Context, t truncation) {
	t.afterCommits = s.commitsSent + 1
	s.truncation = t
	s.commit(c, &message.Commit{BaseOffset: t.at, Truncate: true, MoveLogStart: t.all})
}

// truncateIfDue truncates the log once the truncation is durable in the journal. The files are
// synced with the entries that follow.
func (s *store) truncateIfDue() error {
	switch {
	case s.truncation.afterCommits == 0:
		return nil
	case s.commitsSynced < s.truncation.afterCommits:
		return errTruncating
	}
	shorten := s.log.Truncate
	if s.truncation.all {
		shorten = s.log.TruncateAll
	}
	if err := shorten(s.truncation.at); err != nil {
		return err
	}
	s.truncation = truncation{}
	return nil
}

// appendEntry writes each entry as a batch of its own: a log is truncated between two batches, and
// the next leader may truncate it anywhere above the commit index.
func (s *store) appendEntry(c stage.Context, e *raftpb.Entry) error {
	b, err := encodeEntry(e, c.Now())
	if err != nil {
		return err
	}
	if err := s.log.Append(b, c.Now()); err != nil {
		return err
	}
	commit := &message.Commit{BaseOffset: b.BaseOffset(), LeaderEpoch: b.LeaderEpoch(), Batch: b}
	hasLogin := s.erasure.stored.note(e.GetData(), b.BaseOffset())
	if hasLogin {
		commit.Batch = nil // the segment is synced instead of the journal
	}
	s.commit(c, commit)
	return nil
}

// commit sends a commit to the disk actor.
func (s *store) commit(c stage.Context, m *message.Commit) {
	m.Partition = message.MetadataLog
	m.Incarnation = s.incarnation
	m.LogEnd = s.log.End()
	if s.truncation.afterCommits > 0 {
		// Entries that are about to be truncated must not count as durable again.
		m.LogEnd = min(m.LogEnd, s.truncation.at)
	}
	m.Files = append(m.Files, s.log.UnsyncedFiles()...)
	c.Send(message.DiskAt(c.Self().Node), m)
	s.commitsSent++
}

// encodeEntry returns an entry as a batch. The offset is the index, the leader epoch is the term,
// and the record's value is the type followed by the data. The base sequence repeats the term,
// because the batch's checksum covers it.
func encodeEntry(e *raftpb.Entry, now time.Time) (record.Batch, error) {
	b := record.NewBuilder(int64(e.GetIndex()))
	b.LeaderEpoch = int32(e.GetTerm())
	b.BaseSequence = b.LeaderEpoch
	b.Add(now.UnixMilli(), nil, append([]byte{byte(e.GetType())}, e.GetData()...))
	return b.Build(nil)
}

// entryBytesMax bounds a batch of the metadata log after decompression. Such batches are not
// compressed.
const entryBytesMax = 1 << 30

// decodeEntries returns the entries of a batch. Earlier versions wrote several into one.
func decodeEntries(b record.Batch) ([]*raftpb.Entry, error) {
	if b.BaseSequence() != b.LeaderEpoch() {
		return nil, fmt.Errorf("the entry at %d has term %d, and was written in term %d", b.BaseOffset(), b.LeaderEpoch(), b.BaseSequence())
	}
	entries := make([]*raftpb.Entry, 0, b.Count())
	for r, err := range record.All(b, entryBytesMax) {
		switch {
		case err != nil:
			return nil, err
		case len(r.Value) == 0:
			return nil, fmt.Errorf("the entry at %d is empty", b.BaseOffset()+int64(r.OffsetDelta))
		}
		entries = append(entries, &raftpb.Entry{
			Index: new(uint64(b.BaseOffset() + int64(r.OffsetDelta))),
			Term:  new(uint64(b.LeaderEpoch())),
			Type:  raftpb.EntryType(r.Value[0]).Enum(),
			Data:  append([]byte(nil), r.Value[1:]...),
		})
	}
	return entries, nil
}

// synced handles the disk actor's report that the oldest commits are durable. Commits are counted,
// because a log end alone does not distinguish truncated entries from those that replaced them.
func (k *Controller) synced(c stage.Context, m *message.Synced) {
	if m.Incarnation != k.store.incarnation {
		return
	}
	k.store.commitsSynced += m.Commits
	if k.raft == nil {
		k.startRaft(c)
		return
	}
	if k.store.truncation.afterCommits > 0 {
		k.writePending(c)
	} else {
		k.deliverDurable(c)
	}
	k.processReady(c)
}

// unsynced handles a failed sync. Records that are only in the page cache may be lost, so the
// controller starts again from what is durable.
func (k *Controller) unsynced(c stage.Context, m *message.SyncFailed) {
	if m.Incarnation == k.store.incarnation {
		c.Fail(fmt.Errorf("controller: the metadata log cannot be made durable: %w", m.Err))
	}
}

// deliverDurable delivers the responses of durable writes, in order.
func (k *Controller) deliverDurable(c stage.Context) {
	s := &k.store
	for len(s.writes) > s.unwritten && s.writes[0].commits <= s.commitsSynced && s.writes[0].state <= s.savedState {
		responses := s.writes[0].responses
		s.writes = s.writes[1:]
		for _, r := range responses {
			k.deliver(c, r)
		}
	}
}

// saveState makes the newest hard state durable, one write at a time.
func (k *Controller) saveState(c stage.Context) {
	s := &k.store
	if s.saving || s.savedState == s.state.number {
		return
	}
	s.saving = true
	files, state := c.FS(), s.state
	c.Offload(syncCost, func() any { return &stateSaved{state.number, writeState(files, state)} })
}

func (k *Controller) stateSaved(c stage.Context, m *stateSaved) {
	s := &k.store
	s.saving = false
	switch {
	case vfs.Shortage(m.err):
		k.retryLater(c, m.err)
		return
	case m.err != nil:
		c.Fail(fmt.Errorf("controller: write term and vote: %w", m.err))
	}
	s.savedState = m.number
	k.saveState(c)
	k.deliverDurable(c)
	s.clearDiskFull(c)
	k.processReady(c)
}

func (s *store) close(c stage.Context) {
	if s.log == nil {
		return
	}
	if err := s.log.Close(); err != nil {
		c.Log().Warn("metadata log not closed cleanly", "err", err)
	}
}
