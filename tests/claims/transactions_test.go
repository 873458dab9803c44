//go:build integration

package claims

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// newClient returns an unmodified franz-go client.
func (b *broker) newClient(opts ...kgo.Opt) *kgo.Client {
	b.t.Helper()
	cl, err := kgo.NewClient(append([]kgo.Opt{kgo.SeedBrokers(b.node.Kafka()), kgo.RecordPartitioner(kgo.ManualPartitioner())}, opts...)...)
	if err != nil {
		b.t.Fatal(err)
	}
	b.t.Cleanup(cl.Close)
	return cl
}

func withTimeout(t *testing.T, d time.Duration) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), d)
	t.Cleanup(cancel)
	return ctx
}

// writeTransaction produces records with these values in one transaction, and commits or aborts it.
func writeTransaction(ctx context.Context, t *testing.T, cl *kgo.Client, topic string, commit bool, texts ...string) {
	t.Helper()
	if err := cl.BeginTransaction(); err != nil {
		t.Fatal(err)
	}
	for i, text := range texts {
		r := &kgo.Record{Topic: topic, Partition: int32(i % 2), Value: []byte(text)}
		if err := cl.ProduceSync(ctx, r).FirstErr(); err != nil {
			t.Fatalf("%q: %v", text, err)
		}
	}
	if err := cl.EndTransaction(ctx, kgo.TransactionEndTry(commit)); err != nil {
		t.Fatal(err)
	}
}

// readValues reads until there are n different values, and returns how often each was read.
func readValues(ctx context.Context, t *testing.T, cl *kgo.Client, n int) map[string]int {
	t.Helper()
	found := map[string]int{}
	for len(found) < n {
		f := cl.PollFetches(ctx)
		if err := f.Err(); err != nil {
			t.Fatalf("after %v: %v", found, err)
		}
		f.EachRecord(func(r *kgo.Record) { found[string(r.Value)]++ })
	}
	return found
}

// TestReadCommitted commits and aborts transactions (S93 to S95). A read_committed consumer gets
// only the committed records, and a read_uncommitted one gets all.
func TestReadCommitted(t *testing.T) {
	b := newBroker(t, "transaction.state.log.num.partitions=3")
	b.createTopic("in", 2)
	ctx := withTimeout(t, time.Minute)
	cl := b.newClient(kgo.TransactionalID("x"))
	for i := range 6 {
		writeTransaction(ctx, t, cl, "in", i%2 == 0, fmt.Sprint(i, "a"), fmt.Sprint(i, "b"), fmt.Sprint(i, "c"))
	}
	reader := func(level kgo.IsolationLevel) *kgo.Client {
		return b.newClient(kgo.ConsumeTopics("in"), kgo.FetchIsolationLevel(level), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	}
	for text, n := range readValues(ctx, t, reader(kgo.ReadCommitted()), 9) {
		if n != 1 || (text[0]-'0')%2 != 0 {
			t.Errorf("read_committed: %q was read %d times", text, n)
		}
	}
	if all := readValues(ctx, t, reader(kgo.ReadUncommitted()), 18); len(all) != 18 {
		t.Errorf("%v", all)
	}
}

// TestProducerFencing starts a second producer with the same transactional id. The open transaction
// of the first one is aborted (S89), and its commit fails for good (L8).
func TestProducerFencing(t *testing.T) {
	b := newBroker(t)
	b.createTopic("in", 2)
	ctx := withTimeout(t, time.Minute)
	zombie, successor := b.newClient(kgo.TransactionalID("x")), b.newClient(kgo.TransactionalID("x"))
	if err := zombie.BeginTransaction(); err != nil {
		t.Fatal(err)
	}
	if err := zombie.ProduceSync(ctx, &kgo.Record{Topic: "in", Value: []byte("lost")}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	writeTransaction(ctx, t, successor, "in", true, "kept")
	if err := zombie.EndTransaction(ctx, kgo.TryCommit); !errors.Is(err, kerr.ProducerFenced) && !errors.Is(err, kerr.InvalidProducerEpoch) {
		t.Errorf("the commit of the fenced producer returns %v", err)
	}
	cl := b.newClient(kgo.ConsumeTopics("in"), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	if got := readValues(ctx, t, cl, 1); got["kept"] != 1 {
		t.Errorf("%v", got)
	}
}

// TestTransactionTimeout checks that a transaction is aborted after its timeout, and that its
// producer is fenced (S97).
func TestTransactionTimeout(t *testing.T) {
	b := newBroker(t, "transaction.abort.timed.out.transaction.cleanup.interval.ms=200")
	b.createTopic("in", 2)
	ctx := withTimeout(t, time.Minute)
	cl := b.newClient(kgo.TransactionalID("x"), kgo.TransactionTimeout(500*time.Millisecond))
	if err := cl.BeginTransaction(); err != nil {
		t.Fatal(err)
	}
	if err := cl.ProduceSync(ctx, &kgo.Record{Topic: "in", Value: []byte("late")}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	for {
		r := request[*kmsg.DescribeTransactionsResponse](b, 0, &kmsg.DescribeTransactionsRequest{TransactionalIDs: []string{"x"}})
		if r.TransactionStates[0].State == "CompleteAbort" {
			break
		}
		if ctx.Err() != nil {
			t.Fatalf("%+v", r)
		}
		time.Sleep(20 * time.Millisecond)
	}
	if err := cl.EndTransaction(ctx, kgo.TryCommit); err == nil {
		t.Error("the aborted transaction can be committed")
	}
}

// TestGroupTransactSession copies records from one topic to another. Each transaction has the
// copies and the consumed offsets (S96), so every record is copied once although some transactions
// abort.
func TestGroupTransactSession(t *testing.T) {
	b := newBroker(t, "group.initial.rebalance.delay.ms=0")
	b.createTopic("in", 2)
	b.createTopic("out", 2)
	ctx := withTimeout(t, time.Minute)
	const total = 60
	source := b.newClient()
	for i := range total {
		if err := source.ProduceSync(ctx, &kgo.Record{Topic: "in", Partition: int32(i % 2), Value: fmt.Append(nil, i)}).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	s, err := kgo.NewGroupTransactSession(kgo.SeedBrokers(b.node.Kafka()), kgo.TransactionalID("chain"), kgo.ConsumerGroup("chain"), kgo.ConsumeTopics("in"),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.FetchMaxPartitionBytes(200))
	if err != nil {
		t.Fatal(err)
	}
	for done, round := 0, 0; done < total; round++ {
		f := s.PollFetches(ctx)
		if err := f.Err(); err != nil {
			t.Fatal(err)
		}
		if err := s.Begin(); err != nil {
			t.Fatal(err)
		}
		f.EachRecord(func(r *kgo.Record) {
			s.Produce(ctx, &kgo.Record{Topic: "out", Partition: r.Partition, Value: r.Value}, nil)
		})
		commits := round%3 != 1 // records of an aborted transaction are consumed again
		committed, err := s.End(ctx, kgo.TransactionEndTry(commits))
		if err != nil {
			t.Fatal(err)
		}
		if committed {
			done += f.NumRecords()
		}
	}
	s.Close()
	cl := b.newClient(kgo.ConsumeTopics("out"), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	for text, n := range readValues(ctx, t, cl, total) {
		if n != 1 {
			t.Errorf("%q was copied %d times", text, n)
		}
	}
}
