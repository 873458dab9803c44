//go:build integration

package streams_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/embed"
	"github.com/troupe-broker/troupe/sdk/streams"
	"github.com/troupe-broker/troupe/tests/wait"
)

// refersTo takes a value as a foreign key. "-" is none.
func refersTo(_, value string) (string, bool) { return value, value != "-" }

func withRow(_, value, row string) string { return value + "=" + row }

// lastValues returns the committed records of a topic as a table.
func lastValues(cluster *embed.Cluster, topic string) string {
	rows := map[string]string{}
	for _, r := range cluster.ReadAll(topic) {
		rows[string(r.Key)] = string(r.Value)
		if r.Value == nil {
			delete(rows, string(r.Key))
		}
	}
	return fmt.Sprint(rows)
}

func TestForeignKeyJoinOfTopicsWithDifferentPartitions(t *testing.T) {
	t.Parallel()
	cluster := embed.Start(t)
	cluster.CreateTopic("orders", 3)
	cluster.CreateTopic("shops", 2)
	topology := streams.NewTopology()
	streams.JoinForeignKey(streams.FromTable(topology, "orders", "orders", sdk.String(), sdk.String()),
		streams.FromTable(topology, "shops", "shops", sdk.String(), sdk.String()), "joined", refersTo, withRow, sdk.String()).Stream().To("out")
	chance, rows := rand.New(rand.NewPCG(1, 0)), map[string]map[string]string{"orders": {}, "shops": {}}
	write := func(topic string, keys int, values ...string) {
		var records []*kgo.Record
		for range 100 {
			key, value := fmt.Sprint(chance.IntN(keys)), values[chance.IntN(len(values))]
			r := kgo.KeyStringRecord(key, value)
			rows[topic][key] = value
			if value == "" {
				r.Value = nil
			}
			records = append(records, r)
		}
		cluster.Write(topic, records...)
	}
	for range 2 { // the second copy restores the subscriptions
		app := startApp(t, cluster, topology, streams.Config{InMemory: true})
		write("orders", 60, "", "-", "0", "1", "2", "3", "4", "5")
		write("shops", 5, "", "a", "b", "c", "d")
		want := map[string]string{}
		for order, shop := range rows["orders"] {
			if name := rows["shops"][shop]; name != "" {
				want[order] = withRow(order, shop, name)
			}
		}
		wait.Equal(t, time.Minute, fmt.Sprint(want), func() string { return lastValues(cluster, "out") })
		app.stop(t)
	}
}

func TestJoinOfTopicsThatAreNotPartitionedAlike(t *testing.T) {
	t.Parallel()
	cluster := embed.Start(t)
	cluster.CreateTopic("orders", 3)
	cluster.CreateTopic("shops", 2)
	build := func(repartition bool) *streams.Topology {
		topology := streams.NewTopology()
		orders := streams.From(topology, "orders", sdk.String(), sdk.String())
		if repartition {
			orders = orders.Repartition("by-shop")
		}
		shops := streams.FromTable(topology, "shops", "shops", sdk.String(), sdk.String())
		streams.JoinTable(orders, shops, withRow, sdk.String()).To("out")
		return topology
	}
	err := startApp(t, cluster, build(false), streams.Config{InMemory: true}).failure(t)
	if want := "shops has 2 partitions and orders has 3"; !strings.Contains(fmt.Sprint(err), want) {
		t.Fatalf("got %v, want %q", err, want)
	}
	for _, topic := range []string{"shops", "orders"} {
		for _, key := range []string{"a", "b", "c", "d"} {
			cluster.Write(topic, kgo.KeyStringRecord(key, topic))
		}
	}
	startApp(t, cluster, build(true), streams.Config{InMemory: true})
	wait.Equal(t, time.Minute, "map[a:orders=shops b:orders=shops c:orders=shops d:orders=shops]", func() string {
		return lastValues(cluster, "out")
	})
}

func TestWaitingRecordsAndVersionsAreRestoredOnAnEmptyDisk(t *testing.T) {
	t.Parallel()
	cluster := embed.Start(t)
	for _, topic := range []string{"orders", "payments", "prices"} {
		cluster.CreateTopic(topic, 1)
	}
	topology := streams.NewTopology()
	orders := streams.From(topology, "orders", sdk.String(), sdk.String())
	payments := streams.From(topology, "payments", sdk.String(), sdk.String())
	paid := streams.LeftJoinStreams(orders, payments, "paid", streams.JoinWindow{After: time.Minute},
		func(_, _ string, payment streams.Optional[string]) string { return payment.Or("unpaid") }, sdk.String())
	prices := streams.FromVersionedTable(topology, "prices", "prices", time.Hour, sdk.String(), sdk.String())
	streams.JoinVersioned(paid, prices, withRow, sdk.String()).To("out")
	start := time.Now().Add(-time.Hour)
	at := func(second time.Duration, key, value string) *kgo.Record {
		return &kgo.Record{Key: []byte(key), Value: []byte(value), Timestamp: start.Add(second * time.Second)}
	}
	cluster.Write("prices", at(0, "a", "1"), at(0, "b", "2"), at(0, "c", "3"), at(30, "a", "4"), at(30, "b", "5"))
	cluster.Write("orders", at(10, "a", "order"), at(10, "b", "order"), at(10, "c", "order"))
	cluster.Write("payments", at(40, "c", "cash"))
	first := startApp(t, cluster, topology, streams.Config{InMemory: true})
	wait.Equal(t, time.Minute, "map[c:[cash=3]]", func() string { return byKey(cluster, "out") })
	first.stop(t)

	cluster.Write("payments", at(20, "a", "card"), at(600, "d", "cash"))
	startApp(t, cluster, topology, streams.Config{})
	wait.Equal(t, time.Minute, "map[a:[card=1] b:[unpaid=2] c:[cash=3]]", func() string {
		return byKey(cluster, "out")
	})
}
