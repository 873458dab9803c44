//go:build integration

package console

import (
	"net/http"
	"strings"
	"syscall"
	"testing"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"

	"github.com/troupe-broker/troupe/tests/broker"
)

// protectFill creates a topic with 20 records in each partition.
func protectFill(t *testing.T, n *node, topic string, partitions int32, replicas int16) {
	t.Helper()
	_, err := n.Admin.CreateTopic(t.Context(), partitions, replicas, nil, topic)
	must(t, err)
	awaitTopic(t, n.Kafka, topic)
	var records []*kgo.Record
	for i := range 20 * partitions {
		records = append(records, &kgo.Record{Topic: topic, Partition: i % partitions})
	}
	must(t, n.NewClient(t, kgo.RecordPartitioner(kgo.ManualPartitioner())).ProduceSync(t.Context(), records...).FirstErr())
}

func TestSlipsDeleteNothing(t *testing.T) {
	t.Parallel()
	n := startNode(t, nil, nil)
	check := func(_ any, err error) { must(t, err) }
	registry, err := sr.NewClient(sr.URLs(n.Registry))
	must(t, err)
	check(registry.CreateSchema(t.Context(), "s", sr.Schema{Schema: `"int"`}))
	protectFill(t, n, "a-s-changelog", 1, 1)
	topicsCommit(t, n, "g", "a-s-changelog", 15)
	c := newPortClient(t, n.Console)
	for _, topic := range []string{"_schemas", "__consumer_offsets"} {
		for _, action := range []string{"delete-topic?", "delete-records?", "add-partitions?", "produce?",
			"set-topic-setting?setting=cleanup.policy&", "set-topic-setting?setting=max.message.bytes&"} {
			c.expect(http.StatusConflict, "own topic", "/"+action+"topic="+topic, "value=1")
		}
	}
	c.expect(http.StatusOK, "the store would lose rows", "/delete-topic?topic=a-s-changelog", "")
	c.expect(http.StatusBadRequest, "", "/delete-records?topic=a-s-changelog", "offset=-1h")

	conn, err := nats.Connect(n.NATS)
	must(t, err)
	defer conn.Close()
	js, err := jetstream.New(conn)
	must(t, err)
	check(js.CreateKeyValue(t.Context(), jetstream.KeyValueConfig{Bucket: "K"}))
	check(js.CreateObjectStore(t.Context(), jetstream.ObjectStoreConfig{Bucket: "O"}))
	check(js.CreateStream(t.Context(), jetstream.StreamConfig{Name: "S"}))
	c.expect(http.StatusBadRequest, "the bucket K", "/delete-records?topic=KV_K", "offset=")
	c.expect(http.StatusBadRequest, "the object store O", "/delete-records?topic=OBJ_O", "offset=")
	c.expect(http.StatusOK, "the bucket K", "/delete-topic?topic=KV_K", "")
	c.expect(http.StatusOK, "a JetStream stream", "/delete-topic?topic=S", "")

	trim := func(place, want string, succeeds bool) {
		out, err := broker.Command(t, "topic", "delete-records", "a-s-changelog="+place, "--json", "-b", n.Addr).CombinedOutput()
		if succeeds != (err == nil) || !strings.Contains(string(out), want) {
			t.Errorf("%s: %v: %s", place, err, out)
		}
	}
	trim("-1h", "no minus", false)
	trim("2200-01-01T00:00:00Z", "in the future", false)
	staleAsk(t, n, "reset-offsets?group=g", "to=offset&offset=3", http.StatusConflict, func() { trim("10", `"deleted": 10`, true) })
}

func TestRecordsAreDeletedAtTheNewLeader(t *testing.T) {
	t.Parallel()
	cluster := newThree(t)
	n := &node{Broker: cluster.Node(1), Console: "http://" + cluster.Node(1).HTTP, Kafka: cluster.NewClient(t)}
	n.Admin = kadm.NewClient(n.Kafka)
	protectFill(t, n, "orders", 3, 3)
	_, err := n.Admin.CreateTopic(t.Context(), 3, 1, nil, "single")
	must(t, err)
	awaitTopic(t, n.Kafka, "single")
	defer cluster.Node(3).Kill()
	staleAsk(t, n, "delete-records?topic=orders", "offset=", http.StatusOK, func() { cluster.Node(3).Signal(syscall.SIGSTOP) })
	page := outageShows(t, newPortClient(t, n.Console), "/delete-topic?topic=single", "How much it holds is unknown")
	if strings.Contains(page, "0 B") {
		t.Errorf("an unknown size is shown as zero: %s", page)
	}
}
