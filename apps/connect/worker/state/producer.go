package state

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/internal/client/fault"
	"github.com/troupe-broker/troupe/internal/client/partitioner"
	"github.com/troupe-broker/troupe/internal/client/txn"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// TransactionTimeout is how long a transaction may take. That of a dead worker holds up readers for
// so long, unless its task starts elsewhere.
const TransactionTimeout = 30 * time.Second

// Producer writes the transactions of one transactional ID. It must be closed after any error but
// a refusal. The next producer of the ID then settles the outcome.
type Producer struct {
	inner *txn.Producer
	id    string
	// groupTopics are those that no task creates.
	groupTopics []string
}

// NewProducer returns a producer when all earlier ones of the ID are fenced, and their
// transactions have ended.
func (c *Cluster) NewProducer(ctx context.Context, id string, options ...kgo.Opt) (*Producer, error) {
	options = append([]kgo.Opt{kgo.TransactionTimeout(TransactionTimeout),
		kgo.MaxBufferedRecords(math.MaxInt32), kgo.MaxBufferedBytes(0), kgo.RecordPartitioner(partitioner.Over(kgo.StickyKeyPartitioner(nil))),
		txn.OneAttempt(func(int16) time.Duration { return TransactionTimeout })}, options...)
	p := &Producer{id: id, groupTopics: c.Topics()}
	p.inner = txn.NewProducer(txn.Config{ID: id, WithReason: c.Inner.WithReason, Explain: p.explain,
		NewClient: func(own ...kgo.Opt) (*kgo.Client, error) {
			kafka, err := c.NewKafka(slices.Concat(options, own)...)
			if err != nil {
				return nil, fmt.Errorf("the client's options do not fit transactions: %w", err)
			}
			return kafka, nil
		}})
	ctx, cancel := context.WithTimeout(ctx, TransactionTimeout)
	defer cancel()
	if err := p.inner.Connect(ctx); err != nil {
		return nil, err
	}
	return p, nil
}

// Fence fences the producers of an ID.
func (c *Cluster) Fence(ctx context.Context, id string) error {
	p, err := c.NewProducer(ctx, id)
	if err == nil {
		p.Close()
	}
	return err
}

// ErrFenced is wrapped by the errors of a producer whose ID another one has taken.
var ErrFenced = errors.New("the task has started elsewhere, or its transaction has timed out")

func (p *Producer) explain(err error) error {
	if txn.OutcomeOf(err) == txn.Fenced {
		return fmt.Errorf("%w (%w)", ErrFenced, err)
	}
	return fault.Explain("transactional ID "+p.id, err)
}

// begin opens a transaction, and returns when the brokers have the records of produce.
func (p *Producer) begin(ctx context.Context, produce func(*txn.Writer)) error {
	if err := p.inner.Begin(ctx); err != nil {
		return err
	}
	return p.add(ctx, produce)
}

// add returns when the brokers have further records of the open transaction.
func (p *Producer) add(ctx context.Context, produce func(*txn.Writer)) error {
	err := p.inner.Write(ctx, produce)
	failed, ok := errors.AsType[*txn.RecordError](err)
	switch {
	case ok && txn.OutcomeOf(err) == txn.Fenced:
		return p.explain(failed.Err)
	case !ok || !fault.IsOneOf(err, kerr.UnknownTopicOrPartition, kerr.UnknownTopicID):
		return err
	case slices.Contains(p.groupTopics, failed.Record.Topic):
		return fmt.Errorf("%w (%w)", deletedError(failed.Record.Topic), failed.Err)
	}
	return fmt.Errorf("the topic %s was deleted, and is created again without its earlier records (%w)", failed.Record.Topic, failed.Err)
}

// GroupOffsets are offsets that a transaction commits for a group without members.
type GroupOffsets struct {
	Group   string
	Offsets map[connect.Partition]Progress
}

// Transact returns when the records of produce and the offsets are durable. With offsets, there
// must be a record too. produce is not called if no transaction can begin. receipts, unless it is
// nil, returns further records once those of produce have their offsets.
func (p *Producer) Transact(ctx context.Context, offsets GroupOffsets, produce func(*txn.Writer),
	receipts func(context.Context) ([]*kgo.Record, error)) error {
	ctx, cancel := context.WithTimeout(ctx, TransactionTimeout)
	defer cancel()
	var further []*kgo.Record
	err := p.begin(ctx, produce)
	if err == nil && receipts != nil {
		further, err = receipts(ctx)
	}
	if err == nil && len(further) > 0 {
		err = p.add(ctx, func(w *txn.Writer) { w.Produce(further...) })
	}
	if errors.Is(err, context.DeadlineExceeded) {
		return fmt.Errorf("the brokers have not acknowledged a transaction within %v: %w", TransactionTimeout, err)
	} else if err != nil {
		return err
	}
	if len(offsets.Offsets) > 0 {
		err := p.sendOffsets(ctx, offsets)
		if denied, is := errors.AsType[*txn.DeniedError](err); is {
			return fmt.Errorf("the user needs the right to read the topic %s: add an ACL (%w)", denied.Topic, err)
		} else if err != nil {
			return fmt.Errorf("group %s: %w", offsets.Group, p.explain(err))
		}
	}
	_, err = p.inner.Commit(ctx)
	return p.explain(err)
}

// Write commits records and offsets in one transaction.
func (p *Producer) Write(ctx context.Context, offsets GroupOffsets, records ...*kgo.Record) error {
	return p.Transact(ctx, offsets, func(w *txn.Writer) { w.Produce(records...) }, nil)
}

// IsRefusal reports whether the brokers will not take some records. The transaction is then open,
// and [Producer.Abort] makes the producer usable again.
func IsRefusal(err error) bool {
	return fault.IsOneOf(err, kerr.InvalidRecord, kerr.InvalidTimestamp) || fault.TooLarge(err)
}

// Try writes records in a transaction that stays open for [Producer.Abort].
func (p *Producer) Try(ctx context.Context, records []*kgo.Record) error {
	ctx, cancel := context.WithTimeout(ctx, TransactionTimeout)
	defer cancel()
	return p.begin(ctx, func(w *txn.Writer) { w.Produce(records...) })
}

// Abort ends an open transaction. It fences nobody: a producer that is replaced gets an error.
func (p *Producer) Abort(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, TransactionTimeout)
	defer cancel()
	return p.inner.Abort(ctx)
}

// sendOffsets waits a moment for a coordinator that does not know a new topic yet.
func (p *Producer) sendOffsets(ctx context.Context, of GroupOffsets) error {
	var offsets []txn.Offset
	for partition, progress := range of.Offsets {
		offsets = append(offsets, txn.Offset{Topic: partition.Topic, TopicID: progress.TopicID, Partition: partition.Number,
			Next: progress.Next, LeaderEpoch: -1, Metadata: lineagePrefix + progress.Lineage})
	}
	const attempts = 10
	for attempt := 1; ; attempt++ {
		err := p.inner.SendOffsets(ctx, of.Group, txn.NoMember, offsets)
		isRefused := fault.IsOneOf(err, kerr.UnknownTopicID, kerr.UnknownTopicOrPartition)
		if !isRefused || attempt == attempts || !delay.For(ctx, 100*time.Millisecond) {
			return err
		}
	}
}

// Close tries for a moment to abort an open transaction, which would hold up readers.
func (p *Producer) Close() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	_ = p.inner.Abort(ctx) // else the next producer or the timeout aborts it
	p.inner.Disconnect()
}
