package controller

import (
	"errors"
	"slices"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/controller/rollback"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/persistence/log"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

// Stored is the metadata in the data directory of a stopped node.
type Stored struct {
	// Image has all entries of the log. The last ones may not have been committed.
	Image *image.Image
	// Term is that of the last entry.
	Term uint64

	files  vfs.FS
	stamps rollback.Record
}

// ReadStored reads the metadata as a start does. recovered is what the journal has of its log.
func ReadStored(files vfs.FS, recovered *message.Recovered, now time.Time) (_ *Stored, err error) {
	l := &loadResult{}
	err = l.read(log.Options{FS: files, Dir: logDir, RecoveryPoint: recovered.RecoveryPoint, LogStart: recovered.LogStart}, recovered.Entries, now)
	if l.log != nil {
		err = errors.Join(err, l.log.Close())
	}
	if err != nil {
		return nil, err
	}
	s := &Stored{Term: l.snapshot.GetMetadata().GetTerm(), files: files, stamps: l.stamps}
	if n := len(l.entries); n > 0 {
		s.Term = l.entries[n-1].GetTerm()
	}
	s.Image, err = l.lastImage()
	return s, err
}

// Directory returns the id in force of a directory whose format file has this one.
func (s *Stored) Directory(inFormat message.TopicID) message.TopicID {
	return rollback.New(message.NoNode, inFormat, s.stamps).Directory()
}

// Contradicts reports whether two nodes have committed different entries.
func (s *Stored) Contradicts(other *Stored) bool {
	return s.stamps.Contradicts(other.stamps.History, other.stamps.Recoveries)
}

// HasSeenLater reports whether this node knows that another node's directory is an older copy.
func (s *Stored) HasSeenLater(other *Stored, directory message.TopicID) bool {
	return s.stamps.HasSeenLater(other.stamps, directory)
}

// recoveryTermStep is how far a recovery raises the term, at least: see image.RecoveryIndexStep.
const recoveryTermStep = 1 << 16

// Written returns when the node last wrote, in milliseconds since 1970; 0 if that is not known.
func (s *Stored) Written() int64 { return s.stamps.Stamp }

// NextRecovery returns the index at which a recovered cluster continues, and the marks of all its
// recoveries. random distinguishes this one from another of the same directory.
func (s *Stored) NextRecovery(random int64) (index int64, marks []message.HistoryMark) {
	index = int64(s.Image.Recoveries()+1) * image.RecoveryIndexStep
	earlier := slices.DeleteFunc(slices.Clone(s.stamps.Recoveries), func(m message.HistoryMark) bool { return m.Index >= index })
	return index, append(earlier, message.HistoryMark{Index: index, Hash: random})
}

// MarkRecovered records that the cluster continues with these survivors. Their stamps are
// forgotten: each counts with what it has, even if that is an older copy.
func (s *Stored) MarkRecovered(marks []message.HistoryMark, survivors []message.NodeID, now time.Time) error {
	s.stamps.Recoveries = marks
	s.stamps.Stamp = max(s.stamps.Stamp, now.UnixMilli())
	s.stamps.ForgetStamps(survivors...)
	return writeStamps(s.files, s.stamps)
}

// Replace replaces the metadata by an image at the index of NextRecovery, and the quorum by a
// single voter.
func (s *Stored) Replace(img *image.Image, sole Voter) error {
	term := (s.Term/recoveryTermStep + 2) * recoveryTermStep
	conf := &raftpb.ConfState{Voters: []uint64{sole.RaftID()}}
	return saveSnapshot(s.files, newSnapshot(uint64(img.Index), term, conf, message.EncodeMetadata(img.Records())))
}
