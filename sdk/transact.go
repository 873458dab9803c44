package sdk

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/fault"
)

// Transact calls do and commits all records that were produced with the context tx, to any topics.
// Consumers see either all of them or, if do or the commit fails, none. They are not written before
// the commit, so Produce does not wait for them. If ctx is the context of a transaction, do becomes
// a part of it.
//
// The records wait in memory until do returns, so it can take any time, and it is called once.
// During an outage the commit is repeated until ctx ends or delivery.timeout.ms has passed. After
// an error nothing is committed, unless the error wraps ErrOutcomeUnknown.
//
// A transaction beyond a quarter of buffer.memory is written while do runs. From then on it must
// end within transaction.timeout.ms, and it is not repeated.
//
// To read records in the same transaction, use the method of Group.
//
// A record that the codec or a broker refuses aborts the transaction, even if the function ignores
// the error. Using tx with another Client's topic is an error. After a timeout, Transact waits 5
// more seconds for the outcome of a commit that was already sent.
func (c *Client) Transact(ctx context.Context, do func(tx context.Context) error) error {
	sink, err := c.sinkOf(ctx)
	if err != nil {
		return err
	}
	if sink != nil {
		return within(sink, func() error { return do(ctx) })
	}
	return c.transact(ctx, c.transactional, do, nil)
}

// transact runs a transaction with a producer of pool. If last is not nil, it is called before each
// attempt to commit.
func (c *Client) transact(ctx context.Context, pool *txnPool, do func(context.Context) error, last txnStep) error {
	if !c.config.idempotent {
		return errNotIdempotent
	}
	if err := cmp.Or(ctx.Err(), c.running.enter()); err != nil {
		return fmt.Errorf("the transaction has not begun: %w", fault.WithRemedy(err))
	}
	defer c.running.leave()
	tx := &clientTransaction{client: c, ctx: ctx, pool: pool, last: last, turn: make(chan struct{}, 1)}
	defer tx.release() // also when do panics
	if err := do(&sinkContext{Context: ctx, client: c, sink: tx}); err != nil {
		return err
	}
	err := tx.commit()
	if err == nil || errors.Is(err, ErrOutcomeUnknown) {
		return err
	}
	return fmt.Errorf("the transaction was aborted: %w", err)
}

var errNotIdempotent = errors.New("the client's options do not allow transactions: they need acks=all and enable.idempotence=true")

// txnStep adds something other than records to the open transaction of a producer.
type txnStep func(context.Context, *txnProducer) error

// clientTransaction is the recordSink of Client.Transact.
type clientTransaction struct {
	client *Client
	ctx    context.Context
	pool   *txnPool
	last   txnStep

	// turn is the lock of the fields below. It is held during requests.
	turn  chan struct{}
	ended bool
	// held has the records that are not yet written.
	held   []*kgo.Record
	volume volume
	// producer is set while the brokers have a part of the transaction.
	producer *txnProducer

	mu  sync.Mutex
	err error // the first reason not to commit
}

// add implements recordSink.
func (tx *clientTransaction) add(ctx context.Context, r *kgo.Record) error {
	tx.turn <- struct{}{}
	defer func() { <-tx.turn }()
	if tx.ended {
		return errTransactionEnded
	}
	if err := ctx.Err(); err != nil {
		tx.fail(notWritten(r.Topic, fmt.Errorf("the context has ended (%w)", err)))
	}
	if err := tx.failure(); err != nil {
		return err
	}
	if r.Timestamp.IsZero() {
		r.Timestamp = time.Now()
	}
	r.Context = context.WithoutCancel(ctx) // for hooks
	tx.held = append(tx.held, r)
	tx.volume.add(payloadSize(r))
	if buffer := tx.client.config.buffer; tx.volume.records < buffer.records && tx.volume.bytes <= buffer.bytes/4 {
		return nil
	}
	if err := tx.attempt(tx.write); err != nil {
		tx.fail(err)
	}
	tx.held = nil
	tx.volume = volume{}
	return tx.failure()
}

// fail implements recordSink.
func (tx *clientTransaction) fail(err error) {
	tx.mu.Lock()
	defer tx.mu.Unlock()
	tx.err = cmp.Or(tx.err, err)
}

func (tx *clientTransaction) failure() error {
	tx.mu.Lock()
	defer tx.mu.Unlock()
	return tx.err
}

// commit lets no further records into the transaction, and commits it.
func (tx *clientTransaction) commit() error {
	tx.turn <- struct{}{}
	defer func() { <-tx.turn }()
	tx.ended = true
	isEmpty := len(tx.held) == 0 && tx.producer == nil && tx.last == nil
	if err := tx.failure(); err != nil || isEmpty {
		return err
	}
	return tx.attempt(func(ctx context.Context) error {
		if err := tx.write(ctx); err != nil {
			return err
		}
		if tx.last != nil {
			if err := tx.last(ctx, tx.producer); err != nil {
				return err
			}
		}
		return tx.producer.commit(ctx)
	})
}

// write sends the held records. It begins the transaction at the brokers if there is none.
func (tx *clientTransaction) write(ctx context.Context) (err error) {
	if tx.producer == nil {
		tx.producer, err = tx.pool.acquire(ctx)
		if err == nil {
			err = tx.producer.begin(ctx)
		}
		if err != nil {
			return err
		}
	}
	return tx.producer.write(ctx, tx.held)
}

// attempt calls try, and again after trouble that passes, if all records of the transaction are
// still held.
func (tx *clientTransaction) attempt(try func(context.Context) error) error {
	ctx, cancel := tx.client.bound(tx.ctx)
	defer cancel()
	repeatable := tx.producer == nil
	var trouble error // the last error that was not the end of ctx
	for failures := 1; ; failures++ {
		err := try(ctx)
		if err == nil {
			return nil
		}
		tx.dropProducer(ctx)
		// A new producer knows the partitions that were added.
		lasting := !passesInTransaction(err) && !(fault.MissingPartition(err) && failures == 1)
		if errors.Is(err, ErrOutcomeUnknown) || ctx.Err() == nil && (lasting || !repeatable) {
			return err
		}
		if ctx.Err() == nil {
			trouble = err
		}
		if !requestBackoff.Wait(ctx, failures) {
			return gaveUp(ctx, trouble)
		}
	}
}

// dropProducer aborts what is open at the brokers, and waits for that until ctx ends.
func (tx *clientTransaction) dropProducer(ctx context.Context) {
	if tx.producer != nil {
		tx.pool.release(ctx, tx.producer)
		tx.producer = nil
	}
}

// release ends the transaction. It is aborted unless it was committed.
func (tx *clientTransaction) release() {
	tx.turn <- struct{}{}
	defer func() { <-tx.turn }()
	tx.ended = true
	tx.held = nil
	tx.dropProducer(tx.ctx)
}

// activity counts the transactions that Shutdown waits for.
type activity struct {
	mu      sync.Mutex
	count   int
	stopped chan struct{} // made by stop, and closed when count is zero
}

// enter counts a transaction, unless stop was called.
func (a *activity) enter() error {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.stopped != nil {
		return kgo.ErrClientClosed
	}
	a.count++
	return nil
}

func (a *activity) leave() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.count--
	if a.count == 0 && a.stopped != nil {
		close(a.stopped)
	}
}

// stop admits no further transactions, and waits for the others until ctx ends. It is called once.
func (a *activity) stop(ctx context.Context) error {
	a.mu.Lock()
	a.stopped = make(chan struct{})
	idle := a.count == 0
	a.mu.Unlock()
	if idle {
		return nil
	}
	select {
	case <-a.stopped:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("transactions have not ended before the close (%w)", ctx.Err())
	}
}
