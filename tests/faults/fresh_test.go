//go:build integration

package faults

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/tests/long"
)

// TestConsumerOfNewTopic starts a consumer on a new topic and produces during its first fetches.
// Every record must arrive within 10 s, in whatever order logs open and fetches begin to wait and
// are completed.
func TestConsumerOfNewTopic(t *testing.T) {
	b := broker.New(t, t.TempDir())
	b.Start()
	var wg sync.WaitGroup
	numbers := make(chan int)
	for range 6 {
		wg.Go(func() {
			for round := range numbers {
				if err := consumeNewTopic(t, b, fmt.Sprintf("fresh-%d", round)); err != nil {
					t.Errorf("round %d: %v", round, err)
				}
			}
		})
	}
	for round := range long.Rounds(t, 600, 60) {
		numbers <- round
	}
	close(numbers)
	wg.Wait()
}

func consumeNewTopic(t *testing.T, b *broker.Broker, topic string) error {
	const partitions, each = 4, 20
	b.CreateTopic(t, topic, partitions, nil)
	from := map[int32]kgo.Offset{}
	for p := range int32(partitions) {
		from[p] = kgo.NewOffset().AtStart()
	}
	consumer := b.NewClient(t, kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: from}), kgo.FetchMaxWait(500*time.Millisecond))
	defer consumer.Close()
	producer := b.NewClient(t, kgo.DefaultProduceTopic(topic), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	defer producer.Close()
	ctx, done := context.WithTimeout(context.Background(), 10*time.Second)
	defer done()
	go func() {
		time.Sleep(time.Duration(rand.IntN(30)) * time.Millisecond)
		for i := range each {
			for p := range int32(2) {
				producer.Produce(ctx, &kgo.Record{Partition: p, Value: fmt.Append(nil, i)}, nil)
			}
			if rand.IntN(4) == 0 {
				time.Sleep(time.Duration(rand.IntN(3000)) * time.Microsecond)
			}
		}
	}()
	got := map[int32]int{}
	for got[0]+got[1] < 2*each {
		consumer.PollFetches(ctx).EachRecord(func(r *kgo.Record) { got[r.Partition]++ })
		if ctx.Err() != nil {
			return fmt.Errorf("after 10 s there are %d and %d of %d records", got[0], got[1], each)
		}
	}
	return nil
}
