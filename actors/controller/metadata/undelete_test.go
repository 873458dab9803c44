package metadata

import (
	"bytes"
	"cmp"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
)

// createAndDelete returns the deleted topic, or nil if it was purged.
func (c streamCluster) createAndDelete(name string) *image.Topic {
	c.set(name, "retention.ms=77000")
	id := c.image.Topic(name).ID
	c.remove(name)
	return c.image.StoredTopic(id)
}

func (c streamCluster) undelete(t *image.Topic, name string) message.Code {
	m := &message.UndeleteTopic{TopicRef: message.TopicRef{ID: t.ID, Name: name}}
	return c.ask(m).(*message.TopicUndeleted).Code
}

func TestU5AClockJumpPurgesNothing(t *testing.T) {
	c := newStreamCluster(t)
	topic := c.createAndDelete("t")
	c.machine.Now = c.machine.Now.AddDate(10, 0, 0)
	steps := 0
	for ; c.image.StoredTopic(topic.ID) != nil && steps < 100; steps++ {
		c.ask(&AgeDeleted{By: time.Hour})
	}
	if steps != 25 {
		t.Errorf("purged after %d hours, of which the first may have been nearly over", steps)
	}
}

func TestU5APurgeAndAnUndeleteLeaveAllOrNothing(t *testing.T) {
	c := newStreamCluster(t)
	wins, loses := c.createAndDelete("wins"), c.createAndDelete("loses")
	c.undelete(wins, "wins")
	c.ask(&AgeDeleted{By: 48 * time.Hour})
	c.ask(&AgeDeleted{})
	c.ask(&message.DeleteTopics{Purge: message.PurgeForSpace, Topics: []message.TopicRef{{Name: wins.Name}}})
	if c.undelete(wins, "wins") != message.OK || c.image.Config(message.ResourceTopic, "wins") == nil {
		t.Error("a late purge has hit the undeleted topic")
	}
	if c.undelete(loses, "loses") != message.UnknownTopicID ||
		c.image.Config(message.ResourceTopic, loses.Name) != nil {
		t.Error("something is left of the purged topic")
	}
}

func TestDeletedTopicsAreInSnapshots(t *testing.T) {
	c := newStreamCluster(t)
	first, second := c.createAndDelete("a.b"), c.createAndDelete("a.b")
	c.undelete(second, "a_b")
	c.ask(&AgeDeleted{By: time.Hour})
	stored := message.EncodeMetadata(c.image.Records())
	records, err := message.DecodeMetadata(stored)
	if err == nil {
		c.image, _, err = image.Empty().Apply(c.image.Index, records...)
	}
	if err != nil || !bytes.Equal(stored, message.EncodeMetadata(c.image.Records())) {
		t.Fatalf("the image differs: %v", err)
	}
	if c.image.PartitionCount() != 1 || c.image.DeletedPartitionCount() != 1 || c.image.DeletedFor(first) != time.Hour {
		t.Errorf("wrong counts in %+v", c.image)
	}
	if code := c.undelete(first, "a.b"); code != message.InvalidTopicException {
		t.Errorf("a colliding name has the code %d", code)
	}
	if c.undelete(first, "c") != message.OK || c.image.Config(message.ResourceTopic, "c")["retention.ms"] != "77000" {
		t.Error("the topic has not returned with its settings")
	}
}

func TestU9TenThousandCyclesStayWithinTheCap(t *testing.T) {
	c := newStreamCluster(t)
	var all []*image.Topic
	for range 10_000 {
		all = append(all, c.createAndDelete("churn"))
		if len(all)%100 == 0 {
			c.purgeExcess(nil)
		}
	}
	if !slices.Equal(slices.Collect(c.image.DeletedTopics()), all[5000:]) {
		t.Errorf("%d partitions are kept, want the newest 5,000", c.image.DeletedPartitionCount())
	}
	c.ask(&message.CreateTopics{Topics: []message.NewTopic{{Name: "wide", Partitions: 6000, ReplicationFactor: 1}}})
	wide := c.createAndDelete("wide")
	c.purgeExcess(nil)
	if c.image.StoredTopic(wide.ID) == nil || c.image.DeletedPartitionCount() != 6000 {
		t.Errorf("%d partitions are kept, want those of the latest request", c.image.DeletedPartitionCount())
	}
}

// purgeExcess takes the topics that records lacks, by their last names, for empty ones.
func (c streamCluster) purgeExcess(records map[string]int64) (kept []string) {
	m := &PurgeExcess{Records: map[message.TopicID]int64{}}
	for t := range c.image.DeletedTopics() {
		m.Records[t.ID] = records[t.Deletion().Name]
	}
	c.ask(m)
	for t := range c.image.DeletedTopics() {
		kept = append(kept, t.Deletion().Name)
	}
	return kept
}

func TestTheCapPurgesTopicsOfLeastWorthFirst(t *testing.T) {
	c := newStreamCluster(t)
	names := []string{"large", "larger", "unknown", "small", "load-test", "test", "empty", "latest"}
	records := map[string]int64{"large": 5000, "larger": 1e9, "unknown": UnknownRecords, "small": 10,
		"load-test": 1e6, "test": 500, "latest": 5000}
	for _, name := range names {
		c.machine.IsYoung = func(message.TopicID, time.Time) bool { return name == "test" || name == "load-test" }
		c.createAndDelete(name)
	}
	for _, next := range []string{"empty", "test", "small", "load-test", "large", "larger", "unknown"} {
		names = slices.DeleteFunc(names, func(name string) bool { return name == next })
		c.capDeleted(len(names))
		if kept := c.purgeExcess(records); !slices.Equal(kept, names) {
			t.Fatalf("kept %v, want %v", kept, names)
		}
	}
}

func TestATopicIsShortLivedUntilItsUndelete(t *testing.T) {
	c := newStreamCluster(t)
	c.machine.IsYoung = func(message.TopicID, time.Time) bool { return true }
	topic := c.createAndDelete("t")
	restarted, _, err := image.Empty().Apply(c.image.Index, c.image.Records()...)
	if err != nil || !restarted.StoredTopic(topic.ID).IsShortLived {
		t.Errorf("a snapshot lacks the mark: %v", err)
	}
	c.undelete(topic, "t")
	c.ask(&message.DeleteTopics{Topics: []message.TopicRef{{Name: "t"}}})
	if again := c.image.StoredTopic(topic.ID); !again.IsDeleted() || again.IsShortLived {
		t.Errorf("after an undelete and a second deletion: %+v", again)
	}
}

func (c streamCluster) capDeleted(partitions int) {
	c.image, _, _ = c.image.Apply(c.image.Index+1, &message.ConfigRecord{
		Resource: message.Resource{Kind: message.ResourceBroker},
		Key:      "deleted.topic.max.partitions", Value: new(strconv.Itoa(partitions))})
}

func TestOneLargeCleanupDisplacesNoValuableTopic(t *testing.T) {
	c := newStreamCluster(t)
	c.capDeleted(3)
	c.createAndDelete("orders")
	c.createAndDelete("scratch")
	c.ask(&message.CreateTopics{Topics: []message.NewTopic{{Name: "wide", Partitions: 9, ReplicationFactor: 1}}})
	c.createAndDelete("wide")
	kept := c.purgeExcess(map[string]int64{"orders": 50})
	if !slices.Equal(kept, []string{"orders", "wide"}) {
		t.Errorf("kept %v", kept)
	}
}

func TestEachNameHasItsOwnID(t *testing.T) {
	c := newStreamCluster(t)
	topic := c.createAndDelete("a")
	ids := map[string]message.TopicID{"a": topic.ID}
	for _, name := range []string{"b", "c", "a", "b", "b", "a"} {
		if code := c.undelete(topic, name); code != message.OK {
			t.Fatalf("%s: code %d", name, code)
		}
		records, _ := message.DecodeMetadata(message.EncodeMetadata(c.image.Records()))
		restarted, _, _ := image.Empty().Apply(c.image.Index, records...)
		ids[name] = cmp.Or(ids[name], c.image.Topic(name).PublicID())
		for of, id := range ids {
			if serves := c.image.TopicByPublicID(id) != nil; serves != (of == name) ||
				serves != (restarted.TopicByPublicID(id) != nil) {
				t.Fatalf("as %s, the id of %s serves: %t", name, of, serves)
			}
			if of != name {
				c.ask(&message.DeleteTopics{Topics: []message.TopicRef{{ID: id}}})
			}
		}
		if c.image.Topic(name) == nil {
			t.Fatalf("%s was deleted by the id of another name", name)
		}
		c.ask(&message.DeleteTopics{Topics: []message.TopicRef{{ID: ids[name]}}})
		if c.image.Topic(name) != nil || c.image.TopicByPublicID(ids[name]) != nil {
			t.Fatalf("%s is not deleted by its id", name)
		}
	}
}

// Release 0.6.0 has renamed topics without giving them another id.
func TestAStoredRenameKeepsItsIDUntilTheNext(t *testing.T) {
	c := newStreamCluster(t)
	topic := c.createAndDelete("a")
	c.apply(&message.TopicNameRecord{ID: topic.ID, Name: "b", Deletions: topic.Deletions})
	if c.image.Topic("b").PublicID() != topic.ID {
		t.Fatalf("the topic is %+v", c.image.Topic("b"))
	}
	c.remove("b")
	if c.undelete(topic, "a") != message.OK || c.image.TopicByPublicID(topic.ID) != nil {
		t.Error("the id that clients know as that of b serves a")
	}
}
