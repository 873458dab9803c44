package image

import "github.com/troupe-broker/troupe/actors/message"

// A recovery skips indexes and leader epochs, because the lost nodes may have used more of them
// than the survivors know. See package node/recovery.
const (
	// RecoveryIndexStep is the distance between the first indexes after two recoveries.
	RecoveryIndexStep = 1 << 32
	// RecoveryEpochStep is how much a recovery raises the epochs of each partition.
	RecoveryEpochStep = 10_000
	// RecoveryProducerIDStep is how many producer ids it skips.
	RecoveryProducerIDStep = 1 << 30
)

// The metadata that a node had before it took over recovered metadata is in a file, as encoded
// records. The controller writes it, and the broker actor reads and removes it.
const (
	SupersededFile   = "metadata/superseded"
	SupersededFormat = 1
)

// Recoveries returns how often the cluster was recovered after the loss of its majority.
func (i *Image) Recoveries() int32 { return int32(i.Index / RecoveryIndexStep) }

// ElectionsUpTo returns the unclean elections of a partition if the last of them has this leader
// epoch, and otherwise nil. The image may be nil.
func (i *Image) ElectionsUpTo(id message.PartitionID, epoch int32) message.UncleanElections {
	if i == nil {
		return nil
	}
	if _, p := i.Partition(id); p != nil && p.Unclean.Last().LeaderEpoch == epoch {
		return p.Unclean
	}
	return nil
}
