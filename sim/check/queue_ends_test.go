package check

import (
	"testing"

	"github.com/troupe-broker/troupe/actors/message"
)

// endThrice has the first job delivered up to the limit, and each session end without a verdict.
func endThrice(how SessionEnd, withAnother bool) func(*queueStory) {
	return func(s *queueStory) {
		s.Queue.Calm = true
		for i, member := range []string{"a", "b", "c"} {
			in := s.group.NewSession(member, 1)
			held := []*Delivery{s.get(in, 0, int16(i+1))}
			if withAnother {
				held = append(held, s.get(s.group.NewSession(member, 2), 1, int16(i+1)))
			}
			s.group.Left(member, held)
			in.Ended(how)
		}
	}
}

func expireLog(s *queueStory) {
	s.Queue.Written(s.Queue.jobs, 0, 0)
	s.Queue.Acked(s.Queue.jobs, Leadership{})
	s.Queue.Topic.RetentionMillis = 1
	s.log = nil
}

func acceptAndReset(offset int64) func(*queueStory) {
	return func(s *queueStory) {
		d := s.get(s.one, 0, 1)
		s.ack(d, message.AckAccept, message.OK)
		c := &QueueCommand{Action: ResetOffsets, Discard: true, Below: map[*Partition]int64{d.Partition: offset}}
		s.group.Command(c)
		s.now++
		s.group.Confirmed(c, 0)
	}
}

// TestEveryJobIsAccountedFor has histories after which a group reports its first job as finished.
func TestEveryJobIsAccountedFor(t *testing.T) {
	for name, c := range map[string]struct {
		rules  ShareRules
		story  func(*queueStory)
		isLost bool
	}{
		"crashes alone":              {story: endThrice(SessionDropped, false)},
		"crashes with another job":   {story: endThrice(SessionDropped, true), isLost: true},
		"deploys":                    {story: endThrice(SessionClosed, false), isLost: true},
		"restarts of its node":       {story: endThrice(SessionLost, false), isLost: true},
		"retention in a plain group": {story: expireLog},
		"retention without a letter": {rules: ShareRules{DeadLetters: true}, story: expireLog, isLost: true},
		"retention despite a hold":   {rules: ShareRules{HoldsRetention: true}, story: expireLog, isLost: true},
		"a reset past it":            {story: acceptAndReset(1)},
		"a reset to it":              {story: acceptAndReset(0), isLost: true},
	} {
		s := newQueueStory(t, c.rules)
		c.story(s)
		s.Queue.Check(map[*Partition][]byte{s.Queue.Topic.Partitions[0]: s.log}, []int64{1})
		if v := s.Violation(); (v != nil) != c.isLost || (v != nil && v.Invariant != JobIsNotLost) {
			t.Errorf("%s: got %v", name, v)
		}
	}
}
