package main

import (
	"context"

	"github.com/twmb/franz-go/pkg/kgo"
)

func runFranz(ctx context.Context, t task) error {
	group, topic := kgo.ConsumerGroup(t.name), kgo.ConsumeTopics(t.name)
	options := map[string][]kgo.Opt{
		"consume": {group, topic},
		"watch":   {group, topic, kgo.MetadataMaxAge(refresh)},
		"match":   {group, kgo.ConsumeTopics("^" + t.name + ".*"), kgo.ConsumeRegex(), kgo.MetadataMaxAge(refresh)},
		"assign":  {topic},
		"work":    {kgo.ShareGroup(t.name), topic},
		"fail":    {kgo.ShareGroup(t.name), topic},
	}
	client, err := kgo.NewClient(append(options[t.role], kgo.SeedBrokers(t.bootstrap...))...)
	if err != nil {
		return err
	}
	defer client.Close()
	if t.role == "produce" {
		for r := range input() {
			next := &kgo.Record{Topic: t.name, Key: []byte(r.key), Value: r.value, Timestamp: r.timestamp}
			client.Produce(ctx, next, func(_ *kgo.Record, err error) { report(r.key, err) })
		}
		return client.Flush(ctx)
	}
	for ctx.Err() == nil {
		fetches := client.PollFetches(ctx)
		if err := fetches.Err(); err != nil && ctx.Err() == nil {
			report("", err)
		}
		for r := range fetches.RecordsAll() {
			handle(r.Value)
			if t.role == "fail" {
				r.Ack(kgo.AckRelease)
			}
		}
	}
	return nil
}
