package group

import (
	"fmt"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
)

func (w *world) isYoung(id message.TopicID, index int32) bool {
	q := &message.LookUpShareTopics{Group: "g", Partition: message.PartitionID{Topic: id, Index: index}}
	return answer[*message.ShareTopicsLookedUp](w.harness, q).IsYoung
}

func (w *world) joinAsReader(topics ...string) {
	q := &message.ShareGroupHeartbeat{Group: "g", Member: "a", Topics: topics, Readable: topics}
	expect(w.t, "joining", answer[*message.ConsumerGroupHeartbeatResponse](w.harness, q).Code, message.OK)
}

func TestARecreatedTopicIsYoung(t *testing.T) {
	w := newWorld(t, nil)
	id := w.setTopic("t", 2)
	expect(t, "without a group", w.isYoung(id, 0), false)
	expect(t, "the groups after that", w.groups.Count(), 0)
	w.register(id)
	expect(t, "the first topic", w.isYoung(id, 0), false)
	w.apply(&message.TopicRemoved{ID: id})
	w.compact()
	w.failOver()
	id = w.setTopic("t", 1)
	w.pass(time.Millisecond)
	expect(t, "requests to its leader", len(w.asks), 1)
	w.failOver()
	expect(t, "the second topic", w.isYoung(id, 0), true)

	logged := len(w.log)
	w.apply(&message.TopicRemoved{ID: id})
	id = w.setTopic("t", 1)
	w.log = w.log[:logged]
	w.failOver()
	expect(t, "one that was recreated without a coordinator", w.isYoung(id, 0), true)
}

func TestPartitionsAfterTheSubscriptionAreYoung(t *testing.T) {
	w := newWorld(t, nil)
	old := w.setTopic("old", 1)
	w.joinAsReader("old", "later")
	w.shareBeat("b", 0, "unreadable")
	w.shareBeat("a", -1)
	w.failOver()
	w.setTopic("old", 2)
	expect(t, "an old partition", w.isYoung(old, 0), false)
	expect(t, "an added one", w.isYoung(old, 1), true)
	expect(t, "a later topic", w.isYoung(w.setTopic("later", 1), 0), true)
	expect(t, "one that the member may not read", w.isYoung(w.setTopic("unreadable", 1), 0), false)

	q := &message.FindShareTopics{Group: "g", Purpose: message.ToStartShare, Add: []message.TopicID{old}}
	expect(t, "a start with a member", answer[*message.ShareTopicsFound](w.harness, q).Code, message.OK)
	expect(t, "the old partition after it", w.isYoung(old, 0), true)
	logged := len(w.log)
	answer[*message.ShareTopicsFound](w.harness, q)
	expect(t, "the records after a second start", len(w.log), logged)
}

func TestALookupBringsNoDeletedStateBack(t *testing.T) {
	w := newWorld(t, nil)
	w.joinAsReader("t")
	w.shareBeat("a", -1)
	id := w.setTopic("t", 1)
	found := w.findTopics(message.ToDeleteShare)
	expect(t, "during a deletion", w.isYoung(id, 0), false)
	w.pass(time.Minute)
	expect(t, "after it was given up", w.isYoung(id, 0), true)
	expect(t, "its late end", w.forget(found), message.NonEmptyGroup)
	expect(t, "another deletion", w.forget(w.findTopics(message.ToDeleteShare)), message.OK)
	w.apply(&message.TopicRemoved{ID: id})
	expect(t, "the next topic of that name", w.isYoung(w.setTopic("t", 1), 0), false)
}

func TestFewAbandonedNamesAreAwaited(t *testing.T) {
	w := newWorld(t, nil)
	for i := range 33 {
		w.joinAsReader(fmt.Sprint(i))
	}
	w.shareBeat("a", -1)
	expect(t, "the oldest", w.isYoung(w.setTopic("0", 1), 0), false)
	expect(t, "the next", w.isYoung(w.setTopic("1", 1), 0), true)
}

func TestThePlaceOfARedriveEndsOnlyWithItsTopic(t *testing.T) {
	s, m := newHarness(t), commit("", -1, 7)
	m.Group = "g.redrive"
	answer[*message.OffsetsCommitted](s, m)
	s.again()
	s.pass(3 * bounds.Retention)
	expect(t, "groups after the retention", s.groups.Count(), 1)
	expect(t, "groups with a lag", len(answer[*message.CommittedListed](s, &message.ListCommitted{}).Groups), 0)
	s.took(s.groups.TopicsChanged(s.now, []string{m.Offsets[0].Topic}, nil))
	s.pass(2 * bounds.RetentionCheckInterval)
	expect(t, "groups after the topic's deletion", s.groups.Count(), 0)
}
