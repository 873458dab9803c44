// Package cut has the requests with which `troupe backup` finds a cut through all logs.
//
// A request is a DescribeCluster with a [Query] as JSON in the field protocol.BackupTag, and its
// response has a [Reply] there. Every query needs the right to alter the cluster.
package cut

import (
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/persistence/backup"
	"github.com/troupe-broker/troupe/persistence/logview"
)

// QueryBytesMax limits the JSON of a query.
const QueryBytesMax = 1 << 10

// Query has one of its fields set.
type Query struct {
	// Metadata asks for everything that the metadata quorum had decided before the request.
	Metadata bool `json:"metadata,omitempty"`
	// Bounds asks about the partitions of a stage that the node leads.
	Bounds Stage `json:"bounds,omitempty"`
	// Pause and Resume go to the node's transaction coordinators.
	Pause  *Pause `json:"pause,omitempty"`
	Resume uint64 `json:"resume,omitempty"`
}

// Pause is a message.PauseCommits.
type Pause struct {
	Token uint64        `json:"token"`
	For   time.Duration `json:"for"`
}

// Stage is a class of topics. A cut takes the ends of one stage after the other, so that whatever a
// record refers to is in the cut too.
type Stage int

// The stages, in their order.
const (
	// Progress are the offsets of groups and the state of streams, which refer to records.
	Progress Stage = iota + 1
	// Records are those of all other topics.
	Records
	// Schemas are registered before records refer to them.
	Schemas
)

// StageOf returns the stage of a topic; 0 if no backup reads it.
func StageOf(topic string) Stage {
	switch topic {
	case message.TransactionStateTopic:
		return 0
	case message.OffsetsTopic, message.StreamStateTopic:
		return Progress
	case message.SchemasTopic:
		return Schemas
	}
	return Records
}

// Reply answers a Query.
type Reply struct {
	// Problem refuses the whole query.
	Problem  message.Problem `json:"problem,omitzero"`
	Metadata *Metadata       `json:"metadata,omitempty"`
	// Bounds lack the partitions whose latest offset the node does not know.
	Bounds []Bounds `json:"bounds,omitempty"`
	// Coordinators are the partitions of the transactions' topic that are paused, or were until now.
	Coordinators []Coordinator `json:"coordinators,omitempty"`
}

// Metadata is the cluster's metadata.
type Metadata struct {
	// Saved has all but the topics.
	Saved backup.Metadata `json:"saved"`
	// Topics include those of the coordinators.
	Topics []Topic `json:"topics"`
	// Warnings name what is left out.
	Warnings []string `json:"warnings,omitempty"`
}

// Topic is a topic of the cluster.
type Topic struct {
	Name              string            `json:"name"`
	ID                message.TopicID   `json:"id"`
	ReplicationFactor int16             `json:"replication_factor"`
	Configs           map[string]string `json:"configs,omitempty"`
	Compacted         bool              `json:"compacted,omitempty"`
	Partitions        []Partition       `json:"partitions"`
}

// Partition is a partition of the cluster.
type Partition struct {
	Leader      message.NodeID `json:"leader"`
	LeaderEpoch int32          `json:"epoch"`
	// UncleanEpoch is the leader epoch of the last unclean election; -1 if there was none.
	UncleanEpoch int32         `json:"unclean"`
	Tier         *logview.Tier `json:"tier,omitempty"`
}

// Bounds are the offsets of a leader's log at one moment.
type Bounds struct {
	// Partition is the text of its id.
	Partition   string `json:"id"`
	LeaderEpoch int32  `json:"epoch,omitempty"`
	Start       int64  `json:"start,omitempty"`
	Stable      int64  `json:"stable,omitempty"`
	// End is the high watermark.
	End int64 `json:"end,omitempty"`
	// Sealed is the offset from which on compaction has read nothing.
	Sealed int64 `json:"sealed,omitempty"`
	// Purged is the offset after the last tombstone or marker that compaction may have removed.
	Purged int64 `json:"purged,omitempty"`
}

// Coordinator is a transaction coordinator.
type Coordinator struct {
	Partition   int32 `json:"partition"`
	LeaderEpoch int32 `json:"epoch"`
}
