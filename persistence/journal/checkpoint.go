package journal

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"path"

	"github.com/troupe-broker/troupe/persistence/ids"
	"github.com/troupe-broker/troupe/persistence/snapshot"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

// Checkpoint has the recovery points of all partitions and the first round that the journal must
// keep.
//
//	0 4 version = 1   4 8 first round   12 4 count   16 . partitions
//	partition   0 16 topic id   16 4 partition   20 8 recovery point   28 8 log start
//
// Package snapshot adds the checksum.
type Checkpoint struct {
	// FirstRound is the first round that may be needed.
	FirstRound uint64
	Partitions []PartitionCheckpoint
}

// PartitionCheckpoint is the durable state of one partition's log.
type PartitionCheckpoint struct {
	Partition ids.PartitionID
	// RecoveryPoint is the offset up to which the log's own files are synced and whole.
	RecoveryPoint int64
	// LogStart is a lower bound of the log start.
	LogStart int64
}

const (
	checkpointSize = 16
	partitionSize  = 36
)

// Encode returns the checkpoint's bytes.
func (c Checkpoint) Encode() []byte {
	b := make([]byte, checkpointSize, checkpointSize+partitionSize*len(c.Partitions))
	binary.BigEndian.PutUint32(b, version)
	binary.BigEndian.PutUint64(b[4:], c.FirstRound)
	binary.BigEndian.PutUint32(b[12:], uint32(len(c.Partitions)))
	for _, p := range c.Partitions {
		b = append(b, p.Partition.Topic[:]...)
		b = binary.BigEndian.AppendUint32(b, uint32(p.Partition.Index))
		b = binary.BigEndian.AppendUint64(b, uint64(p.RecoveryPoint))
		b = binary.BigEndian.AppendUint64(b, uint64(p.LogStart))
	}
	return b
}

// DecodeCheckpoint decodes the bytes that Encode returns.
func DecodeCheckpoint(b []byte) (Checkpoint, error) {
	if len(b) < checkpointSize {
		return Checkpoint{}, errors.New("journal checkpoint is too short")
	}
	if v := binary.BigEndian.Uint32(b); v != version {
		return Checkpoint{}, fmt.Errorf("journal checkpoint has version %d and this program reads %d: start the newer program", v, version)
	}
	count := int(binary.BigEndian.Uint32(b[12:]))
	c := Checkpoint{FirstRound: binary.BigEndian.Uint64(b[4:])}
	b = b[checkpointSize:]
	if len(b) != count*partitionSize {
		return Checkpoint{}, fmt.Errorf("journal checkpoint has %d bytes for %d partitions", len(b), count)
	}
	c.Partitions = make([]PartitionCheckpoint, count)
	for i := range c.Partitions {
		c.Partitions[i], b = decodePartition(b), b[partitionSize:]
	}
	return c, nil
}

func decodePartition(b []byte) PartitionCheckpoint {
	return PartitionCheckpoint{
		Partition:     ids.PartitionID{Topic: ids.TopicID(b[:16]), Index: int32(binary.BigEndian.Uint32(b[16:]))},
		RecoveryPoint: int64(binary.BigEndian.Uint64(b[20:])),
		LogStart:      int64(binary.BigEndian.Uint64(b[28:])),
	}
}

// LoadCheckpoint reads a checkpoint file. If there is none, as for a new journal, it returns the
// zero Checkpoint.
func LoadCheckpoint(files vfs.FS, name string) (Checkpoint, error) {
	b, err := snapshot.Read(files, name)
	if errors.Is(err, fs.ErrNotExist) {
		return Checkpoint{}, nil
	}
	if err != nil {
		return Checkpoint{}, err
	}
	c, err := DecodeCheckpoint(b)
	if err != nil {
		return Checkpoint{}, fmt.Errorf("%s: %w", name, err)
	}
	// The process that saved the checkpoint may have been killed before the file's name was
	// durable. The journal now overwrites rounds that this checkpoint does not need, so the name
	// must be.
	return c, files.SyncDir(path.Dir(name))
}

// Save replaces the checkpoint file durably.
func (c Checkpoint) Save(files vfs.FS, path string) error {
	return snapshot.Write(files, path, c.Encode())
}
