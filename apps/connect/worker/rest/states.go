package rest

import (
	"context"
	"net/http"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/worker/rest/client"
	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/sdk/connect/worker"
)

// startTimeout is how long a change waits for its tasks.
const startTimeout = 2 * time.Second

func (s *Server) newStatus(from worker.Status) client.Status {
	status := client.Status{Name: from.Name, Type: from.Type, Lag: from.Lag, Facts: from.Facts, Tasks: []client.TaskStatus{},
		Connector: client.State{State: from.State, Worker: from.Worker, Version: s.options.Version}}
	for _, t := range from.Tasks {
		task := client.TaskStatus{ID: t.ID, State: t.State, Worker: t.Worker, Version: s.options.Version, LastError: t.Error,
			LastErrorTime: t.ErrorTime.UTC(), Failures: t.Failures, Records: t.Records, Skipped: t.Skipped, IsFinished: t.IsFinished,
			Details: t.Details}
		if t.State == worker.Failed {
			task.Trace = t.Error
		}
		status.Tasks = append(status.Tasks, task)
	}
	return status
}

func (s *Server) status(r *request) (response, error) {
	status, err := s.worker.Status(r.name)
	return response{http.StatusOK, s.newStatus(status)}, orNotFound(err, "No status found for connector %.250s", r.name)
}

func (s *Server) taskStatus(r *request) (response, error) {
	status, err := s.worker.Status(r.name)
	if err != nil || r.task < 0 || r.task >= len(status.Tasks) {
		return response{}, refusal(http.StatusNotFound, "No status found for task %.250s-%d", r.name, r.task)
	}
	return ok(s.newStatus(status).Tasks[r.task])
}

// awaitTasks waits a moment until the tasks have taken up a change. Scripts that were written for
// a standalone worker of Java read the status at once.
func (s *Server) awaitTasks(r *request) {
	ctx, cancel := context.WithTimeout(r.ctx, startTimeout)
	defer cancel()
	for {
		status, err := s.worker.Status(r.name)
		isPending := status.Worker == "" || slices.ContainsFunc(status.Tasks, func(t worker.TaskStatus) bool {
			return t.State != status.State && t.State != worker.Failed
		})
		if err != nil || !isPending || !delay.For(ctx, 10*time.Millisecond) {
			return
		}
	}
}

func (s *Server) setState(r *request, target string, status int) (response, error) {
	err := s.worker.SetState(r.ctx, r.name, target)
	if err == nil && target == worker.Running {
		s.awaitTasks(r)
	}
	return response{status: status}, orNotFound(err, "Unknown connector %.250s", r.name)
}

func (s *Server) pause(r *request) (response, error) {
	return s.setState(r, worker.Paused, http.StatusAccepted)
}

func (s *Server) resume(r *request) (response, error) {
	return s.setState(r, worker.Running, http.StatusAccepted)
}

func (s *Server) stop(r *request) (response, error) {
	return s.setState(r, worker.Stopped, http.StatusNoContent)
}

// restart without parameters restarts all tasks, since a connector has nothing else that runs.
func (s *Server) restart(r *request) (response, error) {
	includeTasks, onlyFailed := r.flag("includeTasks"), r.flag("onlyFailed")
	if !includeTasks && !onlyFailed {
		return s.restartAndWait(r)
	}
	before, err := s.worker.Status(r.name)
	status := s.newStatus(before)
	if !onlyFailed {
		status.Connector.State = worker.Restarting
	}
	var chosen []int
	for i, task := range status.Tasks {
		if includeTasks && (!onlyFailed || task.State == worker.Failed) {
			chosen = append(chosen, task.ID)
			status.Tasks[i].State = worker.Restarting
			status.Tasks[i].Trace = ""
		}
	}
	if len(chosen) > 0 {
		_, err = s.restartAndWait(r, chosen...)
	}
	return response{http.StatusAccepted, status}, orNotFound(err, "Unknown connector: %.250s", r.name)
}

func (s *Server) restartTask(r *request) (response, error) {
	if _, err := s.worker.Info(r.name); err != nil {
		return response{}, err
	}
	result, err := s.restartAndWait(r, r.task)
	return result, orNotFound(err, "Task %s-%d not found", r.name, r.task)
}

func (s *Server) restartAndWait(r *request, tasks ...int) (response, error) {
	err := s.worker.Restart(r.ctx, r.name, tasks...)
	if err == nil {
		s.awaitTasks(r)
	}
	return response{status: http.StatusNoContent}, err
}
