//go:build integration

package storage

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/tests/wait"
)

const (
	loadTopic      = "load"
	loadPartitions = 3
	// burst is how many records a producer writes to each partition at a time.
	burst = 8
	// loadPause is the time between two bursts.
	loadPause = 25 * time.Millisecond
)

// entry is a record of the load, as a read_committed consumer gets it.
type entry struct {
	offset        int64
	transactional bool
	// number counts a producer's records in a partition. A transaction has one burst of them.
	number uint64
}

// value returns the bytes of a record, which follow from its number and cannot be compressed.
func (e entry) value(partition int32) []byte {
	seed := [32]byte{byte(partition)}
	if e.transactional {
		seed[1] = 1
	}
	binary.BigEndian.PutUint64(seed[2:], e.number)
	value := append(seed[:10:10], make([]byte, 300)...)
	_, _ = rand.NewChaCha8(seed).Read(value[10:]) // it cannot fail
	return value
}

func entryOf(r *kgo.Record) entry {
	return entry{offset: r.Offset, transactional: r.Value[1] == 1, number: binary.BigEndian.Uint64(r.Value[2:])}
}

// load is an idempotent and a transactional producer, a reader of the tail, and a reader that
// begins at offset 0 again and again.
type load struct {
	c       *cluster
	stop    context.CancelFunc
	running sync.WaitGroup
	// These count bursts, commits, the tail's records and complete reads.
	bursts, commits, tailed, rereads atomic.Int64

	mu sync.Mutex
	// acked has the acknowledged records of each partition, and those of committed transactions.
	acked [loadPartitions][]entry
	// aborted has the transactions that must not be seen. A commit that failed is in neither.
	aborted map[uint64]bool
	// seen has the records of each partition, as the reader that is furthest got them.
	seen [loadPartitions][]entry
}

func startLoad(c *cluster) *load {
	ctx, stop := context.WithCancel(c.t.Context())
	l := &load{c: c, stop: stop, aborted: map[uint64]bool{}}
	l.running.Go(func() { l.produce(ctx) })
	l.running.Go(func() { l.transact(ctx) })
	l.running.Go(func() { l.read(ctx, [loadPartitions]int{-1}, &l.tailed) })
	l.running.Go(func() {
		for ; ctx.Err() == nil; time.Sleep(10 * loadPause) {
			l.read(ctx, l.lengths(), new(atomic.Int64))
			l.rereads.Add(1)
		}
	})
	c.t.Cleanup(l.running.Wait)
	return l
}

// write writes a burst to each partition, and returns the records with their offsets.
func (l *load) write(client *kgo.Client, transactional bool, round uint64) (written [loadPartitions][]entry, err error) {
	var records []*kgo.Record
	for i := range uint64(burst * loadPartitions) {
		e, p := entry{transactional: transactional, number: round*burst + i/loadPartitions}, int32(i%loadPartitions)
		records = append(records, &kgo.Record{Topic: loadTopic, Partition: p, Value: e.value(p)})
	}
	// A record in flight outlives its context, so a failed test closes the client.
	defer context.AfterFunc(l.c.t.Context(), client.Close)()
	err = client.ProduceSync(l.c.t.Context(), records...).FirstErr()
	for _, r := range records {
		written[r.Partition] = append(written[r.Partition], entryOf(r))
	}
	return written, err
}

func (l *load) acknowledge(written [loadPartitions][]entry) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for p := range written {
		l.acked[p] = append(l.acked[p], written[p]...)
	}
}

func (l *load) produce(ctx context.Context) {
	client := l.c.NewClient(l.c.t, kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.UnknownTopicRetries(-1))
	for round := uint64(0); ctx.Err() == nil; round++ {
		written, err := l.write(client, false, round)
		if err != nil {
			l.c.t.Errorf("the idempotent producer: %v", err)
			return
		}
		l.acknowledge(written)
		l.bursts.Add(1)
		time.Sleep(loadPause)
	}
}

// transact aborts every third transaction. After an error a new client fences the old one, and the
// last transaction ends without one.
func (l *load) transact(ctx context.Context) {
	var client *kgo.Client
	for round := uint64(0); l.c.t.Context().Err() == nil && (ctx.Err() == nil || client == nil); round++ {
		if client == nil {
			client = l.c.NewClient(l.c.t, kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.TransactionalID("load"))
		}
		var written [loadPartitions][]entry
		err := client.BeginTransaction()
		if err == nil {
			written, err = l.write(client, true, round)
		}
		commit := err == nil && round%3 != 2
		l.mu.Lock()
		l.aborted[round] = !commit
		l.mu.Unlock()
		if err == nil {
			err = client.EndTransaction(l.c.t.Context(), kgo.TransactionEndTry(commit))
		}
		if err != nil {
			client.Close()
			client = nil
		} else if commit {
			l.acknowledge(written)
			l.commits.Add(1)
		}
		time.Sleep(loadPause)
	}
}

func (l *load) lengths() (n [loadPartitions]int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for p := range n {
		n[p] = len(l.seen[p])
	}
	return n
}

// reader returns a consumer from offset 0 that reports every error and never resets an offset.
func (l *load) reader(opts ...kgo.Opt) *kgo.Client {
	from := map[int32]kgo.Offset{}
	for p := range int32(loadPartitions) {
		from[p] = kgo.NewOffset().At(0)
	}
	return l.c.NewClient(l.c.t, append(opts, kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{loadTopic: from}),
		kgo.ConsumeResetOffset(kgo.NoResetOffset()), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.KeepRetryableFetchErrors(),
		kgo.FetchMaxWait(200*time.Millisecond))...)
}

// poll returns the next records. Only the errors of a failover are expected.
func (l *load) poll(ctx context.Context, client *kgo.Client) []*kgo.Record {
	fetches := client.PollFetches(ctx)
	fetches.EachError(func(_ string, p int32, err error) {
		code, isCode := errors.AsType[*kerr.Error](err)
		if _, lost := errors.AsType[*kgo.ErrDataLoss](err); lost || isCode && (!code.Retriable || code == kerr.CorruptMessage) {
			l.c.t.Errorf("a reader of partition %d: %v", p, err)
			l.stop()
		}
	})
	return fetches.Records()
}

// read reads until it has so many records of each partition; -1: until ctx ends.
func (l *load) read(ctx context.Context, want [loadPartitions]int, count *atomic.Int64) {
	client := l.reader()
	defer client.Close()
	var got [loadPartitions]int
	for p := 0; p < loadPartitions && ctx.Err() == nil; {
		if want[p] >= 0 && got[p] >= want[p] {
			p++
			continue
		}
		for _, r := range l.poll(ctx, client) {
			if err := l.observe(r, got[r.Partition]); err != nil {
				l.c.t.Error(err)
				l.stop()
				return
			}
			got[r.Partition]++
			count.Add(1)
		}
	}
}

// observe checks that a reader's nth record of a partition is that of all other readers.
func (l *load) observe(r *kgo.Record, n int) error {
	e := entryOf(r)
	if !bytes.Equal(r.Value, e.value(r.Partition)) {
		return fmt.Errorf("partition %d has other bytes in %+v", r.Partition, e)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if n == len(l.seen[r.Partition]) {
		l.seen[r.Partition] = append(l.seen[r.Partition], e)
	}
	if other := l.seen[r.Partition][n]; other != e {
		return fmt.Errorf("record %d of partition %d is %+v, and was %+v for another reader", n, r.Partition, e, other)
	}
	return nil
}

// awaitRise waits until each counter has risen by some steps.
func (l *load) awaitRise(what string, steps int64, counters ...*atomic.Int64) {
	l.c.t.Helper()
	for i, counter := range counters {
		goal := counter.Load() + steps
		wait.NoError(l.c.t, patience, func() error {
			if l.c.t.Failed() {
				l.c.t.FailNow()
			}
			if counter.Load() < goal {
				return fmt.Errorf("%s: counter %d stands at %d", what, i, counter.Load())
			}
			return nil
		})
	}
}

// finish stops the clients.
func (l *load) finish() {
	l.stop()
	l.running.Wait()
}

// verify reads the topic to its end, and compares it with what the clients wrote and saw.
func (l *load) verify() {
	t, began := l.c.t, time.Now()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	client := l.reader(kgo.KeepControlRecords())
	var got [loadPartitions]int
	var next [loadPartitions]int64
	for p := range int32(loadPartitions) {
		for end := l.c.offset(loadTopic, p, latest); next[p] < end; {
			if ctx.Err() != nil || t.Failed() {
				t.Fatalf("partition %d was read up to %d of %d", p, next[p], end)
			}
			for _, r := range l.poll(ctx, client) {
				next[r.Partition] = r.Offset + 1
				if !r.Attrs.IsControl() {
					must(t, l.observe(r, got[r.Partition]))
					got[r.Partition]++
				}
			}
		}
	}
	if got != l.lengths() {
		t.Fatalf("the partitions have %v records, and readers have seen %v", got, l.lengths())
	}
	sizes := map[uint64]int{} // of transactions
	for p, seen := range l.seen {
		must(t, checkPartition(seen, l.acked[p], sizes))
	}
	for round, size := range sizes {
		if l.aborted[round] || size != burst*loadPartitions {
			t.Errorf("%d records of transaction %d are read; aborted: %v", size, round, l.aborted[round])
		}
	}
	t.Logf("%v records with %d of %d transactions are read in %v, after %d reads from offset 0", got, len(sizes), len(l.aborted),
		time.Since(began), l.rereads.Load())
}

// checkPartition checks that each producer's records are there once and in order, at the offsets
// that were acknowledged. It adds those of each transaction to sizes.
func checkPartition(seen, acked []entry, sizes map[uint64]int) error {
	next := map[bool]uint64{}
	for _, e := range seen {
		if want := next[e.transactional]; e.number < want || e.number > want && !e.transactional {
			return fmt.Errorf("found %+v, want number %d", e, want)
		}
		next[e.transactional] = e.number + 1
		if e.transactional {
			sizes[e.number/burst]++
		}
	}
	for _, e := range acked {
		at, found := slices.BinarySearchFunc(seen, e.offset, func(s entry, offset int64) int { return int(s.offset - offset) })
		if !found || seen[at] != e {
			return fmt.Errorf("%+v was acknowledged and is missing", e)
		}
	}
	return nil
}
