//go:build integration

package mirror

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/tests/broker"
)

// create creates a topic with settings as name=value.
func (r *region) create(topic string, partitions int32, settings ...string) {
	r.t.Helper()
	configs := map[string]*string{}
	for _, s := range settings {
		name, value, _ := strings.Cut(s, "=")
		configs[name] = &value
	}
	admin := r.admin()
	defer admin.Close()
	_, err := admin.CreateTopic(r.bounded(), partitions, -1, configs, topic)
	r.must(err)
}

// fill creates a topic of one partition with so many records.
func (r *region) fill(topic string, count int, settings ...string) {
	r.t.Helper()
	r.create(topic, 1, settings...)
	r.write(topic, 0, "first", count)
}

// numbered returns records with the keys and values label-0, label-1 and so on.
func numbered(topic string, partition int32, label string, count int) (all []*kgo.Record) {
	for i := range count {
		text := fmt.Appendf(nil, "%s-%d", label, i)
		all = append(all, &kgo.Record{Topic: topic, Partition: partition, Key: text, Value: text, Headers: []kgo.RecordHeader{{Key: "of", Value: text}}})
	}
	return all
}

// write writes numbered records with a new idempotent producer.
func (r *region) write(topic string, partition int32, label string, count int) {
	r.t.Helper()
	r.produce(numbered(topic, partition, label, count)...)
}

func (r *region) produce(records ...*kgo.Record) {
	r.t.Helper()
	client := r.client(kgo.ProducerBatchMaxBytes(16<<20), kgo.ProducerBatchCompression(kgo.NoCompression()))
	defer client.Close()
	r.must(r.send(client, records))
}

// send closes a client that takes too long, since no context ends the wait for a batch in flight.
func (r *region) send(client *kgo.Client, records []*kgo.Record) error {
	defer time.AfterFunc(patience, client.Close).Stop()
	return client.ProduceSync(r.t.Context(), records...).FirstErr()
}

// begin writes records in a transaction, and returns the function that ends it.
func (r *region) begin(id string, records ...*kgo.Record) (end func(kgo.TransactionEndTry)) {
	r.t.Helper()
	client := r.client(kgo.TransactionalID(id), kgo.TransactionTimeout(10*time.Minute))
	r.must(client.BeginTransaction())
	r.must(r.send(client, records))
	return func(how kgo.TransactionEndTry) {
		r.t.Helper()
		r.must(client.EndTransaction(r.bounded(), how))
	}
}

func (r *region) wantReadOnly(topic string) {
	r.t.Helper()
	client := r.client()
	defer client.Close()
	if err := r.send(client, numbered(topic, 0, "refused", 1)); !errors.Is(err, kerr.PolicyViolation) {
		r.t.Fatalf("a write to the copy %s gives %v, want POLICY_VIOLATION", topic, err)
	}
}

// bounds returns the starts and the last stable offsets of a topic's partitions.
func (r *region) bounds(topic string) (starts, ends []int64, err error) {
	admin := r.admin()
	defer admin.Close()
	first, startErr := admin.ListStartOffsets(r.bounded(), topic)
	last, endErr := admin.ListCommittedOffsets(r.bounded(), topic)
	for i := range int32(len(last[topic])) {
		starts = append(starts, first[topic][i].Offset)
		ends = append(ends, last[topic][i].Offset)
	}
	return starts, ends, errors.Join(startErr, endErr, first.Error(), last.Error(), unless(len(ends) > 0, "there is no topic %s", topic))
}

// awaitBounds waits for those of a topic with one partition.
func (r *region) awaitBounds(topic string, start, end int64) {
	r.t.Helper()
	r.eventually(func() error {
		starts, ends, err := r.bounds(topic)
		return unless(err == nil && starts[0] == start && ends[0] == end, "%s has the offsets %v to %v, want %d to %d: %v", topic, starts, ends, start, end, err)
	})
}

// tryRead returns the committed records of a topic from an offset on, by partition and offset.
func (r *region) tryRead(topic string, from int64) (all []*kgo.Record, err error) {
	starts, ends, err := r.bounds(topic)
	if err != nil {
		return nil, err
	}
	open := map[int32]kgo.Offset{}
	for i, end := range ends {
		if start := max(starts[i], from); start < end {
			open[int32(i)] = kgo.NewOffset().At(start)
		}
	}
	client := r.client(kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: open}),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.KeepControlRecords())
	defer client.Close()
	ctx, cancel := context.WithTimeout(r.t.Context(), patience/3)
	defer cancel()
	for unread := len(open); unread > 0; {
		fetches := client.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return nil, fmt.Errorf("%s after %d records, up to %v: %w", topic, len(all), ends, err)
		}
		for _, record := range fetches.Records() {
			if record.Offset == ends[record.Partition]-1 {
				unread--
			}
			if record.Offset < ends[record.Partition] && !record.Attrs.IsControl() {
				all = append(all, record)
			}
		}
	}
	slices.SortStableFunc(all, func(a, b *kgo.Record) int { return cmp.Compare(a.Partition, b.Partition) })
	return all, nil
}

func (r *region) read(topic string) (all []*kgo.Record) {
	r.t.Helper()
	r.eventually(func() (err error) {
		all, err = r.tryRead(topic, 0)
		return err
	})
	return all
}

// lines returns all that a mirror keeps of each record.
func lines(records []*kgo.Record) (all []string) {
	for _, r := range records {
		all = append(all, fmt.Sprintf("%d/%d %d %s=%.20s %x %s", r.Partition, r.Offset, r.Timestamp.UnixMilli(), r.Key, r.Value,
			crc32.ChecksumIEEE(r.Value), r.Headers))
	}
	return all
}

// awaitRecords waits until a topic has exactly these.
func (r *region) awaitRecords(topic string, want []*kgo.Record) {
	r.t.Helper()
	r.eventually(func() error {
		got, err := r.tryRead(topic, 0)
		difference := broker.Difference(lines(got), lines(want))
		return cmp.Or(err, unless(difference == "", "%s %s", topic, difference))
	})
}

// awaitCopy waits until topics have the records that the source has now.
func (r *region) awaitCopy(source *region, topics ...string) {
	r.t.Helper()
	for _, topic := range topics {
		r.awaitRecords(topic, source.read(topic))
	}
}

func (r *region) topics() []string {
	r.t.Helper()
	admin := r.admin()
	defer admin.Close()
	all, err := admin.ListTopics(r.bounded())
	r.must(err)
	return all.Names()
}

// commit sets a group's offset of the partition 0.
func (r *region) commit(group, topic string, offset int64) {
	r.t.Helper()
	var offsets kadm.Offsets
	offsets.AddOffset(topic, 0, offset, -1)
	r.eventually(func() error {
		admin := r.admin()
		defer admin.Close()
		return admin.CommitAllOffsets(r.bounded(), group, offsets)
	})
}

// offset returns a group's offset of a partition, or -1.
func (r *region) offset(group, topic string, partition int32) (offset int64) {
	r.t.Helper()
	r.eventually(func() error {
		admin := r.admin()
		defer admin.Close()
		all, err := admin.FetchOffsets(r.bounded(), group)
		offset = -1
		if at, has := all.Lookup(topic, partition); has {
			offset = at.At
		}
		if errors.Is(err, kerr.GroupIDNotFound) {
			return nil
		}
		return errors.Join(err, all.Error())
	})
	return offset
}

func (r *region) wantOffset(group, topic string, want int64) {
	r.t.Helper()
	if got := r.offset(group, topic, 0); got != want {
		r.t.Fatalf("the group %s is at %d, want %d", group, got, want)
	}
}

func (r *region) awaitOffset(group, topic string, want int64) {
	r.t.Helper()
	r.eventually(func() error {
		got := r.offset(group, topic, 0)
		return unless(got == want, "the group %s is at %d, want %d", group, got, want)
	})
}

// awaitGroupsCopied returns when the mirror has seen the offsets that the source has now.
func (r *region) awaitGroupsCopied(source *region, topic string) {
	r.t.Helper()
	for range 2 { // the commits of one round have no order
		r.sentinels++
		group := fmt.Sprint("sentinel-", r.sentinels)
		source.commit(group, topic, 1)
		r.awaitOffset(group, topic, 1)
	}
}

// join has a new member of a group read and commit so many records. It stays until it is closed.
func (r *region) join(group, topic string, count int) (member *kgo.Client, read []*kgo.Record) {
	r.t.Helper()
	member = r.client(kgo.ConsumerGroup(group), kgo.ConsumeTopics(topic), kgo.DisableAutoCommit())
	for ctx := r.bounded(); len(read) < count; {
		fetches := member.PollRecords(ctx, count-len(read))
		r.must(fetches.Err())
		read = append(read, fetches.Records()...)
	}
	r.must(member.CommitRecords(r.bounded(), read...))
	return member, read
}

// keepWriting writes to each partition of a topic until stop is called.
func (r *region) keepWriting(topic string, partitions int32) (stop func()) {
	client, done := r.client(), make(chan error, 1)
	running, cancel := context.WithCancel(r.t.Context())
	go func() {
		var err error
		for n := int32(0); err == nil && running.Err() == nil; n++ {
			err = r.send(client, numbered(topic, n%partitions, fmt.Sprint("load-", n), 3))
			time.Sleep(30 * time.Millisecond)
		}
		done <- err
	}()
	return func() {
		r.t.Helper()
		cancel()
		r.must(<-done)
	}
}
