// Package usage counts the state that clients create on a node: idempotent producers, groups and
// transactional ids. It decides whether a client may create more.
//
// The state is spread over many actors, so they share one ledger for each kind. Ledgers are safe
// for concurrent use. They read no clock, and an actor uses them only when its state changes size.
package usage

import (
	"cmp"
	"time"

	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/internal/memory/shares"
)

const (
	// memoryMin and memoryMax bound the memory limit from which defaults are derived.
	memoryMin = 64 << 20
	memoryMax = 256 << 30
	// warningInterval is the shortest time between two log lines of one kind.
	warningInterval = time.Minute
)

// Node has the ledgers of one node.
type Node struct {
	Producers        *Producers
	Groups           *Coordinators
	TransactionalIDs *Coordinators
	// The pools refuse nothing themselves. Their holders keep to what is allowed.
	StreamIndexes, QueueIndexes, NATSUnacked *shares.Pool
	// Traffic has no limit in bytes: it only counts.
	Traffic    *Traffic
	ClosedLogs *ClosedLogs
	Streams    *Streams
}

// New returns empty ledgers for a node with a memory limit; zero stands for 1 GiB.
func New(l setting.Layers, memoryBytes int64) *Node {
	memory := boundedMemory(memoryBytes)
	return &Node{
		Producers:        NewProducers(limitOf(l, shares.Producers, memory), l.Millis("producer.id.protection.ms")),
		Groups:           NewCoordinators(limitOf(l, shares.Groups, memory)),
		TransactionalIDs: NewCoordinators(limitOf(l, shares.TransactionalIDs, memory)),
		StreamIndexes:    shares.NewPool(shares.StreamIndexes, shares.StreamIndexes.Of(memory)),
		QueueIndexes:     shares.NewPool(shares.QueueIndexes, shares.QueueIndexes.Of(memory)),
		NATSUnacked:      shares.NewPool(shares.NATSUnacked, shares.NATSUnacked.Of(memory)),
		Traffic:          NewTraffic(int(l.Number("http.usage.metrics.max"))),
		ClosedLogs:       &ClosedLogs{},
		Streams:          &Streams{},
	}
}

// Resize follows a new memory limit. The ledger of producers keeps its size, because a smaller one
// would evict producers that are in use.
func (n *Node) Resize(l setting.Layers, memoryBytes int64) {
	memory := boundedMemory(memoryBytes)
	n.Groups.setLimit(limitOf(l, shares.Groups, memory))
	n.TransactionalIDs.setLimit(limitOf(l, shares.TransactionalIDs, memory))
	n.StreamIndexes.Resize(shares.StreamIndexes.Of(memory))
	n.QueueIndexes.Resize(shares.QueueIndexes.Of(memory))
	n.NATSUnacked.Resize(shares.NATSUnacked.Of(memory))
}

func boundedMemory(bytes int64) int64 { return min(max(cmp.Or(bytes, 1<<30), memoryMin), memoryMax) }

func limitOf(l setting.Layers, s *shares.Share, memory int64) Limit {
	return Limit{Setting: s.Setting, Bytes: min(l.Share(s, memory), 1<<50)}
}

// Limit is the bound of one kind of state, with the name of its setting.
type Limit struct {
	Setting string
	Bytes   int64
}

// Size is an amount of state. Bytes is an estimate of its memory.
type Size struct {
	Count int
	Bytes int64
}

// Verdict decides whether a client may create something. The zero Verdict means that it may.
type Verdict struct {
	Refused bool
	// Logs is set for a refusal that should be logged.
	Logs bool
}

// Stats is the state of a ledger. Counts are those since the node's start.
type Stats struct {
	Size
	Limit    Limit
	Refusals Events
	// EvictedIdle counts producers that were evicted after their protection time, and EvictedRecent
	// those that may still have been within it.
	EvictedIdle   int64
	EvictedRecent Events
	// Creators are the clients that have recently created most, the largest first.
	Creators []Creator
}

// Events counts something that is logged at most once in warningInterval.
type Events struct {
	Count int64
	// Last is the time of the newest one.
	Last   time.Time
	logged time.Time
}

// add counts n events, and reports whether a log line is due.
func (e *Events) add(n int, now time.Time) bool {
	e.Count += int64(n)
	e.Last = now
	if now.Sub(e.logged).Abs() < warningInterval {
		return false
	}
	e.logged = now
	return true
}
