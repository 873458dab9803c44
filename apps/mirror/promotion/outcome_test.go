package promotion

import "testing"

func TestWhichGroupsMove(t *testing.T) {
	for _, c := range []struct {
		name  string
		job   Job
		group Group
		want  bool
	}{
		{"empty", whole, Group{}, true},
		{"running", whole, Group{HasMembers: true}, false},
		{"running share group", whole, Group{HasMembers: true, IsShare: true}, true},
		{"named", ofGroup, Group{IsNamed: true}, true},
		{"not named", ofTopic, Group{}, false},
		{"named running share group", ofGroup, Group{IsNamed: true, HasMembers: true, IsShare: true}, false},
	} {
		expect(t, c.name, len(c.job.Moves([]Group{c.group})) == 1, c.want)
	}
}

func TestWhichTopicsOpen(t *testing.T) {
	for _, c := range []struct {
		name                string
		job                 Job
		topic               Topic
		promotion, failover bool
	}{
		{"checked", whole, Topic{Name: "a"}, true, true},
		{"newer than the check", whole, Topic{Name: "c"}, false, true},
		{"deleted at the source", whole, Topic{Name: "c", IsDeleted: true}, true, true},
		{"promoted meanwhile", whole, Topic{Name: "a", IsPromoted: true}, false, false},
		{"named", ofTopic, Topic{Name: "a", IsNamed: true}, true, true},
		{"not named", ofTopic, Topic{Name: "b", IsDeleted: true}, false, false},
	} {
		state := Begin(c.job, start)
		attempt(t, &state, 0, unchanged)
		expect(t, c.name+", promotion", len(state.Opens([]Topic{c.topic})) == 1, c.promotion)
		expect(t, c.name+", failover", len(c.job.FailsOver([]Topic{c.topic})) == 1, c.failover)
	}
}

func TestNotesOnAPromotion(t *testing.T) {
	m := Mirror{Topics: []Topic{{Name: "a"}, {Name: "b", IsDeleted: true}}, Groups: []Group{
		{Name: "g", HasMembers: true},
		{Name: "h", IsShare: true, StateErr: errTimeout},
		{Name: "jobs", IsShare: true, HasMembers: true, HasMoved: true},
	}}
	expect(t, "nothing to note", whole.Notes(ready(whole), nil, nil), nil)
	expect(t, "a topic", ofTopic.Notes(m, nil, nil), []Reason{timedOut(GroupIncomplete, "h")})
	expect(t, "whole", whole.Notes(m, []string{"low"}, []string{"high"}), []Reason{
		about(DeletedAtSource, "b"), timedOut(GroupIncomplete, "h"), about(WorkersRemain, "jobs"),
		about(MembersRemain, "g"), about(OffsetsLower, "low"), about(OffsetsHigher, "high"),
	})
}
