package vitals

import "time"

// Usage is a node's part in what topics and users use. The parts of all nodes add up.
type Usage struct {
	// Topics leaves out empty topics without traffic. The traffic beyond the node's limit of names is
	// under "(other)", and what backups read is under "(backups)".
	Topics map[string]TopicUsage  `json:"topics,omitempty"`
	Users  map[string]UserTraffic `json:"users,omitempty"`
	// LacksSizes is set while the node has not measured all logs, shortly after its start.
	LacksSizes bool `json:"lacks_sizes,omitempty"`
}

// TopicUsage is what a topic stores, and what clients have written to it and read from it.
type TopicUsage struct {
	// Stored is the bytes of one copy of the partitions that the node leads, on disk or in the object
	// store.
	Stored int64 `json:"stored,omitempty"`
	Rates
	// TotalIn and TotalOut are the bytes since the node's start.
	TotalIn  int64 `json:"total_in,omitempty"`
	TotalOut int64 `json:"total_out,omitempty"`
	// Throttled is for how long its Kafka clients were delayed since then.
	Throttled time.Duration `json:"throttled,omitempty"`
}

// UserTraffic is what a user has written and read.
type UserTraffic struct {
	// Name is the readable name of a person whose user is an ID; empty if none is known.
	Name string `json:"name,omitempty"`
	Rates
	// TotalIn and TotalOut are the bytes since the node's start, or since a day without traffic.
	TotalIn  int64 `json:"total_in,omitempty"`
	TotalOut int64 `json:"total_out,omitempty"`
	// Throttled is for how long the user's clients were delayed since then.
	Throttled time.Duration `json:"throttled,omitempty"`
}

// Throttle is a client that a node has delayed on purpose.
type Throttle struct {
	// User is empty if an address has opened too many connections. Name is as in [UserTraffic].
	User string `json:"user"`
	Name string `json:"name,omitempty"`
	// ClientID and Host are empty for clients of NATS and of the schema registry.
	ClientID string `json:"client_id"`
	Host     string `json:"host"`
	Quota    Quota  `json:"quota"`
	// Topics are the last ones that it was delayed for, as far as the asking user may describe them.
	Topics []string `json:"topics,omitempty"`
	// Total is the sum of its delays, and Ago the time since the last one has ended.
	Total time.Duration `json:"total"`
	Ago   time.Duration `json:"ago"`
	// Share is the part of the last minute or two for which it was delayed, from 0 to 1.
	Share float64 `json:"share"`
}

// Quota is a limit by which a node delays clients.
type Quota struct {
	// Setting is the name of a quota, such as producer_byte_rate, or of a node's setting.
	Setting string  `json:"setting"`
	Value   float64 `json:"value"`
	// User, ClientID and IP are the entity that has the quota, with "*" for a default. They are empty
	// for a node's setting.
	User     string `json:"user,omitempty"`
	ClientID string `json:"client_id,omitempty"`
	IP       string `json:"ip,omitempty"`
}

// RackTraffic has bytes in a second, as the means of about the last five minutes.
type RackTraffic struct {
	// Replication goes to the nodes of other racks, and FetchFromOtherRack to consumers whose
	// client.rack is another one.
	Replication        int64 `json:"replication,omitempty"`
	FetchFromOtherRack int64 `json:"fetch_from_other_rack,omitempty"`
	// FetchWithoutRack, QueueFetch and Produce are for Kafka clients in any rack.
	FetchWithoutRack int64 `json:"fetch_without_rack,omitempty"`
	QueueFetch       int64 `json:"queue_fetch,omitempty"`
	Produce          int64 `json:"produce,omitempty"`
	// Compressible is the part of Produce that compression would save, estimated from samples.
	Compressible int64 `json:"compressible,omitempty"`
}
