// Command bridge passes messages between NATS and Kafka clients. A JetStream stream and a Kafka
// topic are the same log, so nothing has to copy the messages: a NATS client publishes orders, a
// Kafka client reads them and writes invoices, and a NATS client reads those:
//
//	go run ./cmd/troupe server --nats 127.0.0.1:4222 &
//	go run ./examples/bridge
package main

import (
	"context"
	"flag"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"github.com/twmb/franz-go/pkg/kgo"
)

func main() {
	natsAddress := flag.String("nats", "127.0.0.1:4222", "the broker's address for NATS clients")
	address := flag.String("bootstrap", "127.0.0.1:9092", "the broker's address for Kafka clients")
	flag.Parse()
	if err := run(os.Stdout, *natsAddress, *address); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// shop is both the stream and the topic. A record's key is its subject without "shop.".
const shop = "shop"

func run(out io.Writer, natsAddress, address string) error {
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	conn, err := nats.Connect(natsAddress)
	if err != nil {
		return fmt.Errorf("connect to %s: %w", natsAddress, err)
	}
	defer conn.Close()
	js, err := jetstream.New(conn)
	if err != nil {
		return err
	}
	stream, err := js.CreateOrUpdateStream(ctx, jetstream.StreamConfig{Name: shop, Subjects: []string{"shop.>"}})
	if err != nil {
		return err
	}
	first, last, err := order(ctx, out, js)
	if err != nil {
		return err
	}
	if err := invoice(ctx, out, address, first, last); err != nil {
		return err
	}
	return readInvoices(ctx, out, stream, last+1, int(last-first)+1)
}

// order publishes orders as a NATS client and returns the first and the last sequence.
func order(ctx context.Context, out io.Writer, js jetstream.JetStream) (first, last uint64, err error) {
	for i, text := range []string{"two apples", "a pear", "ten plums"} {
		subject := fmt.Sprintf("shop.order.%d", i+1)
		ack, err := js.Publish(ctx, subject, []byte(text))
		if err != nil {
			return 0, 0, err
		}
		fmt.Fprintf(out, "NATS publishes  sequence %d, subject %s: %s\n", ack.Sequence, subject, text)
		if i == 0 {
			first = ack.Sequence
		}
		last = ack.Sequence
	}
	return first, last, nil
}

// invoice reads the orders from the sequence first to last as a Kafka client, and writes an invoice
// for each.
func invoice(ctx context.Context, out io.Writer, address string, first, last uint64) error {
	// A message's sequence is its record's offset plus one.
	from := kgo.NewOffset().At(int64(first) - 1)
	client, err := kgo.NewClient(kgo.SeedBrokers(address), kgo.DefaultProduceTopic(shop),
		kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{shop: {0: from}}))
	if err != nil {
		return err
	}
	defer client.Close()
	var invoices []*kgo.Record
	for next := int64(first) - 1; next < int64(last); {
		fetches := client.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return err
		}
		fetches.EachRecord(func(r *kgo.Record) {
			next = r.Offset + 1
			number, isOrder := strings.CutPrefix(string(r.Key), "order.")
			if !isOrder || next > int64(last) {
				return
			}
			fmt.Fprintf(out, "Kafka reads     offset %d, key %s: %s\n", r.Offset, r.Key, r.Value)
			invoices = append(invoices, kgo.KeyStringRecord("invoice."+number, "invoice for "+string(r.Value)))
		})
	}
	if err := client.ProduceSync(ctx, invoices...).FirstErr(); err != nil {
		return err
	}
	for _, r := range invoices {
		fmt.Fprintf(out, "Kafka writes    offset %d, key %s: %s\n", r.Offset, r.Key, r.Value)
	}
	return nil
}

// readInvoices reads count invoices as a NATS client, from the sequence first on.
func readInvoices(ctx context.Context, out io.Writer, stream jetstream.Stream, first uint64, count int) error {
	consumer, err := stream.OrderedConsumer(ctx, jetstream.OrderedConsumerConfig{FilterSubjects: []string{"shop.invoice.*"},
		DeliverPolicy: jetstream.DeliverByStartSequencePolicy, OptStartSeq: first})
	if err != nil {
		return err
	}
	for range count {
		m, err := consumer.Next(jetstream.FetchMaxWait(10 * time.Second))
		if err != nil {
			return err
		}
		position, err := m.Metadata()
		if err != nil {
			return err
		}
		fmt.Fprintf(out, "NATS reads      sequence %d, subject %s: %s\n", position.Sequence.Stream, m.Subject(), m.Data())
	}
	return nil
}
