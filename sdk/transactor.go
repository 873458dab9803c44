package sdk

import (
	"context"
	"net"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/internal/client/fault"
	"github.com/troupe-broker/troupe/internal/client/txn"
)

// transactor writes the transactions of a member, one at a time. It disconnects after any error.
type transactor struct {
	*txn.Producer
	// limit is how many results fit into the time of a transaction.
	limit int
	// search is among the first results of the outbox, after one of their outputs was refused.
	search txn.Search
	// singly is true if each output gets a batch of its own, because a batch was too large.
	singly       bool
	missingSince time.Time
}

func newTransactor(m *member) *transactor {
	producer := txn.NewProducer(txn.Config{ID: m.transactionalID, Context: m.chosen.parent, NewClient: m.newProducer, WithReason: m.client.refusals.Explain,
		Explain: func(err error) error { return err }}) // the session adds the remedy
	return &transactor{Producer: producer, limit: transactionResultsMax}
}

// newProducer returns a client for transactions. Without topics it never joins the group.
func (m *member) newProducer(own ...kgo.Opt) (*kgo.Client, error) {
	own = append(own, kgo.ConsumeTopics(), kgo.RecordPartitioner(m.chosen.partitioner), txn.OneAttempt(m.chosen.retryTimeout))
	kafka, err := kgo.NewClient(m.observing(m.kafkaOptions(own...))...)
	if err != nil {
		m.fail(err)
	}
	return kafka, err
}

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

// abortOpen ends the transaction of an earlier producer, for which readers and the group would
// wait.
func (t *transactor) abortOpen(ctx context.Context) error {
	if !t.MayBeOpen() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, commitTimeout)
	defer cancel()
	return t.Connect(ctx)
}

func (t *transactor) close() {
	ctx, cancel := context.WithTimeout(context.Background(), leaveTimeout)
	defer cancel()
	_ = t.abortOpen(ctx) // otherwise the transaction ends by its timeout
	t.Disconnect()
}

// commit writes the outputs of results and calls sendOffsets in one transaction. With an error
// nothing is committed, unless known is false.
func (t *transactor) commit(ctx context.Context, results []result, sendOffsets func(context.Context) error) (known bool, err error) {
	defer func() {
		if err != nil {
			t.Disconnect()
		}
	}()
	connecting, cancel := context.WithTimeout(ctx, endTimeout)
	defer cancel()
	if err := t.Connect(connecting); err != nil {
		return true, err
	}
	if err := t.Begin(connecting); err != nil {
		return true, err
	}
	timeout, _ := t.Client().OptValue(kgo.TransactionTimeout).(time.Duration)
	writing, cancel := context.WithTimeout(ctx, min(timeout*3/4, endTimeout))
	defer cancel()
	if err := t.Write(writing, func(w *txn.Writer) { t.produce(w, results) }); err != nil {
		return true, err
	}
	if err := sendOffsets(writing); err != nil {
		return true, err
	}
	ending, cancel := context.WithTimeout(ctx, endTimeout)
	defer cancel()
	outcome, err := t.Commit(ending)
	return outcome.Known(), err
}

// produce adds the outputs of results.
func (t *transactor) produce(w *txn.Writer, results []result) {
	for i := range results {
		for _, output := range results[i].outputs {
			w.Produce(new(*output)) // franz-go changes it, and an earlier producer may still have it
			if t.singly {
				w.Flush()
			}
		}
	}
}

// repeatsMax makes the pauses of sendOffsets add up to 2.5 seconds.
const repeatsMax = 8

// sendOffsets adds positions to the open transaction. It waits for the end of a rebalance in which
// the member keeps its partitions.
func (s *session) sendOffsets(ctx context.Context, updates []update) error {
	offsets := make([]txn.Offset, len(updates))
	for i, u := range updates {
		offsets[i] = txn.Offset{Topic: u.partition.Topic, TopicID: u.partition.topicID, Partition: u.partition.Partition,
			Next: u.offset, LeaderEpoch: u.epoch, Metadata: u.metadata}
	}
	for n := 1; ; n++ {
		memberID, generation, err := s.identity(updates)
		if err != nil {
			return err
		}
		err = s.transactor.SendOffsets(ctx, s.group, txn.Member{ID: memberID, InstanceID: s.chosen.instanceID, Generation: generation}, offsets)
		rejoining := fault.IsOneOf(err, kerr.RebalanceInProgress, kerr.IllegalGeneration, kerr.StaleMemberEpoch)
		if !rejoining || n > repeatsMax || ctx.Err() != nil {
			return err
		}
		delay.For(ctx, backoff(10*time.Millisecond, n))
	}
}
