package protocol

import (
	"encoding/json"
	"time"
)

// GroupProgress is what a coordinator knows about a group beyond Kafka's description. It has
// durations in nanoseconds and no times, because a client has another clock.
type GroupProgress struct {
	// Rebalances are the ages of the newest rebalances, the oldest first.
	Rebalances []time.Duration `json:"rebalances,omitempty"`
	// Members include IDs that were issued and have not joined yet.
	Members map[string]MemberProgress `json:"members,omitempty"`
	// Offsets are by topic and partition.
	Offsets map[string]map[int32]OffsetProgress `json:"offsets,omitempty"`
}

// MemberProgress is the state of a member's session, and its part in a rebalance.
type MemberProgress struct {
	// Silent is the time since its session was renewed; 0 while a request of it is held.
	Silent  time.Duration `json:"silent"`
	Session time.Duration `json:"session"`
	// Heartbeat is the time between its heartbeats; 0: unknown.
	Heartbeat time.Duration `json:"heartbeat,omitempty"`
	// Assigned is the time since its assignment last changed.
	Assigned time.Duration `json:"assigned"`
	// Step is what a rebalance waits for; empty: nothing. It has waited for Waited, and gives up
	// after Left.
	Step   RebalanceStep `json:"step,omitempty"`
	Waited time.Duration `json:"waited,omitempty"`
	Left   time.Duration `json:"left,omitempty"`
}

// RebalanceStep is a member's step in a rebalance.
type RebalanceStep string

// Steps of a rebalance.
const (
	StepJoin   RebalanceStep = "join"
	StepAssign RebalanceStep = "assign" // the leader's SyncGroup
	StepSync   RebalanceStep = "sync"
	StepRevoke RebalanceStep = "revoke"
)

// OffsetProgress is how a committed offset has changed.
type OffsetProgress struct {
	// Unchanged is the time since another offset was committed.
	Unchanged time.Duration `json:"unchanged"`
	// Interval is the time between its last two changes; 0: unknown.
	Interval time.Duration `json:"interval,omitempty"`
}

// Encode returns the value of ProgressTag.
func (p *GroupProgress) Encode() []byte {
	encoded, _ := json.Marshal(p) // its types cannot fail
	return encoded
}
