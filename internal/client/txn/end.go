package txn

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// noRetry is the retry timeout of a request with one attempt. Zero would mean no limit.
const noRetry = time.Nanosecond

// OneAttempt gives the requests that commit one attempt, and all others the time of retryTimeout.
//
// An attempt that is given up could arrive within a later transaction, and commit a part of it or
// older offsets. So the caller must learn of it, and take a new producer epoch.
func OneAttempt(retryTimeout func(key int16) time.Duration) kgo.Opt {
	return kgo.RetryTimeoutFn(func(key int16) time.Duration {
		if k := kmsg.Key(key); k == kmsg.TxnOffsetCommit || k == kmsg.EndTxn {
			return noRetry
		}
		return retryTimeout(key)
	})
}

// endCounter is a hook that counts the EndTxn requests of a client that have had no answer.
type endCounter struct{ unanswered atomic.Int32 }

func (c *endCounter) OnBrokerWrite(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, _ error) {
	if key == kmsg.EndTxn.Int16() {
		c.unanswered.Add(1)
	}
}

func (c *endCounter) OnBrokerRead(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, err error) {
	if key == kmsg.EndTxn.Int16() && err == nil {
		c.unanswered.Add(-1)
	}
}

var errEndMayArrive = errors.New("a request to end the transaction had no answer, so the producer needs a new epoch")

// end commits or aborts the open transaction.
//
// franz-go sends EndTxn again until it is answered, even with [OneAttempt]. No later transaction
// may have the epoch of a request without an answer: if a proxy holds the first request up, it
// commits half of the next transaction. With transaction.version 2, the end itself raises the
// epoch. Otherwise the client is dropped.
func (p *Producer) end(ctx context.Context, try kgo.TransactionEndTry) error {
	if err := p.kafka.EndTransaction(ctx, try); err != nil {
		return err
	}
	retryTimeout := p.kafka.OptValue(kgo.RetryTimeoutFn).(func(int16) time.Duration)
	if p.ends.unanswered.Swap(0) == 0 || retryTimeout(kmsg.EndTxn.Int16()) != noRetry {
		return nil
	}
	if id, epoch, err := p.kafka.ProducerID(ctx); err == nil && (id != p.id || epoch != p.epoch) {
		return nil
	}
	p.Disconnect()
	return errEndMayArrive
}
