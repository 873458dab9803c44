package backups

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/objstore"
	"github.com/troupe-broker/troupe/persistence/remote"
)

const (
	defaultPatience = 2 * time.Minute
	storeAttempts   = 5
	holdRenewal     = remote.HoldLifetime / 6
)

// retrying repeats reads and writes of objects that fail, until its context ends. Even then it
// tries once, so that an interrupted backup can save its progress.
type retrying struct {
	logview.Store
	ctx      context.Context
	patience time.Duration
	// silence is the error of a call that has used up the patience. All later calls fail with it.
	silence *atomic.Pointer[error]
}

func newRetrying(ctx context.Context, store logview.Store, patience time.Duration) retrying {
	return retrying{store, ctx, patience, new(atomic.Pointer[error])}
}

func (r retrying) try(call func() error) error {
	for n, began := 1, time.Now(); ; n++ {
		if silence := r.silence.Load(); silence != nil {
			return *silence
		}
		err := call()
		if !objstore.IsFailure(err) || objstore.IsMisconfigured(err) {
			return err
		}
		if time.Since(began) >= r.patience {
			r.silence.Store(&err)
			return err
		}
		if n == storeAttempts || !delay.For(r.ctx, retryBackoff<<n/2) {
			return err
		}
	}
}

func (r retrying) Delete(name string) error {
	return r.try(func() error { return r.Store.Delete(name) })
}

func (r retrying) Put(name string, data []byte) error {
	return r.try(func() error { return r.Store.Put(name, data) })
}

func (r retrying) ReadAt(name string, into []byte, position int64) error {
	return r.try(func() error { return r.Store.ReadAt(name, into, position) })
}

// hold keeps the cluster's collector and prunes from deleting objects that have no pin yet.
type hold struct {
	store logview.Store
	name  string
	// renewed is when the last successful write of the hold began.
	renewed time.Time
}

var errHoldLapsed = errors.New("the backup was suspended for so long that its objects may have been deleted: run it again")

// renew writes the hold if that is due. It fails for good once the hold may have lapsed.
func (h *hold) renew() error {
	began := time.Now()
	if !h.renewed.IsZero() && h.age() < holdRenewal {
		return nil
	}
	if err := h.store.Put(h.name, nil); err != nil {
		return err
	}
	if !h.renewed.IsZero() && h.age() > remote.HoldLifetime/2 {
		return errHoldLapsed
	}
	h.renewed = began
	return nil
}

// age asks the wall clock too, since the monotonic one may stop while a machine sleeps.
func (h *hold) age() time.Duration { return max(time.Since(h.renewed), time.Since(h.renewed.Round(0))) }

// release may fail: the hold then lapses.
func (h *hold) release() { _ = h.store.Delete(h.name) }
