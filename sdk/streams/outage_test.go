//go:build integration

package streams_test

import (
	"bytes"
	"crypto/rand"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/chaos"
	"github.com/troupe-broker/troupe/sdk/streams"
)

// ordersAtPrices joins the stream "orders" with the table "prices" into the topic "out".
func ordersAtPrices(*chaos.Copy) *streams.Topology {
	topology, text := streams.NewTopology(), sdk.String()
	streams.JoinTable(streams.From(topology, "orders", text, text), streams.FromTable(topology, "prices", "prices", text, text),
		func(_, order, price string) string { return order + "@" + price }, text).To("out")
	return topology
}

// TestJoinWaitsForRecordsBehindAnOpenTransaction also has a later transaction stay open, which must
// not hold the join back.
func TestJoinWaitsForRecordsBehindAnOpenTransaction(t *testing.T) {
	inBubble(t, func(t *testing.T, c *chaos.Cluster) {
		for _, topic := range []string{"orders", "prices", "out"} {
			c.CreateTopic(topic, 1)
		}
		(&fleet{topology: ordersAtPrices}).start(c, 1).awaitTasks(t, 1, streams.Active, 1)
		begin := func(id string) *kgo.Client {
			producer := c.NewClient(kgo.TransactionalID(id), kgo.DefaultProduceTopic("prices"), kgo.TransactionTimeout(5*time.Minute))
			if err := producer.BeginTransaction(); err != nil {
				t.Fatal(err)
			}
			if err := producer.ProduceSync(t.Context(), kgo.KeyStringRecord("tea", id)).FirstErr(); err != nil {
				t.Fatal(err)
			}
			return producer
		}
		first := begin("first")
		c.Write("prices", kgo.KeyStringRecord("tea", "1"))
		time.Sleep(5 * time.Millisecond)
		c.Write("orders", kgo.KeyStringRecord("tea", "a"))
		time.Sleep(3 * time.Second)
		begin("second")
		if err := first.EndTransaction(t.Context(), kgo.TryAbort); err != nil {
			t.Fatal(err)
		}
		awaitOutput(t, c, "out", "map[tea:[a@1]]")
	})
}

// TestExpelledCopyIsNotFencedByItself has offsets with the old member ID arrive after the copy has
// joined again.
func TestExpelledCopyIsNotFencedByItself(t *testing.T) {
	inBubble(t, func(t *testing.T, c *chaos.Cluster) {
		c.CreateTopic("in", 1)
		c.CreateTopic("counts", 1)
		var lateHeartbeat, lateOffsets atomic.Bool
		f := &fleet{topology: keyCount, options: slowConn{write: func(request []byte) time.Duration {
			switch key := keyOf(request); {
			case key == kmsg.Heartbeat && lateHeartbeat.Swap(false):
				return 7 * time.Second
			case key == kmsg.TxnOffsetCommit && lateOffsets.Swap(false):
				return 8 * time.Second
			}
			return 0
		}}.options}
		f.start(c, 1).awaitTasks(t, 1, streams.Active, 1)
		for _, want := range []string{"map[a:[1]]", "map[a:[1 2]]", "map[a:[1 2 3]]"} {
			lateHeartbeat.Store(true)
			time.Sleep(time.Second)
			lateOffsets.Store(true)
			c.Write("in", kgo.KeyStringRecord("a", "x"))
			time.Sleep(8 * time.Second)
			awaitOutput(t, c, "counts", want)
		}
	})
}

// TestJoinWaitsForAnInputWhoseFetchesAreSlow has the table without lag before the delay begins.
func TestJoinWaitsForAnInputWhoseFetchesAreSlow(t *testing.T) {
	inBubble(t, func(t *testing.T, c *chaos.Cluster) {
		for _, topic := range []string{"orders", "prices", "out"} {
			c.CreateTopic(topic, 1)
		}
		topics, err := kadm.NewClient(c.NewClient()).ListTopics(t.Context(), "prices")
		if err != nil {
			t.Fatal(err)
		}
		prices := topics["prices"].ID
		var slow atomic.Bool
		f := &fleet{options: slowConn{write: func(request []byte) time.Duration {
			if slow.Load() && bytes.Contains(request, prices[:]) {
				return 2 * time.Second
			}
			return 0
		}}.options}
		f.topology = ordersAtPrices
		f.start(c, 1)
		write := func(topic, value string) {
			c.Write(topic, kgo.KeyStringRecord("tea", value))
			time.Sleep(5 * time.Millisecond)
		}
		write("prices", "1")
		write("orders", "a")
		awaitOutput(t, c, "out", "map[tea:[a@1]]")
		slow.Store(true)
		time.Sleep(200 * time.Millisecond)
		write("prices", "2")
		write("orders", "b")
		write("prices", "3")
		awaitOutput(t, c, "out", "map[tea:[a@1 b@2]]")
	})
}

func TestOutageAndOpenTransactionAreNotIdleness(t *testing.T) {
	inBubble(t, func(t *testing.T, c *chaos.Cluster) {
		c.CreateTopic("in", 1)
		c.CreateTopic("counts", 1)
		f := &fleet{config: streams.Config{IdleTimeout: 3 * time.Second}}
		f.topology = func(*chaos.Copy) *streams.Topology {
			topology := streams.NewTopology()
			windows := streams.Tumbling(streams.GroupByKey(streams.From(topology, "in", sdk.String(), sdk.String())), time.Second, 0,
				streams.OnClose())
			streams.KeyBy(streams.Count(windows, "counts").Stream(), func(w streams.Windowed[string], _ int64) string { return w.Key },
				sdk.String()).To("counts")
			return topology
		}
		record := kgo.Record{Topic: "in", Key: []byte("a"), Value: []byte("x"), Timestamp: time.Now()}
		c.Write("in", &record)
		f.start(c, 1)
		c.AwaitGroup("app")

		f.CutOff(1)
		time.Sleep(4 * time.Second)
		f.Reconnect(1)
		time.Sleep(time.Second)
		producer := c.NewClient(kgo.TransactionalID("slow"))
		if err := producer.BeginTransaction(); err != nil {
			t.Fatal(err)
		}
		if err := producer.ProduceSync(t.Context(), new(record)).FirstErr(); err != nil {
			t.Fatal(err)
		}
		time.Sleep(6 * time.Second)
		if err := producer.EndTransaction(t.Context(), kgo.TryCommit); err != nil {
			t.Fatal(err)
		}
		awaitOutput(t, c, "counts", "map[a:[2]]")
	})
}

func TestStopDuringAnOutage(t *testing.T) {
	inBubble(t, func(t *testing.T, c *chaos.Cluster) {
		c.CreateTopic("in", 1)
		c.CreateTopic("counts", 1)
		var armed atomic.Bool
		f := &fleet{topology: keyCount}
		f.options = func(*chaos.Copy) []kgo.Opt {
			return []kgo.Opt{kgo.WithHooks(afterWrite(func() {
				if armed.Swap(false) {
					f.CutOff(1)
				}
			}))}
		}
		f.start(c, 1).awaitTasks(t, 1, streams.Active, 1)
		armed.Store(true)
		c.Write("in", kgo.KeyStringRecord("a", "x"))
		time.Sleep(time.Second)
		if waited := took(func() { f.Stop(1) }); waited > 11*time.Second || f.Crashed() {
			t.Errorf("the copy has stopped after %v", waited)
		}
		f.Reconnect(1)
		f.Start(1)
		awaitOutput(t, c, "counts", "map[a:[1]]")
	})
}

func TestSlowLinkGetsSmallerTransactions(t *testing.T) {
	inBubble(t, func(t *testing.T, c *chaos.Cluster) {
		c.CreateTopic("in", 1)
		c.CreateTopic("out", 1)
		records := make([]*kgo.Record, 400)
		for i := range records {
			records[i] = &kgo.Record{Value: make([]byte, 1000)}
			rand.Read(records[i].Value)
		}
		c.Write("in", records...)
		f := &fleet{options: slowConn{write: func(b []byte) time.Duration { return time.Duration(len(b)) * 27 * time.Microsecond }}.options}
		f.topology = func(*chaos.Copy) *streams.Topology {
			topology := streams.NewTopology()
			streams.From(topology, "in", sdk.String(), sdk.Bytes()).To("out")
			return topology
		}
		f.start(c, 1)
		c.AwaitGroup("app")
		if got := len(c.ReadAll("out")); got != len(records) {
			t.Errorf("%d of %d records are committed", got, len(records))
		}
	})
}
