package txn

import (
	"cmp"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// transaction is a transactional id with its producer and its newest transaction.
type transaction struct {
	id         string
	producerID int64
	// producerEpoch is the producer's current epoch, or the one that fences it.
	producerEpoch int16
	// lastProducerEpoch is the epoch before. Its producer may request the current one again
	// (KIP-360); -1: none may.
	lastProducerEpoch int16
	// previousProducerID is the producer's id before this one; -1: none.
	previousProducerID int64
	// nextProducerID is the producer's id after this transaction; -1: the same.
	nextProducerID int64
	timeout        time.Duration
	state          state
	// partitions are sorted. While the transaction ends they are those without a marker.
	partitions []message.TopicPartition
	// joinedAt has for its topics the index of the metadata at which the first partition joined. It
	// lacks those that were replayed from a record without it.
	joinedAt map[string]int64
	// deferred are the markers of ended transactions that deleted topics still lack.
	deferred []deferredMarker
	// started is when the transaction began, in milliseconds; -1: none has begun.
	started int64
	// updated is when the last record was written, in milliseconds.
	updated int64
	// clientTxnVersion is the transaction version of the request that ended the transaction.
	clientTxnVersion int16
	// seen is not in the log: it is empty after a replay.
	seen witnessed
	// durations are those of its committed transactions. They are only reported.
	durations protocol.Peak
}

// state is a transaction's state. The log holds these numbers.
type state uint8

const (
	empty state = iota
	ongoing
	prepareCommit
	prepareAbort
	completeCommit
	completeAbort
	dead
	prepareEpochFence
)

var stateNames = message.TransactionStates()

// String is the name on the wire (S98).
func (s state) String() string { return stateNames[s] }

// ending reports whether markers are being written.
func (s state) ending() bool { return s == prepareCommit || s == prepareAbort }

// idle reports whether no transaction is open.
func (s state) idle() bool { return s == empty || s == completeCommit || s == completeAbort }

// epochsExhausted reports whether the producer id has no further epoch for its producer. The last
// one is reserved for fencing.
func (x *transaction) epochsExhausted() bool { return x.producerEpoch >= math.MaxInt16-1 }

func comparePartitions(a, b message.TopicPartition) int {
	if c := strings.Compare(a.Topic, b.Topic); c != 0 {
		return c
	}
	return cmp.Compare(a.Index, b.Index)
}

func (x *transaction) has(p message.TopicPartition) bool {
	_, found := slices.BinarySearchFunc(x.partitions, p, comparePartitions)
	return found
}

// addPartitions adds partitions; false if all of them were there.
func (x *transaction) addPartitions(partitions []message.TopicPartition) (grown bool) {
	for _, p := range partitions {
		if at, found := slices.BinarySearchFunc(x.partitions, p, comparePartitions); !found {
			x.partitions, grown = slices.Insert(x.partitions, at, p), true
		}
	}
	return grown
}

// removePartition removes a partition that needs no marker any more.
func (x *transaction) removePartition(p message.TopicPartition) {
	if at, found := slices.BinarySearchFunc(x.partitions, p, comparePartitions); found {
		x.partitions = slices.Delete(x.partitions, at, at+1)
	}
}

// noteCommit remembers the duration of a transaction whose last record completes its commit.
func (x *transaction) noteCommit() {
	if x.state == completeCommit && x.started >= 0 {
		x.durations.Add(x.updated, time.Duration(max(x.updated-x.started, 1))*time.Millisecond)
	}
}

// setState changes the state, and keeps the set of open transactions.
func (t *Transactions) setState(x *transaction, s state) {
	x.state = s
	if s == ongoing {
		t.open[x] = struct{}{}
	} else {
		delete(t.open, x)
		x.seen.begunIn = nil
	}
}

// sorted returns transactions sorted by their ids.
func sorted[K comparable, V any](all map[K]V, of func(K, V) *transaction) []*transaction {
	list := make([]*transaction, 0, len(all))
	for k, v := range all {
		list = append(list, of(k, v))
	}
	slices.SortFunc(list, func(a, b *transaction) int { return strings.Compare(a.id, b.id) })
	return list
}

func (t *Transactions) all() []*transaction {
	return sorted(t.byID, func(_ string, x *transaction) *transaction { return x })
}

func (t *Transactions) allOpen() []*transaction {
	return sorted(t.open, func(x *transaction, _ struct{}) *transaction { return x })
}
