//go:build integration

package teams

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/sdk/admin"
	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/wait"
	"github.com/troupe-broker/troupe/transport/freeport"
)

// metric returns the sum of the series that match a pattern, on some nodes.
func metric(t *testing.T, pattern string, nodes ...*broker.Broker) (sum int64) {
	for _, b := range nodes {
		_, all := send(t, "", "http://"+b.HTTP+"/metrics", "", "")
		for _, m := range regexp.MustCompile(`(?m)^troupe_`+pattern+`.* (\S+)$`).FindAllStringSubmatch(all, -1) {
			value, err := strconv.ParseFloat(m[1], 64)
			must(t, err)
			sum += int64(value)
		}
	}
	return sum
}

// batches is a consumer's own count of the bytes of its batches. franz-go's hook for produced
// batches misses some, so what was written is known from reading it.
type batches struct{ bytes atomic.Int64 }

const batchHeader = 61

func (b *batches) OnFetchBatchRead(_ kgo.BrokerMetadata, _ string, _ int32, m kgo.FetchBatchMetrics) {
	b.bytes.Add(int64(m.CompressedBytes + batchHeader))
}

// produced counts the bytes of a client's Produce requests.
type produced struct{ bytes atomic.Int64 }

func (p *produced) OnBrokerWrite(_ kgo.BrokerMetadata, key int16, bytes int, _, _ time.Duration, _ error) {
	if key == 0 {
		p.bytes.Add(int64(bytes))
	}
}

func write(t *testing.T, client *kgo.Client, topic string, count int, value func(i int) string) {
	var records []*kgo.Record
	for i := range count {
		records = append(records, &kgo.Record{Topic: topic, Partition: int32(i % 3), Value: []byte(value(i))})
	}
	must(t, client.ProduceSync(t.Context(), records...).FirstErr())
}

func text(i int) string { return strings.Repeat(fmt.Sprintf(`{"order":%d,"state":"paid"}`, i), 40) }

func read(t *testing.T, client *kgo.Client, count int) {
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	for count > 0 {
		fetches := client.PollFetches(ctx)
		must(t, fetches.Err())
		count -= fetches.NumRecords()
	}
}

// expectCounts checks the bytes and the records of a topic or a user.
func (n *node) expectCounts(label, name, direction string, bytes, records int64) {
	n.t.Helper()
	labels := regexp.QuoteMeta(fmt.Sprintf(`_total{direction=%q,%s=%q}`, direction, label, name))
	wait.Equal(n.t, patience, [2]int64{bytes, records}, func() [2]int64 {
		return [2]int64{metric(n.t, label+"_bytes"+labels, n.Broker), metric(n.t, label+"_records"+labels, n.Broker)}
	})
}

// TestMetricsAgreeWithKafkaClients is T12.
func TestMetricsAgreeWithKafkaClients(t *testing.T) {
	t.Parallel()
	const odd = "a\"b\\\n<c>"
	n := start(t, "allow.everyone.if.no.acl.found=true", "http.usage.metrics.max=4")
	n.troupe("topic create orders --partitions 3")
	n.troupe("queue create jobs")
	as := func(user string, options ...kgo.Opt) *kgo.Client {
		return n.NewClient(t, append(options, byToken(n.Token(user)))...)
	}
	var sent produced
	var orders, jobs batches
	write(t, as("ann", kgo.WithHooks(&sent), kgo.ProducerBatchCompression(kgo.NoCompression())), "orders", 5000, text)
	write(t, as(odd, kgo.ProducerBatchCompression(kgo.ZstdCompression())), "jobs", 100, text)
	read(t, as("bob", kgo.WithHooks(&orders), kgo.ConsumeTopics("orders")), 5000)
	read(t, as("bob", kgo.WithHooks(&jobs), kgo.ConsumeTopics("jobs")), 100)
	read(t, as("worker", kgo.ShareGroup("jobs"), kgo.ConsumeTopics("jobs")), 100)
	if sent.bytes.Load() < orders.bytes.Load() {
		t.Errorf("%d bytes were sent, and %d received", sent.bytes.Load(), orders.bytes.Load())
	}
	n.expectCounts("topic", "orders", "in", orders.bytes.Load(), 5000)
	n.expectCounts("topic", "orders", "out", orders.bytes.Load(), 5000)
	n.expectCounts("topic", "jobs", "out", 2*jobs.bytes.Load(), 200)
	n.expectCounts("user", "ann", "in", orders.bytes.Load(), 5000)
	n.expectCounts("user", odd, "in", jobs.bytes.Load(), 100)
	n.expectCounts("user", "bob", "out", orders.bytes.Load()+jobs.bytes.Load(), 5100)
	n.expectCounts("user", "worker", "out", jobs.bytes.Load(), 100)

	before := orders.bytes.Load() // bob goes on reading
	write(t, as("fifth"), "orders", 1, text)
	write(t, as("sixth"), "orders", 1, text)
	further := metric(t, `topic_bytes_total{direction="in",topic="orders"`, n.Broker) - before
	n.expectCounts("user", "(other)", "in", further, 2)
	n.troupe("topic delete orders")
	n.expectCounts("topic", "orders", "in", 0, 0)
}

func TestMetricsAgreeWithNATSClients(t *testing.T) {
	t.Parallel()
	for user, login := range map[string][]nats.Option{"ANONYMOUS": nil, "root": {nats.UserInfo("root", password)}} {
		ports, err := freeport.Find(1)
		must(t, err)
		n := &node{t: t, Broker: broker.New(t, t.TempDir(), "--nats", ports[0])}
		if login != nil {
			n = newNode(t, "nats.listener="+ports[0], "nats.security.protocol=SASL_PLAINTEXT")
		}
		n.Start()
		conn, err := nats.Connect(ports[0], login...)
		must(t, err)
		defer conn.Close()
		js, _ := conn.JetStream()
		_, err = js.AddStream(&nats.StreamConfig{Name: "events", Subjects: []string{"events.>"}, AllowDirect: true})
		must(t, err)
		for range 200 {
			_, err = js.Publish("events.a", make([]byte, 1000))
			must(t, err)
		}
		consumer, err := js.PullSubscribe("events.>", "reader")
		must(t, err)
		for got := 0; got < 200; {
			messages, err := consumer.Fetch(200 - got)
			must(t, err)
			got += len(messages)
		}
		_, err = js.GetMsg("events", 1, nats.DirectGet())
		must(t, err)
		n.expectCounts("topic", "events", "in", 200_000, 200)
		n.expectCounts("topic", "events", "out", 201_000, 201)
		n.expectCounts("user", user, "in", 200_000, 200)
		n.expectCounts("user", user, "out", int64(conn.Stats().InBytes), int64(conn.Stats().InMsgs))
	}
}

func TestTrafficBetweenRacksHasItsCausesAndIsForecast(t *testing.T) {
	t.Parallel()
	var places []broker.Place
	for _, rack := range []string{"a", "b", "c"} {
		places = append(places, broker.Place{Data: t.TempDir(), Rack: rack})
	}
	c := broker.NewCluster(t, places, "replica.selector.class=org.apache.kafka.common.replica.RackAwareReplicaSelector")
	client := c.NewClient(t)
	_, err := kadm.NewClient(client).CreateTopic(t.Context(), 3, 3, nil, "orders")
	must(t, err)
	var sent produced
	producer := c.NewClient(t, kgo.WithHooks(&sent), kgo.ProducerBatchCompression(kgo.NoCompression()),
		kgo.RecordPartitioner(kgo.ManualPartitioner()))
	const count = 60_000
	write(t, producer, "orders", count, text)
	var written *batches
	for _, rack := range []string{"a", "", "", "", "", "", "", "elsewhere"} {
		written = &batches{}
		consumer := c.NewClient(t, kgo.Rack(rack), kgo.WithHooks(written), kgo.ConsumeTopics("orders"))
		read(t, consumer, count)
		consumer.Close()
	}
	// A batch that a slow machine has made the producer send again counts again.
	for _, series := range []string{`unknown_rack_bytes_total{cause="produce"`, `topic_bytes_total{direction="in"`} {
		got := metric(t, series, c.Nodes...)
		t.Logf("%s: %d; %d are stored, and %d were sent", series, got, written.bytes.Load(), sent.bytes.Load())
		if got < written.bytes.Load() || got > sent.bytes.Load() {
			t.Fail()
		}
	}
	for series, times := range map[string]float64{`cross_rack_bytes_total{cause="replication"`: 2,
		`cross_rack_bytes_total{cause="fetch"`: 1, `unknown_rack_bytes_total{cause="fetch"`: 6} {
		wait.NoError(t, patience, func() error {
			got := float64(metric(t, series, c.Nodes...)) / float64(written.bytes.Load())
			if math.Abs(got/times-1) > 0.02 {
				return fmt.Errorf("%s is %.3f times what was written, want %v", series, got, times)
			}
			return nil
		})
	}
	n := &node{t: t, Broker: c.Node(1)}
	wait.Until(t, patience, "the doctor has both savings", func() bool {
		out := n.run("", "doctor")
		return strings.Contains(out, "Compression would save") && strings.Contains(out, "from followers would save")
	})
	expect(t, n.run("", "cluster", "what-if", "--rack", "a"), "IN-AFTER")

	var forecast admin.Forecast
	must(t, json.Unmarshal([]byte(n.run("", "cluster", "what-if", "--rack", "a", "--json")), &forecast))
	c.Node(1).Kill()
	var leaders []int32
	wait.Until(t, patience, "the leaders have moved", func() bool {
		leaders, _, _ = broker.Topic(t.Context(), client.Broker(2), "orders")
		return len(leaders) == 3 && min(leaders[0], leaders[1], leaders[2]) > 1
	})
	left := forecast.Outages[0].Traffic
	for _, node := range left {
		led := float64(strings.Count(fmt.Sprint(leaders), fmt.Sprint(node.Node)))
		if got := 3 * float64(node.InAfter) / float64(left[0].InAfter+left[1].InAfter); math.Abs(got-led) > 0.2 {
			t.Errorf("the forecast is %+v, and the leaders are %v", left, leaders)
		}
	}
}

func TestRandomRecordsAreNotCalledCompressible(t *testing.T) {
	t.Parallel()
	b := broker.New(t, t.TempDir(), "--set", "broker.rack=a")
	b.Start()
	b.CreateTopic(t, "noise", 1, nil)
	client := b.NewClient(t, kgo.ProducerBatchCompression(kgo.NoCompression()))
	write(t, client, "noise", 20_000, func(int) string {
		value := make([]byte, 1000)
		rand.Read(value)
		return string(value)
	})
	time.Sleep(2500 * time.Millisecond) // a step of the history
	reports, err := admin.NewClient(client).Vitals(t.Context())
	must(t, err)
	if got := reports[0].Racks; got.Produce == 0 || got.Compressible > got.Produce/10 {
		t.Errorf("got %+v", got)
	}
}
