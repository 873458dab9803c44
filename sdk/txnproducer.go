package sdk

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/txn"
)

const (
	// transactionsMax is how many transactions a client can have open at the brokers. Others wait.
	transactionsMax = 16
	// endTimeout is how long the end of a transaction may take.
	endTimeout = 30 * time.Second
	// outcomeGrace is how long a commit that was sent is followed after its context has ended.
	outcomeGrace = 5 * time.Second
)

// txnPool has the producers for transactions.
type txnPool struct {
	// free has an entry for each producer that is not in use.
	free chan struct{}

	mu sync.Mutex
	// idle has these producers. The last one is used first, so that few of them connect.
	idle   []*txnProducer
	closed bool
}

// newTxnPool returns a pool with one producer for a chosen ID. For an empty ID it has several with
// new IDs, so that no other program can end their transactions.
func newTxnPool(c *Client, id string, options ...kgo.Opt) *txnPool {
	size := transactionsMax
	if id != "" {
		size = 1
	}
	p := &txnPool{free: make(chan struct{}, size)}
	for range size {
		p.idle = append(p.idle, newTxnProducer(c, id, options))
		p.free <- struct{}{}
	}
	return p
}

// acquire returns a producer that is not in use.
func (p *txnPool) acquire(ctx context.Context) (*txnProducer, error) {
	select {
	case <-p.free:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed {
		p.free <- struct{}{}
		return nil, kgo.ErrClientClosed
	}
	producer := p.idle[len(p.idle)-1]
	p.idle = p.idle[:len(p.idle)-1]
	return producer, nil
}

// release takes a producer back. If its transaction has not ended well, it is aborted first. That
// goes on in the background when ctx ends.
func (p *txnPool) release(ctx context.Context, producer *txnProducer) {
	if !producer.MayBeOpen() || producer.Client() == nil {
		p.put(producer)
		return
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		producer.reset()
		p.put(producer)
	}()
	select {
	case <-done:
	case <-ctx.Done():
	}
}

func (p *txnPool) put(producer *txnProducer) {
	p.mu.Lock()
	closed := p.closed
	if !closed {
		p.idle = append(p.idle, producer)
	}
	p.mu.Unlock()
	if closed {
		producer.Disconnect()
	}
	p.free <- struct{}{}
}

// awaitAborts waits for a short time until no producer is in use. A transaction that is left open
// holds up consumers until its timeout.
func (p *txnPool) awaitAborts(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, outcomeGrace)
	defer cancel()
	for range cap(p.free) {
		select {
		case <-p.free:
			defer func() { p.free <- struct{}{} }()
		case <-ctx.Done():
		}
	}
}

// close closes the idle producers. The others are closed when they are released.
func (p *txnPool) close() {
	p.mu.Lock()
	p.closed = true
	idle := p.idle
	p.idle = nil
	p.mu.Unlock()
	for _, producer := range idle {
		producer.Disconnect()
	}
}

// txnProducer writes the transactions of Client.Transact under one transactional ID. It learns a
// missed outcome from the coordinator, because it has no offsets that would show it.
type txnProducer struct {
	*txn.Producer
	client           *Client
	began, refreshed time.Time
}

// newTxnProducer returns a producer for a chosen ID, or for a new one if that is empty.
func newTxnProducer(c *Client, id string, options []kgo.Opt) *txnProducer {
	p := &txnProducer{client: c}
	parent, _ := c.producer.OptValue(kgo.WithContext).(context.Context)
	p.Producer = txn.NewProducer(txn.Config{ID: id, Context: parent, WithReason: c.refusals.Explain, Control: c.producer,
		NewClient: func(own ...kgo.Opt) (*kgo.Client, error) {
			kafka, err := c.newProducer(slices.Concat(options, own)...)
			if err != nil {
				return nil, fmt.Errorf("%w: %w", errNotIdempotent, err)
			}
			p.refreshed = time.Now()
			return kafka, nil
		}})
	return p
}

// begin opens a transaction.
func (p *txnProducer) begin(ctx context.Context) error {
	if err := p.Connect(ctx); err != nil {
		return err
	}
	p.began = time.Now()
	if p.began.Sub(p.refreshed) > partitionsAge {
		p.refreshed = p.began
		p.Client().ForceMetadataRefresh()
	}
	return p.Begin(ctx)
}

// write returns when the brokers have the records, or one of them has failed.
func (p *txnProducer) write(ctx context.Context, records []*kgo.Record) error {
	timeout := p.client.config.transactionTimeout
	ctx, stop := context.WithDeadlineCause(ctx, p.began.Add(timeout),
		fmt.Errorf("it was open for longer than transaction.timeout.ms (%v)", timeout))
	defer stop()
	return p.Write(ctx, func(w *txn.Writer) {
		for _, r := range records {
			w.Produce(new(*r)) // franz-go changes it, also after this function has given up
		}
	})
}

// commit ends the transaction. An error wraps ErrOutcomeUnknown unless nothing is committed.
func (p *txnProducer) commit(caller context.Context) error {
	if err := caller.Err(); err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(context.WithoutCancel(caller))
	defer cancel()
	defer context.AfterFunc(caller, func() { time.AfterFunc(outcomeGrace, cancel) })()
	defer context.AfterFunc(p.client.closed, cancel)()
	if outcome, err := p.Commit(ctx); outcome.Known() {
		return err
	}
	for failures := 1; ; failures++ {
		outcome, unknown := p.Resolve(ctx)
		switch {
		case outcome == txn.Committed:
			return nil
		case outcome == txn.Aborted:
			return fmt.Errorf("the coordinator has aborted it (%w)", kerr.TransactionAbortable)
		case ctx.Err() == nil && !passesInTransaction(unknown):
			return fmt.Errorf("whether the transaction was committed is unknown: %w", unknownOutcome{unknown})
		case !requestBackoff.Wait(ctx, failures):
			return fmt.Errorf("whether the transaction was committed is unknown: %w", unknownOutcome{gaveUp(caller, nil)})
		}
	}
}

// reset aborts the transaction and drops the client. If no coordinator answers, the next client or
// the transaction's timeout aborts it.
func (p *txnProducer) reset() {
	p.Disconnect()
	ctx, cancel := context.WithTimeout(p.client.closed, endTimeout)
	defer cancel()
	_ = p.Connect(ctx) // the next transaction reports its error
}
