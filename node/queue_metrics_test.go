package node

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/tests/wait"
)

// gatherQueues returns the samples of all nodes that are not 0, except for the age.
func gatherQueues(t *testing.T, nodes map[int]*Node) (samples []string, oldest float64, series int) {
	t.Helper()
	for _, n := range nodes {
		families, err := n.registry().Gather()
		if err != nil {
			t.Fatal(err)
		}
		for _, f := range families {
			name, isOfQueues := strings.CutPrefix(f.GetName(), "troupe_queue_")
			for i := 0; isOfQueues && i < len(f.Metric); i++ {
				m, line := f.Metric[i], name
				for _, l := range m.Label {
					line += " " + l.GetValue()
				}
				series++
				if value := m.Gauge.GetValue() + m.Counter.GetValue(); name == "oldest_seconds" {
					oldest += value
				} else if value != 0 {
					samples = append(samples, fmt.Sprint(line, " ", value))
				}
			}
		}
	}
	slices.Sort(samples)
	return samples, oldest, series
}

// The group never has a member, and its partitions have their leaders on three nodes.
func TestOneNodeReportsAQueue(t *testing.T) {
	r := newTrio(t)
	settings := []string{"bootstrap.expect=3", "offsets.topic.num.partitions=2", "share.coordinator.state.topic.num.partitions=2"}
	joining := append(slices.Clone(settings), "cluster.join="+r.mesh[1])
	nodes, failed := r.start(map[int][]string{1: settings, 2: joining, 3: joining})
	defer r.stop(nodes)
	if len(nodes) != 3 {
		t.Fatal(failed)
	}
	createTopic(t, nodes[1].Kafka(), "jobs", 3, 3, nil)
	client, err := kgo.NewClient(kgo.SeedBrokers(nodes[1].Kafka()), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	var starts, before kadm.Offsets
	for i := range int32(6) {
		if err := client.ProduceSync(t.Context(), &kgo.Record{Topic: "jobs", Partition: i % 3, Timestamp: time.Now().Add(-time.Hour)}).FirstErr(); err != nil {
			t.Fatal(err)
		}
		starts.AddOffset("jobs", i%3, 0, -1)
	}
	if _, _, series := gatherQueues(t, nodes); series > 0 {
		t.Errorf("there are %d series without a share group", series)
	}
	a := kadm.NewClient(client)
	wait.NoError(t, time.Minute, func() error {
		reset, err := a.AlterShareGroupOffsets(t.Context(), "workers", starts)
		return errors.Join(err, reset.Error())
	})
	before.AddOffset("jobs", 1, 1, -1)
	wait.NoError(t, time.Minute, func() error {
		deleted, err := a.DeleteRecords(t.Context(), before)
		return errors.Join(err, deleted.Error())
	})
	wait.NoError(t, time.Minute, func() error {
		samples, oldest, _ := gatherQueues(t, nodes)
		want := []string{"backlog workers jobs 5", "deleted_total workers jobs 1", "records workers ready jobs 5"}
		if !slices.Equal(samples, want) || oldest < 3600 || oldest > 7000 {
			return fmt.Errorf("the samples are %q, and the oldest record has %v s", samples, oldest)
		}
		return nil
	})
}
