//go:build integration

package restore

import (
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/long"
	"github.com/troupe-broker/troupe/tests/wait"
)

// electSecond crashes node 1, and elects node 2, which has not followed it.
func (c *cluster) electSecond() {
	c.t.Helper()
	c.Node(1).Kill()
	c.Node(2).Begin()
	client := c.NewClient(c.t)
	wait.Until(c.t, patience, "node 2 elected", func() bool {
		// It is refused until node 1 is fenced.
		_ = broker.Command(c.t, "partition", "elect", "pair/0", "--unclean", "-b", c.Node(3).Addr).Run()
		leaders, _, _ := broker.Topic(c.t.Context(), client, "pair")
		return slices.Equal(leaders, []int32{2})
	})
}

// TestPositionsMoveBackWhenAnEarlierHistoryReturns has a group and a work queue's consumer take
// positions in node 1's history. Then node 2's longer and older history wins.
func TestPositionsMoveBackWhenAnEarlierHistoryReturns(t *testing.T) {
	long.Skip(t)
	c := newCluster(t, "offsets.topic.num.partitions=1")
	c.awaitInSync()
	conn, err := nats.Connect(c.Node(3).NATS, nats.IgnoreDiscoveredServers())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	js, err := jetstream.New(conn)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := js.CreateStream(c.context(), jetstream.StreamConfig{Name: "pair", Replicas: 2, Retention: jetstream.WorkQueuePolicy}); err != nil {
		t.Fatal(err)
	}
	c.placePair()
	var reader jetstream.Consumer
	wait.Until(c.t, patience, "a consumer", func() bool {
		reader, err = js.CreateOrUpdateConsumer(t.Context(), "pair", jetstream.ConsumerConfig{Durable: "reader", AckWait: time.Second})
		return err == nil
	})
	publish := func(prefix string, n int) (texts []string) {
		for i := range n {
			text := prefix + strconv.Itoa(i)
			texts = append(texts, text)
			wait.Until(c.t, patience, text+" published", func() bool {
				_, err := js.Publish(t.Context(), "pair", []byte(text), jetstream.WithMsgID(text))
				return err == nil
			})
		}
		return texts
	}
	consume := func(texts []string) {
		wait.Until(c.t, patience, texts[0]+" and the following delivered", func() bool {
			if m, err := reader.Next(jetstream.FetchMaxWait(time.Second)); err == nil {
				_ = m.DoubleAck(c.context()) // or it is delivered again
				texts = slices.DeleteFunc(texts, func(text string) bool { return text == string(m.Data()) })
			}
			return len(texts) == 0
		})
	}
	admin := kadm.NewClient(c.NewClient(t))

	consume(publish("shared", 2))
	c.leavePair()
	returning := publish("returning", 4)
	c.electStale()
	consume(publish("losing", 3))
	offsets := kadm.Offsets{}
	offsets.AddOffset("pair", 0, 5, -1)
	wait.Until(c.t, patience, "the offset committed", func() bool {
		return admin.CommitAllOffsets(c.context(), "group", offsets) == nil
	})
	c.electSecond()

	wait.Until(c.t, patience, "the offset fetched", func() bool {
		// A client that cannot dial its cached coordinator does not look for another one.
		client := c.NewClient(t)
		defer client.Close()
		got, err := kadm.NewClient(client).FetchOffsets(c.context(), "group")
		if at, _ := got.Lookup("pair", 0); err == nil && at.At != 2 {
			t.Errorf("the group is at %d, want 2", at.At)
		}
		return err == nil
	})
	consume(returning)
}
