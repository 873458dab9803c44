//go:build integration

package bounded_test

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/bounded"
	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/wait"
)

const kib, mib = 1 << 10, 1 << 20

// backlog is a topic whose batches have one record each, which compresses to almost nothing.
type backlog struct {
	*broker.Broker
	partitions, records, valueBytes int
	// held counts the bytes from their decompression until the test has dropped them.
	held, peak atomic.Int64
}

func newBacklog(t *testing.T, partitions, records, valueBytes int) *backlog {
	b := &backlog{Broker: broker.New(t, t.TempDir()), partitions: partitions, records: records, valueBytes: valueBytes}
	b.Start()
	b.CreateTopic(t, "t", int32(partitions), map[string]string{"max.message.bytes": "50000000"})
	kafka := b.NewClient(t, kgo.ProducerBatchCompression(kgo.ZstdCompression()), kgo.ProducerLinger(0),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchMaxBytes(int32(valueBytes+kib)))
	value := make([]byte, valueBytes)
	var all []*kgo.Record
	for i := range records {
		all = append(all, &kgo.Record{Topic: "t", Partition: int32(i % partitions), Value: value})
	}
	if err := kafka.ProduceSync(t.Context(), all...).FirstErr(); err != nil {
		t.Fatal(err)
	}
	return b
}

// Decompress implements kgo.Decompressor.
func (b *backlog) Decompress(src []byte, codec kgo.CompressionCodecType) ([]byte, error) {
	held := b.held.Add(int64(b.valueBytes))
	for peak := b.peak.Load(); held > peak && !b.peak.CompareAndSwap(peak, held); {
		peak = b.peak.Load()
	}
	return decompressor.Decompress(src, codec)
}

var decompressor = kgo.DefaultDecompressor()

func (b *backlog) consumer(t *testing.T, name string) (*bounded.Consumer, *kgo.Client) {
	// No request fails, so no test may wait for the backoff.
	like := b.NewClient(t, kgo.WithDecompressor(b), kgo.RetryBackoffFn(func(int) time.Duration { return time.Hour }))
	c := bounded.NewConsumer(name, like)
	return c, b.NewClient(t, append(c.Options(), broker.FromStart("t", int32(b.partitions)))...)
}

// readAll checks that each record arrives once, in order and without an error.
func (b *backlog) readAll(t *testing.T, c *bounded.Consumer) {
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	next := map[int32]int64{}
	for read := 0; read < b.records; {
		fetches := c.Poll(ctx, 0)
		if err := fetches.Err(); err != nil {
			t.Errorf("after %d records: %v", read, err)
			return
		}
		for r := range fetches.RecordsAll() {
			if r.Offset != next[r.Partition] {
				t.Errorf("partition %d has offset %d in place of %d", r.Partition, r.Offset, next[r.Partition])
			}
			next[r.Partition]++
			read++
			b.held.Add(-int64(b.valueBytes))
		}
	}
}

func TestConsumersStayWithinTheShare(t *testing.T) {
	const share = 4 * mib
	for name, c := range map[string]struct{ consumers, partitions, records, valueBytes int }{
		"a long backlog":          {4, 3, 600, 100 * kib},
		"many partitions":         {2, 100, 200, 200 * kib},
		"many consumers":          {30, 1, 10, mib},
		"batches above the share": {4, 2, 4, 10 * mib},
	} {
		t.Run(name, func(t *testing.T) {
			bounded.SetShare(t, share)
			b := newBacklog(t, c.partitions, c.records, c.valueBytes)
			var all sync.WaitGroup
			for i := range c.consumers {
				consumer, kafka := b.consumer(t, fmt.Sprint(i))
				all.Go(func() {
					defer kafka.Close()
					b.readAll(t, consumer)
				})
			}
			all.Wait()
			if peak, most := b.peak.Load(), int64(2*share+2*c.valueBytes); peak > most {
				t.Errorf("the consumers have held %d bytes, want at most %d", peak, most)
			}
			if use := bounded.Use(); use.Bytes != 0 {
				t.Errorf("closed consumers hold %+v", use)
			}
		})
	}
}

func TestAConsumerThatStandsStillHoldsUpNoOther(t *testing.T) {
	bounded.SetShare(t, 4*mib)
	b := newBacklog(t, 1, 5, 3*mib)
	b.consumer(t, "still")
	wait.Until(t, time.Minute, "a full share", func() bool { return bounded.Use().Bytes >= 3*mib })
	other, _ := b.consumer(t, "other")
	b.readAll(t, other)
}

func TestAWaitNamesTheHolder(t *testing.T) {
	bounded.SetShare(t, mib)
	b := newBacklog(t, 1, 2, 3*mib)
	_, holder := b.consumer(t, "holder")
	wait.Until(t, time.Minute, "a full share", func() bool { return bounded.Use().Bytes >= 3*mib })
	other, _ := b.consumer(t, "other")
	wait.Until(t, time.Minute, "a wait", func() bool { return other.Waited() > 0 })
	if use := bounded.Use(); use.Waits == 0 || use.Holders[0].Name != "holder" {
		t.Errorf("the use is %+v", use)
	}
	holder.Close()
	b.readAll(t, other)
}

func TestCutsCauseNoPauseAndNoError(t *testing.T) {
	bounded.SetShare(t, mib)
	b := newBacklog(t, 1, 60, mib)
	like := b.NewClient(t, kgo.RetryBackoffFn(func(int) time.Duration { return 3 * time.Second }))
	c := bounded.NewConsumer("slow", like)
	// With this minimum, each response has more batches than the consumer decodes.
	kafka := b.NewClient(t, append(c.Options(), broker.FromStart("t", 1), kgo.FetchMinBytes(2*kib),
		kgo.FetchMaxWait(50*time.Millisecond))...)
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	readUntil := func(offset int64) {
		for last := int64(-1); last < offset; {
			fetches := c.Poll(ctx, 0)
			if err := fetches.Err(); err != nil {
				t.Fatalf("after offset %d: %v", last, err)
			}
			fetches.EachRecord(func(r *kgo.Record) { last = r.Offset })
		}
	}
	readUntil(15)
	var start kadm.Offsets
	start.AddOffset("t", 0, 55, -1)
	if _, err := kadm.NewClient(kafka).DeleteRecords(ctx, start); err != nil {
		t.Fatal(err)
	}
	readUntil(59)
}
