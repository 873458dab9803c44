package runner

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/troupe-broker/troupe/internal/protocol/lag"
	"github.com/troupe-broker/troupe/sdk/streams/internal/state"
)

// progress is what a worker shows of its task. Any goroutine can call its methods.
type progress struct {
	mu sync.Mutex
	attempt
	// failure is the error of the last attempt, until a later one has succeeded. failures counts the
	// attempts in between.
	failure  error
	failures int
}

// attempt is the progress since a worker has last begun from what is committed.
type attempt struct {
	role  role
	began time.Time
	// ready is true once an active task is restored, and while a standby lacks little.
	ready bool
	// restored and toRestore count offsets of all changelogs.
	restored, toRestore int64
	// committed and ends have offsets of the inputs. committed is not changed in place.
	committed, ends map[string]int64
	// stuck is the error of a step that keeps failing.
	stuck error
}

// lastingFailures is the number of failures in a row that make a copy unhealthy.
const lastingFailures = 3

func (p *progress) begin(r role) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.attempt = attempt{role: r, began: time.Now(), ends: map[string]int64{}}
}

// end takes the result of an attempt. A change of the role is no failure.
func (p *progress) end(ctx context.Context, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.ready = false
	if err != nil && ctx.Err() == nil && !errors.Is(err, errMoved) {
		p.failure = err
		p.failures++
	}
}

func (p *progress) clearFailure() {
	p.failure = nil
	p.failures = 0
}

// setReplicas takes the offsets of the stores.
func (p *progress) setReplicas(all replicas) {
	missing, known := all.lag()
	if !known {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.restored = 0
	for _, r := range all {
		p.restored += r.at.Offset - r.from
	}
	p.toRestore = p.restored + missing
	if !p.role.active() {
		p.ready = missing <= caughtUpLag
	}
	if !p.role.active() && (missing == 0 || p.restored > 0 && p.ready) {
		p.clearFailure()
	}
}

// setRestored notes that an active task begins to process records at these offsets.
func (p *progress) setRestored(offsets map[string]int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.ready = true
	p.restored = p.toRestore
	p.committed = offsets
}

// setCommitted takes the offsets of a transaction that the stores have too.
func (p *progress) setCommitted(offsets map[string]int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.committed = offsets
	p.clearFailure()
}

// raiseEnd takes the high watermark of an input.
func (p *progress) raiseEnd(topic string, end int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.role.active() {
		p.ends[topic] = max(p.ends[topic], end)
	}
}

// setStepError takes the error of a step after a number of failures in a row.
func (p *progress) setStepError(err error, failures int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.stuck = nil
	if failures >= lastingFailures {
		p.stuck = err
	}
}

// status describes the task in a role, which the worker may not have yet.
func (p *progress) status(r role) TaskStatus {
	p.mu.Lock()
	defer p.mu.Unlock()
	s := TaskStatus{Role: r.name(), Phase: Restoring}
	if r != p.role || p.began.IsZero() {
		return s
	}
	s.began = p.began
	s.Restored = p.restored
	s.ToRestore = p.toRestore
	total := int64(0)
	if p.ready && r.active() {
		s.Lag = map[string]int64{}
		for topic, end := range p.ends {
			s.Lag[topic] = lag.Of(lag.Position{Committed: p.committed[topic], End: end}).Records
			total += s.Lag[topic]
		}
	}
	if len(s.Lag) > 0 && total == 0 { // there is no commit that could succeed
		p.clearFailure()
	}
	s.Err = p.stuck
	_, ofStore := errors.AsType[state.Failure](p.failure)
	if p.failures >= lastingFailures || ofStore && !errors.Is(p.failure, state.ErrDamaged) {
		s.Err = p.failure
	}
	if s.Err != nil {
		s.Phase = Failing
	} else if p.ready {
		s.Phase = Running
	}
	return s
}
