package partition

import (
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/usage"
	"github.com/troupe-broker/troupe/actors/partition/producers"
	"github.com/troupe-broker/troupe/actors/partition/replica"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/record"
)

const (
	// tooManyProducers goes with NotEnoughReplicas, which every client retries after a pause.
	// ThrottlingQuotaExceeded is a permanent error to some producers.
	tooManyProducers = "the node has too many producers and slows new ones down: " +
		"reuse one producer, or raise producer.state.max.bytes"
	// evictedForSnapshot is the fewest evictions that are worth a snapshot.
	evictedForSnapshot = 16
)

// evictProducers is a replica's message to the node's replicas with many producers.
type evictProducers struct{ usage.Allowance }

// producerAccount is this replica's part in the node's ledger of producers.
type producerAccount struct {
	// ledger is nil if there is no limit.
	ledger *usage.Producers
	// account is nil until the replica has a producer, and counted is what the ledger has for it.
	account *usage.Account
	counted int
}

// set brings the ledger up to date.
func (a *producerAccount) set(c stage.Context, count int) {
	if a.ledger == nil || count == a.counted {
		return
	}
	if a.account == nil {
		a.account = &usage.Account{Partition: c.Self().Partition}
	}
	a.counted = count
	a.ledger.Set(a.account, count)
}

// needsRecount is asked after each message, so no path that replaces the log has to return anything
// to the ledger.
func (a *producerAccount) needsRecount(c stage.Context, count int) bool {
	_, isSweep := c.Message().(*message.Sweep) // it frees the producers of a flood that has ended
	return a.ledger != nil && (isSweep || a.counted != count)
}

// producerLimit keeps the producers of an open log within the node's limit.
type producerLimit struct {
	*producerAccount
	known     *logProducers
	log       localLog
	committed int64
}

func (k *logProducers) limit(l localLog, r *replica.Replica) producerLimit {
	return producerLimit{&l.carried.producers, k, l, r.HighWatermark()}
}

// recount brings the ledger up to date, and has producers evicted if that is due.
func (l producerLimit) recount(c stage.Context) {
	l.set(c, l.known.Len())
	l.noteEvicted(c, l.known.leftOut)
	l.known.leftOut = producers.Evicted{}
	l.startRound(c)
}

// admits reports whether a batch from a producer that the log does not know may be appended.
func (l producerLimit) admits(c stage.Context, from *usage.Client, b record.Batch) bool {
	if l.ledger == nil || from == nil {
		return true
	}
	n := usage.Newcomer{Client: from, Topic: l.log.leadership.TopicName, ID: b.ProducerID(),
		Continues: b.BaseSequence() > 0}
	v := l.ledger.Admit(n, c.Now())
	if v.Logs {
		c.Log().Warn("too many producers: new ones are slowed down; reuse producers, or raise producer.state.max.bytes",
			"topic", n.Topic, "client", from.ID, "user", from.User, "host", from.Host)
	}
	if v.Refused {
		l.log.carried.refused.MakeRoom(l.ledger.RefusalsKept())
		l.startRound(c)
	}
	return !v.Refused
}

// startRound has the node's replicas evict producers, if that is due. So a replica that receives no
// batches needs no timer.
func (l producerLimit) startRound(c stage.Context) {
	round := l.ledger.NextRound(c.Now())
	if round == nil {
		return
	}
	for _, id := range round.Partitions {
		switch id {
		case message.PartitionID{}: // a log that is being read limits itself
		case c.Self().Partition:
			l.evict(c, round.Allowance)
		default:
			c.Send(message.PartitionAt(c.Self().Node, id), &evictProducers{round.Allowance})
		}
	}
}

func (l producerLimit) evict(c stage.Context, allowed usage.Allowance) {
	evicted := l.known.Evict(allowed, c.Now(), l.committed)
	l.set(c, l.known.Len())
	l.noteEvicted(c, evicted)
}

// noteEvicted counts evictions, and writes a snapshot after many. Without it the next start would
// find those producers in the log again, and take them for recent ones.
func (l producerLimit) noteEvicted(c stage.Context, e producers.Evicted) {
	if e == (producers.Evicted{}) {
		return
	}
	if l.ledger.Evicted(e.Idle, e.Recent, c.Now()) {
		c.Log().Warn("too many producers: recent ones were evicted; reuse producers, or raise producer.state.max.bytes",
			"topic", l.log.leadership.TopicName, "partition", l.log.carried.ID.Index, "count", e.Recent)
	}
	l.known.evictedSinceSnapshot += e.Idle + e.Recent
	if l.known.evictedSinceSnapshot >= evictedForSnapshot+l.known.Len()/4 {
		l.known.save(c, l.log)
	}
}
