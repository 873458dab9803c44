//go:build integration

package chaos_test

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/rcrowley/go-metrics"
	"github.com/segmentio/kafka-go"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/chaos"
	"github.com/troupe-broker/troupe/sdk/embed"
)

// TestSarama runs sarama's producer and consumer. Only the dialer differs from a program that uses
// a real cluster.
func TestSarama(t *testing.T) {
	metrics.UseNilMetrics = true // they have a clock that never ends
	chaos.Run(t, chaos.Plan{Seeds: 3, Faults: 3, During: 6 * time.Second}, func(t *testing.T, c *chaos.Cluster) {
		c.CreateTopic("orders", 1)
		config := sarama.NewConfig()
		config.Net.Proxy.Enable = true
		config.Net.Proxy.Dialer = c
		config.Version = sarama.V3_6_0_0
		config.Producer.Return.Successes = true
		config.Producer.Idempotent = true
		config.Producer.RequiredAcks = sarama.WaitForAll
		config.Producer.Retry.Max = 100
		config.Net.MaxOpenRequests = 1
		producer, err := sarama.NewSyncProducer(c.Addrs(), config)
		if err != nil {
			t.Fatal(err)
		}
		defer producer.Close()
		var orders []string
		for i := range 60 {
			order := fmt.Sprint("order ", i)
			if _, _, err := producer.SendMessage(&sarama.ProducerMessage{Topic: "orders", Value: sarama.StringEncoder(order)}); err != nil {
				t.Fatal(err)
			}
			orders = append(orders, order)
			time.Sleep(100 * time.Millisecond)
		}
		c.Heal()
		chaos.NothingLost(t, orders, embed.Values(c.ReadAll("orders")))
		chaos.NothingTwice(t, embed.Values(c.ReadAll("orders")))

		consumer, err := sarama.NewConsumer(c.Addrs(), config)
		if err != nil {
			t.Fatal(err)
		}
		defer consumer.Close()
		partition, err := consumer.ConsumePartition("orders", 0, sarama.OffsetOldest)
		if err != nil {
			t.Fatal(err)
		}
		defer partition.Close()
		for _, want := range orders {
			if got := string((<-partition.Messages()).Value); got != want {
				t.Fatalf("sarama reads %q, want %q", got, want)
			}
		}
	})
}

// TestKafkaGo runs kafka-go's writer and reader. Only the dialer differs from a program that uses a
// real cluster.
func TestKafkaGo(t *testing.T) {
	chaos.Run(t, chaos.Plan{Seeds: 3, Faults: 3, During: 6 * time.Second}, func(t *testing.T, c *chaos.Cluster) {
		c.CreateTopic("orders", 1)
		transport := &kafka.Transport{Dial: c.DialContext}
		defer transport.CloseIdleConnections()
		writer := &kafka.Writer{Addr: kafka.TCP(c.Addrs()...), Topic: "orders", Transport: transport, RequiredAcks: kafka.RequireAll,
			BatchTimeout: time.Millisecond, MaxAttempts: 100}
		var orders []string
		for i := range 60 {
			order := fmt.Sprint("order ", i)
			if err := writer.WriteMessages(t.Context(), kafka.Message{Value: []byte(order)}); err != nil {
				t.Fatal(err)
			}
			orders = append(orders, order)
			time.Sleep(100 * time.Millisecond)
		}
		if err := writer.Close(); err != nil {
			t.Error(err)
		}
		c.Heal()

		reader := kafka.NewReader(kafka.ReaderConfig{Brokers: c.Addrs(), Topic: "orders", Dialer: &kafka.Dialer{DialFunc: c.DialContext}})
		defer reader.Close()
		var read []string
		for !slices.Contains(read, orders[len(orders)-1]) {
			message, err := reader.ReadMessage(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			read = append(read, string(message.Value))
		}
		chaos.NothingLost(t, orders, read)
	})
}

// TestSDK runs a group of package sdk that writes a bill for each order.
func TestSDK(t *testing.T) {
	chaos.Run(t, chaos.Plan{Seeds: 3, Faults: 3, During: 6 * time.Second}, func(t *testing.T, c *chaos.Cluster) {
		c.CreateTopic("orders", 3)
		c.CreateTopic("bills", 3)
		client, err := sdk.Connect(t.Context(), strings.Join(c.Addrs(), ","), kgo.Dialer(c.DialContext),
			kgo.WithLogger(kgo.BasicLogger(io.Discard, kgo.LogLevelNone, nil)))
		if err != nil {
			t.Fatal(err)
		}
		defer client.Close()
		orders, bills := sdk.NewTopic(client, "orders", sdk.String()), sdk.NewTopic(client, "bills", sdk.String())
		ctx, stop := context.WithCancel(t.Context())
		ended := make(chan error, 1)
		go func() {
			ended <- orders.Group("billing").Consume(ctx, func(ctx context.Context, order sdk.Record[string]) error {
				return bills.Produce(ctx, order.Key, order.Value)
			})
		}()
		written := writeOrders(t, c, 60, 100*time.Millisecond)
		c.Heal()
		c.AwaitGroup("billing")
		stop()
		if err := <-ended; err != nil {
			t.Error(err)
		}
		got := embed.Values(c.ReadAll("bills"))
		chaos.NothingLost(t, written, got)
		chaos.OrderByKey(t, written, got, customerOf)
	})
}
