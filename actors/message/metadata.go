package message

import "github.com/troupe-broker/troupe/persistence/logview"

// Metadata records are the controller's decisions, kept in the metadata log. Package image applies
// them to the metadata image. The records of one decision are one entry of the log, and apply
// together or not at all.

// MetadataRecord is one of the records below.
type MetadataRecord interface{ metadataRecord() recordTag }

// ClusterRecord sets the cluster's id. It is the first record of every metadata log.
type ClusterRecord struct{ ID string }

// TopicRecord creates a topic without partitions.
type TopicRecord struct {
	Name     string
	ID       TopicID
	Internal bool
}

// PartitionRecord creates a partition, whose index is the topic's number of partitions so far, or
// replaces the record of an existing one.
type PartitionRecord struct {
	Partition      PartitionID
	Leader         NodeID
	LeaderEpoch    int32
	PartitionEpoch int32
	Replicas       []NodeID
	ISR            []NodeID
	ELR            []NodeID
	LastKnownELR   []NodeID
	Adding         []NodeID
	Removing       []NodeID
	// Unclean is stored under a tag of its own.
	Unclean UncleanElections
	// Emptied are the replicas that have lost records with their disks or files, and have not been in
	// sync since. They are stored in the same way.
	Emptied []NodeID
	// Placement is stored under a tag of its own.
	Placement Placement
}

// TierRecord replaces the tier of a partition. It changes no epoch.
type TierRecord struct {
	Partition PartitionID
	Tier      logview.Tier
}

// RestoreRecord notes that a topic is from a backup.
type RestoreRecord struct {
	Topic TopicID
	// Source names the backup and its topic.
	Source string
	// Restoring: the logs are not complete, so clients may neither read nor write them.
	Restoring bool
}

// TopicRemoved purges a topic with its partitions and configs. Only that frees files and objects.
type TopicRemoved struct{ ID TopicID }

// ConfigRecord sets one config of a resource. A nil Value removes the override.
type ConfigRecord struct {
	Resource
	Key   string
	Value *string
}

// BrokerRecord registers a node.
//
// With a new incarnation, whatever the node had not made durable may be lost. Every partition that
// it leads gets the next leader epoch, and every partition of which it is a replica gets the next
// partition epoch, so that no leader relies on the node's earlier progress.
type BrokerRecord struct {
	Node        NodeID
	Epoch       int64
	Incarnation TopicID
	Rack        string
	Fenced      bool
	Endpoints   []Endpoint
}

// FenceRecord fences or unfences a registered node.
type FenceRecord struct {
	Node   NodeID
	Epoch  int64 // of the node's registration
	Fenced bool
}

// DrainRecord sets whether a registered node may lead and be in sync. It holds until the node's
// next registration.
type DrainRecord struct {
	Node     NodeID
	Epoch    int64 // of the node's registration
	Draining bool
}

// DirectoryRecord sets the data directory of a node's registration (KIP-853). A node that lost its
// disk returns with another directory, and is another voter. It holds until the node's next
// registration.
type DirectoryRecord struct {
	Node      NodeID
	Epoch     int64 // of the node's registration
	Directory TopicID
}

// BrokerRemoved removes a node from the cluster.
type BrokerRemoved struct{ Node NodeID }

// FeatureRecord finalizes a feature level (KIP-584). Level 0 is a level like any other; Gone
// removes the feature.
type FeatureRecord struct {
	Name  string
	Level int16
	Gone  bool
}

// ProducerIDsRecord reserves every producer id below Next.
type ProducerIDsRecord struct{ Next int64 }

// NodeIDsRecord reserves every node id below Next: the controller assigns none of them any more.
type NodeIDsRecord struct{ Next NodeID }

// ACLRecord adds or removes a rule of access control.
type ACLRecord struct {
	ACL
	Gone bool
}

// SCRAMRecord sets or removes a user's credential.
type SCRAMRecord struct {
	SCRAMCredential
	Gone bool
}

// QuotaRecord sets or removes a client quota.
type QuotaRecord struct {
	Entity QuotaEntity
	QuotaOp
}

// DelegationTokenRecord sets or removes a delegation token. Of a removed one, only the ID is set.
type DelegationTokenRecord struct {
	DelegationToken
	Gone bool
}

type recordTag uint8

const (
	tagCluster recordTag = iota + 1
	tagTopic
	tagPartition
	tagTopicRemoved
	tagConfig
	tagBroker
	tagFence
	tagBrokerRemoved
	tagFeature
	tagProducerIDs
	tagDrain
	tagDirectory
	tagNodeIDs
	tagACL
	tagSCRAM
	tagQuota
	tagDelegationToken
	tagUncleanPartition
	tagEmptiedPartition
	tagTier
	tagRestore
	tagPlacedPartition
	tagMirror
	tagMirrorCut
	tagMirroredTopic
	tagMirroredPartition
	tagProbation
	tagMirrorWithGroups
	tagFormerMirror
	tagRejoinedPartition
	tagMirrorWithReports
	tagTopicName
	tagDeletionClock
	tagIDName
	tagShortLived
	tagAwaitsReplicas
	tagFormerTier
	tagBlock
	tagPerson
)

func (*ClusterRecord) metadataRecord() recordTag         { return tagCluster }
func (*TopicRecord) metadataRecord() recordTag           { return tagTopic }
func (*TopicRemoved) metadataRecord() recordTag          { return tagTopicRemoved }
func (*ConfigRecord) metadataRecord() recordTag          { return tagConfig }
func (*BrokerRecord) metadataRecord() recordTag          { return tagBroker }
func (*FenceRecord) metadataRecord() recordTag           { return tagFence }
func (*DrainRecord) metadataRecord() recordTag           { return tagDrain }
func (*DirectoryRecord) metadataRecord() recordTag       { return tagDirectory }
func (*BrokerRemoved) metadataRecord() recordTag         { return tagBrokerRemoved }
func (*FeatureRecord) metadataRecord() recordTag         { return tagFeature }
func (*ProducerIDsRecord) metadataRecord() recordTag     { return tagProducerIDs }
func (*NodeIDsRecord) metadataRecord() recordTag         { return tagNodeIDs }
func (*ACLRecord) metadataRecord() recordTag             { return tagACL }
func (*SCRAMRecord) metadataRecord() recordTag           { return tagSCRAM }
func (*QuotaRecord) metadataRecord() recordTag           { return tagQuota }
func (*DelegationTokenRecord) metadataRecord() recordTag { return tagDelegationToken }
func (*TierRecord) metadataRecord() recordTag            { return tagTier }
func (*RestoreRecord) metadataRecord() recordTag         { return tagRestore }

func (r *MirrorRecord) metadataRecord() recordTag {
	if r.Reports != nil {
		return tagMirrorWithReports
	}
	if r.CopiedGroups != nil {
		return tagMirrorWithGroups
	}
	return tagMirror
}

func (*MirrorCutRecord) metadataRecord() recordTag     { return tagMirrorCut }
func (*MirroredTopicRecord) metadataRecord() recordTag { return tagMirroredTopic }

func (r *PartitionRecord) metadataRecord() recordTag {
	if r.Placement != PlacedByPolicy {
		return tagPlacedPartition
	}
	if len(r.Emptied) > 0 {
		return tagEmptiedPartition
	}
	if len(r.Unclean) > 0 {
		return tagUncleanPartition
	}
	return tagPartition
}
