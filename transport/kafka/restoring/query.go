// Package restoring has the requests with which `troupe restore` fills a cluster, and prepares the
// batches that they carry.
//
// A request is a DescribeCluster with a [Query] as JSON in the field protocol.RestoreTag, and its
// response has a [Reply] there. Every query needs the right to alter the cluster, and may be
// repeated.
package restoring

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/persistence/backup"
)

// QueryBytesMax limits the JSON of a query.
const QueryBytesMax = 4 << 20

// Query has one of its fields set.
type Query struct {
	Status *Status `json:"status,omitempty"`
	Rights *Rights `json:"rights,omitempty"`
	Begin  *Topics `json:"begin,omitempty"`
	Append *Append `json:"append,omitempty"`
	State  *State  `json:"state,omitempty"`
	Share  *Share  `json:"share,omitempty"`
	Users  []User  `json:"users,omitempty"`
	Finish *Topics `json:"finish,omitempty"`
	// DeletedUsers ends the initial passwords of these names. A refusal of one refuses all.
	DeletedUsers []string `json:"deleted_users,omitempty"`
	// TakeOver makes the cluster the holder of its object store: see Cluster.TakeOverFrom.
	TakeOver bool `json:"take_over,omitempty"`
}

// Status asks for a Cluster.
type Status struct {
	// Backup is a backup to look for in the cluster's object store; empty: none.
	Backup string `json:"backup,omitempty"`
}

// Rights asks whether the client will have the rights that its restore needs. It changes nothing.
type Rights struct {
	// Rules are those that the restore adds before it needs the rights.
	Rules []message.ACL `json:"rules,omitempty"`
	Needs []Need        `json:"needs"`
}

// Need is an operation on a resource. For a user it is the setting of its password.
type Need struct {
	Operation kmsg.ACLOperation    `json:"operation"`
	Type      kmsg.ACLResourceType `json:"type"`
	Name      string               `json:"name"`
}

// Topics are topics of one backup, to be created or to be opened to clients.
type Topics struct {
	Backup         string  `json:"backup"`
	NextProducerID int64   `json:"next_producer_id,omitempty"`
	ValidateOnly   bool    `json:"validate_only,omitempty"`
	Topics         []Topic `json:"topics"`
}

// Topic is a topic that is restored.
type Topic struct {
	Name string `json:"name"`
	// From is its name in the backup.
	From string `json:"from"`
	// Attach: it takes over the objects of the backup. The node looks them up in its own store, so no
	// client can name an object.
	Attach            bool              `json:"attach,omitempty"`
	ID                message.TopicID   `json:"id,omitzero"`
	ReplicationFactor int16             `json:"replication_factor"`
	Configs           map[string]string `json:"configs"`
	Partitions        []Partition       `json:"partitions"`
}

// Source is how the metadata remembers where a topic is from.
func Source(backup, topic string) string { return backup + "/" + topic }

// Partition is a partition that is restored.
type Partition struct {
	// LeaderEpoch is at least that of all its batches.
	LeaderEpoch int32 `json:"leader_epoch"`
	// Base is where its log begins, unless it takes over objects.
	Base int64 `json:"base"`
}

// Append is a message.RestoreBatches for the node that leads the partition.
type Append struct {
	Topic     string `json:"topic"`
	Source    string `json:"source"`
	Partition int32  `json:"partition"`
	From      int64  `json:"from"`
	Last      bool   `json:"last,omitempty"`
}

// State stores values of a JetStream stream whose topic is being restored.
type State struct {
	Topic     string            `json:"topic"`
	Source    string            `json:"source"`
	Partition int32             `json:"partition"`
	Values    map[string][]byte `json:"values"`
}

// Share stores values of a share group whose topic is being restored, and adds the topic to that
// group.
type Share struct {
	Topic     string `json:"topic"`
	Source    string `json:"source"`
	Partition int32  `json:"partition"`
	backup.Share
}

// User is a user with its stored keys. One that has other keys already is left as it is, and gets
// the problem DuplicateResource.
type User struct {
	Name string `json:"name"`
	Keys []Keys `json:"keys"`
}

// Keys are a user's credential for one mechanism.
type Keys struct {
	Mechanism  message.SCRAMMechanism `json:"mechanism"`
	Iterations int32                  `json:"iterations"`
	Salt       []byte                 `json:"salt"`
	StoredKey  []byte                 `json:"stored_key"`
	ServerKey  []byte                 `json:"server_key"`
}

// Reply answers a Query.
type Reply struct {
	// Problem refuses the whole query.
	Problem message.Problem `json:"problem,omitzero"`
	// Problems has an entry for each topic, user or need, in order.
	Problems []message.Problem `json:"problems,omitempty"`
	// End is the committed end of the log after an Append.
	End     int64    `json:"end,omitempty"`
	Cluster *Cluster `json:"cluster,omitempty"`
}

// Cluster is what a node knows of the cluster that is filled.
type Cluster struct {
	// Nodes counts those that run and may get replicas.
	Nodes int `json:"nodes"`
	// HasStore: topics can be tiered. HasBackup: they can take over the backup's objects.
	HasStore  bool `json:"has_store"`
	HasBackup bool `json:"has_backup"`
	// TakeOverFrom is the cluster that holds the store, if the settings allow taking it over.
	TakeOverFrom string `json:"take_over_from,omitempty"`
	// Retention is that of a topic without settings of its own.
	Retention backup.Retention `json:"retention"`
	// FirstAdministrator is the asking user, if its password is that of the configuration.
	FirstAdministrator string `json:"first_administrator,omitempty"`
	// AllowsByDefault is allow.everyone.if.no.acl.found.
	AllowsByDefault bool `json:"allows_by_default,omitempty"`
	// HasShareGroups and HasLevel5 are always set. The restore command of the previous release
	// reads them.
	HasShareGroups bool `json:"has_share_groups,omitempty"`
	HasLevel5      bool `json:"has_level5,omitempty"`
	// Level is the feature level in force.
	Level message.Level `json:"level,omitempty"`
	// Topics are those that are not internal, by name.
	Topics map[string]Existing `json:"topics"`
}

// Existing is a topic of the cluster.
type Existing struct {
	// Source is empty unless a restore has created it.
	Source    string `json:"source,omitempty"`
	Restoring bool   `json:"restoring,omitempty"`
	// Replicas counts those of its first partition.
	Replicas int16 `json:"replicas,omitempty"`
}
