package metadata

import (
	"maps"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/persistence/logview"
)

// restored is a topic of the backup "b", with settings as NAME=VALUE.
func restored(name string, settings ...string) message.RestoredTopic {
	r := message.RestoredTopic{Name: name, Source: "b/" + name, ID: message.TopicID{7}, ReplicationFactor: 1,
		Partitions: []message.RestoredPartition{{LeaderEpoch: 4, Tier: logview.Tier{Start: 9, End: 9, LastEpoch: -1}}}}
	for _, s := range settings {
		name, value, _ := strings.Cut(s, "=")
		r.Configs = append(r.Configs, message.ConfigEntry{Name: name, Value: &value})
	}
	return r
}

func (c streamCluster) begin(want message.Code, r message.RestoredTopic) {
	c.t.Helper()
	expectCodes(c.t, c.ask(&message.BeginRestore{Topics: []message.RestoredTopic{r}, NextProducerID: 5000}).(*message.Results), want)
}

func (c streamCluster) finish(want message.Code, r message.RestoredTopic) {
	c.t.Helper()
	expectCodes(c.t, c.ask(&message.FinishRestore{Topics: []message.RestoredTopic{r}}).(*message.Results), want)
}

func TestARestoredTopicGetsItsSettingsLast(t *testing.T) {
	c, r := newStreamCluster(t), restored("pay", "cleanup.policy=compact", "nats.subjects=pay.>", "segment.ms=9")
	c.begin(message.OK, r)
	topic := c.image.Topic("pay")
	config, p := c.image.TopicConfig(topic, setting.Layers{}), topic.Partitions[0]
	if !topic.Restoring || config.CleanupCompact || config.IsStream() || config.RetentionMillis >= 0 || config.SegmentMillis != 9 {
		t.Errorf("meanwhile the topic is %+v with %+v", topic, config)
	}
	if topic.ID != r.ID || p.LeaderEpoch <= 4 || p.Tier.End != 9 || p.Tier.Version != 1 || c.image.NextProducerID() <= 5000 {
		t.Errorf("the topic is %+v, its tier %+v, and the next producer id %d", topic, p.Tier, c.image.NextProducerID())
	}
	if copied, _, err := image.Empty().Apply(1, c.image.Records()...); err != nil || !copied.Topic("pay").Restoring {
		t.Errorf("a snapshot loses the restore: %v", err)
	}
	of := message.Resource{Kind: message.ResourceTopic, Name: "pay"}
	expectCodes(t, c.ask(&message.AlterConfigs{Resources: []message.AlterResource{{Resource: of}}}).(*message.Results), message.PolicyViolation)
	expectCodes(t, c.ask(&message.CreatePartitions{Topics: []message.NewPartitions{{Name: "pay", Count: 2}}}).(*message.Results),
		message.PolicyViolation)

	c.set("thief", "nats.subjects=pay.a")
	c.finish(message.InvalidConfig, r)
	c.remove("thief")
	c.finish(message.OK, r)
	if got := c.image.Config(of.Kind, of.Name); c.image.Topic("pay").Restoring || !maps.Equal(got, overridesOf(r.Configs)) {
		t.Errorf("afterwards the topic is %+v with %v", c.image.Topic("pay"), got)
	}

	c.set("pay", "segment.ms=10")
	before := c.image
	c.begin(message.OK, r)
	c.finish(message.OK, r)
	if c.image != before {
		t.Error("a second restore changes the metadata")
	}
}

func TestARestoreTouchesNoOtherTopic(t *testing.T) {
	c, r := newStreamCluster(t), restored("pay")
	c.set("own")
	c.begin(message.TopicAlreadyExists, restored("own"))
	c.finish(message.UnknownTopicOrPartition, restored("own"))
	c.begin(message.OK, r)
	other := r
	other.Source = "another/pay"
	c.begin(message.TopicAlreadyExists, other)
	c.finish(message.UnknownTopicOrPartition, other)

	c.begin(message.OK, restored("copy"))
	c.remove("pay")
	c.begin(message.OK, r)
	if c.image.Topic("copy").ID == r.ID || c.image.Topic("pay").ID == r.ID {
		t.Error("a topic id is used twice")
	}
}

func TestARestoreRefusesWhatNoBackupHas(t *testing.T) {
	c := newStreamCluster(t)
	for want, changes := range map[message.Code][]func(r *message.RestoredTopic){
		message.InvalidRequest: {
			func(r *message.RestoredTopic) { r.Source = "" },
			func(r *message.RestoredTopic) { r.Partitions[0].LeaderEpoch = 1<<31 - 1 },
			func(r *message.RestoredTopic) { r.Partitions[0].Tier.LastEpoch = 5 },
			func(r *message.RestoredTopic) { r.Partitions[0].Tier.End = 8 },
		},
		message.InvalidTopicException:    {func(r *message.RestoredTopic) { r.Name = message.OffsetsTopic }},
		message.InvalidPartitions:        {func(r *message.RestoredTopic) { r.Partitions = nil }},
		message.InvalidReplicationFactor: {func(r *message.RestoredTopic) { r.ReplicationFactor = 2 }},
		message.InvalidConfig: {
			func(r *message.RestoredTopic) { r.Partitions[0].Tier.End = 20 },
			func(r *message.RestoredTopic) { *r = restored("pay", "retention.ms=soon") },
		},
	} {
		for _, change := range changes {
			r := restored("pay")
			change(&r)
			c.begin(want, r)
		}
	}
	huge := &message.BeginRestore{Topics: []message.RestoredTopic{restored("pay")}, NextProducerID: 1 << 62}
	expectCodes(t, c.ask(huge).(*message.Results), message.InvalidRequest)
	if c.image.TopicCount() > 0 || c.image.NextProducerID() > 0 {
		t.Error("a refusal has changed the metadata")
	}
}
