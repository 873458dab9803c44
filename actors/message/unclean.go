package message

import (
	"math"
	"slices"
)

// UncleanElection is the election of a leader that may lack acknowledged records. A recovery of the
// cluster counts as one for every partition.
type UncleanElection struct {
	// LeaderEpoch is the first epoch after the election.
	LeaderEpoch int32
	// Millis is the time of the election.
	Millis int64
	// Base is the log that the elected leader had. A leader reports it after the election.
	Base ElectionBase
}

// ElectionBase is the end of the log with which an unclean election has continued. The zero value
// stands for a base that is not known, and proves no record to be kept.
type ElectionBase struct {
	Known bool
	// Epoch is the leader epoch of the last record. It shows of which history the log was a part.
	Epoch int32
	End   int64
}

// UncleanElections are the unclean elections of a partition, oldest first. Each begins a history of
// the log, which branches off an earlier history at the election's base. Histories are numbered by
// the elections before them.
type UncleanElections []UncleanElection

// uncleanElectionsMax is how many of them the metadata keeps.
const uncleanElectionsMax = 8

// With returns a new list that ends with e. In a full list the first election also stands for those
// that were dropped after it, and has the lowest of their bases.
func (u UncleanElections) With(e UncleanElection) UncleanElections {
	all := slices.Concat(u, UncleanElections{e})
	if len(all) <= uncleanElectionsMax {
		return all
	}
	all[0].Base = ElectionBase{Known: true, End: min(all[0].Base.End, all[1].Base.End)}
	return slices.Delete(all, 1, 2)
}

// WithBase returns a list in which the election of a leader epoch has a base. It returns u and
// false if that election is missing or has one, or if the base cannot be its own.
func (u UncleanElections) WithBase(epoch int32, base ElectionBase) (_ UncleanElections, changed bool) {
	i := u.historyOf(epoch) - 1
	if i < 0 || u[i].LeaderEpoch != epoch || u[i].Base.Known || base.Epoch < 0 || base.Epoch >= epoch || base.End < 0 {
		return u, false
	}
	all := slices.Clone(u)
	all[i].Base = base
	return all, true
}

// historyOf returns the number of the history that a leader epoch belongs to.
func (u UncleanElections) historyOf(epoch int32) int {
	if i := slices.IndexFunc(u, func(e UncleanElection) bool { return e.LeaderEpoch > epoch }); i >= 0 {
		return i
	}
	return len(u)
}

// SharedEnd returns an offset below which the history of a leader epoch and the present history
// have the same records. They diverge there, unless a base is unknown or was dropped.
func (u UncleanElections) SharedEnd(epoch int32) int64 {
	end := int64(math.MaxInt64)
	// The later of two epochs goes back to its base, until both are in one history.
	a, b := epoch, u.Last().LeaderEpoch
	for u.historyOf(a) != u.historyOf(b) {
		a, b = min(a, b), max(a, b)
		e := u[u.historyOf(b)-1]
		end = min(end, e.Base.End)
		b = min(e.Base.Epoch, e.LeaderEpoch-1)
	}
	// Dropped elections may lie between the two. Callers name a history by any of its epochs.
	if len(u) == uncleanElectionsMax && u.historyOf(a) == 1 && (a != b || u.historyOf(epoch) == 1) {
		end = min(end, u[0].Base.End)
	}
	return end
}

// Kept returns the offset to which a position from the history of a leader epoch moves back, if it
// is beyond. The log is the present leader's.
func (u UncleanElections) Kept(epoch int32, log EpochHistory, logStart int64) int64 {
	last := u.Last().LeaderEpoch
	all, _ := u.WithBase(last, BaseOf(log, last))
	return max(all.SharedEnd(epoch), logStart)
}

// EpochHistory is a log that knows its leader epochs; see View.
type EpochHistory interface {
	EpochEnd(epoch int32) (found int32, end int64)
}

// BaseOf returns the base of the election of a leader epoch, from the log of a leader since then. A
// log without earlier records does not show which history it has continued, so its base is empty.
func BaseOf(log EpochHistory, epoch int32) ElectionBase {
	found, end := log.EpochEnd(epoch - 1)
	return ElectionBase{Known: true, Epoch: max(found, 0), End: max(end, 0)}
}

// Last returns the last election. If there was none, no epoch and no time is before the result.
func (u UncleanElections) Last() UncleanElection {
	if len(u) == 0 {
		return UncleanElection{LeaderEpoch: -1, Millis: -1}
	}
	return u[len(u)-1]
}

// RecordElectionBase is a leader's request to the controller to store the base of an unclean
// election. ElectionBaseRecorded answers it.
type RecordElectionBase struct {
	Partition PartitionID
	// Election is the first leader epoch after the election.
	Election int32
	Base     ElectionBase
}

// ElectionBaseRecorded answers RecordElectionBase. The change itself arrives with the metadata.
type ElectionBaseRecorded struct{}

// FindEpochStart asks a partition's leader up to where its log is the one that the partition had
// just before a leader epoch. EpochStartFound answers it.
type FindEpochStart struct {
	// Epoch is BeforeAllEpochs to ask for the log start.
	Epoch int32
	// LeaderEpoch is the epoch in which the receiver must lead.
	LeaderEpoch int32
}

// BeforeAllEpochs as both epochs of a FindEpochStart asks for the log start, without opening the
// log.
const BeforeAllEpochs = -1

// EpochStartFound has the offset at which the two diverge; the log start if that is later.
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
	// First is the transaction's first offset. It is -1 if that is from before an earlier unclean
	// election, because offsets of different histories cannot be compared.
	First int64
}

// TxnOutcomeFound is what one coordinator knows of the transaction.
type TxnOutcomeFound struct{ Outcome TxnOutcome }

// TxnOutcome is how a transaction has ended.
type TxnOutcome int8

// The outcomes.
const (
	// TxnOfOtherCoordinator: this coordinator does not know the producer.
	TxnOfOtherCoordinator TxnOutcome = iota
	TxnCommitted
	TxnAborted
	// TxnForgotten: no coordinator will end the transaction, and none knows its outcome.
	TxnForgotten
)

func (m *RecordElectionBase) fields(c *codec) {
	c.id(&m.Partition.Topic)
	number(c, &m.Partition.Index)
	number(c, &m.Election)
	c.bool(&m.Base.Known)
	number(c, &m.Base.Epoch)
	number(c, &m.Base.End)
}

func (*ElectionBaseRecorded) fields(*codec) {}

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
	number(c, &m.First)
}

func (m *TxnOutcomeFound) fields(c *codec) { number(c, &m.Outcome) }
