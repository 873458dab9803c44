// Package runner runs a topology against brokers, as one copy of an application.
//
// A session lasts as long as the topics stay the same. It has a membership in the application's
// group, a worker with a goroutine for each task, and a committer. Workers hand it what they have
// sealed, and it writes that in one transaction with their offsets.
//
// Safety rests on the group's generation. A task can be given to another copy at once, because the
// coordinator then refuses the old copy's offsets, and the new copy waits for those that it has
// accepted. After any failure a task starts again from what is committed.
//
// # Stores
//
// A copy that was stopped or paused for longer than delete.retention.ms of a changelog or a global
// table restores the store if it may have missed a tombstone. It also compares the last record of
// each store with the log's, and restores the store if they differ or compaction has removed that
// record. A store that is ahead of its changelog after a restore of the brokers is restored at
// once, or after 30 seconds if release 0.4.0 or older last wrote it.
//
// # Topics
//
// Two applications never share an internal topic: if application a has the store b-c and a-b has
// the store c, the second to start is refused. So is a name that differs from another topic's only
// in . and _. The backup of the group's offsets is in the second partition of APP-topology.
//
// The application learns a topic's limits from rejected writes, which needs no extra permission.
// The transaction is aborted, and some of its records are sent alone and aborted too. Then the
// topic gets smaller batches, or the refused records are dead-lettered. For the next minute, so are
// all records that are as large before compression, as old, or as far in the future.
package runner

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/internal/client/fault"
	"github.com/troupe-broker/troupe/internal/client/link"
	"github.com/troupe-broker/troupe/internal/client/tracing"
	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/streams/internal/graph"
	"github.com/troupe-broker/troupe/sdk/streams/internal/state"
	"github.com/troupe-broker/troupe/sdk/streams/internal/task"
)

// Config has the settings of package streams, with their defaults filled in.
type Config struct {
	// BufferBytes limits what all tasks have produced and not committed.
	BufferBytes int
	// FetchBytes is for the records that all tasks have fetched and not processed.
	FetchBytes     int
	CommitInterval time.Duration
	IdleTimeout    time.Duration
	SessionTimeout time.Duration
	Standbys       int
	Retries        int
	Replicas       int16
	DeadLetters    string
	LateRecords    string
	// LateRecordsByDefault is true if the user has not chosen LateRecords.
	LateRecordsByDefault bool
	// Address is where other copies send queries.
	Address string
	// Tracer is nil while tracing is off.
	Tracer *tracing.Tracer
}

// Runner is one copy of an application.
type Runner struct {
	client link.Client
	plan   *graph.Plan
	config Config
	engine state.Engine

	Totals    task.Totals
	Disorders Disorders
	// started is true once Run has found its topics. Later it waits for an input that is missing.
	started bool
	// Commits and Aborts count transactions.
	Commits, Aborts atomic.Int64
	// starting is why the next session cannot begin.
	starting trouble
	// session is nil between two sessions.
	session atomic.Pointer[session]
}

// New returns a runner that has not started.
func New(client link.Client, plan *graph.Plan, config Config) *Runner {
	return &Runner{client: client, plan: plan, config: config}
}

// errTopicsChanged ends a session, and lets the next one begin.
var errTopicsChanged = errors.New("the application's topics have changed")

// Run works until ctx ends, and then commits and returns nil. Before that it returns only an error
// that no wait can cure.
func (r *Runner) Run(ctx context.Context, engine state.Engine) error {
	r.engine = engine
	r.started = false
	var fenced fencings
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	closed := fault.Explain(r.plan.App, kgo.ErrClientClosed)
	defer context.AfterFunc(r.client.Closed(), func() { cancel(closed) })()
	for ctx.Err() == nil {
		topics, err := r.prepareTopics(ctx)
		if err != nil && ctx.Err() != nil {
			break
		}
		if err == nil {
			r.started = true
			err = runSession(ctx, r, topics)
			if failure := r.recordMisplaced(ctx, err); failure != nil {
				return errors.Join(err, failure)
			}
		}
		replaced := errors.Is(err, kerr.FencedInstanceID)
		if replaced && fenced.add(time.Now()) {
			return fmt.Errorf("another copy has the same state directory, or a copy of it: give each an empty one of its own (%w)", kerr.FencedInstanceID)
		}
		if replaced || errors.Is(err, errTopicsChanged) {
			r.warn("a stream application starts again", "err", err)
			requestBackoff.Wait(ctx, 1)
		} else if err != nil {
			return err
		}
	}
	if context.Cause(ctx) == closed {
		return closed
	}
	return nil
}

// fencings has the recent times at which another member has taken the copy's place in the group.
// Once, that can be a delayed request of the copy itself, or of the process before it.
type fencings []time.Time

// add adds a time, and reports whether there must be a second copy with the same ID.
func (f *fencings) add(now time.Time) bool {
	const fencingsMax, within = 3, time.Minute
	*f = append(slices.DeleteFunc(*f, func(at time.Time) bool { return now.Sub(at) > within }), now)
	return len(*f) >= fencingsMax
}

func (r *Runner) log(level kgo.LogLevel, message string, keyValues ...any) {
	r.client.Log(level, message, append([]any{"application", r.plan.App}, keyValues...)...)
}

func (r *Runner) warn(message string, keyValues ...any) {
	r.log(kgo.LogLevelWarn, message, keyValues...)
}

// isFatal reports whether an error ends the application.
func isFatal(err error) bool { return fault.VerdictOf(err).Stop || fault.Incurable(err) }

// fatal marks an error as one that ends the application.
func fatal(err error) error { return sdk.Stop(err) }

// persist repeats try until it succeeds, its error is fatal, or ctx ends.
func (r *Runner) persist(ctx context.Context, what string, try func() error) error {
	var warnings limiter
	for failures := 1; ; failures++ {
		err := try()
		if err == nil || isFatal(err) || ctx.Err() != nil {
			return err
		}
		if failures >= quietFailures && warnings.allow() {
			r.warn("a stream application waits for the brokers", "request", what, "err", err)
		}
		requestBackoff.Wait(ctx, failures)
	}
}

// quietFailures is how many failures in a row a failover can cause.
const quietFailures = 12

// requestBackoff is the pause after failures in a row.
var requestBackoff = delay.Backoff{Min: 10 * time.Millisecond, Max: time.Second}

// limiter allows one line of a log in ten seconds. Any goroutine can use it.
type limiter struct{ quota delay.Quota }

func (l *limiter) allow() bool {
	_, ok := l.quota.Take(1, 10*time.Second)
	return ok
}
