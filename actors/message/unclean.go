package message

import "slices"

// UncleanElection is the election of a leader that may lack acknowledged records. A recovery of the
// cluster counts as one for every partition.
type UncleanElection struct {
	// LeaderEpoch is the first epoch after the election.
	LeaderEpoch int32
	// Millis is the time of the election.
	Millis int64
}

// UncleanElections are the last unclean elections of a partition, oldest first.
type UncleanElections []UncleanElection

// uncleanElectionsMax is how many of them the metadata keeps.
const uncleanElectionsMax = 8

// With returns a new list that ends with e.
func (u UncleanElections) With(e UncleanElection) UncleanElections {
	return slices.Concat(u[max(0, len(u)+1-uncleanElectionsMax):], UncleanElections{e})
}

// Last returns the last election. If there was none, no epoch and no time is before the result.
func (u UncleanElections) Last() UncleanElection {
	if len(u) == 0 {
		return UncleanElection{LeaderEpoch: -1, Millis: -1}
	}
	return u[len(u)-1]
}

// FindEpochStart asks a partition's leader where the records from before a leader epoch end.
// EpochStartFound answers it.
type FindEpochStart struct {
	Epoch int32
	// LeaderEpoch is the epoch in which the receiver must lead.
	LeaderEpoch int32
}

// EpochStartFound has the offset at which the epoch begins; the log start if that is later.
type EpochStartFound struct {
	Code   Code
	Offset int64
}

// FindTxnOutcome asks a transaction coordinator about a transaction that was open in a partition at
// an unclean election. TxnOutcomeFound answers it.
type FindTxnOutcome struct {
	ProducerID    int64
	ProducerEpoch int16
	Partition     TopicPartition
}

// TxnOutcomeFound is what one coordinator knows of the transaction.
type TxnOutcomeFound struct{ Outcome TxnOutcome }

// TxnOutcome is how a transaction has ended.
type TxnOutcome int8

// The outcomes.
const (
	// TxnOfOtherCoordinator: this coordinator does not know the producer.
	TxnOfOtherCoordinator TxnOutcome = iota
	// TxnOngoing: the coordinator will end the transaction in the partition.
	TxnOngoing
	TxnCommitted
	TxnAborted
	// TxnForgotten: no coordinator will end the transaction, and none knows its outcome.
	TxnForgotten
)

func (m *FindEpochStart) fields(c *codec) {
	number(c, &m.Epoch)
	number(c, &m.LeaderEpoch)
}

func (m *EpochStartFound) fields(c *codec) {
	number(c, &m.Code)
	number(c, &m.Offset)
}

func (m *FindTxnOutcome) fields(c *codec) {
	number(c, &m.ProducerID)
	number(c, &m.ProducerEpoch)
	topicPartitionFields(c, &m.Partition)
}

func (m *TxnOutcomeFound) fields(c *codec) { number(c, &m.Outcome) }
