//go:build integration

package storage

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// window is the number of steps after which a writer has replaced or removed a record.
const window = 15

// payload has 1 KiB, and begins with the number of its step.
func payload(n int) []byte { return fmt.Appendf(nil, "%-1024d", n) }

func stepOf(payload []byte) int {
	n, _ := strconv.Atoi(strings.TrimSpace(string(payload))) // 0 is no step, and fails the check
	return n
}

// span returns the numbers from first to last.
func span(first, last int) (all []int) {
	for n := first; n <= last; n++ {
		all = append(all, n)
	}
	return all
}

// expectSpan checks that there are steps, and none is missing between them.
func (c *bothPorts) expectSpan(steps []int) (first, last int) {
	c.t.Helper()
	if len(steps) == 0 || !slices.Equal(steps, span(steps[0], steps[len(steps)-1])) {
		c.t.Fatalf("the steps are %v", steps)
	}
	return steps[0], steps[len(steps)-1]
}

func (c *bothPorts) create(topic string, partitions int32, settings ...string) {
	_, err := c.kadm.CreateTopic(c.t.Context(), partitions, 1, configsOf(append(settings, "compression.type=uncompressed", "segment.bytes=4096")), topic)
	must(c.t, err)
}

// put writes the payload of a step, or a tombstone for 0.
func (c *bothPorts) put(ctx context.Context, topic, key string, n int) error {
	r := &kgo.Record{Topic: topic, Key: []byte(key)}
	if n > 0 {
		r.Value = payload(n)
	}
	return c.kafka.ProduceSync(ctx, r).FirstErr()
}

// committed returns what a read_committed consumer gets of a partition.
func (c *bothPorts) committed(topic string, partition int32) (all []*kgo.Record) {
	client := c.NewClient(c.t, kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.KeepControlRecords(),
		kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: {partition: kgo.NewOffset().AtStart()}}))
	defer client.Close()
	ctx, cancel := context.WithTimeout(c.t.Context(), patience)
	defer cancel()
	for next, end := c.offset(topic, partition, earliest), c.offset(topic, partition, latest); next < end; {
		fetches := client.PollFetches(ctx)
		must(c.t, fetches.Err())
		for _, r := range fetches.Records() {
			next = r.Offset + 1
			if !r.Attrs.IsControl() {
				all = append(all, r)
			}
		}
	}
	return all
}

func (c *bothPorts) committedSteps(topic string, partition int32) (steps []int) {
	for _, r := range c.committed(topic, partition) {
		steps = append(steps, stepOf(r.Value))
	}
	return steps
}

func topicKinds() []kind {
	retention := fmt.Sprint("retention.bytes=", window*1200)
	return []kind{
		retainedKind("plain", retention),
		retainedKind("tiered", retention, "remote.storage.enable=true", "local.retention.ms=1"),
		compactedKind("compacted", "cleanup.policy=compact"),
		compactedKind("compacted-and-deleted", "cleanup.policy=compact,delete", fmt.Sprint("retention.bytes=", 2*window*1200)),
		repartitionKind(),
		transactionalKind(),
		pausedQueueKind(),
	}
}

// retainedKind keeps at least a window of records.
func retainedKind(topic string, settings ...string) kind {
	return kind{topic, func(c *bothPorts) func(context.Context, int) error {
		c.create(topic, 1, settings...)
		return func(ctx context.Context, n int) error { return c.put(ctx, topic, "key", n) }
	}, func(c *bothPorts, _ int) int {
		first, last := c.expectSpan(c.committedSteps(topic, 0))
		if last-first+1 < window {
			c.t.Errorf("there are only the steps %d to %d", first, last)
		}
		return last
	}}
}

// change returns the key of a step, and its value: the step, or 0 for a deletion.
func change(n int) (key string, value int) {
	key = fmt.Sprint("key", n%window)
	if n%7 == 0 {
		return key, 0
	}
	return key, n
}

func tableAfter(steps int) map[string]int {
	table := map[string]int{}
	for n := 1; n <= steps; n++ {
		key, value := change(n)
		table[key] = value
	}
	maps.DeleteFunc(table, func(_ string, value int) bool { return value == 0 })
	return table
}

func compactedKind(topic string, settings ...string) kind {
	return kind{topic, func(c *bothPorts) func(context.Context, int) error {
		c.create(topic, 1, append(settings, "min.cleanable.dirty.ratio=0", "delete.retention.ms=0")...)
		return func(ctx context.Context, n int) error {
			key, value := change(n)
			return c.put(ctx, topic, key, value)
		}
	}, func(c *bothPorts, _ int) int {
		table, steps := map[string]int{}, int(c.offset(topic, 0, latest))
		for _, r := range c.committed(topic, 0) {
			table[string(r.Key)] = stepOf(r.Value)
		}
		maps.DeleteFunc(table, func(_ string, value int) bool { return value == 0 })
		if want := tableAfter(steps); !maps.Equal(table, want) {
			c.t.Errorf("the table is %v, and was %v", table, want)
		}
		return steps
	}}
}

// repartitionKind deletes the records that its group has committed, as a streams application does.
func repartitionKind() kind {
	const topic = "repartition"
	return kind{topic, func(c *bothPorts) func(context.Context, int) error {
		c.create(topic, 1)
		return func(ctx context.Context, n int) error {
			var done kadm.Offsets
			done.AddOffset(topic, 0, int64(max(n-window, 0)), -1)
			if err := c.put(ctx, topic, "key", n); err != nil {
				return err
			}
			if err := c.kadm.CommitAllOffsets(ctx, topic, done); err != nil {
				return err
			}
			deleted, err := c.kadm.DeleteRecords(ctx, done)
			if err != nil {
				return err
			}
			return deleted.Error()
		}
	}, func(c *bothPorts, least int) int {
		first, last := c.expectSpan(c.committedSteps(topic, 0))
		offsets, err := c.kadm.FetchOffsets(c.t.Context(), topic)
		must(c.t, err)
		if next := int(offsets[topic][0].At) + 1; next < first || next <= least-window || next > last-window+1 {
			c.t.Errorf("the group continues with step %d, and the topic has %d to %d", next, first, last)
		}
		return last
	}}
}

// transactionalKind writes each step to two partitions, and aborts every third.
func transactionalKind() kind {
	const topic = "transactional"
	return kind{topic, func(c *bothPorts) func(context.Context, int) error {
		c.create(topic, 2)
		client := c.NewClient(c.t, kgo.TransactionalID(topic), kgo.DefaultProduceTopic(topic), kgo.RecordPartitioner(kgo.ManualPartitioner()))
		return func(ctx context.Context, n int) error {
			if err := client.BeginTransaction(); err != nil {
				return err
			}
			if err := client.ProduceSync(ctx, &kgo.Record{Value: payload(n)}, &kgo.Record{Partition: 1, Value: payload(n)}).FirstErr(); err != nil {
				return err
			}
			return client.EndTransaction(ctx, n%3 != 0)
		}
	}, func(c *bothPorts, least int) int {
		one, other := c.committedSteps(topic, 0), c.committedSteps(topic, 1)
		last := slices.Max(append(one, least))
		if want := slices.DeleteFunc(span(1, last), func(n int) bool { return n%3 == 0 }); !slices.Equal(one, want) || !slices.Equal(other, want) {
			c.t.Errorf("the partitions have %v and %v", one, other)
		}
		return last
	}}
}
