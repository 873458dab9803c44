// Command audit keeps every request to a service. The service and its client use plain NATS
// requests and know nothing of the audit: a stream covers the requests' subjects, so the broker
// stores them, and a Kafka client reads them afterwards:
//
//	go run ./cmd/troupe server --nats 127.0.0.1:4222 &
//	go run ./examples/audit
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

// trail is both the stream and the topic with the requests.
const trail = "audit"

func run(out io.Writer, natsAddress, address string) error {
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	service, err := serve(natsAddress)
	if err != nil {
		return err
	}
	defer service.Close()
	conn, err := nats.Connect(natsAddress)
	if err != nil {
		return err
	}
	defer conn.Close()
	end, err := createTrail(ctx, conn)
	if err != nil {
		return err
	}

	requests := []struct{ subject, amount string }{{"account.anna.deposit", "100"}, {"account.anna.withdraw", "30"}, {"account.ben.deposit", "5"}}
	for _, r := range requests {
		reply, err := conn.RequestWithContext(ctx, r.subject, []byte(r.amount))
		if err != nil {
			return fmt.Errorf("request to %s: %w", r.subject, err)
		}
		fmt.Fprintf(out, "request  %s %s: the service replies %q\n", r.subject, r.amount, reply.Data)
	}
	return readTrail(ctx, out, address, end, len(requests))
}

// serve connects a service that answers requests to account.NAME.ACTION.
func serve(natsAddress string) (*nats.Conn, error) {
	conn, err := nats.Connect(natsAddress)
	if err != nil {
		return nil, fmt.Errorf("connect to %s: %w", natsAddress, err)
	}
	_, err = conn.QueueSubscribe("account.*.*", "accounts", func(request *nats.Msg) {
		request.Respond([]byte("done: " + string(request.Data)))
	})
	if err == nil {
		err = conn.Flush() // the broker has the subscription before the first request
	}
	if err != nil {
		conn.Close()
		return nil, err
	}
	return conn, nil
}

// createTrail creates the stream, unless it exists, and returns the offset of its next record.
func createTrail(ctx context.Context, conn *nats.Conn) (int64, error) {
	js, err := jetstream.New(conn)
	if err != nil {
		return 0, err
	}
	// A stream acknowledges each message that it stores. To the client, the acknowledgement of a
	// request would look like the service's reply, so this stream sends none.
	stream, err := js.CreateOrUpdateStream(ctx, jetstream.StreamConfig{Name: trail, Subjects: []string{"account.>"}, NoAck: true})
	if err != nil {
		return 0, err
	}
	return int64(stream.CachedInfo().State.LastSeq), nil // a sequence is an offset plus one
}

// readTrail reads count requests as a Kafka client, from an offset on.
func readTrail(ctx context.Context, out io.Writer, address string, from int64, count int) error {
	client, err := kgo.NewClient(kgo.SeedBrokers(address),
		kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{trail: {0: kgo.NewOffset().At(from)}}))
	if err != nil {
		return err
	}
	defer client.Close()
	for read := 0; read < count; {
		fetches := client.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return err
		}
		fetches.EachRecord(func(r *kgo.Record) {
			fmt.Fprintf(out, "audit    offset %d, %s: %s %s\n", r.Offset, r.Timestamp.Format(time.TimeOnly), r.Key, r.Value)
		})
		read += fetches.NumRecords()
	}
	return nil
}
