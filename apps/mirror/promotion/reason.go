package promotion

import "time"

// Reason is why a job waits or is refused, or something that the operator has to know afterwards.
type Reason struct {
	Kind Kind
	// Names are those of the topics, partitions, groups or patterns that it is about.
	Names []string
	// Cause is that of TopicNotCopied and TopicStopped.
	Cause string
	// Err is that of a failure and of GroupIncomplete. It can be nil for EndUnknown.
	Err error
	// Records is the lag of TopicsBehind.
	Records int64
	// Quiet is the time of RecentWrites.
	Quiet time.Duration
}

// Kind names the rule that gives a reason.
type Kind int

// The kinds of reasons.
const (
	// Refusals.
	MirrorDeleted Kind = iota
	MirrorFailedOver
	MirrorPaused
	TopicNotCopied
	TopicStopped
	NoSuchTopic
	NoSuchGroup
	NoSuchCopy
	ProducersWrite

	// Failures, which a promotion tolerates for ten seconds.
	StepFailed
	EndUnknown
	OffsetsNotCopied

	// Obstacles, for which a promotion waits without a limit.
	DeletionsPending
	TopicsBehind
	OpenTransactions
	RecentWrites
	GroupsHaveMembers
	CutPending
	GroupsBehind

	// Notes on a promotion.
	DeletedAtSource
	GroupIncomplete
	WorkersRemain
	MembersRemain
	OffsetsLower
	OffsetsHigher

	// Notes on a failover.
	SourceAnswers
	FailbackWithoutCut
	SourceIsCopy
	StartingOver
	StoppedEarlier
	NeverCopied

	// KindCount is the number of kinds.
	KindCount
)

// about returns a reason that has only names.
func about(kind Kind, names ...string) Reason { return Reason{Kind: kind, Names: names} }

// withNames leaves out the reasons that are about nothing.
func withNames(all ...Reason) (reasons []Reason) {
	for _, r := range all {
		if len(r.Names) > 0 {
			reasons = append(reasons, r)
		}
	}
	return reasons
}
