package group

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
)

// assignMatch has the member join again, and gives it the topic "match". It returns that offset.
func (w *safeWorld) assignMatch() int64 {
	j := join(w.member)
	j.Host = "/h"
	j.SessionTimeout = bounds.SessionMax
	j.Protocols[0].Metadata = (&kmsg.ConsumerMemberMetadata{Topics: []string{"t", "match"}}).AppendTo(nil)
	w.generation = answer[*message.GroupJoined](w.harness, j).Generation
	assignment := kmsg.ConsumerMemberAssignment{Topics: []kmsg.ConsumerMemberAssignmentTopic{
		{Topic: "match", Partitions: []int32{0}}}}
	w.ask(&message.SyncGroup{Group: "g", Member: w.member, Generation: w.generation,
		Assignments: []message.GroupAssignment{{Member: w.member, Assignment: assignment.AppendTo(nil)}}})
	if is, isKnown := w.groups.byName["g"].offsets["match"][0]; isKnown {
		return is.offset
	}
	return -1
}

func TestANewMatchOfAPatternStartsAtItsBeginning(t *testing.T) {
	for name, c := range map[string]struct {
		afterCreation func(*safeWorld)
		want          int64
	}{
		"the next refresh": {func(w *safeWorld) { w.now = w.now.Add(10 * time.Minute) }, 0},
		"a later deploy":   {func(w *safeWorld) { w.now = w.now.Add(2 * recentTopicAge) }, -1},
		"a later start": {func(w *safeWorld) {
			w.commitAt(0, 1)
			w.leave()
			w.pass(time.Minute)
			w.restartMember()
		}, -1},
	} {
		w := newSafeWorld(t, 1)
		w.restartMember()
		w.setTopic("match", 1)
		w.took(w.groups.TopicsCreated(w.now, []string{"match"}))
		c.afterCreation(w)
		if got := w.assignMatch(); got != c.want {
			t.Errorf("%s: the group starts at %d, want %d", name, got, c.want)
		}
	}
}
