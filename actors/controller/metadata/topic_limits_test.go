package metadata

import (
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
)

// limitedCluster has four nodes.
type limitedCluster struct{ guardedCluster }

func newLimitedCluster(t *testing.T) limitedCluster {
	c := limitedCluster{newGuardedCluster(t)}
	for n := message.NodeID(2); n <= 4; n++ {
		c.start(n, 0)
		c.ask(&Unfence{n, c.image.Broker(n).Epoch})
	}
	return c
}

const allLimits = "broker/ set:topic.limit.min.replication.factor=3 set:topic.limit.min.insync.replicas=2 " +
	`set:topic.limit.max.partitions=4 set:topic.limit.name.pattern=shop|shop\.[a-z]{1,9}`

func (c limitedCluster) grow(line, want string) {
	c.t.Helper()
	m := &message.CreatePartitions{Topics: []message.NewPartitions{morePartitions(line)}}
	c.want(c.ask(m).(*message.Results).Problems[0], want)
}

func (c limitedCluster) move(line, want string) {
	c.t.Helper()
	m := &message.ReassignPartitions{Partitions: []message.Reassignment{reassignment(line)}}
	c.want(c.ask(m).(*message.Results).Problems[0], want)
}

func TestNewTopicsMeetTheLimits(t *testing.T) {
	c := newLimitedCluster(t)
	c.create("old", "")
	c.alter(allLimits, "")
	for line, limit := range map[string]string{
		"shop.a replication=2":         setting.LimitReplicas,
		"shop.a assign=0:1,2":          setting.LimitReplicas,
		"dlq.old replication=1":        setting.LimitReplicas,
		"shop.a min.insync.replicas=1": setting.LimitInSync,
		"shop.a partitions=5":          setting.LimitPartitions,
		"myshop.a":                     setting.LimitNames,
		"shop.a1":                      setting.LimitNames,
		"__mine":                       setting.LimitNames,
		"_schemas2":                    setting.LimitNames,
		"dlq.":                         setting.LimitNames,
		"dlq.mine":                     setting.LimitNames,
		"mine.dead-letters":            setting.LimitNames,
	} {
		for _, validates := range []bool{true, false} {
			m := &message.CreateTopics{ValidateOnly: validates, Topics: []message.NewTopic{newTopic(t, line)}}
			r := c.ask(m).(*message.TopicsCreated).Results[0]
			if r.Code != message.PolicyViolation || !strings.Contains(r.Message, limit) ||
				c.image.Topic(r.Name) != nil {
				t.Errorf("%s: %+v, want a refusal by %s", line, r, limit)
			}
		}
	}
	c.create("old", "already exists")
	for _, line := range []string{"shop.a partitions=4", "shop.b assign=0:1,2,3", "dlq.old", "old.dead-letters",
		"dlq.shop.later", "__consumer_offsets partitions=50 replication=1", "_schemas replication=1"} {
		c.create(line, "")
	}
}

func TestExistingTopicsMayOnlyApproachTheLimits(t *testing.T) {
	c := newLimitedCluster(t)
	c.create("wide partitions=6 min.insync.replicas=1", "")
	c.create("thin assign=0:1", "")
	c.create("good assign=0:1,2,3", "")
	c.create("shrinking assign=0:1,2,3", "")
	c.move("shrinking:0 1,4", "")
	c.alter(allLimits, "")
	c.alter("topic/wide set:retention.ms=5000", "")
	c.alter("topic/wide set:min.insync.replicas=1 replace", "")
	c.grow("wide 7", setting.LimitPartitions)
	c.grow("thin 4", "")
	c.grow("thin 5 assign=1", setting.LimitPartitions)
	for _, line := range []string{"thin:0 2", "thin:0 1,2", "thin:0 cancel", "shrinking:0 2,4", "good:0 1,2,4"} {
		c.move(line, "")
	}
	c.move("good:0 1,2", setting.LimitReplicas)
	c.alter("topic/good set:min.insync.replicas=1", setting.LimitInSync)
}

func TestInheritedMinISRMeetsTheLimit(t *testing.T) {
	c := newLimitedCluster(t)
	c.alter("broker/ set:topic.limit.min.insync.replicas=2", "")
	c.create("a replication=1 min.insync.replicas=2", setting.LimitInSync)
	c.create("a replication=2", setting.LimitInSync)
	c.create("a replication=2 min.insync.replicas=2", "")
	c.alter("topic/a delete:min.insync.replicas", setting.LimitInSync)
	c.alter("topic/a set:retention.ms=5000 replace", setting.LimitInSync)
	c.alter("broker/3 set:min.insync.replicas=1", "")
	c.create("b", setting.LimitInSync)
	c.alter("broker/3 delete:min.insync.replicas", "")
	c.create("b assign=0:1,2,3", "")
	c.move("b:0 1,2", setting.LimitInSync)
	c.alter("broker/3 set:min.insync.replicas=1", setting.LimitInSync)
	c.alter("broker/ set:min.insync.replicas=1", setting.LimitInSync)
	c.alter("broker/ set:min.insync.replicas=1 delete:topic.limit.min.insync.replicas", "")
}

func TestLimitsAreValidAndCommon(t *testing.T) {
	c := newGuardedCluster(t)
	c.alter("broker/1 set:topic.limit.max.partitions=9", "the same on all brokers")
	c.alter("broker/ set:topic.limit.max.partitions=0", "at least 1")
	c.alter("broker/ set:topic.limit.name.pattern=*.a", "regular expression")
	c.alter("broker/ set:create.topic.policy.class.name=a.B", setting.LimitNames)
	c.alter("broker/ set:alter.config.policy.class.name=a.B", setting.LimitInSync)
}

func TestRestoresAndMirrorsMeetTheLimits(t *testing.T) {
	c := newMirrorCluster(t, false)
	c.alter(message.OK, c.change(message.MirrorCreate, "old", 0), "min.insync.replicas=2", "partitions.fixed=true")
	c.begin(message.OK, restored("begun", "min.insync.replicas=2"))
	c.decide(message.OK, alterRequest(allLimits))
	c.begin(message.PolicyViolation, restored("shop.a"))
	c.finish(message.PolicyViolation, restored("begun", "min.insync.replicas=1"))
	c.finish(message.OK, restored("begun", "min.insync.replicas=2"))
	c.alter(message.PolicyViolation, c.change(message.MirrorCreate, "shop.a", 0))
	c.alter(message.PolicyViolation, c.change(message.MirrorFollow, "old", 0), "min.insync.replicas=1")
	c.alter(message.PolicyViolation, c.change(message.MirrorFollow, "old", 0, 0, 0, 0, 0), "min.insync.replicas=2")
	c.alter(message.OK, c.change(message.MirrorFollow, "old", 0, 0), "min.insync.replicas=2", "partitions.fixed=true")
	c.alter(message.OK, c.change(message.MirrorPromote, "old", 0, 0))
}

func TestFixedPartitions(t *testing.T) {
	c := newLimitedCluster(t)
	c.create("a partitions.fixed=TRUE", "")
	c.alter("topic/a set:retention.ms=5000 replace", "")
	c.grow("a 2", setting.PartitionsFixed)
	c.alter("topic/a set:partitions.fixed=false", "")
	c.grow("a 2", "")
}
