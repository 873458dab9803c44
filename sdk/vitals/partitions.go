package vitals

// PartitionTraffic is what a node has served of a partition, in bytes a second. The values fade
// exponentially, so the sum of all nodes is right also after the leader has changed.
type PartitionTraffic struct {
	Partition int32 `json:"p"`
	// Written is the mean of about the last half minute.
	Written int64 `json:"w,omitempty"`
	// SteadyWritten and SteadyRead are the means of about the last five minutes.
	SteadyWritten int64 `json:"sw,omitempty"`
	SteadyRead    int64 `json:"sr,omitempty"`
}

// ReplicaSize is the size of a replica on a node's disk.
type ReplicaSize struct {
	Partition int32 `json:"p"`
	// Bytes is -1 if the node has not measured it yet.
	Bytes int64 `json:"b,omitempty"`
	// Uploaded is the part of Bytes that a new replica does not copy, because it is in the object
	// store.
	Uploaded int64 `json:"u,omitempty"`
}
