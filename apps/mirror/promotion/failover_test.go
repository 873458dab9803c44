package promotion

import (
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/internal/protocol"
)

func TestRulesOfAFailover(t *testing.T) {
	var never time.Time
	answers := []Reason{about(SourceAnswers)}
	for _, c := range []struct {
		name       string
		job        Job
		mirror     Mirror
		answeredAt time.Time
		want       Failover
	}{
		{"whole", whole, Mirror{}, never, Failover{Promote, nil, true}},
		{"a topic", ofTopic, Mirror{}, never, Failover{Promote, nil, false}},
		{"dry run", dry, Mirror{}, start, Failover{Preview, answers, false}},
		{"recent answer", whole, Mirror{}, start.Add(-1999 * time.Millisecond), Failover{Promote, answers, true}},
		{"old answer", whole, Mirror{}, start.Add(-2 * time.Second), Failover{Promote, nil, true}},
		{"paused", whole, Mirror{State: message.MirrorPaused}, start, Failover{Promote, answers, true}},
		{"repeated", whole, Mirror{State: message.MirrorFailedOver}, start, Failover{Promote, nil, true}},
		{"promoted", whole, Mirror{State: message.MirrorPromoted}, start, Failover{Promote, nil, false}},
		{"deleted", whole, Mirror{IsDeleted: true}, start, Failover{Refuse, []Reason{about(MirrorDeleted)}, false}},
		{"unknown topic", ofTopic, Mirror{UnknownTopics: []string{"x"}}, start,
			Failover{Refuse, []Reason{about(NoSuchCopy, "x")}, false}},
	} {
		f := FailoverFacts{Mirror: c.mirror, AnsweredAt: c.answeredAt, AskInterval: time.Second}
		expect(t, c.name, DecideFailover(c.job, f, start), c.want)
	}
}

func TestLossOfAFailover(t *testing.T) {
	type (
		facts = FailoverFacts
		loss  = protocol.MirrorLoss
	)
	earlier := start.Add(-time.Minute)
	none, torn := loss{CompleteAt: start, WholeTransactions: true}, loss{CompleteAt: start}
	lacks := func(records, aside int64) loss {
		return loss{CompleteAt: start, WholeTransactions: true, Records: records, SetAside: aside}
	}
	conflict := func(f *facts) { f.Conflicts = []Conflict{{Name: "c"}} }
	stop := func(f *facts) { f.Topics[1].Stopped = "gap" }
	for _, c := range []struct {
		name  string
		job   Job
		edit  func(*facts)
		want  loss
		notes []Reason
	}{
		{"nothing", whole, func(*facts) {}, none, nil},
		{"listed end", whole, func(f *facts) { f.Topics[0].Partitions[0].SourceEnd += 2 }, lacks(2, 0), nil},
		{"fetched end", whole, func(f *facts) { f.Topics[0].Partitions[0].FetchedEnd += 3 }, lacks(3, 0), nil},
		{"beyond the cut", whole, func(f *facts) { f.Topics[0].Partitions[0].End -= 4 }, lacks(4, 4), nil},
		{"no report", whole, func(f *facts) { f.Topics[0].Partitions[0] = Partition{End: 10} }, none, nil},
		{"oldest topic", whole, func(f *facts) { f.Topics[1].CompleteAt = earlier },
			loss{CompleteAt: earlier, WholeTransactions: true}, nil},
		{"never complete", whole, func(f *facts) { f.Topics[0] = Topic{} }, loss{WholeTransactions: true}, nil},
		{"deleted topic", whole, func(f *facts) { f.Topics[1] = Topic{IsDeleted: true} }, none, nil},
		{"deleted first topic", whole, func(f *facts) { f.Topics[0] = Topic{IsDeleted: true} }, none, nil},
		{"promoted topic", whole, func(f *facts) { f.Topics[0] = Topic{IsPromoted: true} }, none, nil},
		{"repeated", whole, func(f *facts) { f.Topics = []Topic{{IsPromoted: true}} }, loss{}, nil},
		{"no cuts", whole, func(f *facts) { *f = facts{Mirror: f.Mirror, IsFailback: true} }, torn, nil},
		{"no cut yet", whole, func(f *facts) { f.HasReachedCut = false }, torn, nil},
		{"failback", whole, func(f *facts) { f.IsFailback = true }, none, nil},
		{"early failback", whole, func(f *facts) { *f = facts{Mirror: f.Mirror, IsFailback: true, HasCuts: true} },
			torn, []Reason{about(FailbackWithoutCut)}},
		{"copy of a copy", whole, func(f *facts) { f.IsCutOfCopies = true }, torn, []Reason{about(SourceIsCopy)}},
		{"no copies", whole, func(f *facts) { *f = facts{IsFailback: true, HasCuts: true, IsCutOfCopies: true} },
			loss{}, nil},
		{"starting over", whole, func(f *facts) { f.Topics[0].IsStartingOver = true },
			torn, []Reason{about(StartingOver, "a")}},
		{"stopped", whole, stop, torn, []Reason{about(StoppedEarlier, "b")}},
		{"another topic is stopped", ofTopic, stop, none, nil},
		{"conflict", whole, conflict, none, []Reason{about(NeverCopied, "c")}},
		{"conflict of another topic", ofTopic, conflict, none, nil},
	} {
		f := facts{Mirror: ready(c.job), HasCuts: true, HasReachedCut: true}
		c.edit(&f)
		got, notes := EstimateLoss(c.job, f)
		expect(t, c.name, got, c.want)
		expect(t, c.name+", notes", notes, c.notes)
	}
}

func TestWhichTransactionsMayBeTorn(t *testing.T) {
	f := FailoverFacts{Mirror: ready(whole), Transactions: []Transaction{
		{Producer: 2, ID: "pay", Partition: "a/0", CommitMillis: start.UnixMilli()},
		{Producer: 1, Partition: "a/1", CommitMillis: start.UnixMilli() - 1},
		{Producer: 2, ID: "pay", Partition: "b/0", IsOpen: true},
	}}
	all := []protocol.MirrorTransaction{
		{ProducerID: 1, Committed: []string{"a/1"}},
		{ProducerID: 2, ID: "pay", Committed: []string{"a/0"}, Aborted: []string{"b/0"}},
	}
	for _, c := range []struct {
		name      string
		groups    []Group
		offsetsAt time.Time
		want      []protocol.MirrorTransaction
	}{
		{"newer offsets", f.Groups, start.Add(time.Second), all[1:]},
		{"older offsets", f.Groups, start.Add(-time.Second), all},
		{"no groups", nil, time.Time{}, all[1:]},
	} {
		f.Groups = c.groups
		f.OffsetsAt = c.offsetsAt
		loss, _ := EstimateLoss(whole, f)
		expect(t, c.name, loss.MayBeTorn, c.want)
	}
}
