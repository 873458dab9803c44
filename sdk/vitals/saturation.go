package vitals

import "time"

// Budget is one of the two limits of a disk.
type Budget string

// The budgets.
const (
	BytesBudget      Budget = "bytes"
	OperationsBudget Budget = "operations"
)

// Saturation describes a disk that has been at its limit for at least half of the last seconds.
type Saturation struct {
	Budget Budget `json:"budget"`
	// Bytes and Operations are what the node has written in a second. They leave out reads, the file
	// system's own writes, and other programs.
	Bytes      float64 `json:"bytes"`
	Operations float64 `json:"operations"`
	// Wait is how long appends have waited for the disk on average.
	Wait time.Duration `json:"wait"`
	// Topics use most of the budget. The largest is first.
	Topics []TopicShare `json:"topics,omitempty"`
}

// TopicShare is how much of a budget a topic uses, from 0 to 1.
type TopicShare struct {
	Topic string  `json:"topic"`
	Share float64 `json:"share"`
}
