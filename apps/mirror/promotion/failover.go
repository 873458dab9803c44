package promotion

import (
	"maps"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// FailoverFacts are what is known without a request to the source.
type FailoverFacts struct {
	Mirror
	// AnsweredAt is when the source was last asked; zero if it did not answer then.
	AnsweredAt time.Time
	// AskInterval is how often it is asked.
	AskInterval time.Duration
	IsFailback  bool
	// HasCuts: the source takes cuts. With HasReachedCut, the copies end at one.
	HasCuts       bool
	HasReachedCut bool
	// IsCutOfCopies: the source's topics are the copies of another mirror.
	IsCutOfCopies bool
	// IsCutMixed: some topics end at earlier cuts, or the source has not paused its commits.
	IsCutMixed bool
	// OffsetsAt is a time of which the groups have the source's offsets.
	OffsetsAt time.Time
	// Transactions are those in the job's copies. They are needed only without HasCuts.
	Transactions []Transaction
}

// Transaction is the open or the last committed one of a producer of the source, in one partition.
type Transaction struct {
	Producer int64
	// ID is the transactional ID; empty if the source has not reported it.
	ID        string
	Partition string
	IsOpen    bool
	// CommitMillis is when the commit marker arrived.
	CommitMillis int64
}

// Failover is the decision on a failover, which never waits.
type Failover struct {
	// Verdict is Refuse, Preview or Promote.
	Verdict Verdict
	// Reasons has that of a refusal, or else notes.
	Reasons []Reason
	// EndsMirror: the mirror gives up its source first, which fixes its cut.
	EndsMirror bool
}

// DecideFailover decides whether the job's topics are promoted as they are.
func DecideFailover(j Job, f FailoverFacts, now time.Time) Failover {
	switch {
	case f.IsDeleted:
		return Failover{Verdict: Refuse, Reasons: []Reason{about(MirrorDeleted)}}
	case len(f.UnknownTopics) > 0:
		return Failover{Verdict: Refuse, Reasons: []Reason{about(NoSuchCopy, f.UnknownTopics[0])}}
	}
	var notes []Reason
	if now.Sub(f.AnsweredAt) < 2*f.AskInterval && f.State < message.MirrorFailedOver {
		notes = append(notes, about(SourceAnswers))
	}
	if j.DryRun {
		return Failover{Verdict: Preview, Reasons: notes}
	}
	return Failover{Verdict: Promote, Reasons: notes, EndsMirror: j.IsWhole() && f.State != message.MirrorPromoted}
}

// FailsOver returns the topics that a failover makes writable.
func (j Job) FailsOver(topics []Topic) []string { return namesOf(topics, j.failsOver) }

func (j Job) failsOver(t Topic) bool { return j.Chooses(t.IsNamed) && !t.IsPromoted }

// EstimateLoss returns what the job's topics lack, and notes on gaps that it cannot count. If the
// job ends the mirror, the facts must be from afterwards.
func EstimateLoss(j Job, f FailoverFacts) (protocol.MirrorLoss, []Reason) {
	copies := slices.DeleteFunc(slices.Clone(f.Topics), func(t Topic) bool { return !j.failsOver(t) })
	loss := protocol.MirrorLoss{WholeTransactions: f.HasCuts && f.HasReachedCut && !f.IsCutOfCopies && !f.IsCutMixed}
	if len(copies) == 0 { // a promoted topic no longer shows whether it had stopped
		loss.WholeTransactions = false
	}
	first := slices.IndexFunc(copies, func(t Topic) bool { return !t.IsDeleted })
	for n, t := range copies {
		if !t.IsDeleted && (n == first || t.CompleteAt.Before(loss.CompleteAt)) {
			loss.CompleteAt = t.CompleteAt
		}
		loss.WholeTransactions = loss.WholeTransactions && t.Stopped == "" && !t.IsStartingOver
		for _, p := range t.Partitions {
			loss.Records += max(p.SourceEnd-p.End, p.FetchedEnd-p.End, 0)
			loss.SetAside += max(p.LogEnd-p.End, 0)
		}
	}
	loss.MayBeTorn = findTorn(f, loss.CompleteAt)
	return loss, findGaps(j, f, copies)
}

// findTorn lists the transactions that are open in a copy, and those whose commit has arrived after
// the last moment of which all copies and offsets are complete.
func findTorn(f FailoverFacts, completeAt time.Time) (all []protocol.MirrorTransaction) {
	if len(f.Groups) > 0 && f.OffsetsAt.Before(completeAt) {
		completeAt = f.OffsetsAt
	}
	torn := map[int64]protocol.MirrorTransaction{}
	for _, one := range f.Transactions {
		x := torn[one.Producer]
		switch {
		case one.IsOpen:
			x.Aborted = append(x.Aborted, one.Partition)
		case one.CommitMillis >= completeAt.UnixMilli():
			x.Committed = append(x.Committed, one.Partition)
		default:
			continue
		}
		x.ProducerID = one.Producer
		x.ID = one.ID
		torn[one.Producer] = x
	}
	for _, producer := range slices.Sorted(maps.Keys(torn)) {
		all = append(all, torn[producer])
	}
	return all
}

func findGaps(j Job, f FailoverFacts, copies []Topic) (notes []Reason) {
	if f.IsFailback && f.HasCuts && !f.HasReachedCut && len(copies) > 0 {
		notes = append(notes, about(FailbackWithoutCut))
	}
	if f.IsCutOfCopies && len(copies) > 0 {
		notes = append(notes, about(SourceIsCopy))
	}
	return append(notes, withNames(
		about(StartingOver, namesOf(copies, func(t Topic) bool { return t.IsStartingOver })...),
		about(StoppedEarlier, namesOf(copies, func(t Topic) bool { return t.Stopped != "" })...),
		about(NeverCopied, namesOf(f.Conflicts, func(Conflict) bool { return j.IsWhole() })...),
	)...)
}
