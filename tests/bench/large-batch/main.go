// Command large-batch writes one batch of 5,000 jobs, and runs them with a Go worker. It prints the
// bytes of the batch, and those that the worker has read from its connections.
//
//	large-batch BOOTSTRAP TOPIC
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/sdk"
)

const (
	jobs     = 5000
	jobBytes = 190
)

// traffic counts what clients read and write.
type traffic struct{ read, batchBytes atomic.Int64 }

func (t *traffic) OnBrokerRead(_ kgo.BrokerMetadata, _ int16, bytes int, _, _ time.Duration, _ error) {
	t.read.Add(int64(bytes))
}

func (t *traffic) OnProduceBatchWritten(_ kgo.BrokerMetadata, _ string, _ int32, m kgo.ProduceBatchMetrics) {
	if m.NumRecords == jobs {
		t.batchBytes.Store(int64(m.CompressedBytes))
	}
}

func main() {
	if len(os.Args) != 3 {
		log.Fatal("usage: large-batch BOOTSTRAP TOPIC")
	}
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	var producer, worker traffic
	if err := produce(ctx, os.Args[1], os.Args[2], &producer); err != nil {
		log.Fatal(err)
	}
	if err := work(ctx, os.Args[1], os.Args[2], &worker); err != nil {
		log.Fatal(err)
	}
	if producer.batchBytes.Load() == 0 {
		log.Fatal("the jobs were written in several batches")
	}
	fmt.Println(producer.batchBytes.Load(), worker.read.Load())
}

func produce(ctx context.Context, bootstrap, topic string, t *traffic) error {
	client, err := kgo.NewClient(kgo.SeedBrokers(bootstrap), kgo.DefaultProduceTopic(topic), kgo.ManualFlushing(),
		kgo.ProducerBatchMaxBytes(1<<20), kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.WithHooks(t))
	if err != nil {
		return err
	}
	defer client.Close()
	result := kgo.AbortingFirstErrPromise(client)
	for _, n := range []int{1, jobs} { // a client that does not know the topic yet may split a batch
		for range n {
			client.Produce(ctx, kgo.StringRecord(strings.Repeat("j", jobBytes)), result.Promise())
		}
		if err := client.Flush(ctx); err != nil {
			return err
		}
	}
	return result.Err()
}

func work(ctx context.Context, bootstrap, topic string, t *traffic) error {
	client, err := sdk.Connect(ctx, bootstrap, kgo.WithHooks(t))
	if err != nil {
		return err
	}
	defer client.Close()
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	var done atomic.Int64
	queue := sdk.NewTopic(client, topic, sdk.String()).Queue(topic)
	err = queue.Work(ctx, func(context.Context, sdk.Record[string]) error {
		if done.Add(1) == 1+jobs {
			stop()
		}
		return nil
	})
	if err == nil && done.Load() != 1+jobs {
		return fmt.Errorf("%d of %d jobs have run", done.Load(), 1+jobs)
	}
	return err
}
