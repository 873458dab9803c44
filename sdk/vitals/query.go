// Package vitals has what a node reports about itself and its last hour, as it travels in a tagged
// field of DescribeCluster. Nodes and clients share it; programs ask through package admin.
//
// A request has a [Query] as JSON in the field [Tag], and its response a [Reply]. Kafka and older
// nodes ignore the field.
package vitals

import (
	"time"

	"github.com/troupe-broker/troupe/internal/protocol"
)

// Tag is the tagged field of DescribeCluster.
const Tag = protocol.VitalsTag

// ProbeRack is the rack in a Fetch that only looks at a record's age. A node counts such a request
// neither as traffic nor as a client of the topic, if its user may describe the cluster.
const ProbeRack = "troupe-probe"

// Limits of a query and its reply.
const (
	QueryBytesMax = 256 << 10
	ReplyBytesMax = 32 << 20
	// LaggingGroups is how many groups a node adds to its own history.
	LaggingGroups = 5
)

// Query chooses the parts of a [Reply].
type Query struct {
	// Report asks for the node's state. It needs DESCRIBE on the cluster.
	Report bool `json:"report,omitempty"`
	// Node asks for the node's history, which needs the same, and the history of its most lagging
	// groups.
	Node bool `json:"node,omitempty"`
	// Topic and Group ask for the history of one topic or group. Each needs DESCRIBE on it.
	Topic string `json:"topic,omitempty"`
	Group string `json:"group,omitempty"`
	// Trends asks for the newest values of all topics and groups that the client may describe.
	Trends bool `json:"trends,omitempty"`
	// Users asks for the traffic of each user. It needs DESCRIBE on the cluster.
	Users bool `json:"users,omitempty"`
	// Usage asks for the size and the traffic of the topics that the client may describe, and for the
	// traffic of users. Throttles asks for the clients that the node has delayed in the last hour.
	// Without DESCRIBE on the cluster, both have only the client's own user.
	Usage     bool `json:"usage,omitempty"`
	Throttles bool `json:"throttles,omitempty"`
	// WaitsOf names groups. The reply has the waits of the groups that the client may describe with
	// all their topics.
	WaitsOf []string `json:"waits_of,omitempty"`
	// ClientsOf names a topic. It needs DESCRIBE on the topic and on the cluster.
	ClientsOf string `json:"clients_of,omitempty"`
	// Partitions asks for the traffic of each partition, and Sizes for the size of each replica, in
	// the topics that the client may describe. Sizes also needs DESCRIBE on the cluster.
	Partitions bool `json:"partitions,omitempty"`
	Sizes      bool `json:"sizes,omitempty"`
	// Tiers is like Sizes for the bytes of tiered topics in both tiers.
	Tiers bool `json:"tiers,omitempty"`
	// Only limits these three and Usage to some topics, unless it is empty.
	Only []string `json:"only,omitempty"`
}

// Reply answers a [Query].
type Reply struct {
	// Refused is Kafka's error code if the client lacks a right. The rest is empty then.
	Refused int16 `json:"refused,omitempty"`
	// Clock is the node's time when it replied.
	Clock  time.Time `json:"clock"`
	Report *Report   `json:"report,omitempty"`

	// Traffic is the traffic of the node, or of the topic in the query.
	Traffic Series `json:"traffic,omitzero"`
	Latency Series `json:"latency,omitzero"`
	Disk    Series `json:"disk,omitzero"`
	// Lag is the lag of all groups that the node coordinates, or of the group in the query.
	Lag     Series            `json:"lag,omitzero"`
	Lagging map[string]Series `json:"lagging,omitempty"`

	Topics  map[string]Rates    `json:"topics,omitempty"`
	Groups  map[string]GroupLag `json:"groups,omitempty"`
	Clients []Client            `json:"clients,omitempty"`

	// Users are by name. Beyond the node's limit they share the name "(other)".
	Users map[string]UserTraffic `json:"users,omitempty"`

	// Usage is nil for nodes up to 0.7.0.
	Usage     *Usage     `json:"usage,omitempty"`
	Throttles []Throttle `json:"throttles,omitempty"`

	// Waits are by group, for the groups that the node coordinates.
	Waits map[string][]Waits `json:"waits,omitempty"`

	// Partitions, Sizes and Tiers are by topic. Partitions leaves out the partitions without
	// traffic.
	Partitions map[string][]PartitionTraffic `json:"partitions,omitempty"`
	Sizes      map[string][]ReplicaSize      `json:"sizes,omitempty"`
	Tiers      map[string][]ReplicaTiers     `json:"tiers,omitempty"`
}

// Rates are the traffic of a topic in a second, on average over the last ten seconds.
type Rates struct {
	BytesIn    float64 `json:"bytes_in,omitempty"`
	BytesOut   float64 `json:"bytes_out,omitempty"`
	RecordsIn  float64 `json:"records_in,omitempty"`
	RecordsOut float64 `json:"records_out,omitempty"`
}

// GroupLag is how far a group is behind in the partitions with a committed offset.
type GroupLag struct {
	Records int64 `json:"records,omitempty"`
	// Seconds is how long the oldest unread record has waited; 0 if there is none.
	Seconds float64 `json:"seconds,omitempty"`
	// AtLeast is set if the true values may be higher: the record is older than the coordinator's
	// measurements, or a partition's end is unknown.
	AtLeast bool `json:"at_least,omitempty"`
	// Growth is by how many records the lag has changed in a second, over the last minute.
	Growth float64 `json:"growth,omitempty"`
	// StalledSeconds is how long the group has had a lag without committing a new offset.
	StalledSeconds float64 `json:"stalled_seconds,omitempty"`
}

// Waits is what a coordinator has measured of the records that wait for a group in a partition.
// A duration of 0 is unknown, or about something that has not happened.
type Waits struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	// Watched is for how long it has measured, and Moves how many new offsets it has seen meanwhile.
	Watched time.Duration `json:"watched"`
	Moves   int           `json:"moves,omitempty"`
	// Waited is the longest time for which the first unread record can have been readable.
	Waited time.Duration `json:"waited,omitempty"`
	// Longest is the longest recent time for which records waited without a new offset.
	Longest time.Duration `json:"longest,omitempty"`
	// Busy is the time since the group last advanced through a backlog.
	Busy time.Duration `json:"busy,omitempty"`
	// Growing is for how long the lag has grown from commit to commit, and Growth by how many records.
	Growing time.Duration `json:"growing,omitempty"`
	Growth  int64         `json:"growth,omitempty"`
	// Lost is the time since unread records were last deleted.
	Lost time.Duration `json:"lost,omitempty"`
}

// Client is a Kafka client that has written records to a topic, or fetched some, in the last hour.
type Client struct {
	Principal string `json:"principal"`
	ClientID  string `json:"client_id"`
	Host      string `json:"host"`
	// Writes is set for a producer, and not for a consumer.
	Writes bool      `json:"writes"`
	Last   time.Time `json:"last"`
}
