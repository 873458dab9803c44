//go:build integration

package chain

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	input  = "input"
	output = "output"
	group  = "chain"
	// abortEvery is how many transactions there are, on average, for each one that the application
	// aborts on purpose.
	abortEvery = 10
)

// application copies the input to the output, with one transaction per poll, until it is killed or
// fails. It returns the exit code of the process, and the test starts a new process. Each instance
// has its own transactional ID, which the next process of that instance takes over.
func application(name string, bootstrap []string) int {
	session, err := kgo.NewGroupTransactSession(kgo.SeedBrokers(bootstrap...), kgo.TransactionalID("chain-"+name), kgo.TransactionTimeout(10*time.Second),
		kgo.ConsumerGroup(group), kgo.InstanceID(name), kgo.SessionTimeout(6*time.Second), kgo.HeartbeatInterval(500*time.Millisecond),
		kgo.ConsumeTopics(input), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.DialTimeout(time.Second), kgo.RequestTimeoutOverhead(2*time.Second),
		kgo.RetryBackoffFn(func(int) time.Duration { return 20 * time.Millisecond }), kgo.MetadataMinAge(50*time.Millisecond), kgo.DisableClientMetrics())
	for err == nil {
		err = transact(session)
	}
	fmt.Fprintf(os.Stderr, "%s application %s: %v\n", time.Now().Format(time.TimeOnly), name, err)
	return 1
}

// transact copies the records of one poll in a transaction. An aborted transaction is not an error:
// its records are read again.
func transact(session *kgo.GroupTransactSession) error {
	ctx, done := context.WithTimeout(context.Background(), time.Minute)
	defer done()
	fetches := session.PollRecords(ctx, 200)
	if err := fetches.Err(); err != nil {
		fmt.Fprintf(os.Stderr, "%s poll: %v\n", time.Now().Format(time.TimeOnly), err)
		return ctx.Err() // the client retries by itself; give up only after the timeout
	}
	if err := session.Begin(); err != nil {
		return fmt.Errorf("begin: %w", err)
	}
	failed := kgo.AbortingFirstErrPromise(session.Client())
	fetches.EachRecord(func(r *kgo.Record) {
		session.Produce(ctx, &kgo.Record{Topic: output, Partition: r.Partition, Key: r.Key, Value: r.Value}, failed.Promise())
	})
	commit := kgo.TransactionEndTry(failed.Err() == nil && rand.IntN(abortEvery) != 0)
	committed, err := session.End(ctx, commit)
	if err != nil {
		return fmt.Errorf("end: %w", err)
	}
	fmt.Println(committed) // the test counts these lines
	return nil
}
