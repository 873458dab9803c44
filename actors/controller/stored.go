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
	draft := l.image.Draft()
	for _, e := range l.entries {
		records, err := recordsOf(e)
		if err == nil {
			err = draft.Apply(int64(e.GetIndex()), records...)
		}
		if err != nil {
			return nil, err
		}
		s.Term = e.GetTerm()
	}
	s.Image, _ = draft.Done()
	return s, nil
}

// Directory returns the id in force of a directory whose format file has this one.
func (s *Stored) Directory(inFormat message.TopicID) message.TopicID {
	return rollback.New(message.NoNode, inFormat, s.stamps).Directory()
}

// Contradicts reports whether two nodes have committed different entries.
func (s *Stored) Contradicts(other *Stored) bool {
	return s.stamps.History.Contradicts(other.stamps.History)
}

// HasSeenLater reports whether this node knows that another node's directory is an older copy.
func (s *Stored) HasSeenLater(other *Stored, directory message.TopicID) bool {
	return s.stamps.HasSeenLater(other.stamps, directory)
}

// A recovery continues at the next multiples of these. The lost nodes may have gone further than
// the survivors know, and neither an index nor a term may be used again.
const (
	recoveryIndexStep = 1 << 24
	recoveryTermStep  = 1 << 16
)

// RecoveryIndex returns the index at which a recovered cluster continues.
func (s *Stored) RecoveryIndex() int64 {
	return (s.Image.Index/recoveryIndexStep + 2) * recoveryIndexStep
}

// MarkRecovered records that the cluster continues at an index with these survivors. Their stamps
// are forgotten: each counts with what it has, even if that is an older copy.
func (s *Stored) MarkRecovered(index int64, survivors []message.NodeID) error {
	s.stamps.RecoveredAt = index
	s.stamps.Seen = slices.Clone(s.stamps.Seen)
	for i, seen := range s.stamps.Seen {
		if slices.Contains(survivors, seen.Node) {
			s.stamps.Seen[i].Millis = 0
		}
	}
	return writeStamps(s.files, s.stamps)
}

// Replace replaces the metadata by an image at RecoveryIndex, and the quorum by a single voter.
func (s *Stored) Replace(img *image.Image, sole Voter) error {
	term := (s.Term/recoveryTermStep + 2) * recoveryTermStep
	conf := &raftpb.ConfState{Voters: []uint64{sole.RaftID()}}
	return saveSnapshot(s.files, newSnapshot(uint64(img.Index), term, conf, message.EncodeMetadata(img.Records())))
}
