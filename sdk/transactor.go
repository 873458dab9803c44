package sdk

import (
	"context"
	"net"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/internal/client/fault"
	"github.com/troupe-broker/troupe/internal/client/txn"
)

// transactor writes the transactions of a member, one at a time.
//
// After any error it closes its producer. The next has the same transactional id, so it ends the
// open transaction and fences requests that are still on their way.
type transactor struct {
	member   *member
	id       string
	producer *kgo.Client // nil before the first transaction and after an error
	kill     context.CancelFunc
	// open is true if a closed producer may have left a transaction.
	open bool
	// limit is how many results the next transaction takes.
	limit int
	// singly is true if each output gets a batch of its own, because a batch was too large.
	singly       bool
	missingSince time.Time
}

func newTransactor(m *member) *transactor {
	return &transactor{member: m, id: transactionalIDOr(m.transactionalID), open: m.transactionalID != "",
		limit: transactionResultsMax}
}

// outputError is the error of a record that a handler has produced.
type outputError struct{ error }

func (e *outputError) Unwrap() error { return e.error }

// observing adds the client's observer of refusals to the result of kafkaOptions, unless the
// member's options decide on dialing: its dialer would replace theirs.
func (m *member) observing(options []kgo.Opt) []kgo.Opt {
	conflicts := func(with kgo.Opt) bool {
		return slices.ContainsFunc(m.options, func(o kgo.Opt) bool { return kgo.ValidateOpts(o) == nil && kgo.ValidateOpts(with, o) != nil })
	}
	if conflicts(kgo.DialTLS()) || conflicts(kgo.Dialer(new(net.Dialer).DialContext)) {
		return options
	}
	return append(options, m.client.observed...)
}

// connect makes sure that there is a producer with a producer id.
func (t *transactor) connect(ctx context.Context) error {
	if t.producer == nil {
		alive, kill := context.WithCancel(t.member.chosen.parent)
		// Without topics it never joins the group.
		options := t.member.kafkaOptions(kgo.WithContext(alive), kgo.ConsumeTopics(), kgo.TransactionalID(t.id),
			kgo.RecordPartitioner(t.member.chosen.partitioner), txn.OneAttempt(t.member.chosen.retryTimeout))
		producer, err := kgo.NewClient(t.member.observing(options)...)
		if err != nil {
			kill()
			t.member.fail(err)
			return err
		}
		t.producer = producer
		t.kill = kill
	}
	_, _, err := t.producer.ProducerID(ctx)
	if err != nil {
		t.disconnect()
		return err
	}
	t.open = false
	return nil
}

func (t *transactor) disconnect() {
	if t.producer != nil {
		t.kill()
		t.producer.Close()
		t.producer = nil
	}
}

// abortOpen ends the transaction of an earlier producer, for which readers and the group would
// wait.
func (t *transactor) abortOpen(ctx context.Context) error {
	if !t.open {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, commitTimeout)
	defer cancel()
	return t.connect(ctx)
}

func (t *transactor) close() {
	ctx, cancel := context.WithTimeout(context.Background(), leaveTimeout)
	defer cancel()
	_ = t.abortOpen(ctx) // otherwise the transaction ends by its timeout
	t.disconnect()
}

// commit writes the outputs of results and calls sendOffsets in one transaction. With an error
// nothing is committed, unless known is false.
func (t *transactor) commit(ctx context.Context, results []result, sendOffsets func(context.Context) error) (known bool, err error) {
	connecting, cancel := context.WithTimeout(ctx, endTimeout)
	defer cancel()
	if err := t.connect(connecting); err != nil {
		return true, err
	}
	defer func() {
		if err != nil {
			t.disconnect()
			t.open = true
		}
	}()
	timeout, _ := t.producer.OptValue(kgo.TransactionTimeout).(time.Duration)
	writing, cancel := context.WithTimeout(ctx, min(timeout*3/4, endTimeout))
	defer cancel()
	if err := t.producer.BeginTransaction(); err != nil {
		return true, err
	}
	if err := t.write(writing, results); err != nil {
		return true, err
	}
	if err := sendOffsets(writing); err != nil {
		return true, err
	}
	ending, cancel := context.WithTimeout(ctx, endTimeout)
	defer cancel()
	err = t.producer.EndTransaction(ending, kgo.TryCommit)
	return err == nil, err
}

// write returns when the brokers have all outputs, or one has failed.
func (t *transactor) write(ctx context.Context, results []result) error {
	w := txn.NewWriter(ctx, t.producer, func(r *kgo.Record, err error) error {
		return &outputError{fault.ExplainWrite(r.Topic, t.member.client.refusals.Explain(r, err))}
	})
	for i := range results {
		for _, output := range results[i].outputs {
			r := *output // franz-go changes it, and an earlier producer may still have it
			w.Produce(&r)
			if t.singly {
				w.Flush()
			}
		}
	}
	return w.Wait()
}

// sendOffsets adds positions to the open transaction. It waits for the end of a rebalance in which
// the member keeps its partitions.
func (s *session) sendOffsets(ctx context.Context, updates []update) error {
	t := s.transactor
	id, epoch, err := t.producer.ProducerID(ctx)
	if err != nil {
		return err
	}
	add := &kmsg.AddOffsetsToTxnRequest{TransactionalID: t.id, ProducerID: id, ProducerEpoch: epoch, Group: s.group}
	err = repeatWhile(ctx, []error{kerr.ConcurrentTransactions}, func() error { return txn.AddOffsets(ctx, t.producer, add) })
	if err != nil {
		return err
	}
	rejoining := []error{kerr.ConcurrentTransactions, kerr.RebalanceInProgress, kerr.IllegalGeneration, kerr.StaleMemberEpoch}
	return repeatWhile(ctx, rejoining, func() error {
		request := txnOffsetCommit(updates)
		request.TransactionalID = t.id
		request.ProducerID = id
		request.ProducerEpoch = epoch
		request.Group = s.group
		request.InstanceID = s.chosen.instanceID
		request.MemberID, request.Generation, err = s.identity(updates)
		if err != nil {
			return err
		}
		return txn.CommitOffsets(ctx, t.producer, request)
	})
}

// repeatsMax makes the pauses of repeatWhile add up to 2.5 seconds.
const repeatsMax = 8

// repeatWhile calls try again, a few times, while it returns one of some errors.
func repeatWhile(ctx context.Context, errs []error, try func() error) error {
	for n := 1; ; n++ {
		err := try()
		if n > repeatsMax || ctx.Err() != nil || !fault.IsOneOf(err, errs...) {
			return err
		}
		wait(ctx, backoff(10*time.Millisecond, n))
	}
}

func txnOffsetCommit(updates []update) *kmsg.TxnOffsetCommitRequest {
	request := kmsg.NewPtrTxnOffsetCommitRequest()
	for i, u := range updates {
		if i == 0 || updates[i-1].partition.Topic != u.partition.Topic {
			request.Topics = append(request.Topics, kmsg.TxnOffsetCommitRequestTopic{Topic: u.partition.Topic, TopicID: u.partition.topicID})
		}
		p := kmsg.NewTxnOffsetCommitRequestTopicPartition()
		p.Partition = u.partition.Partition
		p.Offset = u.offset
		p.LeaderEpoch = u.epoch
		p.Metadata = &u.metadata
		topic := &request.Topics[len(request.Topics)-1]
		topic.Partitions = append(topic.Partitions, p)
	}
	return request
}
