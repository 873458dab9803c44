package metadata

import (
	"fmt"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
)

// guardedCluster is one node that takes requests in the notation of the plays. Each method wants a
// refusal with a text, or none if that is empty.
type guardedCluster struct{ *mixedCluster }

func newGuardedCluster(t *testing.T) guardedCluster {
	c := guardedCluster{newMixedCluster(t, 1)}
	c.start(1, 0)
	c.ask(&Unfence{1, c.image.Broker(1).Epoch})
	return c
}

func (c guardedCluster) create(line, want string) {
	c.t.Helper()
	m := &message.CreateTopics{Topics: []message.NewTopic{newTopic(c.t, line)}}
	c.want(c.ask(m).(*message.TopicsCreated).Results[0].Problem, want)
}

func alterRequest(line string) *message.AlterConfigs {
	line, replace := strings.CutSuffix(line, " replace")
	return &message.AlterConfigs{Replace: replace, Resources: []message.AlterResource{alteration(line)}}
}

func (c guardedCluster) alter(line, want string) {
	c.t.Helper()
	c.want(c.ask(alterRequest(line)).(*message.Results).Problems[0], want)
}

func (c guardedCluster) delete(ref message.TopicRef, want string) {
	c.t.Helper()
	m := &message.DeleteTopics{Topics: []message.TopicRef{ref}}
	c.want(c.ask(m).(*message.TopicsDeleted).Results[0].Problem, want)
}

// store changes a setting unchecked, as an earlier release did.
func (c guardedCluster) store(topic, name string, value *string) {
	of := message.Resource{Kind: message.ResourceTopic, Name: topic}
	next, _, err := c.image.Apply(c.image.Index+1, &message.ConfigRecord{Resource: of, Key: name, Value: value})
	if err != nil {
		c.t.Fatal(err)
	}
	c.image = next
}

func TestStateTopicsAreNeitherDeletedNorExpired(t *testing.T) {
	for _, name := range []string{message.OffsetsTopic, message.TransactionStateTopic, message.ShareStateTopic,
		message.StreamStateTopic, message.SchemasTopic} {
		c, why := newGuardedCluster(t), name+" is the cluster's own topic"
		for _, bad := range []string{"cleanup.policy=delete", "cleanup.policy=compact,delete", "nats.subjects=a.>"} {
			c.create(name+" "+bad, why)
		}
		c.create(name, "")
		c.alter("broker/ set:log.cleanup.policy=compact", "")
		for _, bad := range []string{"set:cleanup.policy=delete", "append:cleanup.policy=delete",
			"subtract:cleanup.policy=compact", "delete:cleanup.policy", "set:segment.ms=100000 replace",
			"set:nats.subjects=a.>", "set:remote.storage.enable=true"} {
			c.alter("topic/"+name+" "+bad, why)
		}
		c.alter("topic/"+name+" set:delete.retention.ms=600000 set:retention.ms=1", "")
		c.alter("topic/"+name+" set:cleanup.policy=compact set:segment.ms=100000 replace", "")
		c.alter("broker/ set:log.cleanup.policy=delete set:log.retention.ms=1", "")
		more := &message.CreatePartitions{Topics: []message.NewPartitions{{Name: name, Count: 2}}}
		c.want(c.ask(more).(*message.Results).Problems[0], name)
		if name == message.SchemasTopic { // the listener guards it, unless it is a stream
			c.store(name, "nats.stream", new("{}"))
		}
		c.delete(message.TopicRef{Name: name}, why)
		c.delete(message.TopicRef{ID: c.image.Topic(name).ID}, why)
	}
}

func TestBadSettingsOfAStateTopicCanOnlyImprove(t *testing.T) {
	const topic, why = "topic/__consumer_offsets ", "own topic"
	c := newGuardedCluster(t)
	c.create(message.OffsetsTopic, "")
	c.store(message.OffsetsTopic, "cleanup.policy", nil)
	c.store(message.OffsetsTopic, "nats.subjects", new("a.>"))
	c.alter(topic+"set:retention.ms=1000", why)
	c.alter("broker/ set:log.retention.ms=1000", why)
	c.alter("broker/1 set:log.retention.bytes=1000", why)
	c.alter(topic+"set:retention.ms=-1 set:segment.ms=100000", "")
	c.alter(topic+"delete:retention.ms", why)
	c.alter(topic+"delete:nats.subjects", "")
	c.alter("broker/ set:log.cleanup.policy=compact", "")
	c.alter("broker/ delete:log.cleanup.policy", why)
	c.alter("broker/ set:message.max.bytes=100000 replace", why)
	c.alter(topic+"set:cleanup.policy=compact", "")
	c.alter("broker/ delete:log.cleanup.policy", "")
}

func TestDeletionProtectionHoldsUntilItIsNamed(t *testing.T) {
	const why = "t has deletion.protection=true"
	c := newGuardedCluster(t)
	c.create("t deletion.protection=TRUE", "")
	c.alter("topic/t set:retention.ms=5000 replace", "")
	c.delete(message.TopicRef{Name: "t"}, why)
	c.delete(message.TopicRef{ID: c.image.Topic("t").ID}, why)
	c.alter("topic/t set:cleanup.policy=compact", "")
	c.alter("topic/t append:cleanup.policy=delete", why)
	c.alter("topic/t set:segment.ms=100000 replace", why)
	c.alter("topic/t set:deletion.protection=false replace", "")
	c.delete(message.TopicRef{Name: "t"}, "")
}

func TestShortenedRetention(t *testing.T) {
	c := newGuardedCluster(t)
	for _, topic := range []string{"a", "b", "kept retention.ms=-1", message.OffsetsTopic} {
		c.create(topic, "")
	}
	for line, want := range map[string]string{
		"topic/a set:retention.ms=7 set:segment.ms=9": "[{[a] retention.ms 7 days 7 milliseconds}]",
		"topic/a set:retention.ms=-1":                 "[]",
		"topic/kept set:segment.ms=9 replace":         "[{[kept] retention.ms unlimited 7 days}]",
		"broker/ set:log.retention.ms=86400":          "[{[a b] retention.ms 7 days 1 minute 26 seconds}]",
		"broker/1 set:log.retention.bytes=1024":       "[{[a b kept] retention.bytes unlimited 1 KiB per partition}]",
	} {
		d, _ := c.machine.Decide(c.image, c.image.Index+1, alterRequest(line))
		if got := fmt.Sprint(ShortenedRetention(c.image, &d, setting.Values{})); got != want {
			t.Errorf("%s: got %s, want %s", line, got, want)
		}
	}
}

func TestStateTopicsStayWritable(t *testing.T) {
	const why = "must be at least"
	for _, name := range []string{message.OffsetsTopic, message.TransactionStateTopic, message.ShareStateTopic,
		message.StreamStateTopic, message.SchemasTopic} {
		for limit, inherited := range map[string]string{
			"max.message.bytes": "message.max.bytes", "segment.bytes": "log.segment.bytes",
		} {
			c, set := newGuardedCluster(t), "topic/"+name+" set:"+limit
			c.create(name+" "+limit+"=20", why)
			c.create(name, "")
			c.alter(set+"=20", why)
			c.alter("broker/ set:"+inherited+"=20", why)
			if name != message.SchemasTopic {
				c.alter(set+"=5000", why)
			}
			c.alter(set+"=1000000", "")
			c.alter("broker/ set:"+inherited+"=20", "")
			c.alter("topic/"+name+" delete:"+limit, why)
			c.store(name, limit, new("20"))
			c.alter(set+"=30", "")
		}
	}
}
