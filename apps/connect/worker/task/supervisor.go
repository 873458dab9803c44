package task

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"sync"
	"time"

	"go.opentelemetry.io/otel/trace"

	"github.com/troupe-broker/troupe/apps/connect/worker/plan"
	"github.com/troupe-broker/troupe/apps/connect/worker/state"
)

// stopGrace is how long a task that is stopped may take for its last commit. One whose connector
// still runs after twice that time is left behind.
const stopGrace = 5 * time.Second

// stopGracesMax bounds how often a sink gets that time while it commits one table after another.
const stopGracesMax = 12

// Environment is what all tasks of a process share.
type Environment struct {
	Cluster *state.Cluster
	Offsets *state.Offsets
	// Statuses is nil outside a worker.
	Statuses *state.Statuses
	Catalog  *plan.Catalog
	Log      *slog.Logger
	// Traces is nil while tracing is off.
	Traces trace.TracerProvider
	// Newest returns a connector with every change before the call; ok is false if it is deleted.
	Newest func(ctx context.Context, name string) (c state.Connector, ok bool, err error)
	// Changed is called when the state of a task has changed. It must not block.
	Changed func()
}

// Order identifies what a task of a connector is to do. A task starts again when it changes.
func Order(c state.Connector, index int) string {
	return fmt.Sprintf("%s %s %d", c.Version(), c.Target, c.Restarts[index])
}

// Supervisor has the tasks of one process. Any goroutine can call its methods.
type Supervisor struct {
	env *Environment

	mu    sync.Mutex
	tasks map[state.TaskID]*runner
	// leaving has the tasks that were stopped without a successor, until they have ended.
	leaving map[state.TaskID]*runner
}

// NewSupervisor returns one without tasks.
func NewSupervisor(env *Environment) *Supervisor {
	return &Supervisor{env: env, tasks: map[state.TaskID]*runner{}, leaving: map[state.TaskID]*runner{}}
}

// Set starts, replaces and stops tasks so that these run. It does not wait.
func (s *Supervisor) Set(wanted map[state.TaskID]state.Connector) {
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.leaving, func(_ state.TaskID, r *runner) bool { return r.hasEnded() })
	for id, r := range s.tasks {
		if c, stays := wanted[id]; !stays || Order(c, id.Task) != r.order {
			r.stop()
			s.leaving[id] = r
			delete(s.tasks, id)
		}
	}
	for id, c := range wanted {
		if s.tasks[id] == nil {
			s.tasks[id] = startRunner(s.env, id, c, s.leaving[id])
			delete(s.leaving, id)
		}
	}
}

// Statuses returns those of all tasks, without a Member.
func (s *Supervisor) Statuses() map[state.TaskID]state.Status {
	s.mu.Lock()
	defer s.mu.Unlock()
	all := map[state.TaskID]state.Status{}
	for id, r := range s.tasks {
		all[id] = r.report.snapshot()
	}
	return all
}

// TakeTopics returns the topics that tasks have used since the last call.
func (s *Supervisor) TakeTopics() (all []state.StatusKey) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for id, r := range s.tasks {
		for topic := range r.report.takeTopics() {
			all = append(all, state.StatusKey{TaskID: state.TaskID{Connector: id.Connector}, Topic: topic})
		}
	}
	return all
}

// Close stops all tasks, and returns their last statuses when they have ended.
func (s *Supervisor) Close() map[state.TaskID]state.Status {
	s.Set(nil)
	s.mu.Lock()
	leaving := maps.Clone(s.leaving)
	s.mu.Unlock()
	last := map[state.TaskID]state.Status{}
	for id, r := range leaving {
		r.awaitEnd()
		if !r.hasEnded() {
			r.report.fail("the task has not ended in time")
		}
		last[id] = r.report.snapshot()
	}
	return last
}

// Status returns that of one task, without a Member. ok is false if this process does not have it.
func (s *Supervisor) Status(id state.TaskID) (status state.Status, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if r := s.tasks[id]; r != nil {
		return r.report.snapshot(), true
	}
	return state.Status{}, false
}
