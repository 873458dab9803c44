package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// fill creates the topics with a record in each partition, and groups that have not read it.
func fill(ctx context.Context, address string, o options) error {
	client, err := kgo.NewClient(kgo.SeedBrokers(address), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err != nil {
		return err
	}
	defer client.Close()
	admin := kadm.NewClient(client)
	var topics []string
	var records []*kgo.Record
	for i := range o.partitions / o.perTopic {
		topics = append(topics, fmt.Sprint("t-", i))
		for p := range o.perTopic {
			records = append(records, &kgo.Record{Topic: topics[i], Partition: int32(p), Value: make([]byte, 100)})
		}
	}
	for some := range slices.Chunk(topics, max(1000/o.perTopic, 1)) {
		made, err := admin.CreateTopics(ctx, int32(o.perTopic), 1, nil, some...)
		if err := cmp.Or(err, made.Error()); err != nil {
			return fmt.Errorf("create topics: %w", err)
		}
	}
	if err := client.ProduceSync(ctx, records...).FirstErr(); err != nil {
		return fmt.Errorf("write records: %w", err)
	}
	var committing sync.WaitGroup
	errs := make([]error, 16)
	for w := range errs {
		committing.Go(func() {
			for g := w; g < o.groups && errs[w] == nil; g += len(errs) {
				errs[w] = admin.CommitAllOffsets(ctx, fmt.Sprint("g-", g), offsetsOf(g, topics[g%len(topics)], o.perTopic))
			}
		})
	}
	committing.Wait()
	return errors.Join(errs...)
}

func offsetsOf(group int, topic string, partitions int) kadm.Offsets {
	count := min(partitions, 10)
	if group == 0 {
		count = partitions
	}
	offsets := kadm.Offsets{}
	for i := range count {
		offsets.AddOffset(topic, int32((group*count+i)%partitions), 0, -1)
	}
	return offsets
}
