package vitals

import "time"

// Report is the state of a node.
type Report struct {
	Started time.Time `json:"started"`
	Version string    `json:"version"`
	// Unready is why the node accepts no writes; empty: it does. ReadyNote is a remark of a ready
	// node.
	Unready   string `json:"unready,omitempty"`
	ReadyNote string `json:"ready_note,omitempty"`
	// HasAuthorizer is set if access rules are checked.
	HasAuthorizer bool `json:"has_authorizer"`
	// HidesTopics is set if there are topics that the client may not describe.
	HidesTopics bool `json:"hides_topics,omitempty"`
	// HasTieredTopics is set if a topic has records in an object store, or would use this node's.
	HasTieredTopics bool `json:"has_tiered_topics,omitempty"`
	// Restoring are the topics whose restore is not finished, as far as the client may describe them.
	Restoring []string `json:"restoring,omitempty"`
	// Memory is nil for nodes up to 0.6.0.
	Memory *Memory `json:"memory,omitempty"`
	// ClientState has the producers, groups and transactional IDs. Nodes up to 0.4.0 report none.
	ClientState []ClientState `json:"client_state,omitempty"`
	// Expired has the topics, as far as the client may describe them, whose records have expired on
	// arrival in the last day, and would still do so.
	Expired []ExpiredRecords `json:"expired,omitempty"`
	// Store is nil for a node without remote.storage.url.
	Store *Store `json:"store,omitempty"`
	// Probations are the probations of all nodes, as this node's metadata has them.
	Probations []Probation `json:"probations,omitempty"`
	// CertificateProblems is empty for nodes up to 0.7.0.
	CertificateProblems []CertificateProblem `json:"certificate_problems,omitempty"`
	// Racks is zero for a node without broker.rack, and for nodes up to 0.6.0.
	Racks RackTraffic `json:"racks,omitzero"`
	Network

	Disk         Disk          `json:"disk"`
	Certificates []Certificate `json:"certificates"`
	Ports        []Port        `json:"ports"`
	Process      Process       `json:"process"`
}

// Disk is the state of the data directory. Its counts begin at the node's start.
type Disk struct {
	Path string `json:"path"`
	// Size and Free are the file system's bytes. Size is 0 if they are unknown.
	Size int64 `json:"size"`
	Free int64 `json:"free"`
	// RootReserve is the unused space that the file system keeps for root. It is part of Size, but
	// not of Free. Only nodes on Linux report it.
	RootReserve int64 `json:"root_reserve,omitempty"`
	// Inodes is how many files the file system can have; 0 if that is unknown or unlimited.
	Inodes     int64 `json:"inodes,omitempty"`
	FreeInodes int64 `json:"free_inodes,omitempty"`
	// Full is set while records are refused, which begins when Free falls below Reserve.
	Full    bool  `json:"full"`
	Reserve int64 `json:"reserve"`
	// Ballast is the allocated space that is left for metadata and offset commits.
	Ballast int64   `json:"ballast"`
	Filling Filling `json:"filling"`
	// Growth is by how many bytes the free space has shrunk in a second, over GrowthSpan: at most an
	// hour. Other programs on the file system count too.
	Growth     float64       `json:"growth"`
	GrowthSpan time.Duration `json:"growth_span"`

	// RecentSyncs are the syncs of the last ten seconds, and Syncs the syncs of the last five
	// minutes.
	RecentSyncs Syncs `json:"recent_syncs"`
	Syncs       Syncs `json:"syncs"`
	// Syncing is for how long the oldest unfinished sync or write has run; 0: there is none.
	Syncing time.Duration `json:"syncing"`
	// Saturation is nil unless the disk is at its limit.
	Saturation *Saturation `json:"saturation,omitempty"`
	// FailedSyncs counts failed syncs of logs, and failed writes of the journal.
	FailedSyncs int64 `json:"failed_syncs"`
	// Failed is set if nothing more is made durable until the node restarts.
	Failed bool `json:"failed"`
	// FailedReplicas counts the replicas that have failed so often that they stay down until then.
	FailedReplicas int `json:"failed_replicas,omitempty"`

	// DamagedRanges are not repaired yet. Damaged names the first partitions with some, like orders/3.
	DamagedRanges int      `json:"damaged_ranges"`
	Damaged       []string `json:"damaged,omitempty"`
	// SetAsideRecords are committed records that replicas had to give up.
	SetAsideRecords int64 `json:"set_aside_records"`
	// Uncleanable is the number of partitions that cannot be compacted.
	Uncleanable int `json:"uncleanable"`
}

// Syncs are the syncs that acknowledgements have waited for. P50 and P99 are estimates from buckets
// that double in size.
type Syncs struct {
	Count int64         `json:"count"`
	Mean  time.Duration `json:"mean"`
	P50   time.Duration `json:"p50"`
	P99   time.Duration `json:"p99"`
}

// Certificate is a certificate in use.
type Certificate struct {
	// Port is the Name of the [Port] that uses it.
	Port string `json:"port"`
	// Authority is set if the port trusts it. Otherwise the port presents it, perhaps in a chain.
	Authority bool      `json:"authority"`
	Subject   string    `json:"subject"`
	NotBefore time.Time `json:"not_before"`
	NotAfter  time.Time `json:"not_after"`
	// Source is the file, or the setting that has the certificate itself.
	Source string `json:"source"`
	// Fingerprint is the start of its SHA-256 in hex; empty for nodes up to 0.7.0.
	Fingerprint string `json:"fingerprint,omitempty"`
	// Connections counts the open connections of clients whose certificates are from this authority.
	Connections int `json:"connections,omitempty"`
	// Client is the subject of one of them. It is set only in the week after the truststore has
	// gained another authority.
	Client string `json:"client,omitempty"`
}

// PortKind is what a port speaks.
type PortKind string

// Kinds of ports.
const (
	KafkaPort    PortKind = "kafka"
	HTTPPort     PortKind = "http"
	NATSPort     PortKind = "nats"
	LeafPort     PortKind = "leaf" // for leaf nodes of NATS
	RegistryPort PortKind = "registry"
	ClusterPort  PortKind = "cluster" // for other nodes
)

// Port is an address on which a node listens.
type Port struct {
	Kind PortKind `json:"kind"`
	// Name is the name of the listener, such as PLAINTEXT, HTTP, NATS, REGISTRY or CLUSTER.
	Name    string `json:"name"`
	Address string `json:"address"`
	// Local is set if only the node's own machine reaches it.
	Local     bool `json:"local"`
	Encrypted bool `json:"encrypted"`
	// Login is set if every client needs a password, a token, a certificate or the cluster's secret.
	Login bool `json:"login"`
	// ConsoleLogin is set for an HTTP port whose console asks for a login, whatever /metrics does.
	ConsoleLogin bool `json:"console_login,omitempty"`
	// Tokens is empty if the port takes no OAuth tokens, or if the node's release is before 0.7.
	Tokens TokenKind `json:"tokens,omitempty"`
	// LacksTokenKeys is set while the port can check no token, since their issuer does not respond.
	LacksTokenKeys bool `json:"lacks_token_keys,omitempty"`
}

// TokenKind is how a port treats OAuth tokens.
type TokenKind string

// The kinds of tokens.
const (
	UnsignedTokens   TokenKind = "unsigned"
	SignedTokens     TokenKind = "signed"
	TokensWithGroups TokenKind = "signed-with-groups"
)

// Process is what the node's process uses. A value that the system does not report is 0.
type Process struct {
	// Connections counts the connections of Kafka and NATS clients.
	Connections int `json:"connections"`
	// Memory is the resident bytes.
	Memory int64 `json:"memory"`
	// CPU is the number of cores in use over the last ten seconds, of Cores.
	CPU            float64 `json:"cpu"`
	Cores          int     `json:"cores"`
	Descriptors    int     `json:"descriptors"`
	DescriptorsMax int     `json:"descriptors_max"`
}
