package message

// Lane is one of the streams between two nodes. There are two, so that large messages do not delay
// those that keep the cluster alive.
type Lane uint8

// The lanes. Messages keep their order within each.
const (
	Control Lane = iota // raft, heartbeats, requests
	Bulk                // record batches, raft's snapshots, and what replicas send for each append
)

// raftBulkMin is the size in bytes from which raft's messages take the bulk lane: snapshots, and
// entries as large. Raft tolerates reordered messages.
const raftBulkMin = 32 << 10

// schemasBulkMin is the same for the registry's messages, of which thousands can be under way.
const schemasBulkMin = 2 << 10

// LaneOf is the lane that a message takes. Without a message it is Control.
func LaneOf(m WireMessage) Lane {
	switch m := m.(type) {
	case *ReplicaFetch, *FollowerDiskFull, *WriteDeadLetters, *Ping:
		return Bulk
	case *ReplicaFetched:
		if len(m.Batches)+len(m.Producers) > 0 || m.Ahead != nil {
			return Bulk
		}
	case *RepairFetched:
		if len(m.Batches) > 0 {
			return Bulk
		}
	case *RefillFetched:
		if len(m.Batches) > 0 {
			return Bulk
		}
	case *GroupHoldsListed:
		if len(m.Holds) > 0 {
			return Bulk
		}
	case *PartitionSizes, *BudgetsMeasured:
		return Bulk
	case *StreamRead:
		if len(m.Batch) > 0 {
			return Bulk
		}
	case *StreamIndexRead:
		if len(m.Data) > 0 {
			return Bulk
		}
	case *SchemasRead:
		if len(m.Batches) >= schemasBulkMin {
			return Bulk
		}
	case *ChangeSchemas:
		if len(m.Change) >= schemasBulkMin {
			return Bulk
		}
	case *SchemasChanged:
		if len(m.Response)+len(m.Message) >= schemasBulkMin {
			return Bulk
		}
	case *Raft:
		if len(m.Message) >= raftBulkMin {
			return Bulk
		}
	}
	return Control
}
