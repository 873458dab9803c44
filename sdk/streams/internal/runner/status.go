package runner

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/troupe-broker/troupe/sdk/streams/internal/task"
)

// The roles and phases of tasks, as package streams and the metrics name them.
const (
	Active  = "active"
	Standby = "standby"
	Warmup  = "warmup"

	Restoring = "restoring"
	Running   = "running"
	Failing   = "failing"
)

func (r role) name() string {
	switch {
	case r.active():
		return Active
	case r.warmup:
		return Warmup
	}
	return Standby
}

// TaskStatus is described in package streams.
type TaskStatus struct {
	ID                  task.ID
	Role, Phase         string
	Restored, ToRestore int64
	Lag                 map[string]int64
	Err                 error
	// began is when the task has last begun from what is committed.
	began time.Time
}

// Tasks returns the tasks of the last assignment, in the order of their names.
func (r *Runner) Tasks() []TaskStatus {
	s := r.session.Load()
	if s == nil {
		return nil
	}
	all := s.tasks()
	for i, t := range all {
		if t.Role != Active || t.Phase != Running {
			continue
		}
		if err := s.faults.of(s.plan.Part(t.ID.Part)); err != nil {
			all[i].Phase = Failing
			all[i].Err = err
		}
	}
	return all
}

func (s *session) tasks() (all []TaskStatus) {
	roles := s.group.roles()
	s.mu.Lock()
	defer s.mu.Unlock()
	for id, role := range roles {
		status := TaskStatus{Role: role.name(), Phase: Restoring}
		if w := s.workers[id]; w != nil {
			status = w.progress.status(role)
		}
		status.ID = id
		all = append(all, status)
	}
	slices.SortFunc(all, func(a, b TaskStatus) int {
		return cmp.Or(cmp.Compare(a.ID.Part, b.ID.Part), cmp.Compare(a.ID.Partition, b.ID.Partition))
	})
	return all
}

// trouble is the last error of something that is done again and again. It is nil after a success.
type trouble struct {
	mu  sync.Mutex
	err error
}

func (t *trouble) set(err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.err = err
}

func (t *trouble) get() error {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.err
}

var (
	errNotJoined  = errors.New("the copy has not joined its group yet")
	errSuperseded = errors.New("the copy gets no tasks, because a newer one has other topics or stores")
)

// Health returns why the copy cannot process records, or loses a part of them, or nil.
func (r *Runner) Health() error {
	s := r.session.Load()
	if s == nil {
		return cmp.Or(r.starting.get(), errNotJoined)
	}
	if err := cmp.Or(s.outage.get(), s.group.trouble.get(), s.globals.pending()); err != nil {
		return err
	}
	for _, t := range r.Tasks() {
		if t.Err != nil {
			return fmt.Errorf("task %s: %w", t.ID, t.Err)
		}
	}
	return nil
}

// Pending returns nil if the copy is in its group, and all of its active tasks are restored.
// Otherwise it returns what the copy waits for.
func (r *Runner) Pending() error {
	s := r.session.Load()
	if s == nil || s.group.trouble.get() != nil || s.globals.pending() != nil {
		return cmp.Or(r.Health(), errNotJoined)
	}
	for _, t := range s.tasks() {
		if t.Role == Active && t.Phase != Running {
			return fmt.Errorf("task %s: %w", t.ID, cmp.Or(t.Err, fmt.Errorf("%d of %d offsets are restored", t.Restored, t.ToRestore)))
		}
	}
	return nil
}
