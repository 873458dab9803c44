package backups

import (
	"context"
	"io"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/objstore"
)

const (
	defaultPatience = 2 * time.Minute
	storePauseMax   = 4 * time.Second
	// waitReportInterval is the least time between two reports of a store that is waited for.
	waitReportInterval = 10 * time.Second
	// hangingMin is how long a call takes that has run into its timeout.
	hangingMin = 10 * time.Second
)

// retrying repeats the requests to a store that is busy or down, until its patience or its context
// ends. Even then it tries once, so that an interrupted backup can save its progress.
type retrying struct {
	logview.Store
	ctx context.Context
	*waiting
}

// waiting is what the requests of one command share.
type waiting struct {
	patience time.Duration
	// report is nil, or gets the cause of a wait and the time that is left.
	report  func(cause error, left time.Duration)
	reports delay.Quota
	// hasGivenUp is set when a request has used up the patience. None is repeated until one succeeds.
	hasGivenUp atomic.Bool
	// silence is the error of that request if the store hangs. All later ones fail with it.
	silence atomic.Pointer[error]
}

// Patient returns a store that repeats each request for up to patience, unless it is refused. It
// calls report at the first failure, and then every ten seconds.
func Patient(ctx context.Context, store objstore.Store, patience time.Duration, report func(cause error, left time.Duration)) objstore.Store {
	return retrying{store, ctx, &waiting{patience: patience, report: report}}
}

// newRetrying keeps the patience of a store that is Patient already.
func newRetrying(ctx context.Context, store logview.Store, patience time.Duration) retrying {
	if r, ok := store.(retrying); ok {
		return retrying{r.Store, ctx, r.waiting}
	}
	return retrying{store, ctx, &waiting{patience: patience}}
}

// Close implements objstore.Store.
func (r retrying) Close() error {
	if c, ok := r.Store.(io.Closer); ok {
		return c.Close()
	}
	return nil
}

// try repeats a call. The patience begins anew whenever the call reports that it has advanced.
func (r retrying) try(call func(advanced func()) error) error {
	backoff := delay.Backoff{Min: retryBackoff, Max: storePauseMax}
	began, failures := time.Now(), 0
	for {
		if silence := r.silence.Load(); silence != nil {
			return *silence
		}
		sent := time.Now()
		err := call(func() {
			began = time.Now()
			sent = began
			failures = 0
		})
		if !objstore.IsFailure(err) {
			r.hasGivenUp.Store(false)
			return err
		}
		if objstore.IsPermanent(err) {
			return err
		}
		left := r.patience - time.Since(began)
		if left <= 0 || r.hasGivenUp.Load() {
			return r.giveUp(err, time.Since(sent))
		}
		if _, isDue := r.reports.Take(1, waitReportInterval); isDue && r.report != nil {
			r.report(err, left)
		}
		failures++
		pause := backoff.After(failures)
		if !delay.For(r.ctx, min(pause/2+rand.N(pause/2), left)) {
			return err
		}
	}
}

// giveUp returns an error that nobody waits for again. took is the duration of the last attempt.
func (w *waiting) giveUp(cause error, took time.Duration) error {
	err := objstore.Deniedf("the store has not been ready for %s (--timeout): %w", text.Duration(w.patience), cause)
	w.hasGivenUp.Store(true)
	if took >= min(w.patience, hangingMin) {
		w.silence.Store(&err)
	}
	return err
}

func (r retrying) Delete(name string) error {
	return r.try(func(func()) error { return r.Store.Delete(name) })
}

func (r retrying) Put(name string, data []byte) error {
	return r.try(func(func()) error { return r.Store.Put(name, data) })
}

func (r retrying) ReadAt(name string, into []byte, position int64) error {
	return r.try(func(func()) error { return r.Store.ReadAt(name, into, position) })
}

func (r retrying) Stat(name string) (o logview.Object, err error) {
	err = r.try(func(func()) (err error) {
		o, err = r.Store.Stat(name)
		return err
	})
	return o, err
}

// List passes each object on once, also if the listing has to begin again. Some servers list in no
// order, so it remembers all names.
func (r retrying) List(prefix string, each func(logview.Object) error) error {
	seen := map[string]bool{}
	var stopped error
	err := r.try(func(advanced func()) error {
		err := r.Store.List(prefix, func(o logview.Object) error {
			if !seen[o.Name] {
				seen[o.Name] = true
				stopped = each(o)
				advanced()
			}
			return stopped
		})
		if stopped != nil { // it is no error of the store
			return nil
		}
		return err
	})
	if stopped != nil {
		return stopped
	}
	return err
}
