//go:build integration

package admin_test

import (
	"context"
	"crypto/rand"
	"math"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/sdk/admin"
	"github.com/troupe-broker/troupe/sdk/embed"
	"github.com/troupe-broker/troupe/sdk/vitals"
)

// awaitMeasured polls until a measurement fits, and returns it.
func awaitMeasured[T any](t *testing.T, what string, measure func(context.Context) (T, error), fits func(T) bool) T {
	t.Helper()
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(100 * time.Millisecond) {
		got, err := measure(t.Context())
		if err == nil && fits(got) {
			return got
		}
		if time.Now().After(deadline) {
			t.Fatalf("%s: got %+v, %v", what, got, err)
		}
	}
}

func commitOffset(t *testing.T, kafka *kgo.Client, group, topic string, at int64) {
	t.Helper()
	var offsets kadm.Offsets
	offsets.AddOffset(topic, 0, at, -1)
	if err := kadm.NewClient(kafka).CommitAllOffsets(t.Context(), group, offsets); err != nil {
		t.Fatal(err)
	}
}

// lineTotal returns what a line of rates adds up to.
func lineTotal(l admin.Line) (sum float64) {
	for _, v := range l {
		if !math.IsNaN(v) {
			sum += v * vitals.FineStep
		}
	}
	return sum
}

func TestVitalsOfEachNode(t *testing.T) {
	t.Parallel()
	cluster := embed.Start(t, embed.Nodes(3))
	client := admin.NewClient(cluster.NewClient())
	cluster.CreateTopic("orders", 1)
	cluster.Write("orders", &kgo.Record{Value: []byte("a")})
	all := awaitMeasured(t, "syncs on all nodes", client.Vitals, func(all []admin.NodeVitals) bool {
		return len(all) == 3 && !slices.ContainsFunc(all, func(v admin.NodeVitals) bool { return v.Disk.Syncs.Count == 0 || v.Unready != "" })
	})
	for _, v := range all {
		if v.Version == "" || v.Started.IsZero() || v.Disk.Size == 0 || v.Process.Connections == 0 || v.Skew.Abs() > v.RoundTrip+time.Second {
			t.Errorf("node %d reports %+v", v.ID, v)
		}
		if want := (vitals.Port{Kind: vitals.KafkaPort, Name: "PLAINTEXT", Address: v.Address, Local: true}); v.Ports[0] != want {
			t.Errorf("node %d has the port %+v, want %+v", v.ID, v.Ports[0], want)
		}
	}
	cluster.FillDisk(2)
	awaitMeasured(t, "a full disk", client.Vitals, func(all []admin.NodeVitals) bool { return all[1].Disk.Full && all[1].Unready != "" })
	cluster.FreeDisk(2)
	cluster.Kill(1)
	cluster.Kill(3)
	awaitMeasured(t, "no majority", client.Vitals, func(all []admin.NodeVitals) bool {
		return all[0].Err != nil && all[2].Err != nil && all[1].Err == nil && !all[1].Disk.Full && all[1].Unready != ""
	})
}

func TestHistoryOfTraffic(t *testing.T) {
	t.Parallel()
	cluster := embed.Start(t, embed.Nodes(3))
	client := admin.NewClient(cluster.NewClient())
	cluster.CreateTopic("orders", 3)
	cluster.CreateTopic("idle", 1)
	producer := cluster.NewClient(kgo.ClientID("checkout"), kgo.RecordPartitioner(kgo.RoundRobinPartitioner()))
	var records []*kgo.Record
	for range 300 {
		records = append(records, &kgo.Record{Topic: "orders", Value: []byte("a")})
	}
	if err := producer.ProduceSync(t.Context(), records...).FirstErr(); err != nil {
		t.Fatal(err)
	}
	cluster.ReadAll("orders")
	of := func(topic string) func(context.Context) (*admin.History, error) {
		return func(ctx context.Context) (*admin.History, error) { return client.TopicHistory(ctx, topic) }
	}
	// A step that a busy machine has stretched lowers its rate.
	hasTraffic := func(h *admin.History) bool {
		return lineTotal(h.RecordsIn) > 100 && lineTotal(h.RecordsOut) > 100 && lineTotal(h.BytesIn) > 0
	}
	awaitMeasured(t, "the topic's traffic", of("orders"), hasTraffic)
	awaitMeasured(t, "an idle topic", of("idle"), func(h *admin.History) bool { return h.RecordsIn != nil && lineTotal(h.RecordsIn) == 0 })
	awaitMeasured(t, "the cluster's history", client.ClusterHistory, func(h *admin.ClusterHistory) bool {
		return hasTraffic(&h.History) && len(h.Nodes) == 3 && h.ProduceP99 != nil && h.SyncP99 != nil && h.Nodes[2].DiskUsed != nil
	})
	awaitMeasured(t, "the size of the logs", client.ClusterHistory, func(h *admin.ClusterHistory) bool {
		return h.LogBytes.Last() > 300 && h.LogBytes.Last() < 1<<20
	})
	clients, err := client.TopicClients(t.Context(), "orders")
	writer := slices.IndexFunc(clients, func(c vitals.Client) bool { return c.Writes })
	if err != nil || len(clients) != 2 || writer < 0 || clients[writer].ClientID != "checkout" || clients[writer].Host != "127.0.0.1" {
		t.Errorf("the clients are %+v, %v", clients, err)
	}
}

func TestSizeOfClosedLogs(t *testing.T) {
	t.Parallel()
	cluster := embed.Start(t)
	cluster.CreateTopic("orders", 1)
	value := make([]byte, 100_000)
	rand.Read(value)
	cluster.Write("orders", &kgo.Record{Value: value})
	cluster.Kill(1)
	cluster.Restart(1)
	awaitMeasured(t, "the size of the logs", connect(t, cluster.Addrs()...).ClusterHistory, func(h *admin.ClusterHistory) bool {
		return h.LogBytes.Last() > 100_000 && h.LogBytes.Last() < 101_000
	})
}

func TestLagInSeconds(t *testing.T) {
	t.Parallel()
	cluster := embed.Start(t, embed.Nodes(3), embed.Set("offsets.topic.num.partitions", "1"))
	kafka := cluster.NewClient()
	client := admin.NewClient(kafka)
	cluster.CreateTopic("old", 1)
	cluster.CreateTopic("payments", 1)
	hourAgo := time.Now().Add(-time.Hour)
	cluster.Write("old", &kgo.Record{Timestamp: hourAgo}, &kgo.Record{Timestamp: hourAgo})
	txn := cluster.NewClient(kgo.TransactionalID("t"))
	if err := txn.BeginTransaction(); err != nil {
		t.Fatal(err)
	}
	txn.ProduceSync(t.Context(), &kgo.Record{Topic: "payments"})
	if err := txn.EndTransaction(t.Context(), kgo.TryCommit); err != nil {
		t.Fatal(err)
	}
	commitOffset(t, kafka, "behind", "old", 0)
	commitOffset(t, kafka, "done", "old", 2)
	commitOffset(t, kafka, "before-marker", "payments", 1)
	awaitMeasured(t, "a lag from before the first measurement, none, and a marker", client.Trends, func(all *admin.Trends) bool {
		behind, g := all.Groups["behind"], all.Groups
		return len(g) == 3 && behind.Records == 2 && behind.Seconds >= 3600 && !behind.AtLeast &&
			g["done"] == vitals.GroupLag{} && g["before-marker"].Records == 1 && g["before-marker"].Seconds == 0
	})
	cluster.Write("old", &kgo.Record{Timestamp: hourAgo})
	awaitMeasured(t, "a lag that counts from the arrival", client.Trends, func(all *admin.Trends) bool {
		done := all.Groups["done"]
		return done.Records == 1 && done.Seconds > 0 && done.Seconds < 600 && done.StalledSeconds > 0
	})

	history := func(ctx context.Context) (*admin.History, error) { return client.GroupHistory(ctx, "behind") }
	from := cluster.Leader("__consumer_offsets", 0)
	others := slices.DeleteFunc([]int32{1, 2, 3}, func(id int32) bool { return int(id) == from })
	if _, err := client.StartMoves(t.Context(), []admin.Move{{Topic: "__consumer_offsets", Replicas: others}}, admin.MoveOptions{}); err != nil {
		t.Fatal(err)
	}
	leader := func(context.Context) (int, error) { return cluster.Leader("__consumer_offsets", 0), nil }
	awaitMeasured(t, "another coordinator", leader, func(id int) bool { return id != from })
	commitOffset(t, kafka, "behind", "old", 3)
	awaitMeasured(t, "one line from both coordinators", history, func(h *admin.History) bool {
		return slices.Contains(h.Lag, 2) && h.Lag.Last() == 0
	})
}
