package protocol

import "time"

// MirrorQuery is what an operator asks of a cluster's mirrors. One of its fields is set. Only the
// leader of the metadata quorum serves it; the other nodes reply with Leader.
type MirrorQuery struct {
	// Status needs the right to describe the cluster.
	Status *MirrorStatusQuery `json:"status,omitempty"`
	// Job needs the right to alter the cluster.
	Job *MirrorJob `json:"job,omitempty"`
}

// MirrorStatusQuery asks for the last status of mirrors, and has them take a new one soon.
type MirrorStatusQuery struct {
	// Name is empty for all mirrors.
	Name string `json:"name,omitempty"`
}

// MirrorReply answers a MirrorQuery.
type MirrorReply struct {
	// Code is Kafka's error code, and Message its explanation.
	Code    int16  `json:"code,omitempty"`
	Message string `json:"message,omitempty"`
	// Leader is the node to ask after NOT_CONTROLLER; -1 if there is none.
	Leader int32 `json:"leader"`
	// Now is the time of the node.
	Now     time.Time       `json:"now,omitzero"`
	Mirrors []MirrorStatus  `json:"mirrors,omitempty"`
	Job     *MirrorJobState `json:"job,omitempty"`
}

// MirrorDefinition is what a mirror copies, and from where. The metadata stores it.
type MirrorDefinition struct {
	// Source has the properties of a client, with the contents of the files that they name.
	Source map[string]string `json:"source"`
	// Topics and Groups are names, in which * stands for any characters. Without any, all are copied.
	Topics        []string `json:"topics,omitempty"`
	ExcludeTopics []string `json:"exclude_topics,omitempty"`
	Groups        []string `json:"groups,omitempty"`
	ExcludeGroups []string `json:"exclude_groups,omitempty"`
	SkipACLs      bool     `json:"skip_acls,omitempty"`
	// ReplicationFactor is that of the copies; 0: the default of this cluster.
	ReplicationFactor int16 `json:"replication_factor,omitempty"`
	// BytesPerSecond limits all nodes together; 0: no limit.
	BytesPerSecond int64 `json:"bytes_per_second,omitempty"`
	// Failback lets the mirror set aside the records of existing topics that the source lacks.
	Failback bool `json:"failback,omitempty"`
	// CopyUsers has the users and quotas of a Troupe source come along.
	CopyUsers bool `json:"copy_users,omitempty"`
	// RenameUsers maps principals in the source's ACLs to those of this cluster.
	RenameUsers map[string]string `json:"rename_users,omitempty"`
}

// MirrorOp is the kind of a MirrorJob.
type MirrorOp string

// The operations.
const (
	MirrorCreate   MirrorOp = "create"
	MirrorUpdate   MirrorOp = "update"
	MirrorPause    MirrorOp = "pause"
	MirrorResume   MirrorOp = "resume"
	MirrorDelete   MirrorOp = "delete"
	MirrorVerify   MirrorOp = "verify"
	MirrorPromote  MirrorOp = "promote"
	MirrorFailover MirrorOp = "failover"
	// MirrorFilter is an update with Filters.
	MirrorFilter MirrorOp = "filter"
)

// MirrorFilters replace the lists of a MirrorDefinition, except for those that are nil.
type MirrorFilters struct {
	Topics        []string `json:"topics,omitzero"`
	ExcludeTopics []string `json:"exclude_topics,omitzero"`
	Groups        []string `json:"groups,omitzero"`
	ExcludeGroups []string `json:"exclude_groups,omitzero"`
}

// MirrorJob is an operation on a mirror. The first query with an ID starts it, and the same query
// again returns its state. A job ends if nobody asks for it, and every job may be repeated.
type MirrorJob struct {
	// ID is random.
	ID     [16]byte `json:"id"`
	Op     MirrorOp `json:"op"`
	Mirror string   `json:"mirror"`
	// DryRun has create, promote and failover report what they would do now.
	DryRun bool `json:"dry_run,omitempty"`
	// Definition is that of create. For filter, it has CopyUsers.
	Definition *MirrorDefinition `json:"definition,omitempty"`
	// Source and BytesPerSecond are what update replaces, unless they are nil.
	Source         map[string]string `json:"source,omitempty"`
	BytesPerSecond *int64            `json:"bytes_per_second,omitempty"`
	// Filters are those of the operation filter.
	Filters MirrorFilters `json:"filters,omitzero"`
	// Topics and Groups are patterns that narrow promote; Topics also failover and verify. With
	// Groups, resume has moved groups follow the source again.
	Topics []string `json:"topics,omitempty"`
	Groups []string `json:"groups,omitempty"`
	// Quiet is how long the source must have had no new record before a promotion; 0: two seconds.
	Quiet time.Duration `json:"quiet,omitempty"`
	// KeepSourceWritable keeps a promotion from closing its topics at a Troupe source.
	KeepSourceWritable bool `json:"keep_source_writable,omitempty"`
	// NoInherit keeps a new mirror from taking options from the one that it reverses or replaces.
	NoInherit bool `json:"no_inherit,omitempty"`
	// WithTopics has delete remove the topics that are not promoted.
	WithTopics bool `json:"with_topics,omitempty"`
}

// MirrorJobState is the state of a job.
type MirrorJobState struct {
	// Started: this query has started it.
	Started bool `json:"started,omitempty"`
	Done    bool `json:"done,omitempty"`
	// Error is why it has failed, with the remedy. A failed job can have a result too.
	Error    string         `json:"error,omitempty"`
	Progress MirrorProgress `json:"progress,omitzero"`
	Result   MirrorResult   `json:"result,omitzero"`
}

// MirrorProgress is how far a job is.
type MirrorProgress struct {
	// Waiting has a clause for each thing that it waits for.
	Waiting []string `json:"waiting,omitempty"`
	// Done and Total count records; Total is 0 if it counts nothing.
	Done  int64 `json:"done,omitempty"`
	Total int64 `json:"total,omitempty"`
}

// MirrorResult has the result of a job's operation, if that has one.
type MirrorResult struct {
	Plan         *MirrorPlan         `json:"plan,omitempty"`
	Promotion    *MirrorPromotion    `json:"promotion,omitempty"`
	Verification *MirrorVerification `json:"verification,omitempty"`
	// LeftOut are the copies that the new filters do not select.
	LeftOut []string `json:"left_out,omitempty"`
	// Gaps are what this cluster lacks in order to take over from the source.
	Gaps []MirrorGap `json:"gaps,omitempty"`
}

// MirrorPlan is what a new mirror copies, and what it cannot.
type MirrorPlan struct {
	SourceCluster string `json:"source_cluster"`
	// HasCuts: the source is Troupe, and a failover tears no transaction.
	HasCuts bool                 `json:"has_cuts"`
	Topics  []MirrorPlannedTopic `json:"topics"`
	Groups  []string             `json:"groups"`
	ACLs    int                  `json:"acls"`
	// MissingRights are those that the source's user lacks. They refuse the mirror.
	MissingRights []string `json:"missing_rights,omitempty"`
	// LeftBehind has a sentence for each thing that does not come along.
	LeftBehind []string `json:"left_behind,omitempty"`
	// OnlyHere has, in a failback, a sentence for each ACL and topic that the source lacks.
	OnlyHere []string `json:"only_here,omitempty"`
	// Inherited has, as flags, what the mirror takes from the one that it reverses or replaces.
	Inherited []string `json:"inherited,omitempty"`
}

// MirrorPlannedTopic is a topic of a MirrorPlan.
type MirrorPlannedTopic struct {
	Name       string `json:"name"`
	Partitions int    `json:"partitions"`
	// Records counts offsets, so compaction makes it too high.
	Records int64 `json:"records"`
	// Bytes is the size of one replica; -1 if the source does not report it.
	Bytes int64 `json:"bytes"`
	// Exists: this cluster has the topic. SetAside counts its offsets that a failback gives up.
	Exists   bool  `json:"exists,omitempty"`
	SetAside int64 `json:"set_aside,omitempty"`
	// CopiedAgain counts the offsets that both sides have, and that are replaced all the same.
	CopiedAgain int64 `json:"copied_again,omitempty"`
	// Conflict is why it cannot be copied, with the remedy.
	Conflict string `json:"conflict,omitempty"`
}

// MirrorPromotion is the result of a promotion or a failover.
type MirrorPromotion struct {
	// Topics are writable now. Groups no longer get the source's offsets.
	Topics []string `json:"topics"`
	Groups []string `json:"groups"`
	// Waiting is what a dry run would wait for.
	Waiting []string `json:"waiting,omitempty"`
	// Notes are sentences for the operator.
	Notes []string `json:"notes,omitempty"`
	// Loss is nil after a promotion.
	Loss *MirrorLoss `json:"loss,omitempty"`
	// Ends are those of the partitions of Topics.
	Ends []MirrorEnd `json:"ends,omitempty"`
}

// MirrorEnd is where the copy of a partition ended when it became writable.
type MirrorEnd struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	// Offset is the first that did not come from the source.
	Offset int64 `json:"offset"`
	// SourceID is the ID of the source's topic.
	SourceID TopicID `json:"source_id,omitzero"`
}

// MirrorGap is something that the source's clients would miss on the standby.
type MirrorGap struct {
	// Kind is what it concerns, such as "topic", "group" or "user", and Name which of them.
	Kind string `json:"kind"`
	Name string `json:"name,omitempty"`
	// Problem is a sentence with the remedy.
	Problem string `json:"problem"`
	// IsRevocation marks access that the source has revoked, and that a moved service keeps here.
	IsRevocation bool `json:"revocation,omitempty"`
}

// MirrorLoss is what the topics may lack after a failover.
type MirrorLoss struct {
	// CompleteAt is a time of which they have all records; zero if a topic has never caught up.
	CompleteAt time.Time `json:"complete_at,omitzero"`
	// Records counts those that the source is known to have had, and that they lack.
	Records int64 `json:"records"`
	// SetAside counts those of them that were copied beyond the cut.
	SetAside int64 `json:"set_aside"`
	// WholeTransactions: the topics end at a cut.
	WholeTransactions bool `json:"whole_transactions"`
	// MayBeTorn is empty with WholeTransactions.
	MayBeTorn []MirrorTransaction `json:"may_be_torn,omitempty"`
}

// MirrorTransaction is the last transaction of a producer of the source.
type MirrorTransaction struct {
	// ID is empty if the source has not reported the producer's transactional ID.
	ID         string `json:"transactional_id,omitempty"`
	ProducerID int64  `json:"producer_id"`
	// Committed and Aborted name partitions, as orders/3. Others, and offsets, may lack it altogether.
	Committed []string `json:"committed,omitempty"`
	Aborted   []string `json:"aborted,omitempty"`
}

// MirrorVerification is the result of comparing both sides.
type MirrorVerification struct {
	Topics     int `json:"topics"`
	Partitions int `json:"partitions"`
	// Records counts those that are equal, and Behind the offsets that are not copied yet.
	Records int64 `json:"records"`
	Behind  int64 `json:"behind"`
	Groups  int   `json:"groups"`
	// Differences has a sentence for each; none means that the copy is right.
	Differences []string `json:"differences"`
}

// MirrorState is the state of a mirror, or of one of its topics or groups.
type MirrorState string

// The states.
const (
	MirrorCopying  MirrorState = "copying"
	MirrorPaused   MirrorState = "paused"
	MirrorPromoted MirrorState = "promoted"
	// MirrorFailedOver is only for a mirror.
	MirrorFailedOver MirrorState = "failed over"
	// MirrorStopped and MirrorSourceDeleted are only for topics.
	MirrorStopped       MirrorState = "stopped"
	MirrorSourceDeleted MirrorState = "deleted at the source"
	// MirrorLeftOut is a copy that the filters no longer select.
	MirrorLeftOut MirrorState = "left out"
)

// MirrorStatus is how far a mirror is. It has no credentials.
type MirrorStatus struct {
	Name  string      `json:"name"`
	State MirrorState `json:"state"`
	// At is when the status began to be taken; zero if this node has taken none yet.
	At time.Time `json:"at,omitzero"`
	// Source has the bootstrap addresses.
	Source        string `json:"source"`
	SourceCluster string `json:"source_cluster"`
	HasCuts       bool   `json:"has_cuts"`
	// SourceError is why the source does not answer; empty if it does. The lag in records is then the
	// last that was known.
	SourceError string `json:"source_error,omitempty"`
	MirrorLag
	// AwaitingCut counts the records of the lag that are copied, and that no cut has reached yet.
	AwaitingCut int64 `json:"awaiting_cut,omitempty"`
	// BytesPerSecond is the recent rate, and BytesPerSecondMax its limit or 0.
	BytesPerSecond    int64 `json:"bytes_per_second"`
	BytesPerSecondMax int64 `json:"bytes_per_second_max,omitempty"`
	// SecondsLeft is the time until the lag is gone; -1 while it does not shrink.
	SecondsLeft float64 `json:"seconds_left"`
	// MeasuredSeconds is the time over which the rate and SecondsLeft were measured.
	MeasuredSeconds float64 `json:"measured_seconds"`
	// Problems are sentences about anything else that is not being copied.
	Problems []string            `json:"problems,omitempty"`
	Topics   []MirrorTopicStatus `json:"topics"`
	Groups   []MirrorGroupStatus `json:"groups"`
	// Gaps are what this cluster lacks in order to take over from the source.
	Gaps []MirrorGap `json:"gaps,omitempty"`
	// Ends are those of the partitions that are promoted.
	Ends []MirrorEnd `json:"ends,omitempty"`
}

// HasEnded reports whether the mirror copies no more records.
func (s MirrorStatus) HasEnded() bool {
	return s.State == MirrorPromoted || s.State == MirrorFailedOver
}

// Count returns the number of its topics in a state.
func (s MirrorStatus) Count(state MirrorState) (n int) {
	for _, t := range s.Topics {
		if t.State == state {
			n++
		}
	}
	return n
}

// LateRecords returns the sum of those of its topics.
func (s MirrorStatus) LateRecords() (n int64) {
	for _, t := range s.Topics {
		n += t.LateRecords
	}
	return n
}

// MirrorLag is how far readers of a copy are behind the source.
type MirrorLag struct {
	LagRecords int64 `json:"lag_records"`
	// LagSeconds is the time since the copy last had all records.
	LagSeconds float64 `json:"lag_seconds"`
}

// Behind returns LagSeconds as a duration.
func (l MirrorLag) Behind() time.Duration { return time.Duration(l.LagSeconds * float64(time.Second)) }

// MirrorTopicStatus is a topic of a MirrorStatus.
type MirrorTopicStatus struct {
	Name  string      `json:"name"`
	State MirrorState `json:"state"`
	// IsCopy is false for a topic of the source that has no copy.
	IsCopy     bool `json:"is_copy"`
	Partitions int  `json:"partitions"`
	MirrorLag
	// Problem is why it is stopped, with the remedy, or what delays it.
	Problem string `json:"problem,omitempty"`
	// LateRecords counts those that were written to the source after the promotion.
	LateRecords int64 `json:"late_records,omitempty"`
}

// MirrorGroupStatus is a group of a MirrorStatus.
type MirrorGroupStatus struct {
	Name string `json:"name"`
	// State is MirrorCopying or MirrorPromoted.
	State MirrorState `json:"state"`
	// AtSource: it has members at the source.
	AtSource bool `json:"members_at_source"`
	// Problem is why its offsets are not those of the source.
	Problem string `json:"problem,omitempty"`
}
