package message

// BrokerHeartbeat reports to the controller that a registered node is alive. The controller answers
// with BrokerHeartbeatResponse. It fences a node that sends none for broker.session.timeout.ms.
type BrokerHeartbeat struct {
	Node         NodeID
	BrokerEpoch  int64 // of the node's registration
	AppliedIndex int64 // index of the metadata image in effect on the node
	WantShutdown bool  // the node asks for its leaderships to be moved away
}

// BrokerHeartbeatResponse answers BrokerHeartbeat.
type BrokerHeartbeatResponse struct {
	Code        Code // OK, StaleBrokerEpoch, BrokerIDNotRegistered
	Fenced      bool
	MayShutdown bool  // the node leads nothing any more
	Index       int64 // of the image in effect at the controller; 0: not reported
}

// AlterPartition is a leader's request to change in-sync sets. PartitionsAltered answers it
// (KIP-497, KIP-903).
type AlterPartition struct {
	Node        NodeID
	BrokerEpoch int64 // of the node's registration
	Partitions  []NewISR
}

// NewISR is one partition's in-sync set as its leader proposes it. The epochs are those that the
// leader knows: if one of them is out of date, nothing changes.
type NewISR struct {
	Partition      PartitionID
	LeaderEpoch    int32
	PartitionEpoch int32
	ISR            []NodeID
}

// PartitionsAltered answers AlterPartition with one code per partition, in order. The change itself
// arrives with the next image.
type PartitionsAltered struct{ Codes []Code }

// ReassignPartitions asks for partitions to get other replicas. Results answers it, one per
// partition (KIP-455).
type ReassignPartitions struct {
	Partitions []Reassignment
	// KeepReplicationFactor refuses a move that changes the replication factor.
	KeepReplicationFactor bool
	// Placement gives the request a tag of its own, unless it is KeepPlacement.
	Placement PlacementChange
}

// Reassignment lists the replicas that a partition is to have, the preferred leader first. Nil
// cancels a reassignment in progress.
type Reassignment struct {
	TopicPartition
	Replicas []NodeID
}

// UnregisterBroker removes a fenced node from the cluster. Results answers it.
type UnregisterBroker struct{ Node NodeID }

// SenderLeads returns a forwarded request from a controller that does not lead the metadata quorum.
// The sender leads, or knows who does as a member.
type SenderLeads struct{}

// PrepareShutdown asks a node's broker actor for a controlled shutdown: other replicas are to lead
// and be in sync before the node stops. ShutdownPrepared answers it, at once where there is no
// other replica. The sender's timeout bounds how long that may take.
type PrepareShutdown struct{}

// ShutdownPrepared answers PrepareShutdown.
type ShutdownPrepared struct{}
