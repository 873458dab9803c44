package worker

import (
	"context"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/worker/state"
	"github.com/troupe-broker/troupe/apps/connect/worker/task"
)

// Status is the state of a connector. As in Kafka Connect, it is Running also if tasks have failed.
type Status struct {
	Name, Type, State string
	// Worker is the name of the worker that has task 0; empty if there is none.
	Worker string
	// Lag is the number of offsets that a sink has not made durable; nil if it is unknown.
	Lag *int64
	// Facts are about the other system, such as the log that a database retains.
	Facts map[string]string
	// Tasks is empty while the connector is stopped.
	Tasks []TaskStatus
}

// TaskStatus is the state of a task. Its counters begin again when it moves or is restarted.
type TaskStatus struct {
	ID            int
	State, Worker string
	// Error is the last error, at ErrorTime. It stays after the task has recovered.
	Error     string
	ErrorTime time.Time
	// Failures counts how often the task has failed and started again.
	Failures int64
	// Records counts the records that were copied, and Skipped the records that errors.tolerance
	// has left out.
	Records, Skipped int64
	// IsFinished is set when a source has no more records.
	IsFinished bool
	// Details are the facts that the task reports, such as its progress.
	Details map[string]string

	lag   *int64
	facts map[string]string
}

func newTaskStatus(index int, worker string, s state.Status) TaskStatus {
	t := TaskStatus{ID: index, State: s.State, Worker: worker, Error: s.Error, Failures: s.Failures, Records: s.Records, Skipped: s.Skipped,
		IsFinished: s.IsFinished, Details: s.Details, lag: s.Lag, facts: s.Facts}
	if s.ErrorTime != 0 {
		t.ErrorTime = time.UnixMilli(s.ErrorTime)
	}
	return t
}

// newStatus reports a pause or a stop only when no task runs any more.
func newStatus(name, kind, target string, tasks []TaskStatus) Status {
	s := Status{Name: name, Type: kind, State: target, Worker: tasks[0].Worker, Lag: tasks[0].lag, Facts: tasks[0].facts, Tasks: tasks}
	switch {
	case slices.ContainsFunc(tasks, func(t TaskStatus) bool { return t.State != target && t.Worker != "" }):
		s.State = Running
	case target == Running && s.Worker == "":
		s.State = Unassigned
	case target == Stopped:
		s.Tasks = nil
	}
	return s
}

// Status returns the status of a connector.
func (w *Worker) Status(name string) (Status, error) {
	c, exists := w.configs.Get(name)
	if !exists {
		return Status{}, notFound(name)
	}
	return newStatus(name, typeOf(w.env.Catalog, c), c.Target, w.taskStatuses(name, c)), nil
}

func (w *Worker) taskStatuses(name string, c state.Connector) []TaskStatus {
	assignment, all := w.member.Assignment(), make([]TaskStatus, c.Tasks)
	for index := range all {
		id := state.TaskID{Connector: name, Task: index}
		owner := assignment.Owners[id]
		if owner == nil {
			all[index] = TaskStatus{ID: index, State: Unassigned}
			continue
		}
		reported, _ := w.statuses.Get(state.StatusKey{TaskID: id})
		if own, isOwn := w.supervisor.Status(id); isOwn && owner.Member == assignment.Self {
			reported = own
			reported.Member = owner.Member
		}
		if reported.Member != owner.Member {
			reported = state.Status{State: Unassigned}
		} else if reported.Order != task.Order(c, index) {
			reported = state.Status{State: Restarting}
		}
		all[index] = newTaskStatus(index, owner.Name, reported)
	}
	return all
}

// Topics returns the topics that a connector has used since it was created, or since ResetTopics.
func (w *Worker) Topics(name string) []string {
	topics := []string{}
	for _, key := range w.statuses.Keys() {
		if key.Connector == name && key.Topic != "" {
			topics = append(topics, key.Topic)
		}
	}
	slices.Sort(topics)
	return topics
}

// ResetTopics empties the list of Topics.
func (w *Worker) ResetTopics(ctx context.Context, name string) error {
	rows := map[state.StatusKey]*state.Status{}
	for _, topic := range w.Topics(name) {
		rows[state.StatusKey{TaskID: state.TaskID{Connector: name}, Topic: topic}] = nil
	}
	return w.statuses.Write(ctx, rows)
}
