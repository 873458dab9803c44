package message

// Placement is who has chosen the replicas of a partition.
type Placement int8

// The placements. The last two occur only during a reassignment.
const (
	// PlacedByPolicy replicas may be moved by a repair or a balance.
	PlacedByPolicy Placement = iota
	// PlacedExplicitly replicas were named by an operator, and stay.
	PlacedExplicitly
	// MovingExplicitly becomes PlacedExplicitly if the reassignment completes, and PlacedByPolicy if
	// it is cancelled.
	MovingExplicitly
	// MovingForRepair marks the controller's own reassignment. It ends as PlacedByPolicy.
	MovingForRepair
)

// IsExplicit reports whether an operator has named the replicas, or those that they are moving to.
func (p Placement) IsExplicit() bool { return p == PlacedExplicitly || p == MovingExplicitly }

// PlacementChange is what a ReassignPartitions does to the Placement of its partitions.
type PlacementChange int8

// The changes.
const (
	// KeepPlacement is for moves that a policy has planned, such as those of a balance or a drain.
	KeepPlacement PlacementChange = iota
	// MarkExplicit is for moves whose replicas an operator has named.
	MarkExplicit
	// ReleasePlacement makes partitions PlacedByPolicy. It ignores the replicas of the request.
	ReleasePlacement
)

// AwaitsReplicasRecord sets or ends the mark of a topic that has taken the default replication
// factor while the cluster had too few nodes. The controller adds its replicas when it can.
type AwaitsReplicasRecord struct {
	ID    TopicID
	IsSet bool
}

func (*AwaitsReplicasRecord) metadataRecord() recordTag { return tagAwaitsReplicas }

func (r *AwaitsReplicasRecord) fields(c *codec) {
	c.id(&r.ID)
	c.bool(&r.IsSet)
}
