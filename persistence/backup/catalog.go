// Package backup is the catalog of a backup: what a cluster had at one cut, and where its records
// are. It knows no store but logview.Store.
//
//	backups/ID    the catalog; it is written last, so a backup without one is not finished
//	drafts/ID.N   how far an unfinished backup has come, in the same format
//	pins/NAME     keeps the objects of the catalog or draft with that name (package remote)
//	topics/...    the records (package remote)
//
// A catalog is the line "troupe-backup FORMAT SHA256", and the JSON that has this checksum. The
// format is the lowest that no earlier release misreads: 3 if it has the state of share groups,
// else 2 for a partial backup, and else 1.
package backup

import (
	"cmp"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/persistence/ids"
	"github.com/troupe-broker/troupe/persistence/logview"
)

// Catalog describes a backup.
type Catalog struct {
	ID string `json:"id"`
	// Time is that of the cut.
	Time time.Time `json:"time"`
	// Selection has the sorted names and patterns of a partial backup's topics. Such a backup has no
	// users, quotas and settings but those of its share groups. It is empty for a whole backup.
	Selection []string `json:"selection,omitempty"`
	Metadata
	// Groups are sorted by name.
	Groups []Group `json:"groups,omitempty"`
	// Warnings name what the backup lacks.
	Warnings []string `json:"warnings,omitempty"`
}

// Metadata is what the metadata quorum has of a cluster.
type Metadata struct {
	Cluster string `json:"cluster"`
	// Level is the cluster's feature level. It is 0 in backups from below level 6.
	Level int `json:"level,omitempty"`
	// NextProducerID is above the id of every producer that the cluster has assigned.
	NextProducerID int64 `json:"next_producer_id"`
	// Topics are sorted by name. A catalog has `_schemas`, and no topic of the coordinators.
	Topics      []Topic      `json:"topics"`
	Credentials []Credential `json:"credentials,omitempty"`
	ACLs        []ACL        `json:"acls,omitempty"`
	Quotas      []Quota      `json:"quotas,omitempty"`
	Blocks      []Block      `json:"blocks,omitempty"`
	// DeletedUsers are names whose initial password in a node's settings no longer counts.
	DeletedUsers []string `json:"deleted_users,omitempty"`
	// Configs are the dynamic settings of everything but topics, without passwords.
	Configs []Config `json:"configs,omitempty"`
	// Retention is that of a topic without settings of its own.
	Retention Retention `json:"retention"`
}

// Block shuts a person or a service out. Its fields are as in protocol.Block.
type Block struct {
	Name       string    `json:"name"`
	Principals []string  `json:"principals,omitempty"`
	Spared     []string  `json:"spared,omitempty"`
	Reason     string    `json:"reason,omitempty"`
	By         string    `json:"by,omitempty"`
	At         time.Time `json:"at"`
}

// Retention has the values of retention.ms, retention.bytes and cleanup.policy.
type Retention struct {
	Millis int64  `json:"ms"`
	Bytes  int64  `json:"bytes"`
	Policy string `json:"policy"`
}

// Topic is a topic with the settings that it has of its own.
type Topic struct {
	Name              string            `json:"name"`
	ID                ids.TopicID       `json:"id"`
	ReplicationFactor int16             `json:"replication_factor"`
	Configs           map[string]string `json:"configs,omitempty"`
	// Partitions are by index.
	Partitions []Partition `json:"partitions"`
	// OtherID is the id that clients knew if that differs from ID, and else zero.
	OtherID ids.TopicID `json:"other_id,omitzero"`
}

// PublicID returns the id that clients knew.
func (t *Topic) PublicID() ids.TopicID { return cmp.Or(t.OtherID, t.ID) }

// Partition is a partition's log up to the cut.
type Partition struct {
	// LeaderEpoch is that of the cut, and at least that of every batch.
	LeaderEpoch int32 `json:"leader_epoch"`
	// Tier has the records, from the log start to the cut. Abort markers follow for the transactions
	// that were open, so every transaction in it has ended.
	Tier logview.Tier `json:"tier"`
	// Chain is the part of Tier that the next backup can continue.
	Chain Chain `json:"chain"`
	// StreamState has the values of a JetStream stream in `__stream_state`, by name.
	StreamState map[string][]byte `json:"stream_state,omitempty"`
	// Shares are sorted by group.
	Shares []Share `json:"shares,omitempty"`
}

// Share is the state of a share group in a partition. It ends with the partition, at the latest.
type Share struct {
	Group string `json:"group"`
	// Values are those of `__share_group_state`, in the order in which they are to be stored.
	Values []Value `json:"values"`
	// Level5 has more values in the backups of releases 0.5.0 to 0.7.0. They are stored after the
	// others, and replace some of them.
	Level5 []Value `json:"level5,omitempty"`
}

// Value is a named value. Neither needs to be UTF-8.
type Value struct {
	Name  []byte `json:"name"`
	Value []byte `json:"value"`
}

// Chain is a copy of a log up to a last stable offset.
type Chain struct {
	Tier logview.Tier `json:"tier"`
	// LeaderEpoch is the last one in which the log is known to have had these records.
	LeaderEpoch int32 `json:"leader_epoch"`
	// Fingerprint identifies the last batch; 0 if the cluster has uploaded that.
	Fingerprint uint64 `json:"fingerprint,omitempty"`
	// PurgeLimit is the offset below which compaction may remove tombstones and markers without the
	// chain missing one that it needs.
	PurgeLimit int64 `json:"purge_limit,omitempty"`
}

// Group has the committed offsets of a group, sorted by topic and partition.
type Group struct {
	Name    string   `json:"name"`
	Offsets []Offset `json:"offsets"`
}

// Offset is a committed offset. It is at most the end of its partition in the backup.
type Offset struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Offset    int64  `json:"offset"`
	// Metadata need not be UTF-8.
	Metadata []byte `json:"metadata,omitempty"`
}

// Credential is what a cluster stores of a user's password for one SCRAM mechanism.
type Credential struct {
	User       string `json:"user"`
	Mechanism  int8   `json:"mechanism"`
	Iterations int32  `json:"iterations"`
	Salt       []byte `json:"salt"`
	StoredKey  []byte `json:"stored_key"`
	ServerKey  []byte `json:"server_key"`
}

// ACL is an access rule, with the numbers of Kafka's protocol.
type ACL struct {
	ResourceType int8   `json:"resource_type"`
	Pattern      int8   `json:"pattern"`
	Name         string `json:"name"`
	Principal    string `json:"principal"`
	Host         string `json:"host"`
	Operation    int8   `json:"operation"`
	Permission   int8   `json:"permission"`
}

// Quota has the quotas of one entity.
type Quota struct {
	// Entity has a name for each type, such as "user". Nil stands for the default.
	Entity map[string]*string `json:"entity"`
	Values map[string]float64 `json:"values"`
}

// Config has the dynamic settings of one resource.
type Config struct {
	// ResourceType is the number in Kafka's protocol: a broker, client metrics or a group.
	ResourceType int8 `json:"resource_type"`
	// Name is empty for the default of all brokers.
	Name   string            `json:"name"`
	Values map[string]string `json:"values"`
}

// Topic returns the topic with a name; nil if there is none.
func (m *Metadata) Topic(name string) *Topic {
	for i := range m.Topics {
		if m.Topics[i].Name == name {
			return &m.Topics[i]
		}
	}
	return nil
}

// ShareGroups returns the sorted names of those with state in a topic.
func (m *Metadata) ShareGroups() (names []string) {
	for _, t := range m.Topics {
		for i := range t.Partitions {
			for _, s := range t.Partitions[i].Shares {
				names = append(names, s.Group)
			}
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// Bytes is the size of the batches in the topic's objects.
func (t *Topic) Bytes() (n int64) {
	for i := range t.Partitions {
		n += t.Partitions[i].Tier.Bytes
	}
	return n
}
