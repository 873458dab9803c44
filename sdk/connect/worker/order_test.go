//go:build integration

package worker_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/sdk/connect"
	"github.com/troupe-broker/troupe/sdk/connect/connecttest"
	"github.com/troupe-broker/troupe/sdk/connect/worker"
)

// keyedStore keeps the last number of each key, and fails the test if a number is out of turn.
type keyedStore struct {
	*connecttest.Cluster
	t *testing.T
	// rounds and partitions describe the topic "t".
	rounds, partitions int

	mu      sync.Mutex
	numbers map[any]int
	offsets map[connect.Partition]int64
	// writers has the tasks that have written since the last wait, and count is the records so far.
	writers map[int]bool
	count   int
}

const storedKeys = 200

type keyedSink struct {
	*collector
	store *keyedStore
	task  *connect.SinkTask
}

func (k keyedSink) Put(ctx context.Context, records []connect.Record) error {
	if _, err := k.task.OrderKeys(ctx, "t"); err != nil {
		return err
	}
	s := k.store
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, r := range records {
		if r.Offset < s.offsets[r.From] {
			continue
		}
		n, _ := strconv.Atoi(strings.TrimSpace(r.Value.Value.(string)))
		if n != s.numbers[r.Key.Value]+1 && !s.t.Failed() {
			s.t.Errorf("the key %v has %d after %d", r.Key.Value, n, s.numbers[r.Key.Value])
		}
		s.numbers[r.Key.Value] = n
		s.offsets[r.From] = r.Offset + 1
		s.writers[k.task.Index] = true
		s.count++
		if s.count%15_001 == 0 {
			return errors.New("a crash")
		}
	}
	return nil
}

func startKeyedStore(t *testing.T, partitions int) *keyedStore {
	t.Parallel()
	s := &keyedStore{t: t, partitions: partitions, numbers: map[any]int{}, offsets: map[connect.Partition]int64{},
		writers: map[int]bool{}}
	open := func(_ context.Context, task *connect.SinkTask) (connect.Sink, error) {
		s.mu.Lock()
		defer s.mu.Unlock()
		for p, c := range task.Checkpoints {
			c.Next = min(c.Next, s.offsets[p])
			task.Checkpoints[p] = c
		}
		return keyedSink{store: s, task: task}, nil
	}
	s.Cluster = connecttest.StartWith(t,
		worker.Options{Connectors: []*connect.Connector{{Class: "Keyed", OpenSink: open}}})
	s.Broker.CreateTopic("t", partitions)
	return s
}

func (s *keyedStore) run(more ...string) {
	s.Put("out", append(more, "connector.class=Keyed", "topics=t", "key.converter=StringConverter",
		"value.converter=StringConverter")...)
}

func (s *keyedStore) producer(more ...kgo.Opt) *kgo.Client {
	return s.Broker.NewClient(append(more, kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.DefaultProduceTopic("t"))...)
}

// write gives each key its next numbers. They are long, so that the task has to pause partitions.
func (s *keyedStore) write(rounds int) {
	var records []*kgo.Record
	for range rounds {
		s.rounds++
		for key := range storedKeys {
			records = append(records, &kgo.Record{Partition: int32(key % s.partitions), Key: fmt.Append(nil, key),
				Value: fmt.Appendf(nil, "%500d", s.rounds)})
		}
	}
	must(s.t, s.producer().ProduceSync(s.t.Context(), records...).FirstErr())
}

func (s *keyedStore) grow(to int) {
	grown, err := kadm.NewClient(s.Broker.NewClient()).UpdatePartitions(s.t.Context(), to, "t")
	must(s.t, errors.Join(err, grown.Error()))
	s.partitions = to
}

func (s *keyedStore) await(records, tasks int) {
	s.t.Helper()
	var writers map[int]bool
	s.Await("the records", func() bool {
		s.mu.Lock()
		defer s.mu.Unlock()
		writers = maps.Clone(s.writers)
		if s.count == records {
			clear(s.writers)
		}
		return s.count == records
	})
	if len(writers) != tasks {
		s.t.Fatalf("the tasks %v have written, want %d", writers, tasks)
	}
}

func (s *keyedStore) awaitDetail(name, part string) {
	s.Await(name, func() bool {
		tasks := s.Status("out").Tasks
		return len(tasks) > 0 && strings.Contains(tasks[0].Details[name], part)
	})
}

func TestAKeyKeepsItsOrderThroughAddedPartitionsAndCrashes(t *testing.T) {
	for _, tasks := range []string{"1", "3"} {
		t.Run(tasks, func(t *testing.T) {
			s := startKeyedStore(t, 1)
			for _, partitions := range []int{2, 3, 5} {
				s.write(60)
				s.grow(partitions)
			}
			s.run("tasks.max=" + tasks)
			s.write(30)
			s.grow(7)
			s.write(30)
			s.await(s.rounds*storedKeys, 1)
		})
	}
}

func TestASinkOfRelease05GetsKeyOrder(t *testing.T) {
	s := startKeyedStore(t, 3)
	s.Broker.Write("troupe-connect-offsets", kgo.KeyStringRecord(`{"edition":"out"}`, `"0.5"`))
	s.write(1)
	s.grow(4)
	s.write(1)
	s.run("tasks.max=3")
	s.await(2*storedKeys, 1)
}

func TestASinkWithoutKeyOrderWaitsForNoOtherPartition(t *testing.T) {
	s := startKeyedStore(t, 2)
	open := s.producer(kgo.TransactionalID("open"), kgo.TransactionTimeout(5*time.Minute))
	must(t, open.BeginTransaction())
	must(t, open.ProduceSync(t.Context(), kgo.KeyStringRecord("open", "1")).FirstErr())
	s.write(1)
	s.run("key.order=false")
	s.await(storedKeys/2, 1)
}

func TestOldKeysOfAGrownCompactedTopicStopASink(t *testing.T) {
	for _, before := range []int{2, 3} {
		t.Run(strconv.Itoa(before), func(t *testing.T) {
			s := startKeyedStore(t, before)
			_, err := kadm.NewClient(s.Broker.NewClient()).AlterTopicConfigs(t.Context(),
				[]kadm.AlterConfig{{Name: "cleanup.policy", Value: new("compact")},
					{Name: "partitions.fixed", Value: new("false")}}, "t")
			must(t, err)
			var old []*kgo.Record
			for key := range 20 {
				old = append(old, &kgo.Record{Topic: "t", Key: fmt.Append(nil, key), Value: []byte("1"),
					Timestamp: time.Now().Add(-48 * time.Hour)})
			}
			must(t, s.Broker.NewClient().ProduceSync(t.Context(), old...).FirstErr())
			if before < 3 {
				s.grow(3)
			}
			s.run()
			if before < 3 {
				s.AwaitError("out", "key.order=true")
				s.run("key.order=true")
			}
			s.Await("the commit", func() bool {
				tasks := s.Status("out").Tasks
				return len(tasks) > 0 && tasks[0].Records == 20
			})
			if got := s.Status("out").Tasks[0].Details["deleted rows"]; (got != "") != (before < 3) {
				t.Errorf("the status has %q", got)
			}
		})
	}
}

func TestAKeyWaitsForItsRecordBehindAnOpenTransaction(t *testing.T) {
	s := startKeyedStore(t, 1)
	open := s.producer(kgo.TransactionalID("open"))
	must(t, open.BeginTransaction())
	must(t, open.ProduceSync(t.Context(), kgo.KeyStringRecord("aborted", "9")).FirstErr())
	s.write(1)
	s.grow(2)
	s.write(1)
	s.run("key.order=true")
	s.awaitDetail("waiting for order", "t/0")
	must(t, open.EndTransaction(t.Context(), kgo.TryAbort))
	s.await(2*storedKeys, 1)
}

func TestTimestampsThatContradictTheOrderAreReported(t *testing.T) {
	s := startKeyedStore(t, 2)
	s.run()
	for i, age := range []time.Duration{0, -time.Minute} {
		must(t, s.producer().ProduceSync(t.Context(), &kgo.Record{Partition: int32(i), Key: []byte("a"),
			Value: fmt.Append(nil, i+1), Timestamp: time.Now().Add(age)}).FirstErr())
		s.await(i+1, 1)
	}
	s.awaitDetail("keys out of order", "offset 0 of t/1")
}

// slowFinisher commits its tables for longer than a stopped task may be silent.
type slowFinisher struct {
	*collector
	task   *connect.SinkTask
	result chan error
}

func (s slowFinisher) Finish(ctx context.Context) (err error) {
	for range 12 {
		err = errors.Join(err, s.task.Commit(ctx, s.task.Checkpoints), ctx.Err())
		time.Sleep(time.Second)
	}
	s.result <- err
	return err
}

func TestAStoppedSinkGetsTimeWhileItCommits(t *testing.T) {
	t.Parallel()
	got, result := &collector{}, make(chan error, 1)
	c := connecttest.Start(t, &connect.Connector{Class: "Slow",
		OpenSink: func(_ context.Context, task *connect.SinkTask) (connect.Sink, error) {
			return slowFinisher{got, task, result}, nil
		}})
	c.Broker.Write("t", kgo.StringRecord("1"))
	c.Put("out", "connector.class=Slow", "topics=t")
	c.Await("the record", func() bool { return len(got.sorted()) == 1 })
	c.Worker.Close()
	if len(result) == 0 {
		t.Fatal("the worker has not waited")
	}
	must(t, <-result)
}
