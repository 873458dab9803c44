package protocol

// QueueChangeTag is the field of DescribeCluster for a QueueChange and its QueueChanged.
const QueueChangeTag = 10_500

// QueueAction is what a QueueChange does to waiting records.
type QueueAction string

// The actions.
const (
	// PurgeJobs ends all records that no member has.
	PurgeJobs QueueAction = "purge"
	// CancelJob ends one record.
	CancelJob QueueAction = "cancel"
	// RetryJobs ends the backoff of one record or of all. It shortens no delay.
	RetryJobs QueueAction = "retry"
)

// QueuedJob names a record.
type QueuedJob struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Offset    int64  `json:"offset"`
}

// QueueChange changes the unfinished records of a share group, which may have members. It goes to
// the group's coordinator.
type QueueChange struct {
	Group  string      `json:"group"`
	Action QueueAction `json:"action"`
	// Topic limits the action to one of the group's topics, and Job to one record.
	Topic string     `json:"topic,omitempty"`
	Job   *QueuedJob `json:"job,omitempty"`
	// Discard ends records without dead letters.
	Discard bool `json:"discard,omitempty"`
	DryRun  bool `json:"dry_run,omitempty"`
	// Ends are those of an earlier answer. With them, a purge spares the records sent since then.
	Ends QueueEnds `json:"ends,omitempty"`
}

// QueueEnds has the offset below which a purge applies, by topic ID and partition.
type QueueEnds map[string][]int64

// QueueChanged answers a QueueChange.
type QueueChanged struct {
	// Code is an error code of Kafka.
	Code    int16  `json:"code,omitempty"`
	Message string `json:"message,omitempty"`
	// Changed counts records, also if other partitions have failed.
	Changed int64 `json:"changed"`
	// InFlight counts the records that a purge has left to their members.
	InFlight int64 `json:"in_flight,omitempty"`
	// Ends are set by a purge, also by a dry run and by one that has failed halfway.
	Ends QueueEnds `json:"ends,omitempty"`
}
