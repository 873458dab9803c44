package vitals

import "time"

// ProbationReason is why a node is on probation.
type ProbationReason string

// Reasons for a probation.
const (
	DiskHangs    ProbationReason = "disk_hangs"
	DiskSlow     ProbationReason = "disk_slow"
	LinkUnstable ProbationReason = "link_unstable"
	LinkCut      ProbationReason = "link_cut"
	FollowerSlow ProbationReason = "follower_slow"
)

// Probation describes a node that leads and is in sync only where no other node can take its place.
type Probation struct {
	Node   int32           `json:"node"`
	Reason ProbationReason `json:"reason"`
	Since  time.Time       `json:"since"`
	// Relapses counts the node's recent probations before this one.
	Relapses int `json:"relapses"`
	// Length is for how long the node has to be healthy before the probation ends.
	Length time.Duration `json:"length"`
}
