// Command metrics averages the CPU readings of NATS clients by the minute, and raises an alert as a
// job in a queue. README.md explains it:
//
//	go run ./cmd/troupe server --nats 127.0.0.1:4222 &
//	go run ./examples/metrics
package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"strconv"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/streams"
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

func run(out io.Writer, natsAddress, address string) error {
	ctx, stop := context.WithTimeout(context.Background(), time.Minute)
	defer stop()
	// By default, the client closes for good after an outage of two minutes.
	conn, err := nats.Connect(natsAddress, nats.MaxReconnects(-1))
	if err != nil {
		return fmt.Errorf("connect to %s, where the server needs --nats: %w", natsAddress, err)
	}
	defer conn.Close()
	client, err := sdk.Connect(ctx, address)
	if err != nil {
		return err
	}
	defer client.Close()
	// Each run has its own stream, queue and application, so the example can run again.
	name := "cpu-" + strconv.FormatInt(time.Now().UnixNano(), 36)
	if err := publishReadings(ctx, out, conn, name); err != nil {
		return err
	}
	alerts := sdk.NewTopic(client, name+".alerts", sdk.JSON[alert]())
	queue, err := alerts.EnsureQueue(ctx, sdk.TopicSpec{})
	if err != nil {
		return err
	}
	app, err := streams.NewApp(client, name, alertsOf(name, alerts.Name()), config)
	if err != nil {
		return err
	}
	ended := make(chan error, 1)
	go func() {
		defer stop()
		ended <- app.Run(ctx)
	}()
	err = queue.Work(ctx, func(_ context.Context, job sdk.Record[alert]) error {
		if job.Attempt == 1 {
			fmt.Fprintln(out, "attempt 1: the pager is down")
			return errors.New("the pager is down")
		}
		fmt.Fprintf(out, "attempt %d: %s averaged %.0f%% CPU for a minute\n", job.Attempt, job.Key, job.Value.Percent)
		stop() // a service would go on
		return nil
	})
	stop()
	if errors.Is(ctx.Err(), context.DeadlineExceeded) {
		err = errors.Join(err, errors.New("no alert arrived within a minute"))
	}
	return errors.Join(<-ended, err)
}

// publishReadings creates the stream, and stands for two hosts that report every 20 seconds.
func publishReadings(ctx context.Context, out io.Writer, conn *nats.Conn, stream string) error {
	js, err := jetstream.New(conn)
	if err != nil {
		return err
	}
	_, err = js.CreateStream(ctx, jetstream.StreamConfig{
		Name: stream, Subjects: []string{stream + ".>"}, MaxAge: 24 * time.Hour,
	})
	if err != nil {
		return err
	}
	start := time.Now().Truncate(time.Minute).Add(-2 * time.Minute)
	for i, percents := range [][2]float64{{20, 92}, {99, 98}, {25, 95}, {22, 60}, {21, 40}} {
		elapsed := time.Duration(i) * 20 * time.Second
		for h, host := range []string{"web-1", "db-1"} {
			data, err := json.Marshal(reading{At: start.Add(elapsed), Percent: &percents[h]})
			if err != nil {
				return err
			}
			if _, err := js.Publish(ctx, stream+"."+host, data); err != nil {
				return err
			}
		}
		fmt.Fprintf(out, "at %v: web-1 %v%%, db-1 %v%%\n", elapsed, percents[0], percents[1])
	}
	return nil
}
