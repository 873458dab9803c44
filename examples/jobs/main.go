// Command jobs puts jobs into a queue and runs a worker. An urgent job comes first, one that fails
// is retried, a delayed one waits, and one that can never succeed becomes a dead letter:
//
//	go run ./cmd/troupe server &
//	go run ./examples/jobs
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/sdk"
)

func main() {
	address := flag.String("bootstrap", "127.0.0.1:9092", "an address of the broker")
	flag.Parse()
	if err := run(os.Stdout, *address); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// Mail is a job.
type Mail struct{ To, Subject string }

func run(out io.Writer, address string) error {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	client, err := sdk.Connect(ctx, address)
	if err != nil {
		return err
	}
	defer client.Close()
	// Each run has its own topics and queue, so the example can run again.
	name := "mails-" + strconv.FormatInt(time.Now().UnixNano(), 36)
	mails, dead := sdk.NewTopic(client, name, sdk.JSON[Mail]()), sdk.NewTopic(client, "dlq."+name, sdk.JSON[Mail]())
	queue, err := mails.EnsureQueue(ctx, sdk.TopicSpec{Partitions: 1}) // priority is by partition
	if err != nil {
		return err
	}
	err = errors.Join(
		mails.Enqueue(ctx, "", Mail{"anna@example.com", "How was it?"}, sdk.Delay(2*time.Second)),
		mails.Enqueue(ctx, "", Mail{"nobody", "News"}),
		mails.Enqueue(ctx, "", Mail{"busy@example.com", "News"}),
		mails.Enqueue(ctx, "", Mail{"ben@example.com", "Your password"}, sdk.Priority(9)))
	if err != nil {
		return err
	}

	queue.Parallel = 1 // to show the order
	queue.Settings = map[string]string{"share.retry.backoff.ms": "200"}
	working, stop := context.WithCancel(ctx) // a service has signal.NotifyContext
	defer stop()
	sent := 0
	err = queue.Work(working, func(_ context.Context, job sdk.Record[Mail]) error {
		if err := send(job.Value, job.Attempt); err != nil {
			return err
		}
		fmt.Fprintf(out, "sent %q to %s at delivery %d\n", job.Value.Subject, job.Value.To, job.Attempt)
		sent++
		if sent == 3 {
			stop()
		}
		return nil
	})
	if err != nil {
		return err
	}
	for letter, err := range dead.Read(ctx, sdk.ReadOptions{}) {
		if err == nil {
			fmt.Fprintf(out, "dead letter: %q to %s\n", letter.Value.Subject, letter.Value.To)
		}
		return err
	}
	return ctx.Err()
}

// send stands for a mail server.
func send(mail Mail, attempt int) error {
	switch {
	case !strings.Contains(mail.To, "@"):
		return sdk.Final(fmt.Errorf("%q is no address", mail.To))
	case strings.HasPrefix(mail.To, "busy") && attempt < 3:
		return errors.New("the mailbox is busy")
	}
	return nil
}
