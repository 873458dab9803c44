//go:build integration

package console

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/sdk/admin"
	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/console/browser"
)

func TestHotPartitionsAndMovesInProgress(t *testing.T) {
	browser.Need(t)
	// With a higher min.insync.replicas, writes would wait for the throttled replica.
	cluster := broker.NewCluster(t, []broker.Place{{Data: t.TempDir()}, {Data: t.TempDir()}},
		"follower.replication.throttled.rate=100000", "min.insync.replicas=1")
	n := &node{Broker: cluster.Node(1), Console: "http://" + cluster.Node(1).HTTP,
		Kafka: cluster.NewClient(t, kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()))}
	n.Admin = kadm.NewClient(n.Kafka)
	_, err := n.Admin.CreateTopic(t.Context(), 4, 1, map[string]*string{"follower.replication.throttled.replicas": new("*")}, "orders")
	must(t, err)
	awaitTopic(t, n.Kafka, "orders")
	const key = "<b>acme</b>"
	write := func(mebibytes int) {
		var records []*kgo.Record
		for i := range 16 * mebibytes {
			records = append(records, &kgo.Record{Topic: "orders", Partition: 2, Value: bytes.Repeat([]byte{'x'}, 64<<10),
				Key: []byte([]string{key, key, key, "other"}[i%4])})
		}
		must(t, n.Kafka.ProduceSync(t.Context(), records...).FirstErr())
	}
	write(40)
	_, err = admin.NewClient(n.Kafka).StartMoves(t.Context(), []admin.Move{{Topic: "orders", Partition: 2, Replicas: []int32{1, 2}}},
		admin.MoveOptions{})
	must(t, err)
	tab := n.open(t)
	await := func(page string, texts ...string) {
		t.Helper()
		for end := time.Now().Add(time.Minute); ; time.Sleep(500 * time.Millisecond) {
			tab.Visit(page)
			if strings.Contains(tab.Text("main"), texts[0]) || time.Now().After(end) {
				break
			}
			write(1)
		}
		tab.Expect(texts...)
	}
	await("partitions?topic=orders", "Hot partitions", `have the key "`+key+`"`)
	tab.Audit("hot-partitions")
	await("", "Moves in progress", "Left to copy", "orders/2")
	tab.Audit("moves")
}
