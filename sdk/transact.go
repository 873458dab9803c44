package sdk

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// transaction is an open transaction. Its context carries it to Produce.
type transaction struct {
	producer *kgo.Client

	mu    sync.Mutex
	ended bool
	err   error // of the first record that failed
}

// add implements recordSink.
func (tx *transaction) add(ctx context.Context, r *kgo.Record) error {
	tx.mu.Lock()
	ended := tx.ended
	tx.mu.Unlock()
	if ended {
		return errTransactionEnded
	}
	tx.producer.Produce(ctx, r, tx.finish)
	return nil
}

// fail implements recordSink.
func (tx *transaction) fail(err error) { tx.finish(nil, err) }

// begin returns a transaction and the context for its records.
func (c *Client) begin(ctx context.Context, producer *kgo.Client) (*transaction, context.Context) {
	tx := &transaction{producer: producer}
	return tx, c.withSink(ctx, tx)
}

// finish records the first record that failed.
func (tx *transaction) finish(_ *kgo.Record, err error) {
	if err == nil {
		return
	}
	tx.mu.Lock()
	defer tx.mu.Unlock()
	if tx.err == nil {
		tx.err = err
	}
}

// end lets no further records into the transaction.
func (tx *transaction) end() {
	tx.mu.Lock()
	defer tx.mu.Unlock()
	tx.ended = true
}

func (tx *transaction) failure() error {
	tx.mu.Lock()
	defer tx.mu.Unlock()
	return tx.err
}

// transactionsMax is how many transactions a client can have open at once. Others wait.
const transactionsMax = 16

// endTimeout is how long the end of a transaction may take.
const endTimeout = 30 * time.Second

// Transact calls do and commits all records that were produced with the context tx, to any topics.
// Consumers see either all of them or, if do or the commit fails, none. They are not written before
// the commit, so Produce does not wait for them.
//
// To read records in the same transaction, use the method of Group.
func (c *Client) Transact(ctx context.Context, do func(tx context.Context) error) (err error) {
	sink, err := c.sinkOf(ctx)
	if err != nil {
		return err
	}
	if sink != nil {
		return joinTransaction(ctx, sink, do)
	}
	var producer *kgo.Client
	select {
	case producer = <-c.transactional:
	case <-ctx.Done():
		return fmt.Errorf("%d transactions are open, and none has ended in time: %w", transactionsMax, ctx.Err())
	}
	defer func() { c.transactional <- producer }()
	if producer == nil {
		producer, err = c.newTransactional()
		if err != nil {
			return err
		}
	}
	if err := producer.BeginTransaction(); err != nil {
		producer.Close()
		producer = nil
		return fmt.Errorf("the transaction cannot begin: %w", err)
	}
	tx, inside := c.begin(ctx, producer)
	committed := false
	defer func() { // also when do panics
		tx.end()
		if !committed && !abort(ctx, producer) {
			producer.Close()
			producer = nil
		}
	}()
	if err := do(inside); err != nil {
		return err
	}
	tx.end()
	if err := producer.Flush(ctx); err != nil {
		return fmt.Errorf("the transaction was aborted: %w", err)
	}
	if err := tx.failure(); err != nil {
		return fmt.Errorf("the transaction was aborted: %w", explain("a record", err))
	}
	ending, cancel := context.WithTimeout(context.WithoutCancel(ctx), endTimeout)
	defer cancel()
	if err := producer.EndTransaction(ending, kgo.TryCommit); err != nil {
		return fmt.Errorf("whether the transaction was committed is unknown: %w", err)
	}
	committed = true
	return nil
}

// newTransactional returns a producer for transactions. Its ID is new, so that no other program can
// end its transactions.
func (c *Client) newTransactional() (*kgo.Client, error) {
	producer, err := kgo.NewClient(slices.Concat(c.options, []kgo.Opt{kgo.AllowAutoTopicCreation(), kgo.TransactionalID("troupe-sdk-" + rand.Text())})...)
	if err != nil {
		return nil, fmt.Errorf("the client's options do not allow transactions: %w", err)
	}
	return producer, nil
}

// abort ends a transaction without its records. It returns false if the producer cannot be used
// again.
func abort(ctx context.Context, producer *kgo.Client) bool {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), endTimeout)
	defer cancel()
	return producer.AbortBufferedRecords(ctx) == nil && producer.EndTransaction(ctx, kgo.TryAbort) == nil
}

// joinTransaction calls do within the transaction of sink, which fails if do fails.
func joinTransaction(ctx context.Context, sink recordSink, do func(tx context.Context) error) error {
	err := errors.New("a function within the transaction has not returned")
	defer func() { // also when do panics
		if err != nil {
			sink.fail(err)
		}
	}()
	err = do(ctx)
	return err
}
