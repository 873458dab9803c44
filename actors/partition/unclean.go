package partition

import (
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
)

const (
	electionBaseRetry  = time.Second
	doubtfulTxnTimeout = 10 * time.Second
	doubtfulTxnBackoff = 200 * time.Millisecond
	doubtfulTxnReason  = "the producer's transaction was open at an unclean election, and its outcome is not known yet"
)

// epochStart returns the end of the records from before a leader epoch.
func epochStart(l logHistory, epoch int32) int64 {
	_, end := l.EpochEnd(epoch - 1)
	return max(end, l.log.Start())
}

func (p *Partition) findEpochStart(c stage.Context, from stage.Caller, m *message.FindEpochStart) {
	l := p.replica.Leadership()
	if p.replica.Leads() && l.LeaderEpoch == m.LeaderEpoch && m.Epoch > l.LeaderEpoch {
		// A later epoch would start at the log end, with or without unclean elections.
		c.Answer(from, &message.EpochStartFound{Offset: p.log.End()})
		return
	}
	if p.replica.Leads() && m.Epoch == message.BeforeAllEpochs {
		c.Answer(from, &message.EpochStartFound{Offset: l.Tier.LogStart(p.log.Start())})
		return
	}
	elections := nodeImage(c).ElectionsUpTo(p.carried.ID, l.UncleanEpoch)
	if !p.replica.Leads() || l.LeaderEpoch != m.LeaderEpoch || elections == nil {
		p.refuse(c, request{from, m}, message.NotLeaderOrFollower)
		return
	}
	c.Answer(from, &message.EpochStartFound{Offset: elections.Kept(m.Epoch-1, p.history(), p.log.Start())})
}

// reportElectionBase sends the base of the last unclean election to the controller, until the
// metadata has it or the leader epoch ends. If this history loses, only the base shows where it has
// branched off. The report is also a message of the partition to itself.
type reportElectionBase struct {
	leaderEpoch int32
	request     *message.RecordElectionBase
}

func (r *reportElectionBase) send(c stage.Context, l *message.Leadership) {
	if l.LeaderEpoch != r.leaderEpoch || nodeImage(c).ElectionsUpTo(r.request.Partition, r.request.Election).Last().Base.Known {
		return
	}
	c.Ask(message.ControllerAt(c.Self().Node), r.request, electionBaseRetry)
	c.After(electionBaseRetry, r)
}

// doubtfulTxns are the transactions that were open in the leader's log at an unclean election.
// Their markers may be lost. Then no coordinator would end them, and the producer's next marker
// would decide them. So the leader asks for each outcome, and the producer waits meanwhile. A batch
// has no transactional id, so all coordinators are asked.
//
//	FindTxnOutcome ─▶ coordinators ─▶ TxnOutcomeFound ─▶ WriteTxnMarker ─▶ TxnMarkerWritten
type doubtfulTxns struct {
	// leaderEpoch is the last epoch in which the log was searched.
	leaderEpoch int32
	txns        []*doubtfulTxn
}

// doubtfulTxn is one such transaction.
type doubtfulTxn struct {
	partition message.TopicPartition
	id        message.PartitionID
	producer  message.ProducerState
	// first is FindTxnOutcome.First.
	first int64
	// outcome is TxnOfOtherCoordinator until it is decided.
	outcome message.TxnOutcome
	// requests have no answer yet.
	requests []*pendingAsk
	// incomplete is set if a request has failed, so that the step must be repeated.
	incomplete bool
}

// retryDoubtfulTxn is a message of the partition to itself.
type retryDoubtfulTxn struct{ txn *doubtfulTxn }

// leadAfterUncleanElection reports the election's base, and searches the open log for doubtful
// transactions, once in each leader epoch.
func (d *doubtfulTxns) leadAfterUncleanElection(c stage.Context, local localLog, producers *logProducers) {
	l, id, history := local.leadership, local.carried.ID, logHistory{local.Log, local.leadership.Tier}
	if l.UncleanEpoch <= 0 || d.leaderEpoch == l.LeaderEpoch || l.Leader != c.Self().Node {
		return
	}
	*d = doubtfulTxns{leaderEpoch: l.LeaderEpoch}
	base := &message.RecordElectionBase{Partition: id, Election: l.UncleanEpoch, Base: message.BaseOf(history, l.UncleanEpoch)}
	(&reportElectionBase{l.LeaderEpoch, base}).send(c, l)
	election := epochStart(history, l.UncleanEpoch)
	for _, producer := range producers.Describe() {
		if producer.TxnStart >= 0 && producer.TxnStart < election {
			x := &doubtfulTxn{partition: message.TopicPartition{Topic: l.TopicName, Index: id.Index}, id: id, producer: producer}
			x.first = offsetInLastHistory(history, nodeImage(c).ElectionsUpTo(id, l.UncleanEpoch), producer.TxnStart)
			d.txns = append(d.txns, x)
			x.ask(c)
		}
	}
}

// offsetInLastHistory returns an offset if its record was written in the history that the last
// unclean election has ended, and otherwise -1.
func offsetInLastHistory(l logHistory, all message.UncleanElections, offset int64) int64 {
	if len(all) == 0 || len(all) > 1 && offset < epochStart(l, all[len(all)-2].LeaderEpoch) {
		return -1
	}
	return offset
}

// of returns the doubtful transaction of a producer, or nil.
func (d *doubtfulTxns) of(producerID int64) *doubtfulTxn {
	if i := slices.IndexFunc(d.txns, func(x *doubtfulTxn) bool { return x.producer.ID == producerID }); i >= 0 {
		return d.txns[i]
	}
	return nil
}

// refuses reports whether a marker must wait: it could be that of a later transaction.
func (d *doubtfulTxns) refuses(m *message.WriteTxnMarker) bool {
	x := d.of(m.ProducerID)
	return x != nil && m.Commit && x.outcome != message.TxnCommitted
}

// ask sends the requests of the next step: for the outcome, or for the marker.
func (x *doubtfulTxn) ask(c stage.Context) {
	x.requests = nil
	x.incomplete = false
	if x.outcome != message.TxnOfOtherCoordinator {
		x.send(c, message.TxnMarkerAt(c.Self().Node, x.partition.Topic, x.id), &message.WriteTxnMarker{
			ProducerID: x.producer.ID, ProducerEpoch: x.producer.Epoch, CoordinatorEpoch: max(x.producer.CoordinatorEpoch, 0),
			Commit: x.outcome == message.TxnCommitted})
		return
	}
	img := nodeImage(c)
	if img == nil {
		c.After(doubtfulTxnBackoff, &retryDoubtfulTxn{x})
		return
	}
	if t := img.Topic(message.TransactionStateTopic); t != nil {
		x.askCoordinators(c, t)
	}
	x.continueIfAnswered(c)
}

func (x *doubtfulTxn) askCoordinators(c stage.Context, t *image.Topic) {
	for i := range t.Partitions {
		leader := t.Partitions[i].Leader
		if leader == message.NoNode {
			x.incomplete = true
			continue
		}
		m := &message.FindTxnOutcome{ProducerID: x.producer.ID, ProducerEpoch: x.producer.Epoch, Partition: x.partition, First: x.first}
		x.send(c, message.CoordinatorAt(leader, t.PartitionID(int32(i))), m)
	}
}

func (x *doubtfulTxn) send(c stage.Context, to message.Address, m any) {
	request := new(pendingAsk)
	request.Ask(c, to, m, doubtfulTxnTimeout, (*Partition).receiveVerification)
	x.requests = append(x.requests, request)
}

// answeredRequest returns the index of the request that the present message answers, or -1.
func (x *doubtfulTxn) answeredRequest(c stage.Context) int {
	return slices.IndexFunc(x.requests, func(r *pendingAsk) bool { return r.IsAnswered(c) })
}

// continueIfAnswered ends a step that has decided nothing.
func (x *doubtfulTxn) continueIfAnswered(c stage.Context) {
	switch {
	case len(x.requests) > 0:
	case x.incomplete:
		c.After(doubtfulTxnBackoff, &retryDoubtfulTxn{x})
	default:
		x.outcome = message.TxnForgotten
		x.ask(c)
	}
}

func (d *doubtfulTxns) retry(c stage.Context, m *retryDoubtfulTxn) {
	if slices.Contains(d.txns, m.txn) {
		m.txn.ask(c)
	}
}

// answered handles the current message if it answers a request for one of the transactions, and
// reports whether it does.
func (d *doubtfulTxns) answered(c stage.Context) bool {
	i := slices.IndexFunc(d.txns, func(x *doubtfulTxn) bool { return x.answeredRequest(c) >= 0 })
	if i >= 0 && d.txns[i].answered(c) {
		d.txns = slices.Delete(d.txns, i, i+1)
	}
	return i >= 0
}

// answered handles an answer, and reports whether nothing is left to do.
func (x *doubtfulTxn) answered(c stage.Context) (done bool) {
	i := x.answeredRequest(c)
	x.requests = slices.Delete(x.requests, i, i+1)
	switch m := c.Message().(type) {
	case *message.TxnOutcomeFound:
		if m.Outcome != message.TxnOfOtherCoordinator {
			x.outcome = m.Outcome
			x.ask(c)
			return false
		}
	case *message.TxnMarkerWritten:
		switch m.Code {
		// With these errors, a marker of the coordinator has ended it.
		case message.OK, message.InvalidProducerEpoch, message.TransactionCoordinatorFenced:
			x.logEnd(c)
			return true
		}
		x.incomplete = true
	default:
		x.incomplete = true
	}
	x.continueIfAnswered(c)
	return false
}

func (x *doubtfulTxn) logEnd(c stage.Context) {
	where := []any{"topic", x.partition.Topic, "partition", x.partition.Index, "producer", x.producer.ID, "first", x.producer.TxnStart}
	if x.outcome == message.TxnForgotten {
		c.Log().Error("transaction aborted: its outcome was lost in an unclean election or a recovery; read its records without read_committed",
			where...)
		return
	}
	c.Log().Warn("transaction ended with its coordinator's outcome: it was open at an unclean election or a recovery",
		append(where, "committed", x.outcome == message.TxnCommitted)...)
}
