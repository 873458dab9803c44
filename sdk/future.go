package sdk

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Future is the result of ProduceAsync.
type Future struct {
	record  kgo.Record
	context recordContext
	size    int64
	outlet  *outlet
	// deadline ends the caller's wait, and window the attempts of franz-go. They differ if the
	// record has waited for buffer space.
	deadline, window *window
	// partition is the caller's choice if chosen is set.
	partition int32
	chosen    bool
	// moved is set when the record has gone to a new client.
	moved bool
	// seen and counted belong to unseen.
	seen, counted bool
	// unseen is set for a record of ProduceAsync. Its error is for Close until a caller has seen it.
	unseen *unseenErrors
	// stalled is set for a record of ProduceBatch. It becomes true if no broker answers for one.
	stalled *atomic.Bool

	err error
	// ready is finished when err is set. Before, it is nil or the channel of those who wait.
	ready atomic.Pointer[chan struct{}]
}

// finished marks the futures that have a result.
var finished = new(chan struct{})

// recordContext is the context of a record. It has the values of the caller's, for hooks. It never
// ends, because franz-go would fail the records of other callers in the batch.
type recordContext struct {
	caller context.Context
	future *Future
}

type futureKey struct{}

// Deadline implements context.Context.
func (*recordContext) Deadline() (time.Time, bool) { return time.Time{}, false }

// Done implements context.Context.
func (*recordContext) Done() <-chan struct{} { return nil }

// Err implements context.Context.
func (*recordContext) Err() error { return nil }

// Value implements context.Context.
func (c *recordContext) Value(key any) any {
	if _, ok := key.(futureKey); ok {
		return c.future
	}
	return c.caller.Value(key)
}

// produce passes the record to franz-go.
func (f *Future) produce(client *kgo.Client) {
	f.context.future = f
	f.record.Context = &f.context
	if f.chosen {
		choosePartition(&f.record, f.partition)
	}
	client.Produce(f.window.Context, &f.record, completeFuture)
}

// completeFuture is the promise of all futures. A hook can have wrapped the record's context.
func completeFuture(r *kgo.Record, err error) {
	f := r.Context.Value(futureKey{}).(*Future)
	f.outlet.complete(f, err)
}

// finish sets the result.
func (f *Future) finish(err error) {
	f.err = err
	if f.outlet != nil { // a future that is kept, or shares its memory, must not keep the data
		f.record.Key = nil
		f.record.Value = nil
		f.record.Headers = nil
	}
	if err != nil && f.unseen != nil {
		f.unseen.add(f)
	}
	if err != nil && f.stalled != nil && errors.Is(err, ErrOutcomeUnknown) {
		f.stalled.Store(true)
	}
	if waiting := f.ready.Swap(finished); waiting != nil {
		close(*waiting)
	}
}

// Wait returns when all in-sync replicas have the record, the context of ProduceAsync has ended, or
// delivery.timeout.ms has passed. Its errors are those of Produce.
func (f *Future) Wait() error {
	ready := f.ready.Load()
	if ready == nil {
		channel := make(chan struct{})
		if f.ready.CompareAndSwap(nil, &channel) {
			ready = &channel
		} else {
			ready = f.ready.Load()
		}
	}
	if ready != finished {
		select {
		case <-*ready:
		case <-f.context.caller.Done():
		case <-f.deadline.Done():
		}
	}
	var err error
	switch {
	case f.ready.Load() == finished:
		err = f.err
	case f.context.caller.Err() != nil:
		return maybeWritten(f.outlet.topic, f.context.caller.Err())
	default:
		err = maybeWritten(f.outlet.topic, timeoutError{f.outlet.sender.config.deliveryTimeout})
	}
	if err != nil && f.unseen != nil {
		f.unseen.remove(f)
	}
	return err
}

// Result is Wait with the place of the record. Both numbers are -1 after an error and within a
// transaction. With acks=0 the offset has no meaning.
func (f *Future) Result() (partition int32, offset int64, err error) {
	if err := f.Wait(); err != nil || f.outlet == nil {
		return -1, -1, err
	}
	return f.record.Partition, f.record.Offset, nil
}

// unseenErrors counts the failed records of ProduceAsync whose error no caller has seen.
type unseenErrors struct {
	mu    sync.Mutex
	count int
	first error
}

func (u *unseenErrors) add(f *Future) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if f.seen {
		return
	}
	f.counted = true
	if u.count == 0 {
		u.first = f.err
	}
	u.count++
}

func (u *unseenErrors) remove(f *Future) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if f.counted && !f.seen {
		u.count--
	}
	f.seen = true
}

func (u *unseenErrors) err() error {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.count == 0 {
		return nil
	}
	return fmt.Errorf("%d records were not written or not acknowledged, the first because: %w", u.count, u.first)
}
