//go:build integration

package kinds

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"
)

// run takes the workloads of some kinds through a sequence of operations.
type run struct {
	t       *testing.T
	began   time.Time
	chance  *rand.Rand
	site    *site
	runners []*runner
	// primary is the cluster of the site.
	primary *cluster
}

func newRun(t *testing.T, seed uint64, kinds []kind) *run {
	r := &run{t: t, began: time.Now(), chance: rand.New(rand.NewPCG(seed, 1)), site: &site{t: t}}
	for _, k := range kinds {
		r.runners = append(r.runners, &runner{kind: k, site: r.site})
	}
	return r
}

// perform starts a cluster and the workloads, and checks them after each operation.
func (r *run) perform(sequence ...operation) {
	isComplete := false
	defer func() {
		r.stopClients()
		for _, w := range r.runners {
			if !isComplete && w.failure == nil {
				w.failure = errors.New("the operation has failed")
			}
		}
	}()
	r.setUp(sequence)
	for _, op := range sequence {
		if !op.needsLastLevel {
			r.leaveRelease()
		}
		op.perform(r)
		r.verify("after " + op.name)
	}
	isComplete = true
}

// setUp holds the level of the last release if an operation needs that.
func (r *run) setUp(sequence []operation) {
	v := version{program: thisProgram(r.t)}
	switch i := slices.IndexFunc(sequence, func(op operation) bool { return op.needsLastLevel }); {
	case i == 0:
		v = version{program: releasedProgram(r.t)}
	case i > 0:
		v.hold = lastLevel
	}
	for _, w := range r.runners {
		w.isLeftOut = w.needsNewestLevel && v != version{program: thisProgram(r.t)}
		w.isUntried = w.isLeftOut
	}
	r.moveTo(startCluster(r.t, v))
	r.each("creating", (*runner).create)
	r.startClients()
	r.verify("before any operation")
}

// each calls a function for all kinds that take part, at the same time.
func (r *run) each(when string, call func(*runner, context.Context) error) {
	var calls sync.WaitGroup
	began := time.Now()
	took := make([]time.Duration, len(r.runners))
	for i, w := range r.runners {
		if !w.takesPart() {
			continue
		}
		calls.Go(func() {
			if err := call(w, r.t.Context()); err != nil {
				w.failure = fmt.Errorf("%s: %w", when, err)
				r.t.Errorf("the kind %s fails %v", w.name, w.failure)
				w.stop(r.t.Context())
			}
			took[i] = time.Since(began)
		})
	}
	calls.Wait()
	slowest := slices.Index(took, slices.Max(took))
	r.t.Logf("%5.1f s: %s (%.1f s for %s)", began.Sub(r.began).Seconds(), when, took[slowest].Seconds(),
		r.runners[slowest].name)
}

func (r *run) startClients() { r.each("starting", (*runner).start) }

func (r *run) stopClients() { r.each("stopping", (*runner).stop) }

// verify checks all workloads. Those that are done stay idle until the last one is.
func (r *run) verify(when string) {
	r.each(when, (*runner).verify)
	r.takeSteps()
}

// takeSteps has the paused workloads continue.
func (r *run) takeSteps() {
	for _, w := range r.runners {
		if w.takesPart() {
			w.takeSteps(r.t.Context())
		}
	}
}

// letWork gives the workloads the time for a few steps.
func (r *run) letWork() { time.Sleep(3 * pace) }

// moveTo points the site at a cluster and its program. The workloads must be stopped.
func (r *run) moveTo(c *cluster) {
	r.primary = c
	r.site.mu.Lock()
	defer r.site.mu.Unlock()
	r.site.endpoints = c.endpoints
	r.site.release = c.program
}

// resumeAfter starts the workloads on a cluster that lacks their newest work.
func (r *run) resumeAfter(lost setback, c *cluster) {
	r.moveTo(c)
	r.site.mu.Lock()
	r.site.setbacks = append(r.site.setbacks, lost)
	r.site.mu.Unlock()
	r.each("resuming", func(w *runner, ctx context.Context) error {
		work, ok := w.work.(resumer)
		if !ok {
			return nil
		}
		return callWithin(ctx, *patience, func(ctx context.Context) error { return work.resume(ctx, lost) })
	})
	r.startClients()
}

func (r *run) anyNode() *node { return r.primary.nodes[r.chance.IntN(len(r.primary.nodes))] }
