package state

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/internal/client/fault"
	"github.com/troupe-broker/troupe/internal/client/link"
	"github.com/troupe-broker/troupe/internal/client/txn"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// TransactionTimeout is how long a transaction may take. That of a dead worker holds up readers for
// so long, unless its task starts elsewhere.
const TransactionTimeout = 30 * time.Second

// Producer writes the transactions of one transactional ID. It must be closed after any error but
// a refusal. The next producer of the ID then settles the outcome.
type Producer struct {
	client link.Client
	id     string
	kafka  *kgo.Client
	kill   context.CancelFunc
	// groupTopics are those that no task creates.
	groupTopics []string
	// isOpen is set while a transaction may be open at the brokers.
	isOpen bool
}

// NewProducer returns a producer when all earlier ones of the ID are fenced, and their
// transactions have ended.
func (c *Cluster) NewProducer(ctx context.Context, id string, options ...kgo.Opt) (*Producer, error) {
	alive, kill := context.WithCancel(context.Background())
	kafka, err := c.NewKafka(append([]kgo.Opt{kgo.WithContext(alive), kgo.TransactionalID(id),
		kgo.TransactionTimeout(TransactionTimeout),
		kgo.MaxBufferedRecords(math.MaxInt32), kgo.MaxBufferedBytes(0), kgo.RecordPartitioner(partitioner{}),
		txn.OneAttempt(func(int16) time.Duration { return TransactionTimeout })}, options...)...)
	if err != nil {
		kill()
		return nil, fmt.Errorf("the client's options do not fit transactions: %w", err)
	}
	p := &Producer{client: c.Inner, id: id, kafka: kafka, kill: kill, groupTopics: c.Topics()}
	ctx, cancel := context.WithTimeout(ctx, TransactionTimeout)
	defer cancel()
	if _, _, err := kafka.ProducerID(ctx); err != nil {
		p.Close()
		return nil, p.explain(err)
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
	if errors.Is(err, kerr.ProducerFenced) || errors.Is(err, kerr.InvalidProducerEpoch) {
		return fmt.Errorf("%w (%w)", ErrFenced, err)
	}
	return fault.Explain("transactional ID "+p.id, err)
}

// Transaction is an open transaction.
type Transaction struct {
	*txn.Writer
	producer *Producer
	ctx      context.Context
	cancel   context.CancelFunc
}

// Begin opens a transaction, which must be ended with Commit.
func (p *Producer) Begin(ctx context.Context) (*Transaction, error) {
	if err := p.kafka.BeginTransaction(); err != nil {
		return nil, p.explain(err)
	}
	p.isOpen = true
	t := &Transaction{producer: p}
	t.ctx, t.cancel = context.WithTimeout(ctx, TransactionTimeout)
	t.Writer = txn.NewWriter(t.ctx, p.kafka, func(r *kgo.Record, err error) error {
		if explained := p.explain(err); errors.Is(explained, ErrFenced) {
			return explained
		}
		if errors.Is(err, kerr.UnknownTopicOrPartition) || errors.Is(err, kerr.UnknownTopicID) {
			if slices.Contains(p.groupTopics, r.Topic) {
				return fmt.Errorf("%w (%w)", deletedError(r.Topic), err)
			}
			return fmt.Errorf("the topic %s was deleted, and is created again without its earlier records (%w)", r.Topic, err)
		}
		return fault.ExplainWrite(r.Topic, p.client.WithReason(r, err))
	})
	return t, nil
}

// GroupOffsets are offsets that a transaction commits for a group without members.
type GroupOffsets struct {
	Group   string
	Offsets map[connect.Partition]Progress
}

// Commit returns when the transaction is durable. With offsets, it must have a record too.
func (t *Transaction) Commit(offsets GroupOffsets) error {
	defer t.cancel()
	p := t.producer
	if err := t.Wait(); errors.Is(err, context.DeadlineExceeded) {
		return fmt.Errorf("the brokers have not acknowledged a transaction within %v: %w", TransactionTimeout, err)
	} else if err != nil {
		return err
	}
	if len(offsets.Offsets) > 0 {
		if err := p.sendOffsets(t.ctx, offsets); errors.Is(err, errDenied) {
			return err
		} else if err != nil {
			return fmt.Errorf("group %s: %w", offsets.Group, p.explain(err))
		}
	}
	if err := p.kafka.EndTransaction(t.ctx, kgo.TryCommit); err != nil {
		return p.explain(err)
	}
	p.isOpen = false
	return nil
}

// Write commits records and offsets in one transaction.
func (p *Producer) Write(ctx context.Context, offsets GroupOffsets, records ...*kgo.Record) error {
	t, err := p.Begin(ctx)
	if err != nil {
		return err
	}
	for _, r := range records {
		t.Produce(r)
	}
	return t.Commit(offsets)
}

// IsRefusal reports whether the brokers will not take some records. The transaction is then open,
// and [Producer.Abort] makes the producer usable again.
func IsRefusal(err error) bool {
	refusals := []error{kerr.InvalidRecord, kerr.InvalidTimestamp, kerr.MessageTooLarge, kerr.RecordListTooLarge}
	return slices.ContainsFunc(refusals, func(refusal error) bool { return errors.Is(err, refusal) })
}

// Try writes records in a transaction that stays open for [Producer.Abort].
func (p *Producer) Try(ctx context.Context, records []*kgo.Record) error {
	t, err := p.Begin(ctx)
	if err != nil {
		return err
	}
	defer t.cancel()
	for _, r := range records {
		t.Produce(r)
	}
	return t.Wait()
}

// Abort ends an open transaction. It fences nobody: a producer that is replaced gets an error.
func (p *Producer) Abort(ctx context.Context) error {
	if !p.isOpen {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, TransactionTimeout)
	defer cancel()
	err := p.kafka.AbortBufferedRecords(ctx)
	if err == nil {
		err = p.kafka.EndTransaction(ctx, kgo.TryAbort)
	}
	if err != nil {
		return p.explain(err)
	}
	p.isOpen = false
	return nil
}

func (p *Producer) sendOffsets(ctx context.Context, offsets GroupOffsets) error {
	id, epoch, err := p.kafka.ProducerID(ctx)
	if err != nil {
		return err
	}
	add := &kmsg.AddOffsetsToTxnRequest{TransactionalID: p.id, ProducerID: id, ProducerEpoch: epoch, Group: offsets.Group}
	err = txn.AddOffsets(ctx, p.kafka, add)
	for errors.Is(err, kerr.ConcurrentTransactions) && Sleep(ctx, 10*time.Millisecond) {
		err = txn.AddOffsets(ctx, p.kafka, add)
	}
	if err != nil {
		return err
	}
	request := kmsg.NewPtrTxnOffsetCommitRequest()
	request.TransactionalID = p.id
	request.Group = offsets.Group
	request.ProducerID = id
	request.ProducerEpoch = epoch
	places := map[string]int{}
	for partition, progress := range offsets.Offsets {
		if _, isListed := places[partition.Topic]; !isListed {
			places[partition.Topic] = len(request.Topics)
			request.Topics = append(request.Topics, kmsg.TxnOffsetCommitRequestTopic{Topic: partition.Topic, TopicID: progress.TopicID})
		}
		topic := &request.Topics[places[partition.Topic]]
		topic.Partitions = append(topic.Partitions, kmsg.TxnOffsetCommitRequestTopicPartition{Partition: partition.Number,
			Offset: progress.Next, LeaderEpoch: -1, Metadata: new(lineagePrefix + progress.Lineage)})
	}
	return p.commitOffsets(ctx, request)
}

// commitOffsets waits a moment for a coordinator that does not know a new topic yet.
func (p *Producer) commitOffsets(ctx context.Context, request *kmsg.TxnOffsetCommitRequest) error {
	const attempts = 10
	for attempt := 1; ; attempt++ {
		response, err := request.RequestWith(ctx, p.kafka)
		if err != nil {
			return err
		}
		err = commitError(request, response)
		isRefused := errors.Is(err, kerr.UnknownTopicID) || errors.Is(err, kerr.UnknownTopicOrPartition)
		if !isRefused || attempt == attempts || !Sleep(ctx, 100*time.Millisecond) {
			return err
		}
	}
}

// errDenied is for a topic whose offsets cannot be committed, since that takes the right to read.
var errDenied = errors.New("the user needs the right to read the topic")

// commitError returns the first error of a response, and names a topic that is denied.
func commitError(request *kmsg.TxnOffsetCommitRequest, response *kmsg.TxnOffsetCommitResponse) (first error) {
	for _, topic := range response.Topics {
		for _, partition := range topic.Partitions {
			err := kerr.ErrorForCode(partition.ErrorCode)
			first = cmp.Or(first, err)
			if !errors.Is(err, kerr.TopicAuthorizationFailed) {
				continue
			}
			for _, sent := range request.Topics {
				if sent.Topic == topic.Topic || topic.Topic == "" && sent.TopicID == topic.TopicID {
					return fmt.Errorf("%w %s: add an ACL (%w)", errDenied, sent.Topic, err)
				}
			}
		}
	}
	return first
}

// Close tries for a moment to abort an open transaction, which would hold up readers.
func (p *Producer) Close() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	context.AfterFunc(ctx, p.kill)
	_ = p.Abort(ctx) // else the next producer or the timeout aborts it
	p.kill()
	p.kafka.Close()
}

// Sleep waits for a time. It returns false if ctx ends first.
func Sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}
