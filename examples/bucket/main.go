// Command bucket shares a table between NATS and Kafka clients. A NATS key-value bucket is a
// compacted Kafka topic: each key is a record's key, and a record without a value deletes the key.
// A NATS client puts prices and watches them, while a Kafka client reads, changes and deletes some:
//
//	go run ./cmd/troupe server --nats 127.0.0.1:4222 &
//	go run ./examples/bucket
package main

import (
	"context"
	"flag"
	"fmt"
	"io"
	"os"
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

const (
	bucketName = "prices"
	topic      = "KV_prices"
)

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
	bucket, err := js.CreateOrUpdateKeyValue(ctx, jetstream.KeyValueConfig{Bucket: bucketName})
	if err != nil {
		return err
	}

	first, err := bucket.PutString(ctx, "apple", "0.50")
	if err != nil {
		return err
	}
	last, err := bucket.PutString(ctx, "pear", "0.70")
	if err != nil {
		return err
	}
	fmt.Fprintf(out, "NATS puts      apple=0.50 and pear=0.70 into the bucket %s\n", bucketName)
	watcher, err := bucket.WatchAll(ctx, jetstream.UpdatesOnly())
	if err != nil {
		return err
	}
	defer watcher.Stop()

	// A key's revision is its record's offset plus one.
	from := kgo.NewOffset().At(int64(first) - 1)
	client, err := kgo.NewClient(kgo.SeedBrokers(address), kgo.DefaultProduceTopic(topic),
		kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: {0: from}}))
	if err != nil {
		return err
	}
	defer client.Close()
	if err := read(ctx, out, client, int64(last)); err != nil {
		return err
	}
	tombstone := &kgo.Record{Key: []byte("apple")}
	if err := client.ProduceSync(ctx, kgo.KeyStringRecord("pear", "0.65"), tombstone).FirstErr(); err != nil {
		return err
	}
	fmt.Fprintln(out, "Kafka writes   pear=0.65 and a tombstone for apple")

	if err := watch(ctx, out, watcher, uint64(tombstone.Offset)+1); err != nil {
		return err
	}
	keys, err := bucket.Keys(ctx)
	if err != nil {
		return err
	}
	fmt.Fprintf(out, "NATS lists     %v\n", keys)
	return nil
}

// read prints the topic's records up to the offset end.
func read(ctx context.Context, out io.Writer, client *kgo.Client, end int64) error {
	for next := int64(0); next < end; {
		fetches := client.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return err
		}
		fetches.EachRecord(func(r *kgo.Record) {
			fmt.Fprintf(out, "Kafka reads    %s=%s from the topic %s\n", r.Key, r.Value, r.Topic)
			next = r.Offset + 1
		})
	}
	return nil
}

// watch prints the bucket's changes up to a revision.
func watch(ctx context.Context, out io.Writer, watcher jetstream.KeyWatcher, last uint64) error {
	for {
		select {
		case e := <-watcher.Updates():
			if e == nil {
				return fmt.Errorf("the watcher ended before revision %d", last)
			}
			if e.Operation() == jetstream.KeyValuePut {
				fmt.Fprintf(out, "NATS watches   %s=%s\n", e.Key(), e.Value())
			} else {
				fmt.Fprintf(out, "NATS watches   %s is deleted\n", e.Key())
			}
			if e.Revision() >= last {
				return nil
			}
		case <-ctx.Done():
			return fmt.Errorf("the watcher did not get to revision %d: %w", last, ctx.Err())
		}
	}
}
