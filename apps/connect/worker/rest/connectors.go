package rest

import (
	"cmp"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/worker/rest/client"
	"github.com/troupe-broker/troupe/sdk/connect/worker"
)

func newInfo(from worker.Info) client.Info {
	info := client.Info{Name: from.Name, Config: from.Settings, Tasks: []client.TaskID{}, Type: from.Type}
	for task := range from.Tasks {
		info.Tasks = append(info.Tasks, client.TaskID{Connector: from.Name, Task: task})
	}
	return info
}

func (s *Server) list(r *request) (response, error) {
	names, expand := s.worker.Names(), r.URL.Query()["expand"]
	if len(expand) == 0 {
		return ok(append([]string{}, names...))
	}
	all := map[string]client.Connector{}
	for _, name := range names {
		info, infoErr := s.worker.Info(name)
		status, statusErr := s.worker.Status(name)
		if infoErr != nil || statusErr != nil { // it has just been deleted
			continue
		}
		var entry client.Connector
		if slices.Contains(expand, "info") {
			entry.Info = newInfo(info)
		}
		if slices.Contains(expand, "status") {
			entry.Status = s.newStatus(status)
		}
		all[name] = entry
	}
	return ok(all)
}

func (s *Server) info(r *request) (response, error) {
	info, err := s.worker.Info(r.name)
	return response{http.StatusOK, newInfo(info)}, err
}

func (s *Server) settings(r *request) (response, error) {
	info, err := s.worker.Info(r.name)
	return response{http.StatusOK, info.Settings}, err
}

func (s *Server) tasks(r *request) (response, error) {
	info, err := s.worker.Info(r.name)
	if err != nil {
		return response{}, err
	}
	settings := maps.Clone(info.Settings)
	settings["task.class"] = strings.TrimSuffix(settings["connector.class"], "Connector") + "Task"
	all := []client.Task{}
	for _, id := range newInfo(info).Tasks {
		all = append(all, client.Task{ID: id, Config: settings})
	}
	return ok(all)
}

func (s *Server) create(r *request) (response, error) {
	var body struct {
		Name         string      `json:"name"`
		Config       rawSettings `json:"config"`
		InitialState string      `json:"initial_state"`
		// Tasks and Type are ignored, so that the response of a GET can be sent back.
		Tasks any `json:"tasks"`
		Type  any `json:"type"`
	}
	if err := r.decode(&body, `{"name": "…", "config": {"connector.class": "…", …}}`); err != nil {
		return response{}, err
	}
	r.name = strings.TrimSpace(body.Name)
	settings, err := s.checkSettings(r, body.Config)
	if err != nil {
		return response{}, err
	}
	info, err := s.worker.Create(r.ctx, r.name, settings, strings.ToUpper(body.InitialState))
	return s.stored(r, info, true, err)
}

func (s *Server) put(r *request) (response, error) {
	raw, err := r.decodeSettings()
	if err != nil {
		return response{}, err
	}
	settings, err := s.checkSettings(r, raw)
	if err != nil {
		return response{}, err
	}
	info, isNew, err := s.worker.Put(r.ctx, r.name, settings)
	return s.stored(r, info, isNew, err)
}

// checkSettings makes the checks for which Kafka Connect has messages of their own.
func (s *Server) checkSettings(r *request, raw rawSettings) (map[string]string, error) {
	settings, problems := raw.texts()
	if given, isNamed := settings["name"]; isNamed && given != r.name {
		return nil, refusal(http.StatusBadRequest, "Connector name configuration (%.250s) doesn't match connector name in the URL (%.250s)",
			given, r.name)
	}
	settings["name"] = r.name
	if _, err := s.connectorClass(settings); err != nil {
		return nil, err
	}
	if len(problems) > 0 {
		return nil, allProblems(problems, s.worker.Validate(r.ctx, settings))
	}
	return settings, nil
}

func (s *Server) patch(r *request) (response, error) {
	raw, err := r.decodeSettings()
	if err != nil {
		return response{}, err
	}
	changes := map[string]*string{}
	for name, value := range raw {
		if value == nil {
			changes[name] = nil
			delete(raw, name)
		}
	}
	settings, problems := raw.texts()
	if len(problems) > 0 {
		return response{}, problems
	}
	for name, value := range settings {
		changes[name] = &value
	}
	info, err := s.worker.Patch(r.ctx, r.name, changes)
	return s.stored(r, info, false, err)
}

// stored returns the response to a change of settings.
func (s *Server) stored(r *request, info worker.Info, isNew bool, err error) (response, error) {
	if err != nil {
		return response{}, err
	}
	s.awaitTasks(r)
	shown := newInfo(info)
	shown.Warnings = listProblems(s.worker.Warnings(info.Name))
	shown.Behavior = s.worker.Behavior(info.Name)
	if !isNew {
		return ok(shown)
	}
	r.header.Set("Location", s.scheme()+cmp.Or(r.Host, s.Addr())+client.Path(info.Name))
	return response{http.StatusCreated, shown}, nil
}

func (s *Server) delete(r *request) (response, error) {
	switch purge := r.URL.Query()["purge"]; {
	case r.flag("purge"):
		return response{status: http.StatusNoContent}, s.worker.Purge(r.ctx, r.name)
	case purge != nil && !strings.EqualFold(purge[0], "false"):
		return response{}, refusal(http.StatusBadRequest, "The parameter purge must be true or false")
	}
	return response{status: http.StatusNoContent}, s.worker.Delete(r.ctx, r.name)
}

func (s *Server) topics(r *request) (response, error) {
	return ok(map[string]client.Topics{r.name: {Topics: s.worker.Topics(r.name)}})
}

func (s *Server) resetTopics(r *request) (response, error) {
	return response{status: http.StatusAccepted}, s.worker.ResetTopics(r.ctx, r.name)
}
