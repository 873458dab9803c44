package metadata

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/internal/placement"
)

// repairedCluster is a cluster whose controller repairs racks.
type repairedCluster struct {
	t       rapid.TB
	machine *StateMachine
	image   *image.Image
	repair  RepairRacks
	// started and cancelled are the sums of all steps.
	started, cancelled int
}

// newRepairedCluster has a node for each letter, in that rack. "-" stands for none.
func newRepairedCluster(t rapid.TB, racks string) *repairedCluster {
	c := &repairedCluster{t: t, machine: newPlay().brain}
	c.image = c.machine.Bootstrap(image.Empty(), 1).Image
	c.join(racks)
	return c
}

func (c *repairedCluster) ask(request any) any {
	d, _ := c.machine.Decide(c.image, c.image.Index+1, request)
	if d.Image != nil {
		c.image = d.Image
	}
	return d.Reply
}

func (c *repairedCluster) must(request any) {
	c.t.Helper()
	if p := c.ask(request).(*message.Results).Problems[0]; p.Code != message.OK {
		c.t.Fatalf("%+v is refused: %v", request, p)
	}
}

func (c *repairedCluster) join(racks string) {
	for _, rack := range racks {
		c.register(message.NodeID(c.image.BrokerCount()+1), strings.Trim(string(rack), "-"))
	}
}

func (c *repairedCluster) register(n message.NodeID, rack string) {
	c.ask(&message.RegisterBroker{Node: n, Rack: rack, Incarnation: message.TopicID{byte(n)}, Endpoints: thisRelease})
}

func (c *repairedCluster) fence(n message.NodeID) { c.ask(&Fence{n, c.image.Broker(n).Epoch}) }

func (c *repairedCluster) unfence(n message.NodeID) { c.ask(&Unfence{n, c.image.Broker(n).Epoch}) }

func (c *repairedCluster) create(topic message.NewTopic) {
	c.t.Helper()
	if r := c.ask(&message.CreateTopics{Topics: []message.NewTopic{topic}}).(*message.TopicsCreated).Results[0]; r.Code != message.OK {
		c.t.Fatalf("%+v is refused: %v", topic, r.Problem)
	}
}

func (c *repairedCluster) set(kind message.ResourceKind, name, key, value string) {
	c.t.Helper()
	c.must(&message.AlterConfigs{Resources: []message.AlterResource{{Resource: message.Resource{Kind: kind, Name: name},
		Ops: []message.ConfigOp{{Name: key, Value: &value}}}}})
}

// move reassigns t/0. Without replicas it cancels that.
func (c *repairedCluster) move(change message.PlacementChange, replicas ...message.NodeID) {
	c.t.Helper()
	c.must(&message.ReassignPartitions{Placement: change,
		Partitions: []message.Reassignment{{TopicPartition: message.TopicPartition{Topic: "t"}, Replicas: replicas}}})
}

func (c *repairedCluster) first() *image.Partition { return c.image.Topic("t").Partition(0) }

// wait lets seconds pass in which no replica catches up.
func (c *repairedCluster) wait(seconds int) {
	for range seconds {
		progress := c.ask(&c.repair).(*RepairProgress)
		c.started += progress.Started
		c.cancelled += progress.Cancelled
	}
}

// run lets seconds pass, after each of which all active replicas are in sync.
func (c *repairedCluster) run(seconds int) {
	for range seconds {
		c.wait(1)
		c.catchUp()
	}
}

func (c *repairedCluster) catchUp() {
	for topic := range c.image.Topics() {
		for i, p := range topic.Partitions {
			active := slices.DeleteFunc(slices.Clone(p.Replicas), func(n message.NodeID) bool { return !c.image.Active(n) })
			if p.Leader != message.NoNode && len(active) > len(p.ISR) {
				c.ask(&message.AlterPartition{Node: p.Leader, BrokerEpoch: c.image.Broker(p.Leader).Epoch, Partitions: []message.NewISR{
					{Partition: topic.PartitionID(int32(i)), LeaderEpoch: p.LeaderEpoch, PartitionEpoch: p.PartitionEpoch, ISR: active}}})
			}
		}
	}
}

// counts returns the replicas of the topic t on the nodes 1, 2 and so on.
func (c *repairedCluster) counts() []int {
	counts := make([]int, c.image.BrokerCount())
	for _, p := range c.image.Topic("t").Partitions {
		for _, n := range p.Replicas {
			counts[n-1]++
		}
	}
	return counts
}

// crowded returns a cluster with the partition t/0 in two racks, and node 4 in a third.
func crowded(t *testing.T) *repairedCluster {
	c := newRepairedCluster(t, "aab")
	c.create(message.NewTopic{Name: "t", Partitions: 1, ReplicationFactor: 3})
	c.join("c")
	return c
}

func TestRepairSpreadsAClusterThatBeganInOneRack(t *testing.T) {
	c := newRepairedCluster(t, "aaa")
	c.create(message.NewTopic{Name: "t", Partitions: 60, ReplicationFactor: 3})
	before := c.image.Topic("t")
	for _, rack := range []string{"b", "c", "b", "c"} {
		c.run(settleSeconds - 1)
		c.join(rack)
	}
	c.run(60)
	if counts := c.counts(); !slices.Equal(counts, []int{20, 20, 20, 30, 30, 30, 30}) || c.started != 120 {
		t.Errorf("%d moves lead to the replicas %v", c.started, counts)
	}
	for i, p := range c.image.Topic("t").Partitions {
		if p.Leader != before.Partitions[i].Leader || p.Placement != message.PlacedByPolicy {
			t.Errorf("%+v has become %+v", before.Partitions[i], p)
		}
	}
}

func TestRepairWaitsForAllNodesOfARackThatReturns(t *testing.T) {
	c := newRepairedCluster(t, "abcabc")
	c.fence(3)
	c.fence(6)
	c.create(message.NewTopic{Name: "t", Partitions: 12, ReplicationFactor: 3})
	c.run(60)
	c.unfence(3)
	c.run(settleSeconds - 1)
	c.unfence(6)
	c.run(2 * settleSeconds)
	if counts := c.counts(); counts[2] != 6 || counts[5] != 6 || c.started != 12 {
		t.Errorf("%d moves lead to the replicas %v", c.started, counts)
	}
}

func TestRepairWaitsWhileNodesGetTheirRacks(t *testing.T) {
	c := newRepairedCluster(t, "------")
	c.create(message.NewTopic{Name: "t", Partitions: 12, ReplicationFactor: 3})
	for i, rack := range "aabbcc" {
		c.run([]int{1000, 1000, 1000, 1000, rolloutSeconds - 1, rolloutSeconds - 1}[i])
		if c.started > 0 {
			t.Fatalf("%d moves have started while %d nodes have a rack", c.started, i)
		}
		c.register(message.NodeID(i+1), string(rack))
	}
	c.run(2 * settleSeconds)
	if n := c.counts(); n[0]+n[1] != 12 || n[2]+n[3] != 12 || c.started == 0 {
		t.Errorf("%d moves lead to the replicas %v", c.started, n)
	}
}

func TestRepairLeavesAlone(t *testing.T) {
	for what, prepare := range map[string]func(c *repairedCluster){
		"an explicit placement":                   func(c *repairedCluster) { c.move(message.MarkExplicit, 1, 2, 3) },
		"a replica that is out of sync":           func(c *repairedCluster) { c.fence(3) },
		"a node that is down":                     func(c *repairedCluster) { c.fence(4) },
		"a cordoned node":                         func(c *repairedCluster) { c.set(message.ResourceBroker, "4", setting.CordonedDirs, "*") },
		"a cluster that has switched it off":      func(c *repairedCluster) { c.set(message.ResourceBroker, "", setting.RackRepair, "false") },
		"fewer replicas than min.insync.replicas": func(c *repairedCluster) { c.set(message.ResourceTopic, "t", minISRSetting, "4") },
		"a topic that is being restored": func(c *repairedCluster) {
			c.image, _, _ = c.image.Apply(c.image.Index+1, &message.RestoreRecord{Topic: c.image.Topic("t").ID, Source: "b", Restoring: true})
		},
		"a cluster in which a balance copies": func(c *repairedCluster) {
			c.create(message.NewTopic{Name: "u", Partitions: -1, ReplicationFactor: -1, Assignment: []message.Assignment{{Replicas: []message.NodeID{1}}}})
			c.set(message.ResourceBroker, "2", setting.BalanceReplicas, "gone/1,u/0")
			c.must(&message.ReassignPartitions{Partitions: []message.Reassignment{{TopicPartition: message.TopicPartition{Topic: "u"}, Replicas: []message.NodeID{2}}}})
		},
	} {
		t.Run(what, func(t *testing.T) {
			c := crowded(t)
			prepare(c)
			c.wait(2 * rescanSeconds)
			if c.started > 0 {
				t.Errorf("the partition is %+v", *c.first())
			}
		})
	}
}

func TestRepairCancelsAMove(t *testing.T) {
	for what, c := range map[string]struct {
		change func(c *repairedCluster)
		after  int
	}{
		"whose target is down":     {func(c *repairedCluster) { c.fence(4) }, lostSeconds},
		"whose target is cordoned": {func(c *repairedCluster) { c.set(message.ResourceBroker, "4", setting.CordonedDirs, "*") }, 0},
		"that no longer helps":     {func(c *repairedCluster) { c.register(4, "b") }, 0},
		"when it is switched off":  {func(c *repairedCluster) { c.set(message.ResourceBroker, "", setting.RackRepair, "false") }, 0},
		"of an earlier controller": {func(c *repairedCluster) {
			c.fence(4)
			c.repair = RepairRacks{}
		}, lostSeconds},
	} {
		t.Run(what, func(t *testing.T) {
			cluster := crowded(t)
			cluster.wait(settleSeconds + 1)
			c.change(cluster)
			cluster.wait(c.after)
			if p := cluster.first(); !slices.Equal(p.Adding, []message.NodeID{4}) || p.Placement != message.MovingForRepair {
				t.Fatalf("before its time is up, the partition is %+v", *p)
			}
			cluster.wait(2 * settleSeconds)
			if p := cluster.first(); !slices.Equal(cluster.counts(), []int{1, 1, 1, 0}) || p.Placement != message.PlacedByPolicy || cluster.cancelled != 1 {
				t.Errorf("after %d cancellations the partition is %+v", cluster.cancelled, *p)
			}
		})
	}
}

// TestRepairKeepsANewReplicaThatIsInSync has a move that cannot end, because only the new replica
// and the leaving one are in sync. A cancellation would leave one copy.
func TestRepairKeepsANewReplicaThatIsInSync(t *testing.T) {
	c := crowded(t)
	c.set(message.ResourceTopic, "t", minISRSetting, "2")
	c.wait(settleSeconds + 1)
	for _, n := range except(c.first().ISR, c.first().Removing...) {
		c.fence(n)
	}
	c.catchUp()
	c.set(message.ResourceBroker, "", setting.RackRepair, "false")
	c.wait(2)
	if p := c.first(); len(p.ISR) != 2 || !p.InSync(4) {
		t.Errorf("the partition is %+v", *p)
	}
}

func TestRepairIsBounded(t *testing.T) {
	for racks, want := range map[string]int{"c": nodeRepairsMax, strings.Repeat("c", 12): repairsMax} {
		c := newRepairedCluster(t, "aab")
		c.create(message.NewTopic{Name: "t", Partitions: 3000, ReplicationFactor: 3})
		c.join(racks)
		c.wait(2 * rescanSeconds)
		if c.started != want {
			t.Errorf("%d moves to %d nodes have started, want %d", c.started, len(racks), want)
		}
	}
}

func TestPartitionsAreAddedDuringARepair(t *testing.T) {
	c := crowded(t)
	c.wait(settleSeconds + 1)
	c.must(&message.CreatePartitions{Topics: []message.NewPartitions{{Name: "t", Count: 2}}})
	if p := c.image.Topic("t").Partition(1); !c.first().Reassigning() || len(p.Replicas) != 3 || !p.IsReplica(4) {
		t.Errorf("the partitions are %+v and %+v", *c.first(), *p)
	}
}

func TestExplicitPlacements(t *testing.T) {
	c := crowded(t)
	expect := func(when string, want message.Placement) {
		t.Helper()
		records, err := message.DecodeMetadata(message.EncodeMetadata(c.image.Records()))
		if err != nil {
			t.Fatal(err)
		}
		restored, _, err := image.Empty().Apply(c.image.Index, records...)
		if err != nil || c.first().Placement != want || !reflect.DeepEqual(restored.Topic("t"), c.image.Topic("t")) {
			t.Fatalf("%s: the partition is %+v, want the placement %d, also in a snapshot (%v)", when, *c.first(), want, err)
		}
	}
	c.move(message.MarkExplicit, 1, 2, 4)
	expect("during a move", message.MovingExplicitly)
	c.move(message.MarkExplicit)
	expect("after its cancellation", message.PlacedByPolicy)
	c.wait(settleSeconds + 1)
	expect("during a repair", message.MovingForRepair)
	c.move(message.MarkExplicit, 1, 2, 4)
	c.run(2 * settleSeconds)
	expect("after a move that has replaced it", message.PlacedExplicitly)
	c.move(message.KeepPlacement, 1, 2, 3)
	c.move(message.MarkExplicit)
	expect("after a cancelled drain", message.PlacedExplicitly)
	c.move(message.ReleasePlacement)
	expect("after a release", message.PlacedByPolicy)
	c.run(3)
	if p := c.first(); !p.IsReplica(3) || p.Reassigning() {
		t.Errorf("the released partition is %+v", *p)
	}

	assigned := []message.NodeID{1, 2, 3}
	c.create(message.NewTopic{Name: "u", Partitions: -1, ReplicationFactor: -1, Assignment: []message.Assignment{{Replicas: assigned}}})
	c.must(&message.CreatePartitions{Topics: []message.NewPartitions{{Name: "u", Count: 2}}})
	c.must(&message.CreatePartitions{Topics: []message.NewPartitions{{Name: "u", Count: 3, Assignment: [][]message.NodeID{assigned}}}})
	for i, p := range c.image.Topic("u").Partitions {
		if p.Placement.IsExplicit() != (i != 1) {
			t.Errorf("u/%d has the placement %d", i, p.Placement)
		}
	}
}

// TestRepairSettles lets nodes join, fail and change their racks, and controllers change. In the
// end every partition has its number of replicas in the best racks, and nothing moves any more.
func TestRepairSettles(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		anyRack := rapid.SampledFrom([]string{"a", "a", "b", "c", "d"})
		c := newRepairedCluster(t, "aaab")
		factors := map[string]int{}
		for i := range rapid.IntRange(1, 25).Draw(t, "events") {
			n := message.NodeID(rapid.IntRange(2, c.image.BrokerCount()).Draw(t, "node"))
			switch rapid.IntRange(0, 7).Draw(t, "event") {
			case 0, 1:
				name := fmt.Sprint("t", i)
				factors[name] = rapid.IntRange(1, 4).Draw(t, "replicas")
				c.create(message.NewTopic{Name: name, Partitions: 5, ReplicationFactor: int16(factors[name])})
			case 2:
				c.join(anyRack.Draw(t, "rack"))
			case 3:
				c.register(n, anyRack.Draw(t, "rack"))
			case 4:
				c.fence(n)
			case 5:
				c.unfence(n)
			case 6:
				c.repair = RepairRacks{}
			case 7:
				c.catchUp()
			}
			c.wait(rapid.SampledFrom([]int{0, 1, 12, 40}).Draw(t, "seconds"))
		}
		var nodes []placement.Node[message.NodeID]
		for b := range c.image.Brokers() {
			c.unfence(b.ID)
			nodes = append(nodes, placement.Node[message.NodeID]{ID: b.ID, Rack: b.Rack})
		}
		c.run(40)
		for topic := range c.image.Topics() {
			for _, p := range topic.Partitions {
				if len(p.ISR) != factors[topic.Name] || p.Reassigning() || placement.NewLayout(nodes).CanSpread(p.Replicas) {
					t.Fatalf("a partition of %s is %+v on the nodes %v", topic.Name, p, nodes)
				}
			}
		}
	})
}

// BenchmarkRepairStep measures the mean second of a repair of 100,000 partitions on 30 nodes.
func BenchmarkRepairStep(b *testing.B) {
	c := newRepairedCluster(b, strings.Repeat("ab", 10))
	for i := range 1000 {
		c.create(message.NewTopic{Name: fmt.Sprint("t", i), Partitions: 100, ReplicationFactor: 3})
	}
	c.join(strings.Repeat("c", 10))
	c.wait(settleSeconds)
	for b.Loop() {
		c.wait(1)
		b.StopTimer()
		c.catchUp()
		b.StartTimer()
	}
}
