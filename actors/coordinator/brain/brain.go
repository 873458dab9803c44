// Package brain is the interface between a coordinator's actor and its state machine, which keeps
// groups or transactions.
//
//	request, time ─▶ StateMachine ─▶ Effects: records to write, then replies and requests to send
//	                   ▲                                                          │
//	                   └──────────────────── HandleAnswer ◀───────────────────────┘
//
// A state machine changes its state at once. Its effects leave the actor when the records are
// committed. If the records cannot be written the actor discards the state machine and builds a
// new one by replaying the log.
//
// This package decides nothing.
package brain

import (
	"time"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
)

// StateMachine keeps the state of one coordinator and decides for it.
type StateMachine interface {
	// SetMetadata installs newer metadata and the broker's current settings.
	SetMetadata(img *image.Image, layers setting.Layers)
	// Decide handles a request, whose reply may follow later. known is false if the request is not
	// one for this state machine.
	Decide(now time.Time, from Caller, ask any) (out Effects, known bool)
	// HandleAnswer takes the answer to a request of the state machine's own. A nil answer means
	// that none arrived: nobody knows whether the request was carried out.
	HandleAnswer(now time.Time, ref, answer any) Effects
	// TopicsChanged reports deleted topics, and topics that are new or have more partitions.
	// Without names, anything may have changed, such as the settings of groups.
	TopicsChanged(now time.Time, gone, grown []string) Effects
	// Due is the time of the next Expire; zero: never.
	Due() time.Time
	// Expire does everything that is due now.
	Expire(now time.Time) Effects
	// Replay applies a record of the log. After an error, which shows what is wrong with the record,
	// nothing has changed.
	Replay(now time.Time, r Record) error
	// ReplayMarker applies a transaction marker of the log.
	ReplayMarker(now time.Time, m Marker)
	// Loaded ends the replay of the log.
	Loaded(now time.Time) Effects
	// Count is the number of groups or transactional ids.
	Count() int
}

// HeartbeatHolder is a state machine that holds heartbeats until there is news of their group.
type HeartbeatHolder interface {
	// ForgetHeld drops all held heartbeats and returns their callers. The actor uses it when
	// another node may coordinate by now and have news for them.
	ForgetHeld() []Caller
	message.InspectableGroups
}

// CreationFollower is a state machine that treats new topics differently from those that grow.
type CreationFollower interface {
	// TopicsCreated follows the TopicsChanged that has these topics among the grown ones.
	TopicsCreated(now time.Time, names []string) Effects
}

// RenameFollower is a state machine that keeps state under the names of topics.
type RenameFollower interface {
	// TopicsRenamed follows metadata in which topics were deleted or undeleted. It precedes the next
	// request, which can overtake the TopicsChanged with their names.
	TopicsRenamed(now time.Time) Effects
}

// DamageFollower is a state machine that makes up for records which its replay has lacked.
type DamageFollower interface {
	// DamageSkipped is called during the replay, in the place of a damaged range.
	DamageSkipped(now time.Time)
}

// Limited is a state machine whose size counts towards a limit of the node.
type Limited interface {
	// Bytes estimates the memory of the state.
	Bytes() int64
	// Creates reports whether a request would create a group or a transactional id, and its name.
	Creates(request any) (name string, creates bool)
	// Refusal returns the answer that refuses such a request.
	Refusal(request any, p message.Problem) any
}

// Env is what a state machine knows of the coordinator that it runs in.
type Env struct {
	Node        message.NodeID
	Partition   message.PartitionID // of the internal topic
	LeaderEpoch int32               // of the internal topic's partition
	// NewUUID returns a new random UUID.
	NewUUID func() message.TopicID
}

// Caller is a number for a request that waits for a reply. Only the actor can resolve it; 0 means
// that nobody waits.
type Caller uint64

// Record is a record to write. A nil Value is a tombstone for Key.
type Record struct {
	Key, Value []byte
	Txn        *Txn // transaction that the record belongs to; nil: Effects.Txn, or none
}

// Txn is a producer id with its epoch, and so one transaction in a partition.
type Txn struct {
	ProducerID    int64
	ProducerEpoch int16
}

// Marker ends a producer's transaction. Its epoch may be above the transaction's (KIP-890).
type Marker struct {
	Txn
	Commit bool
}

// Size is about how many bytes a record takes.
func (r *Record) Size() int { return len(r.Key) + len(r.Value) }

// Reply is a reply to a caller. It leaves when everything that was decided before it is committed.
type Reply struct {
	To      Caller
	Message any
}

// Ask is a request of the state machine's own. It is sent when everything that was decided before
// it is committed. HandleAnswer is called once with Ref and the answer.
type Ask struct {
	Ref     any // chosen by the state machine
	To      message.Address
	Message any
	Timeout time.Duration
}

// Effects is what the actor has to do after a request, an answer or the passing of time.
type Effects struct {
	Records  []Record
	Txn      *Txn // transaction that the records are written as a part of; nil: none
	Replies  []Reply
	Asks     []Ask
	Warnings []Warning
}

// Warning is a line for the node's log.
type Warning struct {
	Text string
	// Attributes are keys and values.
	Attributes []any
}
