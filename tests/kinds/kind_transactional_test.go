//go:build integration

package kinds

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// transactionalTopic writes each ID to two partitions in a transaction, and aborts every third.
type transactionalTopic struct{ *writer }

var errAbortedOnPurpose = errors.New("the transaction was aborted on purpose")

func isToBeAborted(id int) bool { return id%3 == 0 }

func newTransactionalTopic(s *site) workload {
	return transactionalTopic{newWriter(s, "transactional", 2)}
}

func (t transactionalTopic) start(context.Context) error {
	return t.connect(kgo.TransactionalID(t.topic))
}

// step replaces the producer after an error, which also ends its transaction.
func (t transactionalTopic) step(ctx context.Context) error {
	err := t.ledger.record(func(id int) error { return t.transact(ctx, id) })
	if err == nil || errors.Is(err, errAbortedOnPurpose) {
		return nil
	}
	t.stop()
	return errors.Join(err, t.start(ctx))
}

func (t transactionalTopic) transact(ctx context.Context, id int) error {
	if err := t.producer.BeginTransaction(); err != nil {
		return err
	}
	for p := range int32(2) {
		if err := t.produce(ctx, &kgo.Record{Partition: p, Value: []byte(strconv.Itoa(id))}); err != nil {
			return err
		}
		time.Sleep(pace / 4) // so that operations meet an open transaction
	}
	err := t.producer.EndTransaction(ctx, kgo.TransactionEndTry(!isToBeAborted(id)))
	if err == nil && isToBeAborted(id) {
		return errAbortedOnPurpose
	}
	return err
}

func (t transactionalTopic) check(ctx context.Context) error {
	records, err := t.read(ctx)
	if err != nil {
		return err
	}
	ids := map[int32][]int{}
	for _, r := range records {
		if isToBeAborted(idOf(r)) {
			return final{fmt.Errorf("the aborted record %d is visible in partition %d", idOf(r), r.Partition)}
		}
		ids[r.Partition] = append(ids[r.Partition], idOf(r))
	}
	if !slices.Equal(ids[0], ids[1]) {
		return fmt.Errorf("a transaction is torn: the partitions have %v", ids)
	}
	return t.ledger.exactlyOnce(ids[0])
}

func (t transactionalTopic) plantLoss(ctx context.Context) error {
	records, err := t.read(ctx)
	if err != nil {
		return err
	}
	return t.deleteThrough(ctx, records[0])
}
