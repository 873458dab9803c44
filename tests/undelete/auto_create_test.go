//go:build integration

package undelete

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// autoCreates asks for a topic as a producer does, and reports whether it exists afterwards.
func (c cluster) autoCreates(topic string) bool {
	q := kmsg.NewPtrMetadataRequest()
	q.AllowAutoTopicCreation = true
	q.Topics = []kmsg.MetadataRequestTopic{{Topic: &topic}}
	response, err := q.RequestWith(c.ctx(), c.NewClient(c.t))
	c.must(err)
	return response.Topics[0].ErrorCode == 0
}

func TestAClientDoesNotReplaceADeletedTopicByALesserOne(t *testing.T) {
	c := start(t, 1, "auto.create.topics.enable=true", "num.partitions=1")
	c.run("topic create wide purged -p 3")
	c.run("topic create compacted allowed -p 1 -c cleanup.policy=compact")
	c.run("topic create plain -p 1")
	c.run("topic delete wide purged compacted allowed plain")
	c.run("topic delete purged --purge")
	for topic, want := range map[string]bool{"wide": false, "compacted": false, "plain": true, "purged": true} {
		if c.autoCreates(topic) != want {
			t.Errorf("the creation of %s is not %v", topic, want)
		}
	}
	c.run("topic undelete wide", "3 partitions")
	c.run("topic create compacted -p 1")
	c.run("config set broker default deleted.topic.auto.create.enable=true")
	if !c.autoCreates("allowed") {
		t.Error("the setting has no effect")
	}
}
