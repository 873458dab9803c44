// Package cut has the requests with which `troupe backup` finds a cut through all logs.
//
// A request is a DescribeCluster with a [Query] as JSON in the field protocol.BackupTag, and its
// response has a [Reply] there. Every query needs the right to alter the cluster.
//
// The leaders keep the records of a cut while the backup has a [Hold].
package cut

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/persistence/backup"
	"github.com/troupe-broker/troupe/persistence/logview"
)

// QueryBytesMax limits the JSON of a query.
const QueryBytesMax = 256 << 10

// HoldPartitionsMax is a number of partitions with which every Hold fits a query.
const HoldPartitionsMax = 900

// Query has one of its fields set, except for Cut.
type Query struct {
	// Metadata asks for everything that the metadata quorum had decided before the request.
	Metadata bool `json:"metadata,omitempty"`
	// Bounds asks about the partitions of a stage that the node leads.
	Bounds Stage `json:"bounds,omitempty"`
	// Cut is the token of a hold, which keeps the logs as these Bounds show them.
	Cut  uint64 `json:"cut,omitempty"`
	Hold *Hold  `json:"hold,omitempty"`
	// Pause and Resume go to the node's transaction coordinators.
	Pause  *Pause `json:"pause,omitempty"`
	Resume uint64 `json:"resume,omitempty"`
}

// Hold is a message.HoldLog for those of some partitions that the node leads.
type Hold struct {
	Token uint64 `json:"token"`
	// Step begins, renews or releases the hold.
	Step message.HoldStep `json:"step"`
	// Partitions has the indexes by topic.
	Partitions map[string][]int32 `json:"partitions"`
}

// BackupRack is the rack with which a backup reads a log that has no hold.
const BackupRack = "troupe-backup"

const heldRackPrefix = "troupe-hold "

// HeldRack returns the rack with which a Fetch of one partition reads the log as it was at a hold's
// cut. The backup needs no record below from any more. If the hold has ended, the partition's error
// is OFFSET_NOT_AVAILABLE.
func HeldRack(token uint64, from int64) string {
	return fmt.Sprintf("%s%d %d", heldRackPrefix, token, from)
}

// ParseHeldRack returns the request for the view that a rack names; nil for any other rack.
func ParseHeldRack(rack []byte) *message.HoldLog {
	if !strings.HasPrefix(string(rack), heldRackPrefix) {
		return nil
	}
	m := &message.HoldLog{Step: message.HoldRead}
	if _, err := fmt.Sscanf(string(rack), heldRackPrefix+"%d %d", &m.Token, &m.From); err != nil {
		return nil
	}
	return m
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
	// Progress are offsets and the state of streams and share groups, which refer to records.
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
	case message.OffsetsTopic, message.StreamStateTopic, message.ShareStateTopic:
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
	// Copied has message.AccountCopied by the name of its resource. The checksums are as secret as
	// the password hashes.
	Copied map[string]string `json:"copied,omitempty"`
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
	Mirrored          bool              `json:"mirrored,omitempty"`
	Partitions        []Partition       `json:"partitions"`
	// OtherID is the id in Kafka's protocol if that differs from ID, and else zero.
	OtherID message.TopicID `json:"other_id,omitzero"`
}

// PublicID returns the topic's id in Kafka's protocol.
func (t *Topic) PublicID() message.TopicID { return cmp.Or(t.OtherID, t.ID) }

// Partition is a partition of the cluster.
type Partition struct {
	Leader      message.NodeID `json:"leader"`
	LeaderEpoch int32          `json:"epoch"`
	// UncleanEpoch is the leader epoch of the last unclean election; -1 if there was none.
	UncleanEpoch int32 `json:"unclean"`
	// RewindEpoch is the leader epoch in which a mirror has last voided a tail; 0 if none has.
	RewindEpoch int32         `json:"rewind,omitempty"`
	Tier        *logview.Tier `json:"tier,omitempty"`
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
	// Held: the log can be read as it is now, with HeldRack.
	Held bool `json:"held,omitempty"`
}

// Coordinator is a transaction coordinator.
type Coordinator struct {
	Partition   int32 `json:"partition"`
	LeaderEpoch int32 `json:"epoch"`
}
