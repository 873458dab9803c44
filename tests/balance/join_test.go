//go:build integration

package balance

import (
	"context"
	"flag"
	"fmt"
	"path/filepath"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/sdk/admin"
	"github.com/troupe-broker/troupe/tests/long"
	"github.com/troupe-broker/troupe/tests/wait"
)

var large = flag.Bool("balance.large", false, "move 40 times the bytes under 10 times the load")

// TestFourthNodeJoinsInTime shows that a new node gets its share under load, without a command, and
// that no client waits for a second.
func TestFourthNodeJoinsInTime(t *testing.T) {
	c := startCluster(t, 3)
	const partitions = 40
	unit, rate, throttle := 256<<10, 200, 8<<20
	if *large {
		unit, rate, throttle = 40*unit, 10*rate, 50<<20
	}
	c.createTopic(topic, partitions)
	for p := range int32(partitions) {
		c.fill(topic, p, "", unit*int(1+p%4))
	}
	c.set("balance.max.bytes.per.second", strconv.Itoa(throttle))
	c.set("auto.balance.enable", "true")
	load := startLoad(c, partitions, rate)

	began := time.Now()
	c.AddNode(t.TempDir())
	c.awaitEven(true)
	took := time.Since(began)
	wait.NoError(c.t, patience, func() error {
		plan, err := c.admin.PlanBalance(t.Context(), admin.BalanceOptions{})
		if err == nil && len(plan.Moves) > 0 {
			err = fmt.Errorf("%d moves remain", len(plan.Moves))
		}
		return err
	})

	ackWait, readWait := load.finish()
	t.Logf("even after %v; of %d records, the longest waited %v for its acknowledgement, and %v for its consumer",
		took, load.sent, ackWait, readWait)
	long.Within(t, "the longest wait of a client", max(ackWait, readWait), time.Second)
	c.expect("admin", "cluster balance --dry-run", 0, "the cluster is balanced")
	c.expect("admin", "cluster balance", 1, "the cluster balances itself")
}

func TestMovesOfTieredAndPinnedTopics(t *testing.T) {
	c := startCluster(t, 3, "remote.storage.url=file://"+filepath.ToSlash(t.TempDir()), "remote.storage.upload.interval.ms=100")
	const partitions, uploaded, tail = 6, 1 << 20, 64 << 10
	c.expect("admin", "node drain 3", 0)
	c.expect("admin", "topic create orders --partitions 6 --replicas 1", 0)
	c.expect("admin", "config set topic orders remote.storage.enable=true min.insync.replicas=2", 0)
	for p := range int32(partitions) {
		c.fill(topic, p, "", uploaded)
	}
	c.expect("admin", "node undrain 3", 0)
	c.expect("admin", "cluster balance --dry-run", 0, "no move is worth making", "would stop writes with acks=all: orders")

	c.expect("admin", "config set topic orders min.insync.replicas=1", 0)
	c.expect("admin", "cluster balance --dry-run", 0, "2 moves, 0 B to copy")
	c.set("remote.storage.upload.interval.ms", "3600000")
	for p := range int32(partitions) {
		c.fill(topic, p, "", tail)
	}
	c.expect("admin", "cluster balance", 0, "2 moves")
	wait.NoError(c.t, patience, func() error {
		dirs, err := c.kadm.DescribeBrokerLogDirs(t.Context(), 3, nil)
		if err == nil && (c.replicasOn(3) != 2 || dirs.Size() > 3*tail) {
			err = fmt.Errorf("node 3 has %d replicas with %d bytes, want two tails", c.replicasOn(3), dirs.Size())
		}
		return err
	})
	reader := c.NewClient(t, loginOf("admin"), kgo.ConsumeTopics(topic))
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	for bytes := 0; bytes != partitions*(uploaded+tail); {
		fetches := reader.PollFetches(ctx)
		c.must(fetches.Err())
		fetches.EachRecord(func(r *kgo.Record) { bytes += len(r.Value) })
	}
}

// load is a producer and the consumer of a group. They have the default settings of their library.
type load struct {
	c              *cluster
	stop           context.CancelFunc
	producerIsDone chan struct{}

	mu sync.Mutex
	// unread has the time at which each record was sent, by key, until it is consumed.
	unread            map[string]time.Time
	sent              int
	ackWait, readWait time.Duration
}

// startLoad returns once the consumer has read a record of each partition. rate is in records a
// second.
func startLoad(c *cluster, partitions int32, rate int) *load {
	connect := func(options ...kgo.Opt) *kgo.Client {
		client, err := kgo.NewClient(append(options, kgo.SeedBrokers(c.Addrs()...), loginOf("admin"))...)
		c.must(err)
		c.t.Cleanup(client.Close)
		return client
	}
	ctx, stop := context.WithCancel(c.t.Context())
	l := &load{c: c, stop: stop, producerIsDone: make(chan struct{}), unread: map[string]time.Time{}}
	producer := connect(kgo.RecordPartitioner(kgo.ManualPartitioner()))
	go l.consume(connect(kgo.ConsumerGroup("billing"), kgo.ConsumeTopics(topic), kgo.AutoCommitInterval(500*time.Millisecond)))
	for p := range partitions {
		l.send(producer, p)
	}
	l.awaitRead()
	c.must(producer.Flush(ctx))
	l.mu.Lock()
	defer l.mu.Unlock()
	l.ackWait = 0
	l.readWait = 0
	go func() {
		defer close(l.producerIsDone)
		for n, began := 0, time.Now(); ctx.Err() == nil; n++ {
			time.Sleep(time.Until(began.Add(time.Duration(n) * time.Second / time.Duration(rate))))
			l.send(producer, int32(n)%partitions)
		}
		_ = producer.Flush(c.t.Context()) // each record reports its error
	}()
	return l
}

func (l *load) send(producer *kgo.Client, partition int32) {
	l.mu.Lock()
	l.sent++
	key, sent := strconv.Itoa(l.sent), time.Now()
	l.unread[key] = sent
	l.mu.Unlock()
	record := &kgo.Record{Topic: topic, Partition: partition, Key: []byte(key), Value: make([]byte, 500)}
	producer.Produce(context.Background(), record, func(_ *kgo.Record, err error) {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.ackWait = max(l.ackWait, time.Since(sent))
		if err != nil && l.c.t.Context().Err() == nil {
			l.c.t.Errorf("record %s: %v", key, err)
		}
	})
}

func (l *load) consume(consumer *kgo.Client) {
	for ctx := l.c.t.Context(); ctx.Err() == nil; {
		consumer.PollFetches(ctx).EachRecord(func(r *kgo.Record) {
			l.mu.Lock()
			defer l.mu.Unlock()
			if sent, isUnread := l.unread[string(r.Key)]; isUnread {
				l.readWait = max(l.readWait, time.Since(sent))
				delete(l.unread, string(r.Key))
			}
		})
	}
}

// awaitRead waits until the records that have been sent by now are consumed.
func (l *load) awaitRead() {
	l.c.t.Helper()
	now := time.Now()
	wait.NoError(l.c.t, patience, func() error {
		l.mu.Lock()
		defer l.mu.Unlock()
		for key, sent := range l.unread {
			if !sent.After(now) {
				return fmt.Errorf("record %s of %d is not consumed", key, l.sent)
			}
		}
		return nil
	})
}

// finish returns the longest waits under load. It then stops the producer, and waits until every
// record is consumed. That wait does not count: without new records, a consumer adds a partition to
// its fetches only when the last fetch has timed out.
func (l *load) finish() (ackWait, readWait time.Duration) {
	l.c.t.Helper()
	l.awaitRead()
	l.mu.Lock()
	ackWait, readWait = l.ackWait, l.readWait
	l.mu.Unlock()
	l.stop()
	<-l.producerIsDone
	l.awaitRead()
	return ackWait, readWait
}
