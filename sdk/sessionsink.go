package sdk

import (
	"context"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kgo"
)

// transaction is the recordSink of a group's session.
type transaction struct {
	producer *kgo.Client
	ended    atomic.Bool
	err      atomic.Pointer[error]
}

// begin returns a transaction and the context for its records.
func (c *Client) begin(ctx context.Context, producer *kgo.Client) (*transaction, context.Context) {
	tx := &transaction{producer: producer}
	return tx, c.withSink(ctx, tx)
}

func (tx *transaction) add(ctx context.Context, r *kgo.Record) error {
	if tx.ended.Load() {
		return errTransactionEnded
	}
	tx.producer.Produce(ctx, r, tx.finish)
	return nil
}

func (tx *transaction) fail(err error) { tx.err.CompareAndSwap(nil, &err) }

func (tx *transaction) finish(_ *kgo.Record, err error) {
	if err != nil {
		tx.fail(err)
	}
}

func (tx *transaction) end() { tx.ended.Store(true) }

func (tx *transaction) failure() error {
	if err := tx.err.Load(); err != nil {
		return *err
	}
	return nil
}
