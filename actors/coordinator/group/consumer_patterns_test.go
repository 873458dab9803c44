package group

import (
	"fmt"
	"slices"
	"testing"

	"github.com/troupe-broker/troupe/actors/message"
)

// TestPatternsFollowTopics checks that patterns have RE2's syntax, match whole names, and follow
// topics that are created and deleted (S84).
func TestPatternsFollowTopics(t *testing.T) {
	s := newHarness(t)
	s.topic("ab", 1, 2)
	s.topic("xab", 2, 2)
	by := func(id, text string) *message.ConsumerGroupHeartbeat {
		m := joining(id)
		m.Topics = nil
		m.Pattern = &text
		return m
	}
	expect(t, "an invalid expression", refusal(s, by("a", "a(")), message.InvalidRegularExpression)
	expect(t, "one that parentheses would make valid", refusal(s, by("a", "a)|(b")), message.InvalidRegularExpression)
	a := s.enter(by("a", "a."))
	expect(t, "partitions", len(a.owned), 2)
	s.topic("ac", 3, 3)
	s.took(s.groups.TopicsChanged(s.now, nil, []string{"ac"}))
	rounds(t, a)
	expect(t, "with a new topic", len(a.owned), 5)
	delete(s.topics, "ab")
	s.took(s.groups.TopicsChanged(s.now, []string{"ab"}, nil))
	rounds(t, a)
	expect(t, "without the old one", len(a.owned), 3)
	epoch := s.described().GroupEpoch
	s.topic("other", 4, 3)
	s.took(s.groups.TopicsChanged(s.now, nil, []string{"other"}))
	expect(t, "a topic without subscribers", s.described().GroupEpoch, epoch)
	s.again()
	expect(t, "epoch after a restart", s.described().GroupEpoch, epoch)
	s.topic("ad", 5, 1)
	s.again()
	rounds(t, a)
	expect(t, "a topic that was created in between", len(a.owned), 4)
	none := ""
	m := a.plain()
	m.Pattern = &none
	m.Topics = []string{"xab"}
	a.send(m)
	rounds(t, a)
	expect(t, "by name instead", fmt.Sprint(a.owned), fmt.Sprint(partitionSet{{Topic: message.TopicID{15: 2}}, {Topic: message.TopicID{15: 2}, Index: 1}}))
	expect(t, "patterns", len(s.groups.byName["g"].consumerGroup.patterns), 0)
}

// TestPatternsLeaveOutHiddenTopics checks that a member is not assigned topics that it may not
// know, also after the coordinator has moved.
func TestPatternsLeaveOutHiddenTopics(t *testing.T) {
	s := newHarness(t)
	s.topic("open", 1, 2)
	s.topic("secret", 2, 3)
	all := ".*"
	m := joining("a")
	m.Topics = nil
	m.Pattern = &all
	m.Visible = func(topic string) bool { return topic != "secret" && topic != "hidden" }
	a := s.enter(m)
	expect(t, "partitions", len(a.owned), 2)
	s.topic("hidden", 3, 1)
	s.topic("seen", 4, 1)
	s.took(s.groups.TopicsChanged(s.now, nil, []string{"hidden", "seen"}))
	rounds(t, a)
	expect(t, "with new topics", len(a.owned), 3)
	s.again()
	next := a.plain()
	next.Visible = m.Visible
	a.send(next)
	rounds(t, a)
	expect(t, "after a restart", len(a.owned), 3)
}

func TestPatternsFollowTheRightsOfEachMember(t *testing.T) {
	s := newHarness(t)
	s.topic("open", 1, 2)
	s.topic("secret", 2, 2)
	withRights := func(m *message.ConsumerGroupHeartbeat, hidden string) *message.ConsumerGroupHeartbeat {
		m.Visible = func(topic string) bool { return topic != hidden }
		m.Rights = hidden
		return m
	}
	enter := func(id string) *testConsumer {
		m := withRights(joining(id), "secret")
		m.Topics = nil
		m.Pattern = new(".*")
		return s.enter(m)
	}
	a, b := enter("a"), enter("b")
	secrets := func(hiddenFromA, hiddenFromB string) string {
		for range 4 {
			for i, c := range []*testConsumer{a, b} {
				m := withRights(c.plain(), []string{hiddenFromA, hiddenFromB}[i])
				m.OwnedPartitions = append([]message.PartitionID{}, c.owned...)
				c.send(m)
			}
		}
		count := func(c *testConsumer) int {
			isOpen := func(p message.PartitionID) bool { return p.Topic[15] == 1 }
			return len(slices.DeleteFunc(slices.Clone(c.owned), isOpen))
		}
		expect(t, "open partitions", len(a.owned)+len(b.owned)-count(a)-count(b), 2)
		return fmt.Sprint(count(a), count(b))
	}
	expect(t, "at first", secrets("secret", "secret"), "0 0")
	epoch := s.groups.byName["g"].consumerGroup.epoch
	s.again()
	expect(t, "after a restart", secrets("secret", "secret"), "0 0")
	expect(t, "the epoch after a restart", s.groups.byName["g"].consumerGroup.epoch, epoch)
	expect(t, "granted to a", secrets("", "secret"), "2 0")
	expect(t, "moved to b", secrets("secret", ""), "0 2")
	expect(t, "revoked", secrets("secret", "secret"), "0 0")
}
