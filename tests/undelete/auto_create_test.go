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

func TestAClientCreatesADeletedTopicAsItWas(t *testing.T) {
	c := start(t, 1, "auto.create.topics.enable=true", "num.partitions=1")
	c.run("topic create prices purged -p 3 -c cleanup.policy=compact")
	c.run("topic delete prices purged")
	c.run("topic delete purged --purge")
	for topic, want := range map[string]int{"prices": 3, "purged": 1} {
		if !c.autoCreates(topic) {
			t.Fatalf("%s is not created", topic)
		}
		described, err := c.kadm().ListTopics(c.ctx(), topic)
		c.must(err)
		if got := len(described[topic].Partitions); got != want {
			t.Errorf("%s has %d partitions, want %d", topic, got, want)
		}
	}
	c.run("topic describe prices", "compact")
}

func TestAnUndeleteReplacesOnlyAnEmptySuccessor(t *testing.T) {
	c := start(t, 1, "auto.create.topics.enable=true")
	c.run("topic create empty written -p 2")
	c.write("empty", "old")
	c.run("topic delete empty written")
	c.autoCreates("empty")
	c.autoCreates("written")
	c.write("written", "new")
	c.refused("topic undelete written", "exists")
	c.run("topic undelete empty --dry-run")
	c.wantValues("empty")
	c.run("topic undelete empty", "the empty topic that had taken the name")
	c.wantValues("empty", "old")
}

func TestAnUndeleteKeepsALongerPause(t *testing.T) {
	const name = "retention.paused.until="
	c := start(t, 1)
	c.run("topic create orders -c " + name + "2099-01-01T00:00:00Z")
	c.run("topic delete orders")
	c.run("topic undelete orders -c " + name + "2098-01-01T00:00:00Z")
	c.run("topic describe orders", "2099-01-01")
}
