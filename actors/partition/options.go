package partition

import (
	"cmp"
	"math"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/restart"
	"github.com/troupe-broker/troupe/actors/message/usage"
	"github.com/troupe-broker/troupe/actors/partition/producers"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/bufpool"
	"github.com/troupe-broker/troupe/persistence/log"
)

// Options identify the replica and set how it replicates.
type Options struct {
	ID message.PartitionID
	// Disk is the disk actor of the data directory; zero: that of the node.
	Disk message.Address
	// Leadership is what the broker knows when the partition starts.
	Leadership *message.Leadership
	// Spans records the spans of traced appends; nil: no tracing.
	Spans message.SpanRecorder
	// LagMax is replica.lag.time.max.ms: how long a follower in sync may lag; zero: 30 s.
	LagMax time.Duration
	// FetchMaxBytes is replica.fetch.max.bytes: how much a follower fetches at a time; zero: 1 MiB.
	FetchMaxBytes int32
	// ResidentBytes is replica.resident.bytes: how many of the newest bytes a follower leaves in
	// the page cache; negative: all.
	ResidentBytes int64
	// FetchBackoffMax is replica.fetch.backoff.ms: the longest pause between two fetches from a
	// leader that does not answer; zero: 1 s.
	FetchBackoffMax time.Duration
	// MemoryBytes is the node's memory limit, of which copied records get a share; zero: 1 GiB.
	MemoryBytes int64
	// ReserveTopics is disk.reserve.topics: the topics that may use the disk's reserve.
	ReserveTopics []string
	// Ledger counts the copied records of all replicas of the node; nil: those of this one.
	Ledger *bufpool.Ledger
	// Producers counts and limits the producers of all replicas of the node; nil: there is no limit.
	Producers *usage.Producers
	// ClosedLogs gets the size with which an idle log is closed; nil: nothing does.
	ClosedLogs *usage.ClosedLogs
	// Restart has the ledgers that bound the node's restart; nil: those of this replica alone.
	Restart *restart.Node
	// Rests lets followers rest and replicas become dormant. All nodes must have the same value.
	Rests bool
}

func (o Options) withDefaults() Options {
	o.LagMax = cmp.Or(o.LagMax, 30*time.Second)
	o.FetchMaxBytes = cmp.Or(o.FetchMaxBytes, 1<<20)
	o.FetchBackoffMax = cmp.Or(o.FetchBackoffMax, time.Second)
	o.MemoryBytes = cmp.Or(o.MemoryBytes, 1<<30)
	if o.Ledger == nil {
		o.Ledger = new(bufpool.Ledger)
	}
	if o.Restart == nil {
		o.Restart = restart.New(restart.Limits{})
	}
	return o
}

// New returns the constructor that a stage calls for the replica's first instance, and again after
// a failure. The instances share one carried, which has the newest leadership record. So a new
// instance knows the present leader epoch at once, and does not start in an earlier one.
func New(o Options) func() stage.Actor {
	shared := &carried{Options: o.withDefaults(), committed: o.Leadership.Committed, unproven: o.Leadership.FromDisk}
	shared.memory = memory{limit: shared.MemoryBytes, ledger: shared.Ledger}
	shared.producers.ledger = o.Producers
	shared.leastLag = math.MaxInt64
	shared.rejoin.isPending = shared.unproven
	return func() stage.Actor { return &Partition{carried: shared, activity: new(activity)} }
}

// carried is the state that outlives an instance of the actor.
type carried struct {
	Options
	instances uint64 // how many there were
	// memory has this replica's entries in the ledger, which the next instance has to clear.
	memory memory
	// producers is its entry in the ledger of producers, in the same way.
	producers producerAccount
	// scanBytes is its entry in the ledger of what a start would read.
	scanBytes int64
	// appendedBytes were appended since that entry was set.
	appendedBytes int64
	// budgetReserve bounds the tombstones and dead letters under a full budget.
	budgetReserve usage.BudgetReserve
	// leastLag is the fewest records that this follower has lacked while it was unproven.
	leastLag int64
	rejoin   rejoin
	// suspect: a sync has failed, and none of this log has succeeded since.
	suspect     bool
	proposedISR *message.NewISR // the last proposal
	// committed is the highest high watermark known, also from before a restart. It falls only with a
	// truncation.
	committed int64
	// servedEpoch is the last leader epoch in which the open log has agreed with the metadata.
	servedEpoch int32
	// recopyEpoch is the leader epoch in which this process last set a damaged log aside.
	recopyEpoch int32
	// unproven: the log may be an older copy.
	unproven bool
	// dormant: the broker actor was sent ReplicaDormant, and no WakeReplica since.
	dormant bool
	// logSetAside: the copy that Leadership.SetAsideFirst asks for is durable.
	logSetAside bool
	// hasQueues: the last metadata that was seen names share groups that keep the topic's records.
	hasQueues bool
	// refused has the producers that must first repeat a refused batch.
	refused producers.Refused
	// resignedAt is when this node last asked for another leader.
	resignedAt time.Time
	// pass is a compaction that may still be using the files; nil: none.
	pass *log.Compaction
	// unreadable are the batches whose records cannot be read; nil: the log was never opened.
	unreadable *log.Unreadable
}
