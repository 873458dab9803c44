package vitals

// UserTraffic is what a user has written and read. Its rates are the means of about the last half
// minute.
type UserTraffic struct {
	Rates
	// TotalIn and TotalOut are the bytes since the node's start, or since a day without traffic.
	TotalIn  int64 `json:"total_in,omitempty"`
	TotalOut int64 `json:"total_out,omitempty"`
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
