package promotion

import (
	"errors"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
)

var (
	start      = time.Unix(1_000_000, 0)
	errTimeout = errors.New("timeout")

	whole    = Job{}
	dry      = Job{DryRun: true}
	ofTopic  = Job{NamesTopics: true}
	ofGroup  = Job{NamesGroups: true}
	promoted = Decision{Verdict: Done}
)

// quietAt returns a partition that has been equal to its source for a minute.
func quietAt(end int64) Partition {
	return Partition{SourceEnd: end, IsCurrent: true, SourceStable: end, HasStart: true, End: end, LogEnd: end,
		IsConfirmed: true, FetchedEnd: end, QuietMillis: 60_000}
}

// ready returns a mirror with the topics a and b and the groups g and h, which can be promoted. A
// job with patterns names a or g.
func ready(j Job) Mirror {
	m := Mirror{Groups: []Group{{Name: "g", IsNamed: j.NamesGroups}, {Name: "h"}}}
	for _, name := range []string{"a", "b"} {
		m.Topics = append(m.Topics, Topic{Name: name, IsNamed: j.NamesTopics && name == "a", CompleteAt: start,
			SourcePartitions: 2, Partitions: []Partition{quietAt(10), quietAt(10)}})
	}
	return m
}

// scene has the facts of one step, for a test to change.
type scene struct {
	Facts
	// steps are those of the attempt so far, with this one.
	steps []Step
	a, b  *Topic
	g, h  *Group
	// p is the second partition of a.
	p *Partition
}

type edit func(*scene)

func both(first, second edit) edit {
	return func(s *scene) {
		first(s)
		second(s)
	}
}

// from changes the facts once the attempt has reached a step.
func from(step Step, e edit) edit {
	return func(s *scene) {
		if slices.Contains(s.steps, step) {
			e(s)
		}
	}
}

// writtenTo has the records of a/1 arrive, and be copied, just now.
func writtenTo(end int64) edit {
	return func(s *scene) {
		*s.p = quietAt(end)
		s.p.QuietMillis = 0
	}
}

func unchanged(*scene)     {}
func failing(s *scene)     { s.Err = errTimeout }
func lagging(s *scene)     { s.p.End = 7 }
func stopped(s *scene)     { s.b.Stopped = "gap" }
func conflicting(s *scene) { s.Conflicts = []Conflict{{Name: "c", Cause: "exists"}} }
func running(s *scene)     { s.g.HasMembers = true }
func uncopied(s *scene)    { s.g.OffsetsErr = errTimeout }
func ended(s *scene)       { s.State = message.MirrorPromoted }
func allMoved(s *scene) {
	s.g.HasMoved = true
	s.h.HasMoved = true
}

// attempt takes steps until one ends the attempt.
func attempt(t *testing.T, state *State, after time.Duration, e edit) (d Decision, steps []Step) {
	t.Helper()
	for now := start.Add(after); d.Verdict == Continue || d.Verdict == Promote; {
		steps = append(steps, state.Step)
		if (state.Step == Finish) != (d.Verdict == Promote) || len(steps) > 20 {
			t.Fatalf("the steps are %v after the verdict %d", steps, d.Verdict)
		}
		m := ready(state.Job)
		s := &scene{Facts: Facts{Mirror: m, EndsAt: now}, steps: steps,
			a: &m.Topics[0], b: &m.Topics[1], g: &m.Groups[0], h: &m.Groups[1], p: &m.Topics[0].Partitions[1]}
		e(s)
		Decide(*state, s.Facts, now) // a decision that is dropped must leave no trace
		*state, d = Decide(*state, s.Facts, now)
	}
	return d, steps
}

func expect[T any](t *testing.T, name string, got, want T) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Errorf("%s:\n got %+v\nwant %+v", name, got, want)
	}
}

func waits(lag int64, reasons ...Reason) Decision {
	return Decision{Verdict: Wait, Reasons: reasons, Lag: lag}
}

func behindBy(records int64, topics ...string) Reason {
	return Reason{Kind: TopicsBehind, Names: topics, Records: records}
}

func timedOut(kind Kind, names ...string) Reason {
	return Reason{Kind: kind, Names: names, Err: errTimeout}
}

func recent(quiet time.Duration, topics ...string) Reason {
	return Reason{Kind: RecentWrites, Names: topics, Quiet: quiet}
}

func TestRulesOfOneAttempt(t *testing.T) {
	notCopied := refuse(Reason{Kind: TopicNotCopied, Names: []string{"c"}, Cause: "exists"})
	isStopped := refuse(Reason{Kind: TopicStopped, Names: []string{"b"}, Cause: "gap"})
	isRecent := waits(0, recent(2*time.Second, "a"))
	for _, c := range []struct {
		name string
		job  Job
		edit edit
		want Decision
	}{
		{"all is copied", whole, unchanged, promoted},
		{"deleted mirror", whole, func(s *scene) { s.IsDeleted = true }, refuse(about(MirrorDeleted))},
		{"paused", whole, func(s *scene) { s.State = message.MirrorPaused }, refuse(about(MirrorPaused))},
		{"failed over", whole, func(s *scene) { s.State = message.MirrorFailedOver }, refuse(about(MirrorFailedOver))},
		{"repeated", whole, both(ended, allMoved), Decision{Verdict: NothingLeft}},
		{"repeated with groups left", whole, ended, promoted},
		{"repeated for a group", ofGroup, both(ended, allMoved), promoted},

		{"conflict", whole, conflicting, notCopied},
		{"conflict in a dry run", dry, conflicting, notCopied},
		{"conflict before a stop", whole, both(conflicting, stopped), notCopied},
		{"conflict of another topic", ofTopic, conflicting, promoted},
		{"named conflict", ofTopic, both(conflicting, func(s *scene) { s.Conflicts[0].IsNamed = true }), notCopied},
		{"stopped", whole, stopped, isStopped},
		{"stopped and deleted", whole, both(stopped, func(s *scene) { s.b.IsDeleted = true }), isStopped},
		{"stopped and promoted", whole, both(stopped, func(s *scene) { s.b.IsPromoted = true }), promoted},
		{"another topic is stopped", ofTopic, stopped, promoted},
		{"unknown topics", ofTopic, func(s *scene) { s.UnknownTopics = []string{"x", "y"} },
			refuse(about(NoSuchTopic, "x"))},
		{"outdated end", whole, func(s *scene) {
			s.p.IsCurrent = false
			s.EndsErr = errTimeout
		}, waits(0, timedOut(EndUnknown, "a/1"))},
		{"new partition", whole, func(s *scene) { s.b.SourcePartitions++ }, waits(0, about(EndUnknown, "b/0"))},

		{"lag", whole, lagging, waits(3, behindBy(3, "a"))},
		{"lag of two topics", whole, both(lagging, func(s *scene) { s.b.Partitions[0].End-- }),
			waits(4, behindBy(4, "a", "b"))},
		{"lag in a dry run", dry, lagging, Decision{Verdict: Preview, Reasons: []Reason{behindBy(3, "a")}}},
		{"lag outside the job", ofGroup, lagging, promoted},
		{"lag of a deleted topic", whole, both(lagging, func(s *scene) { s.a.IsDeleted = true }), promoted},
		{"lag of a promoted topic", whole, both(lagging, func(s *scene) { s.a.IsPromoted = true }), promoted},
		{"longer than the source", whole, func(s *scene) { s.p.End++ }, waits(0, behindBy(0, "a"))},
		{"not confirmed", whole, func(s *scene) { s.p.IsConfirmed = false }, waits(0, behindBy(0, "a"))},
		{"open transaction", whole, func(s *scene) { s.p.SourceStable-- }, waits(0, about(OpenTransactions, "a"))},
		{"deleted records", whole, func(s *scene) { s.p.SourceStart++ }, waits(0, about(DeletionsPending, "a"))},
		{"no leader here", whole, func(s *scene) {
			s.p.SourceStart++
			s.p.HasStart = false
			s.p.IsConfirmed = false
		}, waits(0, behindBy(0, "a"))},
		{"almost quiet", whole, func(s *scene) { s.p.QuietMillis = 1999 }, isRecent},
		{"quiet", whole, func(s *scene) { s.p.QuietMillis = 2000 }, promoted},
		{"quiet at another end", whole, func(s *scene) { s.p.FetchedEnd-- }, isRecent},
		{"longer quiet time", Job{Quiet: time.Hour}, unchanged, waits(0, recent(time.Hour, "a", "b"))},
		{"never written", whole, writtenTo(0), promoted},
		{"order of obstacles", Job{NamesTopics: true, NamesGroups: true}, both(running, func(s *scene) {
			s.p.SourceStart++
			s.p.SourceEnd++
		}), waits(1, about(DeletionsPending, "a"), behindBy(1, "a"), about(OpenTransactions, "a"),
			recent(2*time.Second, "a"), about(GroupsHaveMembers, "g"))},

		{"unknown group", ofGroup, func(s *scene) { s.UnknownGroups = []string{"x"} }, refuse(about(NoSuchGroup, "x"))},
		{"members", ofGroup, running, waits(0, about(GroupsHaveMembers, "g"))},
		{"members of a moved group", ofGroup, both(running, allMoved), promoted},
		{"members of a group that is not named", whole, running, promoted},
		{"pending cut", whole, both(uncopied, func(s *scene) { s.IsCutPending = true }), waits(0, about(CutPending))},
		{"failed offsets", whole, both(uncopied, func(s *scene) { s.h.OffsetsErr = errors.New("other") }),
			waits(0, timedOut(OffsetsNotCopied, "g", "h"))},
		{"failed offsets of a named group", ofGroup, uncopied, waits(0, timedOut(OffsetsNotCopied, "g"))},
		{"failed offsets outside the job", ofTopic, uncopied, promoted},
		{"failed offsets of a running group", whole, both(uncopied, running), promoted},
		{"offsets that always fail", whole, both(uncopied, func(s *scene) { s.g.IsLasting = true }), promoted},
		{"group beyond a copy", ofGroup, func(s *scene) { s.g.IsBehind = true }, waits(0, about(GroupsBehind, "g"))},
		{"group beyond the source", ofGroup, func(s *scene) {
			s.g.IsBehind = true
			s.g.IsBeyondSource = true
		}, promoted},
		{"group beyond complete copies", whole, func(s *scene) { s.g.IsBehind = true }, promoted},

		{"write during the last copy", whole, from(CopyRest, writtenTo(11)), isRecent},
		{"member during the last copy", ofGroup, from(CopyRest, running), waits(0, about(GroupsHaveMembers, "g"))},
		{"conflict during the last copy", whole, from(CopyRest, conflicting), notCopied},
		{"lag and no list of groups", Job{NamesTopics: true, NamesGroups: true},
			both(lagging, from(ListGroups, failing)), waits(3, timedOut(StepFailed))},
		{"the controller refuses", whole, from(Finish, both(failing, func(s *scene) { s.IsFinal = true })),
			refuse(timedOut(StepFailed))},
	} {
		state := Begin(c.job, start)
		got, _ := attempt(t, &state, 0, c.edit)
		expect(t, c.name, got, c.want)
	}
}

func TestRulesOverTime(t *testing.T) {
	type round struct {
		millis time.Duration
		edit   edit
	}
	givesUp := func(r Reason) Decision { return Decision{Verdict: Refuse, Reasons: []Reason{r}, GivesUp: true} }
	isRecent, w := waits(0, recent(2*time.Second, "a")), writtenTo
	for _, c := range []struct {
		name   string
		rounds []round
		want   Decision
	}{
		{"ends almost at rest", []round{{0, w(11)}, {1999, w(11)}}, isRecent},
		{"ends at rest", []round{{0, w(11)}, {2000, w(11)}}, promoted},
		{"ends move again", []round{{0, w(11)}, {1000, w(12)}, {2000, w(12)}}, isRecent},
		{"ends move between the checks", []round{{0, w(11)}, {2000, both(w(11), from(Confirm, w(12)))}}, isRecent},
		{"writes for ten seconds", []round{{0, w(11)}, {1, w(12)}, {2, w(13)}, {10_000, w(14)}}, isRecent},
		{"writes for longer", []round{{0, w(11)}, {1, w(12)}, {2, w(13)}, {10_001, w(14)}},
			refuse(about(ProducersWrite, "a"))},
		{"writes have ended", []round{{0, w(11)}, {1, w(12)}, {2, w(13)}, {3, w(14)}, {10_001, w(14)}}, promoted},
		{"two late writes", []round{{0, w(11)}, {20_000, w(12)}, {30_000, w(13)}}, isRecent},
		{"lag has no limit", []round{{0, lagging}, {3_600_000, lagging}}, waits(3, behindBy(3, "a"))},
		{"failures for ten seconds", []round{{0, failing}, {10_000, failing}}, waits(0, timedOut(StepFailed))},
		{"failures for longer", []round{{9000, failing}, {10_001, failing}}, givesUp(timedOut(StepFailed))},
		{"failure after an answer", []round{{9000, lagging}, {19_000, failing}}, waits(0, timedOut(StepFailed))},
		{"offsets keep failing", []round{{9000, uncopied}, {10_001, uncopied}},
			givesUp(timedOut(OffsetsNotCopied, "g"))},
		{"an end stays unknown", []round{{10_001, func(s *scene) { s.p.IsCurrent = false }}},
			givesUp(about(EndUnknown, "a/1"))},
	} {
		state, got := Begin(whole, start), waits(0)
		for _, r := range c.rounds {
			expect(t, c.name+", before the last attempt", got.Verdict, Wait)
			got, _ = attempt(t, &state, r.millis*time.Millisecond, r.edit)
		}
		expect(t, c.name, got, c.want)
	}
}

func TestEndsAreReadBeforeAndAfterTheLastCopy(t *testing.T) {
	first, later := []Step{ReadMirror, FindTopics}, []Step{ReadMirror}
	check := []Step{ReadEnds, ReadTransactions, ReadStarts}
	all := func(begin, check []Step) []Step {
		return slices.Concat(begin, check, []Step{CopyRest, Confirm}, check, []Step{Finish})
	}
	for _, c := range []struct {
		name     string
		job      Job
		attempts []edit
		want     []Step
	}{
		{"whole", whole, []edit{unchanged}, all(first, check)},
		{"group", ofGroup, []edit{unchanged}, all(first, append(check, ListGroups))},
		{"promoted mirror", whole, []edit{ended}, all(later, check)},
		{"before the first ends", whole, []edit{from(ReadEnds, failing), unchanged}, all(first, check)},
		{"after a wait in the second check", whole, []edit{from(Confirm, lagging), unchanged}, all(later, check)},
		{"after a failed last step", whole, []edit{from(Finish, failing), unchanged}, all(later, check)},
		{"dry run", dry, []edit{from(ReadStarts, failing), unchanged}, slices.Concat(first, check)},
	} {
		state := Begin(c.job, start)
		var steps []Step
		for _, e := range c.attempts {
			_, steps = attempt(t, &state, 0, e)
		}
		expect(t, c.name, steps, c.want)
	}
}

func TestAFailedStepEndsItsAttempt(t *testing.T) {
	for step := range Finish + 1 {
		state := Begin(ofGroup, start)
		d, steps := attempt(t, &state, 0, from(step, failing))
		expect(t, "the last step", steps[len(steps)-1], step)
		expect(t, "the decision", d, waits(0, timedOut(StepFailed)))
	}
}
