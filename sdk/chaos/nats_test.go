package chaos_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/troupe-broker/troupe/sdk/chaos"
	"github.com/troupe-broker/troupe/sdk/embed"
)

// connectNATS returns a connection that tries to connect for ever.
func connectNATS(url string, dialer nats.CustomDialer) (*nats.Conn, jetstream.JetStream, error) {
	conn, err := nats.Connect(url, nats.SetCustomDialer(dialer), nats.RetryOnFailedConnect(true), nats.MaxReconnects(-1),
		nats.PingInterval(time.Second), nats.ErrorHandler(func(*nats.Conn, *nats.Subscription, error) {}))
	if err != nil {
		return nil, nil, err
	}
	js, err := jetstream.New(conn)
	return conn, js, err
}

// openJetStream returns the test's own client, and a stream of orders.
func openJetStream(t *testing.T, c *chaos.Cluster) (*nats.Conn, jetstream.JetStream) {
	t.Helper()
	conn, js, err := connectNATS(c.NATSURL(), c)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(conn.Close)
	repeat(t, func() error {
		_, err := js.CreateStream(t.Context(), jetstream.StreamConfig{Name: "orders", Subjects: []string{"orders.>"}, Replicas: 3})
		return err
	})
	return conn, js
}

// repeat calls f until it succeeds.
func repeat(t *testing.T, f func() error) {
	t.Helper()
	for began := time.Now(); ; time.Sleep(100 * time.Millisecond) {
		err := f()
		if err == nil {
			return
		}
		if time.Since(began) > 2*time.Minute {
			t.Fatal(err)
		}
	}
}

// shipping is a service that handles the orders of a stream at least once.
func shipping(url string, handle func(order string)) func(context.Context, *chaos.Copy) error {
	return func(ctx context.Context, me *chaos.Copy) error {
		conn, js, err := connectNATS(url, me)
		if err != nil {
			return err
		}
		defer conn.Close()
		for ; ctx.Err() == nil; time.Sleep(100 * time.Millisecond) {
			consumer, err := js.CreateOrUpdateConsumer(ctx, "orders", jetstream.ConsumerConfig{Durable: "shipping", AckWait: 3 * time.Second})
			if err != nil {
				continue
			}
			consuming, err := consumer.Consume(func(m jetstream.Msg) {
				if me.Do(func() { handle(string(m.Data())) }) == nil {
					m.Ack()
				}
			}, jetstream.PullExpiry(2*time.Second))
			if err == nil {
				<-ctx.Done()
				consuming.Stop()
			}
		}
		return nil
	}
}

// TestJetStream publishes and consumes with nats.go while nodes and consumers fail. The messages
// are in the stream's topic once, and none is lost to the consumers.
func TestJetStream(t *testing.T) {
	chaos.Run(t, chaos.Plan{Seeds: 5, Faults: 6, NATS: true}, func(t *testing.T, c *chaos.Cluster) {
		_, js := openJetStream(t, c)
		var orders, shipped []string
		service := c.Serve("shipping", 2, shipping(c.NATSURL(), func(order string) { shipped = append(shipped, order) }))
		for i := range 100 {
			order := fmt.Sprint("order ", i)
			repeat(t, func() error {
				_, err := js.Publish(t.Context(), "orders.new", []byte(order), jetstream.WithMsgID(order))
				return err
			})
			orders = append(orders, order)
			time.Sleep(200 * time.Millisecond)
		}
		c.Heal()
		time.Sleep(30 * time.Second)
		service.StopAll()
		chaos.NothingLost(t, orders, shipped)
		chaos.NothingLost(t, orders, embed.Values(c.ReadAll("orders")))
		chaos.NothingTwice(t, embed.Values(c.ReadAll("orders")))
	})
}

// TestNATSProtocol uses wildcards, a queue group, requests, a push consumer and a bucket.
func TestNATSProtocol(t *testing.T) {
	chaos.Run(t, chaos.Plan{NATS: true}, func(t *testing.T, c *chaos.Cluster) {
		conn, js := openJetStream(t, c)
		answers := make(chan string, 10)
		for range 2 {
			conn.QueueSubscribe("price.*", "pricing", func(m *nats.Msg) {
				answers <- m.Subject
				m.Respond([]byte("7"))
			})
		}
		if m, err := conn.Request("price.tea", nil, time.Second); err != nil || string(m.Data) != "7" || len(answers) != 1 {
			t.Errorf("a request gets %v from %d members: %v", m, len(answers), err)
		}
		if _, err := conn.Request("stock.tea", nil, time.Second); !errors.Is(err, nats.ErrNoResponders) {
			t.Errorf("a request that nobody serves: %v", err)
		}

		repeat(t, func() error {
			_, err := js.Publish(t.Context(), "orders.new", []byte("tea"))
			return err
		})
		if _, err := js.CreatePushConsumer(t.Context(), "orders", jetstream.ConsumerConfig{Durable: "push", DeliverSubject: "pushed"}); err != nil {
			t.Fatal(err)
		}
		pushed, _ := conn.SubscribeSync("pushed")
		if m, err := pushed.NextMsg(time.Second); err != nil || m.Subject != "orders.new" || m.AckSync() != nil {
			t.Errorf("a push consumer delivers %v: %v", m, err)
		}

		bucket, err := js.CreateKeyValue(t.Context(), jetstream.KeyValueConfig{Bucket: "prices"})
		if err != nil {
			t.Fatal(err)
		}
		bucket.PutString(t.Context(), "tea", "7")
		if entry, err := bucket.Get(t.Context(), "tea"); err != nil || string(entry.Value()) != "7" {
			t.Errorf("the bucket has %v: %v", entry, err)
		}
	})
}
