package node

import (
	"context"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/tests/long"
	"github.com/troupe-broker/troupe/tests/wait"
)

func TestPartitionsAreCountedByTheirState(t *testing.T) {
	const me, other, third = 1, 2, 3
	nodes := func(n ...message.NodeID) []message.NodeID { return n }
	partitions := []image.Partition{
		{Leader: me, Replicas: nodes(me, other, third), ISR: nodes(me, other, third)},
		{Leader: me, Replicas: nodes(me, other, third), ISR: nodes(me, other)},
		{Leader: me, Replicas: nodes(me, other, third), ISR: nodes(me)},
		{Leader: me, Replicas: nodes(me), ISR: nodes(me)}, // it cannot have more
		{Leader: message.NoNode, Replicas: nodes(me, other), ISR: nodes(other)},
		{Leader: other, Replicas: nodes(me, other), ISR: nodes(other)},
		// A new replica.
		{Leader: other, Replicas: nodes(me, other), ISR: nodes(other), Adding: nodes(me)},
		{Leader: other, Replicas: nodes(other), ISR: nodes(other)},
	}
	id := message.TopicID{1}
	records := []message.MetadataRecord{&message.TopicRecord{Name: "t", ID: id}, &message.ConfigRecord{
		Resource: message.Resource{Kind: message.ResourceTopic, Name: "t"},
		Key:      "min.insync.replicas", Value: new("2")}}
	for i, p := range partitions {
		records = append(records, p.Record(message.PartitionID{Topic: id, Index: int32(i)}))
	}
	live, _, _ := image.Empty().Apply(1, records...)
	s := countPartitions(live, me, setting.Values{})
	s.count(&image.Partition{Leader: me, Replicas: nodes(me, other), ISR: nodes(me, other)}, me, 2, false)
	if want := (partitionCounts{leaderless: 1, led: 5, underReplicated: 2, underMinISR: 2, catchingUp: 1}); s != want {
		t.Errorf("%+v, want %+v", s, want)
	}
	deleted, _, _ := live.Apply(2,
		&message.TopicNameRecord{ID: id, Name: live.Topic("t").Alias("t"), Deletions: []message.Deletion{{Name: "t"}}})
	s = countPartitions(deleted, me, setting.Values{})
	if want := (partitionCounts{underReplicated: 2, catchingUp: 1}); s != want {
		t.Errorf("after the deletion: %+v, want %+v", s, want)
	}
}

// TestReadinessIsAboutWrites checks that the stop of one node makes no other unready. With two of
// three nodes down nothing can be written, and /readyz shows why.
func TestReadinessIsAboutWrites(t *testing.T) {
	long.Skip(t)
	r := newTrio(t)
	expect, join, session := "bootstrap.expect=3", "cluster.join="+r.mesh[1], "broker.session.timeout.ms=2000"
	nodes, failed := r.start(map[int][]string{1: {expect, session}, 2: {expect, join, session}, 3: {expect, join, session}})
	defer r.stop(nodes)
	for i, err := range failed {
		if err != nil {
			t.Fatalf("node %d: %v", i, err)
		}
	}
	imageOf(t, nodes[1], 3)
	createTopic(t, nodes[1].Kafka(), "orders", 3, 3, map[string]string{"min.insync.replicas": "2"})
	wait.Until(t, 20*time.Second, "one active controller", func() bool {
		return gauge(t, nodes[1], "troupe_active_controller")+gauge(t, nodes[2], "troupe_active_controller")+gauge(t, nodes[3], "troupe_active_controller") == 1
	})
	checkLag(t, nodes, "orders", 3)
	if err := nodes[3].Close(); err != nil {
		t.Error(err)
	}
	nodes[3] = nil
	wait.Until(t, 20*time.Second, "under-replicated partitions", func() bool {
		return gauge(t, nodes[1], "troupe_under_replicated_partitions")+gauge(t, nodes[2], "troupe_under_replicated_partitions") >= 3
	})
	for i := 1; i <= 2; i++ {
		if code, why := readiness(t, nodes[i]); code != http.StatusOK || gauge(t, nodes[i], "troupe_under_min_isr_partitions") != 0 || gauge(t, nodes[i], "troupe_ready") != 1 {
			t.Errorf("node %d with one of three gone: %d %s", i, code, why)
		}
	}
	if err := nodes[2].Close(); err != nil {
		t.Error(err)
	}
	nodes[2] = nil
	wait.Until(t, 20*time.Second, "503", func() bool {
		code, why := readiness(t, nodes[1])
		return code == http.StatusServiceUnavailable && strings.Contains(why, "controller")
	})
	if gauge(t, nodes[1], "troupe_ready") != 0 || gauge(t, nodes[1], "troupe_active_controller") != 0 {
		t.Error("by its metrics the node is ready, or the active controller")
	}
}

func createTopic(t *testing.T, address, name string, partitions int32, replicas int16, config map[string]string) {
	t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(address))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
	defer cancel()
	values := map[string]*string{}
	for name, value := range config {
		values[name] = &value
	}
	if _, err := kadm.NewClient(client).CreateTopic(ctx, partitions, replicas, values, name); err != nil {
		t.Fatal(err)
	}
}

// gauge returns a metric of a node; -1 if there is none.
func gauge(t *testing.T, n *Node, name string) float64 {
	t.Helper()
	families, err := n.registry().Gather()
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range families {
		if f.GetName() == name {
			return f.Metric[0].Gauge.GetValue()
		}
	}
	return -1
}
