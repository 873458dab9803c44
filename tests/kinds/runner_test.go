//go:build integration

package kinds

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"
)

// callTimeout bounds a call that is repeated if it fails.
const callTimeout = 20 * time.Second

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// poll is wait.Poll with longer pauses, because dozens of checks run at once. It also ends at a
// final error.
func poll(ctx context.Context, limit time.Duration, try func(context.Context) error) error {
	for began := time.Now(); ; {
		waited := time.Since(began)
		err := callWithin(ctx, callTimeout, try)
		if err == nil || errors.As(err, new(final)) || waited >= limit || ctx.Err() != nil {
			return err
		}
		time.Sleep(pace/2 + waited/3)
	}
}

func callWithin(ctx context.Context, limit time.Duration, call func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	return call(ctx)
}

// cell is the result of a kind in an operation. The zero value means that it holds.
type cell struct {
	// failure is the first error. The kind takes no further part in the run.
	failure error
	// refusal is the reason that the operation gave for leaving the kind alone.
	refusal string
	// isUntried is set if the operation was not applied to the kind, which only ran beside it.
	isUntried bool
}

// runner keeps the workload of a kind running. Only one goroutine at a time may use it.
type runner struct {
	kind
	cell
	site      *site
	work      workload
	isStarted bool
	// isLeftOut is set if the cluster's feature level is too low for the kind.
	isLeftOut bool
	// pauses ends the goroutine that takes steps. It is nil if there is none.
	pauses chan struct{}
}

func (r *runner) takesPart() bool { return r.failure == nil && !r.isLeftOut }

func (r *runner) create(ctx context.Context) error {
	r.work = r.build(r.site)
	return callWithin(ctx, *patience, r.work.create)
}

// connect starts the workload, but takes no steps.
func (r *runner) connect(ctx context.Context) error {
	return poll(ctx, *patience, func(ctx context.Context) error {
		if err := r.work.start(ctx); err != nil {
			r.work.stop()
			return err
		}
		r.isStarted = true
		return nil
	})
}

func (r *runner) start(ctx context.Context) error {
	if err := r.connect(ctx); err != nil {
		return err
	}
	r.takeSteps(ctx)
	return nil
}

func (r *runner) takeSteps(ctx context.Context) {
	pauses := make(chan struct{})
	r.pauses = pauses
	go func() {
		for rest := time.Duration(0); ; {
			// All workloads step at the same moments, so that the nodes wake and sync less often.
			// Slow steps are followed by a longer rest, which spares a busy machine.
			next := time.Now().Add(rest).Truncate(pace).Add(pace)
			select {
			case <-pauses:
				return
			case <-time.After(time.Until(next)):
				callWithin(ctx, callTimeout, r.work.step) // the ledger has the result
				rest = min(2*time.Since(next), 4*pace)
			}
		}
	}()
}

// pause returns when the current step has ended.
func (r *runner) pause() {
	if r.pauses != nil {
		r.pauses <- struct{}{}
		r.pauses = nil
	}
}

func (r *runner) stop(context.Context) error {
	r.pause()
	if r.isStarted {
		r.work.stop()
		r.isStarted = false
	}
	return nil
}

// advance has three steps succeed, and leaves the workload paused.
func (r *runner) advance(ctx context.Context) error {
	r.pause()
	for range 3 {
		if err := poll(ctx, *patience, r.work.step); err != nil {
			return fmt.Errorf("it cannot work: %w", err)
		}
	}
	return nil
}

// verify checks that the workload can work, and that it has all its earlier work.
func (r *runner) verify(ctx context.Context) error {
	if err := r.advance(ctx); err != nil {
		return err
	}
	return poll(ctx, *patience, r.work.check)
}
