package promotion

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
)

const (
	defaultQuiet = 2 * time.Second
	// patience is how long producers may go on writing, and the source may fail.
	patience = 10 * time.Second
	// writesMin is how many moves of the ends show a producer. One may be a transaction that timed
	// out.
	writesMin = 3
)

// Step is the work that comes before a decision.
//
// The steps from ReadEnds to ListGroups are a check. An attempt makes one check before CopyRest and
// one after Confirm, so it notices a record that is written while the last offsets are copied.
type Step int

// The steps of an attempt.
const (
	// ReadMirror finds the mirror's state and groups, without a request.
	ReadMirror Step = iota
	// FindTopics creates copies for the source's newest topics.
	FindTopics
	// ReadEnds finds the Mirror with the ends of both sides, EndsAt and EndsErr.
	ReadEnds
	// ReadTransactions adds SourceStable to the partitions that the job copies.
	ReadTransactions
	// ReadStarts adds their log starts on both sides.
	ReadStarts
	// ListGroups finds Groups and UnknownGroups at the source.
	ListGroups
	// CopyRest copies the source's ACLs, settings and offsets. It finds Groups and IsCutPending.
	CopyRest
	// Confirm waits for another query of the client, so an interrupted command promotes nothing.
	Confirm
	// Finish moves the groups and opens the topics. It follows only the verdict Promote.
	Finish
)

// Verdict is what the caller does next.
type Verdict int

// The verdicts.
const (
	// Continue: take the next step at once.
	Continue Verdict = iota
	// Wait: report the reasons, and pause before the next attempt.
	Wait
	// Refuse: the job fails, for one reason.
	Refuse
	// Promote: the copies may take writes.
	Promote
	// Preview: a dry run ends. The reasons are what a promotion would wait for.
	Preview
	// Done: the job has promoted its topics and moved its groups.
	Done
	// NothingLeft: an earlier job has done so.
	NothingLeft
)

// Decision is a verdict with its reasons.
type Decision struct {
	Verdict Verdict
	Reasons []Reason
	// Lag counts the records that the copies lack, if the attempt has come far enough to know.
	Lag int64
	// GivesUp: the reason of a refusal is a failure that has lasted too long.
	GivesUp bool
}

// State is what a promotion remembers. Its map and slice are replaced, never changed.
type State struct {
	Job
	// Step is the next one to take.
	Step Step
	// isConfirmed: the attempt is in its second check.
	isConfirmed bool
	began       time.Time
	// answeredAt is the end of the last attempt without a failure.
	answeredAt time.Time
	// ends are the source's in the last check. They have not moved since movedAt.
	ends    map[partitionID]int64
	movedAt time.Time
	// writes counts the checks that have seen them move, and written are their topics.
	writes  int
	written []string
}

// Begin returns the state before the first step.
func Begin(job Job, now time.Time) State {
	job.Quiet = cmp.Or(job.Quiet, defaultQuiet)
	return State{Job: job, began: now, answeredAt: now}
}

// Decide judges the facts after the step s.Step. It changes neither argument.
func Decide(s State, f Facts, now time.Time) (State, Decision) {
	d := s.decide(f, now)
	if d.Verdict == Wait {
		s.Step = ReadMirror
		s.isConfirmed = false
	}
	return s, d
}

func (s *State) decide(f Facts, now time.Time) Decision {
	switch {
	case f.IsDeleted:
		return refuse(about(MirrorDeleted))
	case f.IsFinal:
		return refuse(Reason{Kind: StepFailed, Err: f.Err})
	case f.Err != nil:
		d := s.retry(Reason{Kind: StepFailed, Err: f.Err}, now)
		if s.Step == ListGroups {
			d.Lag = s.lag(f.Topics)
		}
		return d
	}
	switch s.Step {
	case ReadMirror:
		return s.judgeMirror(f)
	case FindTopics:
		return s.continueWith(ReadEnds)
	case ReadEnds:
		return s.judgeTopics(f, now)
	case ReadTransactions:
		return s.judgeWrites(f)
	case ReadStarts:
		if s.NamesGroups {
			return s.continueWith(ListGroups)
		}
		return s.judgeCheck(f, now)
	case ListGroups:
		if len(f.UnknownGroups) > 0 {
			return refuse(about(NoSuchGroup, f.UnknownGroups[0]))
		}
		return s.judgeCheck(f, now)
	case CopyRest:
		return s.judgeOffsets(f, now)
	case Confirm:
		s.isConfirmed = true
		return s.continueWith(ReadEnds)
	default: // Finish
		return Decision{Verdict: Done}
	}
}

func (s *State) judgeMirror(f Facts) Decision {
	haveAllMoved := !slices.ContainsFunc(f.Groups, func(g Group) bool { return !g.HasMoved })
	switch {
	case f.State == message.MirrorFailedOver:
		return refuse(about(MirrorFailedOver))
	case f.State == message.MirrorPaused:
		return refuse(about(MirrorPaused))
	case f.State == message.MirrorPromoted && !s.NamesGroups && haveAllMoved:
		return Decision{Verdict: NothingLeft}
	case f.State == message.MirrorRunning && (s.ends == nil || s.DryRun):
		return s.continueWith(FindTopics)
	}
	return s.continueWith(ReadEnds)
}

// judgeTopics requires that each topic of the job is being copied, and that its ends are known.
func (s *State) judgeTopics(f Facts, now time.Time) Decision {
	for _, c := range f.Conflicts {
		if s.Chooses(c.IsNamed) {
			return refuse(Reason{Kind: TopicNotCopied, Names: []string{c.Name}, Cause: c.Cause})
		}
	}
	for _, t := range f.Topics {
		if s.Chooses(t.IsNamed) && !t.IsPromoted && t.Stopped != "" {
			return refuse(Reason{Kind: TopicStopped, Names: []string{t.Name}, Cause: t.Stopped})
		}
	}
	if len(f.UnknownTopics) > 0 {
		return refuse(about(NoSuchTopic, f.UnknownTopics[0]))
	}
	for _, t := range s.copies(f.Topics) {
		for i, p := range t.Partitions {
			if !p.IsCurrent || t.SourcePartitions != len(t.Partitions) {
				name := partitionID{t.Name, i}.String()
				return s.retry(Reason{Kind: EndUnknown, Names: []string{name}, Err: f.EndsErr}, now)
			}
		}
	}
	return s.continueWith(ReadTransactions)
}

// judgeWrites remembers the source's ends, and refuses if they keep moving.
func (s *State) judgeWrites(f Facts) Decision {
	before, written := s.ends, slices.Clone(s.written)
	s.ends = map[partitionID]int64{}
	for _, t := range s.copies(f.Topics) {
		for i, p := range t.Partitions {
			id := partitionID{t.Name, i}
			s.ends[id] = p.SourceEnd
			if earlier, isKnown := before[id]; isKnown && earlier != p.SourceEnd {
				written = append(written, t.Name)
			}
		}
	}
	if before != nil && maps.Equal(before, s.ends) {
		return s.continueWith(ReadStarts)
	}
	slices.Sort(written)
	s.written = slices.Compact(written)
	s.movedAt = f.EndsAt
	s.writes++
	if s.writes > writesMin && f.EndsAt.Sub(s.began) > patience {
		return refuse(about(ProducersWrite, s.written...))
	}
	return s.continueWith(ReadStarts)
}

// judgeCheck promotes only after the second check of an attempt.
func (s *State) judgeCheck(f Facts, now time.Time) Decision {
	obstacles := s.obstacles(f)
	switch {
	case s.DryRun:
		return Decision{Verdict: Preview, Reasons: obstacles}
	case len(obstacles) > 0:
		return s.wait(now, s.lag(f.Topics), obstacles...)
	case !s.isConfirmed:
		return s.continueWith(CopyRest)
	}
	s.Step = Finish
	return Decision{Verdict: Promote}
}

func (s *State) obstacles(f Facts) []Reason {
	topicsWith := func(holds func(Partition) bool) []string {
		return namesOf(f.Topics, func(t Topic) bool { return s.Copies(t) && slices.ContainsFunc(t.Partitions, holds) })
	}
	// Nothing follows the source's deletions after the promotion. A partition without a leader has
	// no start, and is behind.
	keeping := topicsWith(func(p Partition) bool { return p.HasStart && p.Start < p.SourceStart })
	behind := topicsWith(func(p Partition) bool { return p.End != p.SourceEnd || !p.IsConfirmed })
	open := topicsWith(func(p Partition) bool { return p.SourceStable != p.SourceEnd })
	recent := topicsWith(func(p Partition) bool {
		isQuietForJob := f.EndsAt.Sub(s.movedAt) >= s.Quiet
		isQuietForCopier := p.FetchedEnd == p.SourceEnd && p.QuietMillis >= s.Quiet.Milliseconds()
		return p.SourceEnd > 0 && !isQuietForJob && !isQuietForCopier
	})
	running := namesOf(f.Groups, func(g Group) bool { return g.IsNamed && g.HasMembers && !g.HasMoved })
	return withNames(
		about(DeletionsPending, keeping...),
		Reason{Kind: TopicsBehind, Names: behind, Records: s.lag(f.Topics)},
		about(OpenTransactions, open...),
		Reason{Kind: RecentWrites, Names: recent, Quiet: s.Quiet},
		about(GroupsHaveMembers, running...),
	)
}

// judgeOffsets requires that the job's groups have the source's last offsets.
func (s *State) judgeOffsets(f Facts, now time.Time) Decision {
	if f.IsCutPending {
		return s.wait(now, 0, about(CutPending))
	}
	failed, behind := about(OffsetsNotCopied), about(GroupsBehind)
	for _, g := range f.Groups {
		switch {
		case !s.Chooses(g.IsNamed):
		case s.IsWhole() && g.HasMembers: // it keeps getting its offsets
		case g.OffsetsErr != nil && !g.IsLasting:
			failed.Names = append(failed.Names, g.Name)
			failed.Err = cmp.Or(failed.Err, g.OffsetsErr)
		case g.IsBeyondSource:
		case g.IsBehind && !s.IsWhole(): // else such an offset is beyond the source's end too
			behind.Names = append(behind.Names, g.Name)
		}
	}
	switch {
	case len(failed.Names) > 0:
		return s.retry(failed, now)
	case len(behind.Names) > 0:
		return s.wait(now, 0, behind)
	}
	return s.continueWith(Confirm)
}

func (j Job) copies(all []Topic) []Topic {
	return slices.DeleteFunc(slices.Clone(all), func(t Topic) bool { return !j.Copies(t) })
}

func (j Job) lag(all []Topic) (records int64) {
	for _, t := range j.copies(all) {
		for _, p := range t.Partitions {
			records += max(p.SourceEnd-p.End, 0)
		}
	}
	return records
}

func (s *State) continueWith(next Step) Decision {
	s.Step = next
	return Decision{Verdict: Continue}
}

// wait ends an attempt in which nothing has failed.
func (s *State) wait(now time.Time, lag int64, obstacles ...Reason) Decision {
	s.answeredAt = now
	return Decision{Verdict: Wait, Reasons: obstacles, Lag: lag}
}

// retry ends an attempt that has failed, and the job if attempts have failed for too long.
func (s *State) retry(failure Reason, now time.Time) Decision {
	if now.Sub(s.answeredAt) > patience {
		return Decision{Verdict: Refuse, Reasons: []Reason{failure}, GivesUp: true}
	}
	return Decision{Verdict: Wait, Reasons: []Reason{failure}}
}

func refuse(r Reason) Decision { return Decision{Verdict: Refuse, Reasons: []Reason{r}} }
