package capture

import (
	"context"
	"fmt"
	"sync"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// Feed runs the goroutines of a source, and hands their batches to Poll.
type Feed struct {
	// Life ends with the first result of a goroutine. io.EOF ends the task without an error.
	Life context.Context
	End  context.CancelCauseFunc

	batches chan connect.Batch
	running sync.WaitGroup
}

// NewFeed returns one that lives no longer than a context.
func NewFeed(ctx context.Context) *Feed {
	f := &Feed{batches: make(chan connect.Batch)}
	f.Life, f.End = context.WithCancelCause(ctx)
	return f
}

// Send hands the records so far to Poll, with the offsets after them. onCommit can be nil. It is
// called when both are durable.
func (f *Feed) Send(ctx context.Context, e *Events, offsets []connect.Offset, onCommit func()) error {
	if e.err != nil {
		return e.err
	}
	batch := connect.Batch{Offsets: offsets, Done: func(_ int, err error) {
		if err == nil && onCommit != nil {
			onCommit()
		}
	}}
	if e.sync != nil {
		if err := e.sync.endBatch(ctx, &batch); err != nil {
			return err
		}
	}
	batch.Records = e.Cut()
	select {
	case f.batches <- batch:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// Stop ends the goroutines, and waits for them.
func (f *Feed) Stop() {
	f.End(context.Canceled)
	f.running.Wait()
}

// Spawn starts a goroutine.
func (f *Feed) Spawn(work func() error) {
	f.running.Go(func() {
		defer func() {
			if cause := recover(); cause != nil {
				f.End(fmt.Errorf("panic: %v", cause))
			}
		}()
		f.End(work())
	})
}

// Poll implements [connect.Source].
func (f *Feed) Poll(ctx context.Context) (connect.Batch, error) {
	select {
	case batch := <-f.batches:
		return batch, nil
	case <-f.Life.Done():
		return connect.Batch{}, context.Cause(f.Life)
	case <-ctx.Done():
		return connect.Batch{}, ctx.Err()
	}
}
