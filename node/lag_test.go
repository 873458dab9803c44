package node

import (
	"context"
	"fmt"
	"strconv"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// checkLag writes five records to each partition of a topic, whose leaders are on several nodes,
// and commits offset 1 of each for a group.
func checkLag(t *testing.T, nodes map[int]*Node, topic string, partitions int32) {
	t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(nodes[1].Kafka()), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
	defer cancel()
	var offsets kadm.Offsets
	for p := range partitions {
		for i := range 5 {
			if err := client.ProduceSync(ctx, &kgo.Record{Topic: topic, Partition: p, Value: []byte(strconv.Itoa(i))}).FirstErr(); err != nil {
				t.Fatal(err)
			}
		}
		offsets.AddOffset(topic, p, 1, -1)
	}
	committed, err := kadm.NewClient(client).CommitOffsets(ctx, "readers", offsets)
	if err != nil || committed.Error() != nil {
		t.Fatal(err, committed.Error())
	}
	if all, want := gatherLags(t, nodes), fmt.Sprintf("readers %s %d", topic, 4*partitions); len(all) != 1 || all[0] != want {
		t.Errorf("the lags are %q, want %q", all, want)
	}
}

// gatherLags returns the group, the topic and the value of each sample of the metric.
func gatherLags(t *testing.T, nodes map[int]*Node) (all []string) {
	t.Helper()
	for _, n := range nodes {
		families, err := n.registry().Gather()
		if err != nil {
			t.Fatal(err)
		}
		for _, f := range families {
			if f.GetName() != "troupe_group_lag" {
				continue
			}
			for _, m := range f.Metric {
				all = append(all, fmt.Sprintf("%s %s %v", m.Label[0].GetValue(), m.Label[1].GetValue(), m.Gauge.GetValue()))
			}
		}
	}
	return all
}

func TestDeletedRecordsAreNotLag(t *testing.T) {
	r := newTrio(t)
	nodes, failed := r.start(map[int][]string{1: {"bootstrap.expect=1"}})
	defer r.stop(nodes)
	if failed[1] != nil {
		t.Fatal(failed[1])
	}
	createTopic(t, nodes[1].Kafka(), "orders", 1, 1, nil)
	checkLag(t, nodes, "orders", 1)
	client, err := kadm.NewOptClient(kgo.SeedBrokers(nodes[1].Kafka()))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	for _, start := range []int64{3, 5} {
		var before kadm.Offsets
		before.AddOffset("orders", 0, start, -1)
		if deleted, err := client.DeleteRecords(t.Context(), before); err != nil || deleted.Error() != nil {
			t.Fatal(err, deleted.Error())
		}
		if all, want := gatherLags(t, nodes), fmt.Sprint("readers orders ", 5-start); len(all) != 1 || all[0] != want {
			t.Errorf("with the log start %d the lags are %q, want %q", start, all, want)
		}
	}
}
