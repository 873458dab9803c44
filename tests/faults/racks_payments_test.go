//go:build integration

package faults

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/wait"
)

// payments is the Kafka load on a cluster in racks. Transaction n writes n to every partition of
// the topic payments. A consumer group copies that topic to the topic booked, exactly once.
type payments struct {
	t       *testing.T
	cluster *broker.Cluster
	// stopWriter ends the transactions after the next one that is committed, and waits for that.
	stopWriter func()

	mu sync.Mutex
	// outcomes has that of each transaction that has begun.
	outcomes []outcome
	// booked has for each partition the last number whose copy the group has committed.
	booked  [partitions]int
	lastErr error
}

// outcome is what a producer knows about the end of a transaction.
type outcome int

const (
	unknown outcome = iota
	committed
	aborted
)

const (
	// abortEvery is the number of transactions of which the producer aborts one on purpose.
	abortEvery = 5
	// transactionTimeout also bounds a client's attempt, after which a new client takes its place.
	transactionTimeout = 15 * time.Second
	// racksPace is the rest between two transactions or messages.
	racksPace = 50 * time.Millisecond
)

func startPayments(t *testing.T, c *broker.Cluster) *payments {
	t.Helper()
	created, err := kadm.NewClient(c.NewClient(t)).CreateTopics(t.Context(), partitions, -1, nil, "payments", "booked")
	if err != nil || created.Error() != nil {
		t.Fatal(err, created.Error())
	}
	p := &payments{t: t, cluster: c}
	var writer, copier sync.WaitGroup
	writing, stop := context.WithCancel(t.Context())
	writer.Go(func() {
		for t.Context().Err() == nil && (writing.Err() == nil || !p.lastIsCommitted()) {
			p.noteError(p.write(writing))
		}
	})
	copier.Go(func() {
		for t.Context().Err() == nil {
			p.noteError(p.copy())
		}
	})
	p.stopWriter = func() {
		stop()
		wait.For(t, rackPatience, "at the end", func() error {
			if !p.lastIsCommitted() {
				return errors.New("no last transaction is committed")
			}
			return nil
		})
		writer.Wait()
	}
	t.Cleanup(writer.Wait)
	t.Cleanup(copier.Wait)
	return p
}

// options returns those of a client with a transactional id, which notices a silent node soon.
func (p *payments) options(id string, more ...kgo.Opt) []kgo.Opt {
	return append(more, kgo.SeedBrokers(p.cluster.Addrs()...), kgo.TransactionalID(id), kgo.TransactionTimeout(transactionTimeout),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.DialTimeout(time.Second), kgo.ProduceRequestTimeout(2*time.Second),
		kgo.RequestTimeoutOverhead(time.Second), kgo.MetadataMinAge(50*time.Millisecond), kgo.DisableClientMetrics(),
		kgo.RetryBackoffFn(func(int) time.Duration { return 50 * time.Millisecond }))
}

func (p *payments) update(do func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	do()
}

// noteError keeps the error with which a client has ended, for the message of a failure.
func (p *payments) noteError(err error) {
	if err != nil {
		p.update(func() { p.lastErr = err })
		time.Sleep(racksPace)
	}
}

func (p *payments) lastIsCommitted() (yes bool) {
	p.update(func() { yes = len(p.outcomes) > 0 && p.outcomes[len(p.outcomes)-1] == committed })
	return yes
}

// write runs transactions with one client until one of them fails, or writing has ended.
func (p *payments) write(writing context.Context) error {
	client, err := kgo.NewClient(p.options("writer")...)
	if err != nil {
		return err
	}
	defer client.Close()
	for writing.Err() == nil || !p.lastIsCommitted() {
		if err := p.writeTransaction(client); err != nil {
			return fmt.Errorf("the writer: %w", err)
		}
		time.Sleep(racksPace)
	}
	return nil
}

func (p *payments) writeTransaction(client *kgo.Client) error {
	ctx, cancel := context.WithTimeout(p.t.Context(), transactionTimeout)
	defer cancel()
	// Only the end of the client fails records that are in flight.
	defer context.AfterFunc(ctx, client.Close)()
	var n int
	p.update(func() {
		n = len(p.outcomes)
		p.outcomes = append(p.outcomes, aborted) // until its commit is requested
	})
	if err := client.BeginTransaction(); err != nil {
		return err
	}
	var records []*kgo.Record
	for i := range int32(partitions) {
		records = append(records, &kgo.Record{Topic: "payments", Partition: i, Value: []byte(strconv.Itoa(n))})
	}
	if err := client.ProduceSync(ctx, records...).FirstErr(); err != nil {
		return err
	}
	if n%abortEvery == 0 {
		return client.EndTransaction(ctx, kgo.TryAbort)
	}
	p.update(func() { p.outcomes[n] = unknown })
	if err := client.EndTransaction(ctx, kgo.TryCommit); err != nil {
		return err
	}
	p.update(func() { p.outcomes[n] = committed })
	return nil
}

// copy copies records with one session of the group, until that fails.
func (p *payments) copy() error {
	session, err := kgo.NewGroupTransactSession(p.options("copier", kgo.ConsumerGroup("bookers"), kgo.InstanceID("copier"),
		kgo.SessionTimeout(10*time.Second), kgo.HeartbeatInterval(500*time.Millisecond), kgo.ConsumeTopics("payments"),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.FetchMaxWait(500*time.Millisecond))...)
	if err != nil {
		return err
	}
	defer session.Close()
	defer context.AfterFunc(p.t.Context(), session.Close)()
	for err == nil {
		err = p.copyTransaction(session)
	}
	return fmt.Errorf("the copier: %w", err)
}

func (p *payments) copyTransaction(session *kgo.GroupTransactSession) error {
	ctx, cancel := context.WithTimeout(p.t.Context(), transactionTimeout)
	defer cancel()
	read := session.PollFetches(ctx).Records()
	if len(read) == 0 {
		return ctx.Err() // the client retries other errors by itself
	}
	if err := session.Begin(); err != nil {
		return err
	}
	failed := kgo.AbortingFirstErrPromise(session.Client())
	for _, r := range read {
		session.Produce(ctx, &kgo.Record{Topic: "booked", Partition: r.Partition, Value: r.Value}, failed.Promise())
	}
	done, err := session.End(ctx, failed.Err() == nil)
	if done {
		p.update(func() {
			for _, r := range read {
				p.booked[r.Partition], _ = strconv.Atoi(string(r.Value))
			}
		})
	}
	return err
}

// progress returns a check that succeeds when a transaction that begins after this call is booked
// in every partition.
func (p *payments) progress() func() error {
	var want int
	p.update(func() { want = len(p.outcomes) + abortEvery })
	return func() (err error) {
		p.update(func() {
			if slices.Min(p.booked[:]) < want {
				err = fmt.Errorf("%d transactions have begun, and the group has booked %v of %d; the last error: %v", len(p.outcomes), p.booked, want, p.lastErr)
			}
		})
		return err
	}
}

// verify ends the load. Every partition of both topics must have the same numbers in rising order:
// all that were committed, and none that was aborted.
func (p *payments) verify() {
	p.t.Helper()
	p.stopWriter()
	last := len(p.outcomes) - 1
	all := append(p.readUpTo("payments", last), p.readUpTo("booked", last)...)
	for i, numbers := range all {
		if !slices.Equal(numbers, all[0]) {
			p.t.Errorf("%s/%d has %v, and payments/0 has %v", []string{"payments", "booked"}[i/partitions], i%partitions, numbers, all[0])
		}
	}
	if !slices.IsSorted(all[0]) || len(slices.Compact(slices.Clone(all[0]))) != len(all[0]) {
		p.t.Errorf("transactions are duplicated or out of order: %v", all[0])
	}
	counts := map[outcome]int{}
	for n, o := range p.outcomes {
		counts[o]++
		switch stored := slices.Contains(all[0], n); {
		case o == committed && !stored:
			p.t.Errorf("transaction %d was committed and is lost", n)
		case o == aborted && stored:
			p.t.Errorf("transaction %d is visible, and was never committed", n)
		}
	}
	p.t.Logf("transactions: %d committed, %d aborted, %d with an unknown outcome", counts[committed], counts[aborted], counts[unknown])
}

// readUpTo returns the committed numbers of each partition of a topic, when all have the last one.
func (p *payments) readUpTo(topic string, last int) [][]int {
	p.t.Helper()
	client := p.cluster.NewClient(p.t, broker.FromStart(topic, partitions), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	ctx, cancel := context.WithTimeout(p.t.Context(), rackPatience)
	defer cancel()
	all := make([][]int, partitions)
	for slices.ContainsFunc(all, func(numbers []int) bool { return !slices.Contains(numbers, last) }) {
		client.PollFetches(ctx).EachRecord(func(r *kgo.Record) {
			n, _ := strconv.Atoi(string(r.Value))
			all[r.Partition] = append(all[r.Partition], n)
		})
		if ctx.Err() != nil {
			p.t.Fatalf("not every partition of %s has transaction %d: %v", topic, last, all)
		}
	}
	return all
}
