package controller_test

import (
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/controller"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
)

func (w *world) prefer(racks string) {
	w.t.Helper()
	change := message.AlterResource{Resource: message.Resource{Kind: message.ResourceBroker}, Ops: []message.ConfigOp{{Name: setting.PreferredRacks, Value: &racks}}}
	r := w.ask(message.ControllerAt(1), &message.AlterConfigs{Resources: []message.AlterResource{change}}).(*message.Results)
	if r.Problems[0].Code != message.OK {
		w.t.Fatalf("%+v", r.Problems)
	}
}

// TestLeadersAndTheControllerFollowPreferredRacks changes the setting, and loses the best rack
// (M18).
func TestLeadersAndTheControllerFollowPreferredRacks(t *testing.T) {
	w := racked(t, 3, "abc")
	id := w.ask(message.ControllerAt(1), &message.CreateTopics{Topics: []message.NewTopic{{Name: "T", Partitions: -1, ReplicationFactor: -1,
		Assignment: []message.Assignment{{Replicas: []message.NodeID{1, 2, 3}}}}}}).(*message.TopicsCreated).Results[0].ID
	await := func(n message.NodeID, earliest, latest time.Duration) {
		t.Helper()
		began := w.now
		w.run("the preferred node leads", func() bool { return w.image(1).Leader == n && w.image(1).Topic("T").Partition(0).Leader == n })
		if took := w.now.Sub(began); took < earliest || took > latest {
			t.Fatalf("node %d leads after %v", n, took)
		}
	}
	w.pass(10 * time.Second)
	w.prefer("b")
	await(2, 0, 11*time.Second)
	w.prefer("c,b")
	await(3, 0, 16*time.Second)
	w.die(3)
	await(2, 0, time.Second)
	w.pass(10 * time.Second)

	w.start(3)
	w.serving(3)
	p := w.image(2).Topic("T").Partition(0)
	w.ask(message.BrokerAt(2), &message.AlterPartition{Partitions: []message.NewISR{{Partition: message.PartitionID{Topic: id},
		LeaderEpoch: p.LeaderEpoch, PartitionEpoch: p.PartitionEpoch, ISR: p.Replicas}}})
	await(3, 4*time.Second, 16*time.Second)

	term, index := w.quorum(1).Term, w.image(3).Index
	if w.pass(50 * time.Second); w.quorum(1).Term != term || w.image(3).Index != index {
		t.Fatal("leadership has not settled")
	}
	w.prefer("")
	w.run("the first replica leads", func() bool { return w.image(1).Topic("T").Partition(0).Leader == 1 })
	w.unhurt()
}

// TestNodesThatPreferEachOtherHandOverEverLessOften starts nodes with different settings.
func TestNodesThatPreferEachOtherHandOverEverLessOften(t *testing.T) {
	w := newWorld(t, controller.Options{Contacts: []message.NodeID{1, 2}})
	for i, rack := range []string{"a", "b"} {
		w.opts.Static = setting.NewValues(map[string]string{setting.PreferredRacks: "ba"[i : i+1]})
		w.nodes[message.NodeID(i+1)].rack = rack
		w.start(message.NodeID(i + 1))
	}
	for range 10 {
		w.pass(time.Minute)
	}
	if n := strings.Count(w.logs.String(), "handing the metadata quorum over"); n < 2 || n > 16 {
		t.Fatalf("%d handovers in ten minutes", n)
	}
}
