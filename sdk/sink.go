package sdk

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kgo"
)

// recordSink takes the records that are produced with a transaction's context.
type recordSink interface {
	// add puts a record into the transaction. After its end it returns errTransactionEnded.
	add(ctx context.Context, r *kgo.Record) error
	// fail keeps the transaction from committing.
	fail(err error)
}

// transactionKey is the key of a context's recordSink. With the key ownerKey the context returns
// the sink's *Client.
type (
	transactionKey struct{}
	ownerKey       struct{}
)

var (
	errTransactionEnded = errors.New("the transaction of this context has ended: produce before the function of Transact returns")
	errNoReturn         = errors.New("a codec or a function within the transaction has panicked")
	errOtherClient      = errors.New("the context is that of another Client's transaction: use a topic of that Client, or another context")
)

// sinkContext is the context of a transaction.
type sinkContext struct {
	context.Context
	client *Client
	sink   recordSink
}

// Value implements context.Context.
func (c *sinkContext) Value(key any) any {
	switch key.(type) {
	case transactionKey:
		return c.sink
	case ownerKey:
		return c.client
	}
	return c.Context.Value(key)
}

// sinkOf returns the sink for records with this context, or nil outside transactions. The sink of
// another Client is an error, and its transaction fails.
func (c *Client) sinkOf(ctx context.Context) (recordSink, error) {
	sink, _ := ctx.Value(transactionKey{}).(recordSink)
	if sink == nil {
		return nil, nil
	}
	if owner, _ := ctx.Value(ownerKey{}).(*Client); owner != c {
		sink.fail(errOtherClient)
		return nil, errOtherClient
	}
	return sink, nil
}

// within calls do as a part of the transaction of sink, which fails if do fails or panics.
func within(sink recordSink, do func() error) error {
	err := errNoReturn
	defer func() {
		if err != nil {
			sink.fail(err)
		}
	}()
	err = do()
	return err
}
