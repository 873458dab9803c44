//go:build integration

package console

import (
	"bytes"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/sdk/admin"
	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/console/browser"
)

func TestNodesByRack(t *testing.T) {
	browser.Need(t)
	var places []broker.Place
	for _, rack := range []string{"a", "b", "<b>c</b>", "a"} {
		places = append(places, broker.Place{Data: t.TempDir(), Rack: rack})
	}
	cluster := broker.NewCluster(t, places, "follower.replication.throttled.rate=100000")
	n := &node{Broker: cluster.Node(1), Console: "http://" + cluster.Node(1).HTTP,
		Kafka: cluster.NewClient(t, kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()))}
	n.Admin = kadm.NewClient(n.Kafka)
	_, err := n.Admin.CreateTopic(t.Context(), 2, 3, nil, "orders")
	must(t, err)
	awaitTopic(t, n.Kafka, "orders")
	client := admin.NewClient(n.Kafka)
	crowding := []admin.Move{{Topic: "orders", Partition: 0, Replicas: []int32{1, 2, 4}}, {Topic: "orders", Partition: 1, Replicas: []int32{1, 2, 4}}}
	_, err = client.StartMoves(t.Context(), crowding, admin.MoveOptions{})
	must(t, err)
	must(t, client.AwaitMoves(t.Context(), crowding, nil))
	for range 160 {
		must(t, n.Kafka.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Value: bytes.Repeat([]byte{'x'}, 256<<10)}).FirstErr())
	}
	_, err = n.Admin.AlterTopicConfigs(t.Context(), []kadm.AlterConfig{{Name: "follower.replication.throttled.replicas", Value: new("0:3")}}, "orders")
	must(t, err)
	_, err = client.StartMoves(t.Context(), []admin.Move{{Topic: "orders", Partition: 0, Replicas: []int32{1, 2, 3}}}, admin.MoveOptions{})
	must(t, err)

	tab := n.open(t)
	await := func(texts ...string) {
		t.Helper()
		for end := time.Now().Add(time.Minute); ; time.Sleep(500 * time.Millisecond) {
			tab.Visit("")
			missing := func(want string) bool { return !strings.Contains(tab.Text("main"), want) }
			if !slices.ContainsFunc(texts, missing) || time.Now().After(end) {
				break
			}
		}
		tab.Expect(texts...)
	}
	await("Rack <b>c</b>", "2 nodes, 1 voter", "Its loss would stop 2 partitions.", "Its loss would stop nothing.",
		"2 partitions with too many replicas in one rack: 1 moving, 1 placed explicitly.", "The moves have copied")
	tab.Audit("racks")

	cluster.Node(2).Kill()
	await("Its loss would stop the whole cluster.", "Down")
	tab.Audit("racks-down")
}
