package message

import (
	"time"

	"github.com/troupe-broker/troupe/persistence/logview"
)

// Messages between client connections and the actor that delivers a partition's records to share
// groups (KIP-932), on the same node. That actor may answer any request with a ShareResult that
// refuses it.

// ShareStateTopic is the internal topic that stores which records share groups have finished. It
// has Kafka's name, and the format of StreamStateTopic.
const ShareStateTopic = "__share_group_state"

// ShareGroupBytesMax is the length of the longest id of a share group.
const ShareGroupBytesMax = 1024

// SharesAt is the address of the actor that starts a node's share actors. It passes each
// ShareRequest on to one of them.
func SharesAt(n NodeID) Address { return Address{Node: n, Kind: KindShares} }

// ShareAt is the address of the actor that delivers a partition's records to share groups. It runs
// only beside the leader, and publishes a value while it runs.
func ShareAt(n NodeID, p PartitionID) Address { return Address{Node: n, Kind: KindShare, Partition: p} }

// ShareRequest is a request that starts a partition's share actor if it is sent to SharesAt.
type ShareRequest interface{ SharePartition() PartitionID }

// ShareSession identifies a member's session at a partition's leader.
type ShareSession struct {
	Group, Member string
	// Connection is the number of the connection that has the session.
	Connection uint64
}

// ShareTicket names the save of a partition's state that a response has to wait for. The zero
// value names none.
type ShareTicket struct {
	// Instance identifies one start of the actor.
	Instance uint64
	Round    uint64
}

// AckType is what a member has done with a record.
type AckType int8

// The types of the protocol.
const (
	AckGap AckType = iota // the offset has no record
	AckAccept
	AckRelease
	AckReject
	AckRenew // KIP-1222
)

// AckBatch acknowledges the offsets from First to Last. Types has one type for all of them, or one
// for each.
type AckBatch struct {
	First, Last int64
	Types       []AckType
	// Error is the handler's error for released and rejected records; empty if it is not known.
	Error string
	// Returned: the released records have not failed.
	Returned bool
}

// AcknowledgeRecords applies all of its batches or none. RecordsAcknowledged answers it at once.
type AcknowledgeRecords struct {
	Partition PartitionID
	Session   ShareSession
	Batches   []AckBatch
	// Closes: the request closes the session, so a release without an error is no failure.
	Closes bool
	// Relayed: the member has sent it to a former leader, so it is about that leader's locks.
	Relayed bool
}

// RecordsAcknowledged answers AcknowledgeRecords. The client must not learn of it before the save.
type RecordsAcknowledged struct{ Ticket ShareTicket }

// AcquireRecords locks ready records for a member. RecordsAcquired answers it, and does not wait
// for records to arrive.
type AcquireRecords struct {
	Partition  PartitionID
	Session    ShareSession
	MaxRecords int
	MaxBytes   int
	// OneAtLeast lets the first batch exceed MaxBytes.
	OneAtLeast bool
	// WholeBatches lets the rest of the last batch exceed MaxRecords (KIP-1206).
	WholeBatches bool
	// Serial: the client fetches only when it is done with all its records.
	Serial bool
}

// AcquiredRange has the offsets from First to Last, which are delivered for the same time.
type AcquiredRange struct {
	First, Last   int64
	DeliveryCount int16
}

// RecordsAcquired answers AcquireRecords. Ranges and slices ascend. The client must not get them
// before the save, which proves that no later leader has delivered them.
type RecordsAcquired struct {
	Ranges []AcquiredRange
	// Slices have the batches of all ranges, and may have other records.
	Slices []logview.Slice
	Ticket ShareTicket
	// Wait is set if the member is claimed. Its fetch waits for no longer, and sends no WatchShare.
	Wait time.Duration
}

// AwaitShareSaved asks for a ShareResult once a save is committed.
type AwaitShareSaved struct{ Ticket ShareTicket }

// ReturnRecords gives back acquired records that the client has never got. That counts as no
// delivery. It has no answer.
type ReturnRecords struct {
	Session ShareSession
	Ranges  []AcquiredRange
}

// EndShareSession releases the records of a session and ends its WatchShare. It has no answer.
type EndShareSession struct {
	Session ShareSession
	// Lost: the connection has ended without a request to close the session.
	Lost bool
	// Detached: the member may still work on its records, so their locks stay.
	Detached bool
}

// WatchShare asks for a ShareResult when the group has records to acquire. Only one watcher is
// answered at a time. It must then send AcquireRecords or UnwatchShare, so that the next one is.
type WatchShare struct{ Session ShareSession }

// UnwatchShare withdraws a WatchShare, or declines its answer. It has no answer.
type UnwatchShare struct{ Session ShareSession }

// SharePartition implements ShareRequest.
func (m *AcknowledgeRecords) SharePartition() PartitionID { return m.Partition }

// SharePartition implements ShareRequest.
func (m *AcquireRecords) SharePartition() PartitionID { return m.Partition }
