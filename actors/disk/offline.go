package disk

import (
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/persistence/journal"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

// StoredJournal is the journal in the data directory of a stopped node. It is only read.
type StoredJournal struct {
	journal    *journal.Journal
	partitions map[message.PartitionID]journal.PartitionReplay
}

// OpenStored opens the journal of a stopped node.
func OpenStored(files vfs.FS) (*StoredJournal, error) {
	o := Options{}.withDefaults()
	checkpoint, err := journal.LoadCheckpoint(files, o.CheckpointFile)
	if err != nil {
		return nil, err
	}
	j, found, err := journal.Open(journal.Options{FS: files, Dir: o.Dir, FileBytes: o.FileBytes}, checkpoint)
	if err != nil {
		return nil, err
	}
	s := &StoredJournal{journal: j, partitions: map[message.PartitionID]journal.PartitionReplay{}}
	for _, p := range found {
		s.partitions[p.Partition] = p
	}
	return s, nil
}

// Recover returns what the disk actor would answer to message.Recover.
func (s *StoredJournal) Recover(id message.PartitionID) *message.Recovered {
	p := s.partitions[id]
	r := &message.Recovered{RecoveryPoint: p.RecoveryPoint, LogStart: p.LogStart}
	r.Entries, r.Err = journal.LoadEntries(p.Entries)
	return r
}

// Close closes the journal's files.
func (s *StoredJournal) Close() error { return s.journal.Close() }
