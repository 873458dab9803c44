package sdk

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/internal/client/fault"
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
		p.idle = append(p.idle, &txnProducer{client: c, id: transactionalIDOr(id), chosen: id != "", options: options, pid: -1})
		p.free <- struct{}{}
	}
	return p
}

// transactionalIDOr returns the chosen ID, or a new one if that is empty.
func transactionalIDOr(chosen string) string { return cmp.Or(chosen, "troupe-sdk-"+rand.Text()) }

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
	if !producer.busy {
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
		producer.disconnect()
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
		producer.disconnect()
	}
}

// txnProducer writes the transactions of one transactional ID. After any trouble it replaces its
// client of franz-go. The new one fences the old one, which aborts a transaction that is left.
type txnProducer struct {
	client  *Client
	id      string
	options []kgo.Opt
	// chosen is set if another program can have the same ID.
	chosen bool
	// fenced is set when another program has taken the ID.
	fenced bool

	kafka *kgo.Client
	// pid and epoch are the last ones that the coordinator has given. pid is -1 without them.
	pid   int64
	epoch int16
	// busy is set from begin until a commit without trouble.
	busy             bool
	began, refreshed time.Time
}

// connect makes the coordinator end earlier transactions of the ID, unless it has done so.
func (p *txnProducer) connect(ctx context.Context) error {
	if p.kafka == nil {
		if err := p.reclaim(ctx); err != nil {
			return err
		}
		kafka, err := p.client.newProducer(append(slices.Clip(p.options), kgo.TransactionalID(p.id))...)
		if err != nil {
			return fmt.Errorf("%w: %w", errNotIdempotent, err)
		}
		p.kafka = kafka
		p.refreshed = time.Now()
	}
	pid, epoch, err := p.kafka.ProducerID(ctx)
	if err != nil {
		p.disconnect()
		return fault.Explain("transactional ID "+p.id, err)
	}
	p.pid = pid
	p.epoch = epoch
	return nil
}

// reclaim returns ErrFenced if another program has taken a chosen ID since this producer used it. A
// new client would take the ID back from its successor.
func (p *txnProducer) reclaim(ctx context.Context) error {
	if p.chosen && p.pid >= 0 && !p.fenced {
		request := kmsg.NewPtrInitProducerIDRequest()
		request.TransactionalID = &p.id
		request.TransactionTimeoutMillis = int32(p.client.config.transactionTimeout.Milliseconds())
		request.ProducerID = p.pid
		request.ProducerEpoch = p.epoch
		response, err := request.RequestWith(ctx, p.client.producer)
		if err == nil {
			err = kerr.ErrorForCode(response.ErrorCode)
		}
		p.fenced = errors.Is(err, kerr.ProducerFenced) || errors.Is(err, kerr.InvalidProducerEpoch)
		expired := errors.Is(err, kerr.InvalidProducerIDMapping)
		if err != nil && !p.fenced && !expired {
			return fault.Explain("transactional ID "+p.id, err)
		}
		p.pid = -1
	}
	if p.fenced {
		return fmt.Errorf("%s: %w", p.id, ErrFenced)
	}
	return nil
}

func (p *txnProducer) disconnect() {
	if p.kafka != nil {
		p.kafka.Close()
		p.kafka = nil
	}
}

// begin opens a transaction.
func (p *txnProducer) begin(ctx context.Context) error {
	if err := p.connect(ctx); err != nil { // BeginTransaction would wait for it without a context
		return err
	}
	p.busy = true
	p.began = time.Now()
	if p.began.Sub(p.refreshed) > partitionsAge {
		p.refreshed = p.began
		p.kafka.ForceMetadataRefresh()
	}
	return p.kafka.BeginTransaction()
}

// write returns when the brokers have the records, or one of them has failed.
func (p *txnProducer) write(ctx context.Context, records []*kgo.Record) error {
	timeout := p.client.config.transactionTimeout
	ctx, stop := context.WithDeadlineCause(ctx, p.began.Add(timeout),
		fmt.Errorf("it was open for longer than transaction.timeout.ms (%v)", timeout))
	defer stop()
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	// Flush alone would not wait for the result of a record that franz-go refuses at once.
	missing := len(records)
	written := make(chan struct{})
	promise := func(r *kgo.Record, err error) { // franz-go calls it for one record at a time
		if err != nil {
			fail(fault.ExplainWrite(r.Topic, p.client.refusals.Explain(r, err)))
			return
		}
		missing--
		if missing == 0 {
			close(written)
		}
	}
	for _, r := range records {
		if ctx.Err() != nil {
			break
		}
		attempt := *r // franz-go changes it, also after this function has given up
		p.kafka.Produce(ctx, &attempt, promise)
	}
	if p.kafka.Flush(ctx) == nil && len(records) > 0 {
		select {
		case <-written:
		case <-ctx.Done():
		}
	}
	return context.Cause(ctx)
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
	err := p.kafka.EndTransaction(ctx, kgo.TryCommit)
	if err == nil {
		p.busy = false
		return nil
	}
	if errors.Is(err, kerr.OperationNotAttempted) || errors.Is(err, kerr.TransactionAbortable) {
		return err
	}
	p.disconnect()
	for failures := 1; ; failures++ {
		committed, unknown := p.outcome(ctx)
		switch {
		case unknown == nil && committed:
			return nil
		case unknown == nil:
			return fmt.Errorf("the coordinator has aborted it (%w)", kerr.TransactionAbortable)
		case ctx.Err() == nil && !passesInTransaction(unknown):
			return fmt.Errorf("whether the transaction was committed is unknown: %w", unknownOutcome{unknown})
		case !pauseBeforeRetry(ctx, failures):
			return fmt.Errorf("whether the transaction was committed is unknown: %w", unknownOutcome{gaveUp(caller, nil)})
		}
	}
}

// outcome asks the coordinator for the result of a commit that had no clear answer. It repeats the
// commit if the transaction is still open. The records were acknowledged, so the coordinator's
// state is not that of an earlier transaction.
func (p *txnProducer) outcome(ctx context.Context) (committed bool, unknown error) {
	// For DescribeTransactions, franz-go would keep a cached coordinator that it cannot dial.
	coordinator := kadm.NewClient(p.client.producer).FindTxnCoordinators(ctx, p.id)[p.id]
	if coordinator.Err != nil {
		return false, coordinator.Err
	}
	describe := kmsg.NewPtrDescribeTransactionsRequest()
	describe.TransactionalIDs = []string{p.id}
	described, err := describe.RequestWith(ctx, p.client.producer.Broker(int(coordinator.NodeID)))
	if err != nil || len(described.TransactionStates) != 1 {
		return false, cmp.Or(err, error(kerr.UnknownServerError))
	}
	state := described.TransactionStates[0]
	if err := kerr.ErrorForCode(state.ErrorCode); err != nil {
		return false, err
	}
	// The end of a transaction can raise the epoch by one. Only a chosen ID can have a successor.
	own := !p.chosen || state.ProducerID == p.pid && state.ProducerEpoch-p.epoch <= 1
	switch {
	case own && (state.State == "PrepareCommit" || state.State == "CompleteCommit"):
		p.epoch = state.ProducerEpoch
		return true, nil
	case own && (state.State == "PrepareAbort" || state.State == "CompleteAbort"):
		return false, p.reclaim(ctx) // it can be the abort of a successor's transaction
	case !own:
		p.fenced = true
		return false, p.reclaim(ctx)
	}
	end := kmsg.NewPtrEndTxnRequest()
	end.TransactionalID = p.id
	end.ProducerID = p.pid
	end.ProducerEpoch = p.epoch
	end.Commit = true
	ended, err := end.RequestWith(ctx, p.client.producer)
	if err == nil {
		err = kerr.ErrorForCode(ended.ErrorCode)
	}
	if err == nil && ended.Version >= 5 {
		p.pid = ended.ProducerID
		p.epoch = ended.ProducerEpoch
	}
	if p.chosen && state.State == "Empty" && err != nil {
		return false, cmp.Or(p.reclaim(ctx), err)
	}
	return err == nil, err
}

// reset aborts the transaction and drops the client. If no coordinator answers, the next client or
// the transaction's timeout aborts it.
func (p *txnProducer) reset() {
	p.busy = false
	if p.kafka == nil {
		return
	}
	p.disconnect()
	ctx, cancel := context.WithTimeout(p.client.closed, endTimeout)
	defer cancel()
	_ = p.connect(ctx) // the next transaction reports its error
}
