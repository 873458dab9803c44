package message

// Requests to the controller. Each is answered by the message that its comment names, on any node:
// a node that does not lead the metadata quorum forwards the request. The controller checks names,
// counts and configs.
//
// A new request gets a tag in wire_tags.go, and rows in wire_table.go and in
// actors/controller/metadata/requests.go.

// Problem is a Kafka error code with its message. The zero Problem is success.
type Problem struct {
	Code    Code
	Message string
}

// ConfigEntry is one config with its value. A nil Value is Kafka's null.
type ConfigEntry struct {
	Name  string
	Value *string
}

// CreateTopics is answered by TopicsCreated, with one result per topic in order. The answer is sent
// once this node's partitions of the new topics serve clients.
type CreateTopics struct {
	Topics       []NewTopic
	ValidateOnly bool
}

// NewTopic is a topic to create. Partitions and ReplicationFactor are -1 for the broker's defaults,
// and both are -1 when Assignment is given.
type NewTopic struct {
	Name              string
	Partitions        int32
	ReplicationFactor int16
	Assignment        []Assignment
	Configs           []ConfigEntry
}

// Assignment puts a partition's replicas on nodes, the preferred leader first.
type Assignment struct {
	Partition int32
	Replicas  []NodeID
}

// TopicsCreated answers CreateTopics.
type TopicsCreated struct{ Results []TopicCreated }

// TopicCreated is the result for one new topic.
type TopicCreated struct {
	Problem
	Name              string
	ID                TopicID
	Partitions        int32
	ReplicationFactor int16
	// Configs are the new topic's overrides. The receiver resolves the effective values itself.
	Configs []ConfigEntry
}

// DeleteTopics is answered by TopicsDeleted. Each topic is identified by its name or, where that is
// empty, by its id.
type DeleteTopics struct {
	Topics []TopicRef
	// By describes the client, for people.
	By    string
	Purge Purge
}

// TopicRef identifies a topic by name or id.
type TopicRef struct {
	Name string
	ID   TopicID
}

// TopicsDeleted answers DeleteTopics, in order. A topic that was found has both name and
// id.
type TopicsDeleted struct{ Results []TopicDeleted }

// TopicDeleted is the result for one topic.
type TopicDeleted struct {
	Problem
	TopicRef
}

// CreatePartitions is answered by Results, in order.
type CreatePartitions struct {
	Topics       []NewPartitions
	ValidateOnly bool
}

// NewPartitions raises a topic's number of partitions to Count.
type NewPartitions struct {
	Name       string
	Count      int32
	Assignment [][]NodeID // of the new partitions only; empty: the controller places them
}

// Results answers several kinds of requests, with one Problem per requested item in order.
type Results struct{ Problems []Problem }

// ResourceKind is Kafka's config resource type.
type ResourceKind int8

// Config resources.
const (
	ResourceTopic         ResourceKind = 2
	ResourceBroker        ResourceKind = 4 // name "" is the cluster's default
	ResourceBrokerLogger  ResourceKind = 8
	ResourceClientMetrics ResourceKind = 16
	ResourceGroup         ResourceKind = 32
)

// Resource identifies something that has configs.
type Resource struct {
	Kind ResourceKind
	Name string
}

// AlterConfigs is answered by Results, one per resource. With Replace (the legacy API), each
// resource's overrides become exactly those that its ops set.
type AlterConfigs struct {
	Resources    []AlterResource
	Replace      bool
	ValidateOnly bool
}

// AlterResource changes one resource's overrides, all or nothing.
type AlterResource struct {
	Resource
	Ops []ConfigOp
}

// ConfigOp is one change: Kafka's op types 0 set, 1 delete, 2 append, 3 subtract.
type ConfigOp struct {
	Name  string
	Op    int8
	Value *string
}

// ElectLeaders is answered by LeadersElected. All stands for every partition of the cluster.
type ElectLeaders struct {
	Unclean    bool
	All        bool
	Partitions []TopicPartition
}

// TopicPartition identifies a partition by its topic's name, as clients do.
type TopicPartition struct {
	Topic string
	Index int32
}

// LeadersElected answers ElectLeaders.
type LeadersElected struct{ Results []LeaderElected }

// LeaderElected is the result of one election.
type LeaderElected struct {
	Problem
	TopicPartition
}

// UpdateFeatures is answered by Results, one per update.
type UpdateFeatures struct {
	Updates      []FeatureUpdate
	ValidateOnly bool
}

// FeatureUpdate sets a feature's level; level 0 removes the feature. Type is 1 for an upgrade, 2
// for a safe downgrade and 3 for an unsafe one.
type FeatureUpdate struct {
	Name  string
	Level int16
	Type  int8
}

// AllocateProducerIDs asks the controller for a block of producer ids for one broker.
// ProducerIDBlock answers it.
type AllocateProducerIDs struct {
	Broker      NodeID
	BrokerEpoch int64
}

// ProducerIDBlock is a range of producer ids that is given to one broker only, once.
type ProducerIDBlock struct {
	Code  Code
	First int64
	Count int32
}

// AssignNodeID asks the controller for a node id on behalf of a node that is about to join and has
// none. NodeIDAssigned answers it. The sender need not be a node of the cluster.
type AssignNodeID struct{}

// NodeIDAssigned carries a node id that no other node has or will get. Zero comes from a node
// without a controller.
type NodeIDAssigned struct{ Node NodeID }

// AssignProducerID asks this node's broker actor for one producer id. ProducerIDAssigned answers
// it.
type AssignProducerID struct{}

// ProducerIDAssigned answers AssignProducerID.
type ProducerIDAssigned struct {
	Code Code
	ID   int64
}

// DescribeQuorum is answered by QuorumDescribed.
type DescribeQuorum struct{}

// QuorumDescribed is the state of the metadata quorum.
type QuorumDescribed struct {
	Leader        NodeID
	Term          int64
	HighWatermark int64
	Voters        []QuorumMember
	Observers     []QuorumMember
}

// QuorumMember is one replica of the metadata log. Times are milliseconds since 1970; -1: unknown.
type QuorumMember struct {
	Node         NodeID
	DirectoryID  TopicID
	LogEnd       int64
	LastFetch    int64
	LastCaughtUp int64
}

// RegisterBroker registers a node with the controller. BrokerRegistered answers it.
type RegisterBroker struct {
	Node NodeID
	// Incarnation is a new UUID for every start of the process.
	Incarnation TopicID
	// DirectoryID identifies the data directory. If it differs from the last registration's,
	// whatever the node held is lost. Zero: the directory is older than these ids.
	DirectoryID TopicID
	Rack        string
	Endpoints   []Endpoint
	// Lost are the partitions whose logs on the node lack committed records that they once had. With
	// any, the request has a tag of its own.
	Lost []PartitionID
}

// Endpoint is one advertised listener.
type Endpoint struct {
	Listener string // "PLAINTEXT"
	Host     string // empty: the address that the client connected to
	Port     int32  // 0: the port that the client connected to
	Protocol string // "PLAINTEXT"
}

// BrokerRegistered answers RegisterBroker.
type BrokerRegistered struct {
	Problem
	BrokerEpoch int64
}

// ReadBarrier asks a node's own controller to answer once this node's published image holds
// everything that any leader of the metadata quorum had decided before the request.
// ReadBarrierReached answers it. While the quorum has no leader, there is no answer.
type ReadBarrier struct{}

// ReadBarrierReached answers ReadBarrier.
type ReadBarrierReached struct{}

// ImageApplied reports to this node's controller that the broker actor has published the image with
// this index, and that the image's partitions serve clients.
type ImageApplied struct{ Index int64 }

// ImageChanged reports to this node's broker actor that there is a newer image. The broker
// publishes it, starts, updates and stops partitions, and answers with ImageApplied.
type ImageChanged struct {
	Index int64
	Image any // *image.Image
	// Changes are what is new, oldest first ([]image.Change). Nil: everything has to be compared.
	Changes any
}

// Raft is a message between two members of the metadata quorum, in raft's encoding. It may be lost.
type Raft struct{ Message []byte }

// AwaitServing asks a node's broker actor to answer with Serving once every partition of the node
// is started.
type AwaitServing struct{}

// Serving answers AwaitServing. With a Problem, some partition will not start until somebody
// repairs what the Problem names.
type Serving struct{ Problem }
