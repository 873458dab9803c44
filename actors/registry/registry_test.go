//go:build integration

package registry_test

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/actors/registry/catalog"
	"github.com/troupe-broker/troupe/actors/registry/catalogview"
	"github.com/troupe-broker/troupe/actors/registry/subjects"
	"github.com/troupe-broker/troupe/sim/world"
)

func TestValidationAloneLeavesTheTopicAsItIs(t *testing.T) {
	c := startCluster(t, 1)
	c.RunFor(time.Minute, 1_000_000)
	if catalogview.Of(c.at.Stage, 1) != nil {
		t.Error("a catalog is published although nobody has asked")
	}
	if c.sync(false).Len() != 0 || c.topic() != nil {
		t.Fatal("a missing topic is not taken as empty")
	}
	c.createTopic(1, 1)
	gone := version("a", 1, 7)
	c.produce(-1, version("b", 1, 3).Record(), gone.Record(), gone.Tombstone())
	first := c.sync(false)
	c.RunFor(time.Second, 1_000_000)
	own := c.at.Image().Config(message.ResourceTopic, message.SchemasTopic)
	if first.Len() != 1 || c.logEnd() != 3 || len(own) != 1 || own["cleanup.policy"] != "compact" {
		t.Errorf("%d versions, %d records, settings %v", first.Len(), c.logEnd(), own)
	}
	if c.sync(false) != first {
		t.Error("the catalog has another address without a new record")
	}
	c.sync(true)
	c.await("the record that keeps the highest id", func() bool { return c.logEnd() == 4 })
	if upkeep := c.sync(true).Upkeep(); len(upkeep) > 0 {
		t.Errorf("%q is still to be written", upkeep)
	}
}

func TestTopicIsCreatedForTheRegistry(t *testing.T) {
	c := startCluster(t, 3, "auto.create.topics.enable=false", "num.partitions=4", "unclean.leader.election.enable=true")
	c.register("a", "one", 1)
	config := c.at.Image().TopicConfig(c.topic(), c.at.Image().Layers(1, setting.Values{}))
	if p := c.topic().Partitions; len(p) != 1 || len(p[0].Replicas) != 3 || config.CleanupDelete || config.UncleanElection ||
		config.MaxMessageBytes != 8<<20 {
		t.Errorf("%+v with %+v", p, config)
	}
}

func TestOnlyATopicInUseGainsReplicas(t *testing.T) {
	c := startCluster(t, 3)
	c.createTopic(1, 1, "cleanup.policy=compact")
	c.sync(false)
	c.RunFor(3*time.Second, 1_000_000)
	if replicas := c.topic().Partitions[0].Replicas; len(replicas) != 1 {
		t.Errorf("the topic of another registry is on %v", replicas)
	}
	c.register("a", "one", 1)
	c.await("three replicas", func() bool { return len(c.topic().Partitions[0].ISR) == 3 })
}

func TestRetentionCannotEmptyTheTopic(t *testing.T) {
	c := startCluster(t, 1, "log.retention.check.interval.ms=100", "log.initial.task.delay.ms=10")
	c.createTopic(1, 1, "retention.ms=1000", "segment.ms=100")
	c.register("a", "one", 1)
	controller, topic := message.ControllerAt(1), message.Resource{Kind: message.ResourceTopic, Name: message.SchemasTopic}
	set := func(name, value string) *message.AlterConfigs {
		return &message.AlterConfigs{Resources: []message.AlterResource{{Resource: topic, Ops: []message.ConfigOp{{Name: name, Value: &value}}}}}
	}
	replace := set("retention.ms", "5")
	replace.Replace = true
	for i, request := range []any{set("cleanup.policy", "delete"), set("cleanup.policy", "compact,delete"), set("nats.subjects", "a.>"), replace,
		&message.CreatePartitions{Topics: []message.NewPartitions{{Name: message.SchemasTopic, Count: 2}}}} {
		if p := ask[*message.Results](c, controller, request).Problems[0]; p.Code == message.OK || !strings.Contains(p.Message, "_schemas") {
			t.Errorf("request %d: %+v", i, p)
		}
	}
	if a := ask[*message.RecordsDeleted](c, c.leader(), &message.DeleteRecords{Offset: -1}); a.Code != message.PolicyViolation {
		t.Errorf("DeleteRecords: %+v", a)
	}
	c.RunFor(time.Minute, 1_000_000)
	c.at.PowerOff()
	c.start(c.at)
	if c.sync(true).Latest("a") == nil {
		t.Error("the version is gone")
	}
}

func TestCatalogIsRebuiltForANewTopic(t *testing.T) {
	c := startCluster(t, 1)
	c.register("a", "one", 1)
	c.sync(true)
	ask[*message.TopicsDeleted](c, message.ControllerAt(1), &message.DeleteTopics{Topics: []message.TopicRef{{Name: message.SchemasTopic}}})
	c.createTopic(1, 1)
	c.produce(-1, version("b", 1, 5).Record(), version("b", 2, 6).Record())
	if got := c.sync(true); got.Len() != 2 || got.Latest("a") != nil {
		t.Errorf("%d versions, and the subject a has %v", got.Len(), got.Latest("a"))
	}
}

func TestTransactionsCountWhenCommitted(t *testing.T) {
	c := startCluster(t, 1)
	c.register("a", "one", 1)
	c.produce(100, version("aborted", 1, 10).Record())
	c.produce(101, version("committed", 1, 20).Record())
	c.change(registration("a", "two"), subjects.Unavailable, "open transaction")
	c.register("a", "one", 1)
	ask[*message.TxnMarkerWritten](c, c.leader(), &message.WriteTxnMarker{ProducerID: 100})
	ask[*message.TxnMarkerWritten](c, c.leader(), &message.WriteTxnMarker{ProducerID: 101, Commit: true})
	c.register("a", "two", 21)
	if got := c.sync(true); got.Len() != 3 || got.Latest("aborted") != nil || got.Skipped() != 0 {
		t.Errorf("%d versions, %d skipped records", got.Len(), got.Skipped())
	}
}

func TestErrorsNameTheCause(t *testing.T) {
	stopOthers := func(c *cluster, stays func(*world.Node) bool) {
		for _, n := range c.Nodes() {
			if stays(n) {
				c.at = n
			} else {
				n.PowerOff()
			}
		}
		c.RunFor(15*time.Second, 1_000_000)
	}
	for _, test := range []struct {
		cause    string
		nodes    int
		settings []string
		prepare  func(*cluster)
	}{
		{"has 2 partitions", 1, nil, func(c *cluster) { c.createTopic(2, 1) }},
		{"has no leader: start node", 3, []string{"offsets.topic.replication.factor=1"}, func(c *cluster) {
			c.sync(true)
			leader := c.leader().Node
			stopOthers(c, func(n *world.Node) bool { return n.ID != leader })
		}},
		{"too few replicas", 3, []string{"min.insync.replicas=3"}, func(c *cluster) {
			c.sync(true)
			follower := c.leader().Node%3 + 1
			stopOthers(c, func(n *world.Node) bool { return n.ID != follower })
		}},
		{"quorum does not respond", 3, nil, func(c *cluster) {
			c.sync(true)
			leader := c.leader().Node
			stopOthers(c, func(n *world.Node) bool { return n.ID == leader })
		}},
	} {
		t.Run(test.cause, func(t *testing.T) {
			c := startCluster(t, test.nodes, test.settings...)
			test.prepare(c)
			c.change(registration("a", "one"), subjects.Unavailable, test.cause)
		})
	}
}

func TestDeletionWithAnUnknownOutcomeIsNotRepeated(t *testing.T) {
	c := startCluster(t, 3)
	c.register("a", "one", 1)
	leader := c.Nodes()[c.leader().Node-1]
	c.at = c.Nodes()[leader.ID%3]
	var codes [2]any
	for i, change := range []subjects.Change{{Action: subjects.DeleteSubject, Subject: "a"}, registration("b", "two")} {
		c.at.Stage.Ask(message.RegistryAt(c.at.ID), submission(change), time.Minute, func(a any) {
			codes[i] = subjects.Code(a.(*message.SchemasChanged).Code)
		})
	}
	c.await("the leader has a change", func() bool { return leader.Stage.Actor(message.RegistryAt(leader.ID)).(message.Parker).Parked() > 0 })
	leader.PowerOff()
	c.await("both answers", func() bool { return !slices.Contains(codes[:], nil) })
	if codes != [2]any{subjects.Unconfirmed, subjects.Code(0)} {
		t.Errorf("the deletion and the registration got %v", codes)
	}
}

func TestChangeInTheLogIsNotReportedAsUnwritten(t *testing.T) {
	c := startCluster(t, 3, "min.insync.replicas=3")
	c.register("a", "one", 1)
	c.at = c.Nodes()[c.leader().Node-1]
	follower := c.Nodes()[slices.IndexFunc(c.Nodes(), func(n *world.Node) bool { return n != c.at && n.ID != c.at.Image().Leader })]
	follower.Pause()
	c.change(registration("a", "two"), subjects.Unconfirmed, "too few replicas")
	follower.Resume()
	c.await("the commit", func() bool { return c.at.View(c.leader().Partition).Bounds().HighWatermark == 2 })
	if got := c.sync(true); got.Len() != 2 {
		t.Errorf("%d versions", got.Len())
	}
}

func TestChangesFitTheTopicsBatches(t *testing.T) {
	c := startCluster(t, 1)
	c.createTopic(1, 1, "max.message.bytes=1000")
	for i := range int32(50) {
		c.produce(-1, version("a", i+1, i+1).Record())
	}
	c.change(registration("b", strings.Repeat("x", 1000)), 413, "raise max.message.bytes")
	c.change(subjects.Change{Action: subjects.DeleteSubject, Subject: "a"}, 0, ",50]")
	c.change(subjects.Change{Action: subjects.DeleteSubject, Subject: "a", Permanent: true}, 0, ",50]")
	c.register("b", "one", 51)
	if got := c.sync(true); got.Len() != 1 {
		t.Errorf("%d versions are left", got.Len())
	}
}

func TestWaitingChangesAreBounded(t *testing.T) {
	c := startCluster(t, 1)
	c.sync(true)
	const sent = 40
	large := &message.SubmitSchemaChange{Change: append(bytes.Repeat([]byte(" "), 1<<20), "{}"...)}
	var messages []string
	for range sent {
		c.at.Stage.Ask(message.RegistryAt(1), large, time.Minute, func(a any) { messages = append(messages, a.(*message.SchemasChanged).Message) })
	}
	c.await("all answers", func() bool { return len(messages) == sent })
	if !slices.Contains(messages, "too many changes are waiting") {
		t.Errorf("all were taken: %q", messages)
	}
	c.register("a", "one", 1)
}

func TestSkippedRecordsAreCountedAndSomeLogged(t *testing.T) {
	c := startCluster(t, 1)
	c.register("a", "one", 1)
	for range 3 {
		c.produce(-1, slices.Repeat([]catalog.Record{{Key: []byte("garbage")}}, 15)...)
		c.sync(true)
	}
	c.register("a", "two", 2)
	lines := strings.Count(c.log.String(), "skipping a record")
	if skipped := c.sync(true).Skipped(); skipped != 45 || lines != 20 || !strings.Contains(c.log.String(), "offset=20 ") {
		t.Errorf("%d records are skipped, in %d lines:\n%s", skipped, lines, &c.log)
	}
}

func TestDamageIsRepairedOrSkipped(t *testing.T) {
	for nodes, versions := range map[int]int{1: 2, 3: 3} {
		t.Run(fmt.Sprint(nodes, " nodes"), func(t *testing.T) {
			c := startCluster(t, nodes)
			c.sync(true)
			for i := range int32(3) {
				c.produce(-1, version("a", i+1, i+1).Record())
			}
			c.RunFor(3*time.Second, 1_000_000) // the log's tail is written
			leader := c.leader()
			disk, path := c.Nodes()[leader.Node-1].Disk, leader.Partition.Dir()+"/00000000000000000000.log"
			info, err := disk.Stat(path)
			if err == nil {
				err = disk.FlipBit(path, info.Size()/2, 0)
			}
			if err != nil {
				t.Fatal(err)
			}
			if got := c.sync(true); got.Len() != versions || got.Skipped() != int64(3-versions) {
				t.Errorf("%d versions, %d skipped records\n%s", got.Len(), got.Skipped(), &c.log)
			}
			if versions == 3 {
				c.register("a", "fourth", 4)
			} else {
				c.expectOneGap(3)
			}
		})
	}
}
