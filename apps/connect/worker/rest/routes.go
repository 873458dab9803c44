package rest

import (
	"cmp"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
)

// route is a method with a path, in which NAME stands for any name and TASK for a number.
type route struct {
	method string
	path   string
	serve  func(*request) (response, error)
}

func (s *Server) newRoutes() []route {
	return []route{
		{"GET", "", s.describe},
		{"GET", "health", s.health},
		{"GET", "metrics", s.metrics},
		{"GET", "connectors", s.list},
		{"POST", "connectors", s.create},
		{"GET", "connectors/NAME", s.info},
		{"DELETE", "connectors/NAME", s.delete},
		{"GET", "connectors/NAME/config", s.settings},
		{"PUT", "connectors/NAME/config", s.put},
		{"PATCH", "connectors/NAME/config", s.patch},
		{"PUT", "connectors/NAME/config/compare", s.compare},
		{"GET", "connectors/NAME/status", s.status},
		{"PUT", "connectors/NAME/pause", s.pause},
		{"PUT", "connectors/NAME/resume", s.resume},
		{"PUT", "connectors/NAME/stop", s.stop},
		{"POST", "connectors/NAME/restart", s.restart},
		{"GET", "connectors/NAME/tasks", s.tasks},
		{"GET", "connectors/NAME/tasks/TASK/status", s.taskStatus},
		{"POST", "connectors/NAME/tasks/TASK/restart", s.restartTask},
		{"GET", "connectors/NAME/topics", s.topics},
		{"PUT", "connectors/NAME/topics/reset", s.resetTopics},
		{"GET", "connectors/NAME/offsets", s.offsets},
		{"PATCH", "connectors/NAME/offsets", s.alterOffsets},
		{"DELETE", "connectors/NAME/offsets", s.resetOffsets},
		{"GET", "connector-plugins", s.plugins},
		{"GET", "connector-plugins/NAME/config", s.definitions},
		{"PUT", "connector-plugins/NAME/config/validate", s.validate},
		{"PUT", "takeover/validate", s.reviewTakeover},
		{"GET", "admin/loggers", s.loggers.list},
		{"GET", "admin/loggers/NAME", s.loggers.get},
		{"PUT", "admin/loggers/NAME", s.setLevel},
	}
}

// findRoute returns the route of a request, and sets the request's name and task. http.ServeMux
// would redirect odd paths, and refuse without JSON.
func (s *Server) findRoute(r *request) (found *route, methods []string) {
	segments := strings.Split(strings.Trim(cmp.Or(r.URL.RawPath, r.URL.EscapedPath()), "/"), "/")
	for i, candidate := range s.routes {
		if !slices.EqualFunc(strings.Split(candidate.path, "/"), segments, r.matches) {
			continue
		}
		methods = append(methods, candidate.method)
		if candidate.method == http.MethodGet {
			methods = append(methods, http.MethodHead)
		}
		if found == nil && slices.Contains(methods, r.Method) {
			found = &s.routes[i]
		}
	}
	return found, methods
}

func (r *request) matches(pattern, segment string) bool {
	segment, err := url.PathUnescape(segment)
	switch pattern {
	case "NAME":
		r.name = segment
		return err == nil && segment != ""
	case "TASK":
		r.task, err = strconv.Atoi(segment)
		return err == nil
	}
	return err == nil && pattern == segment
}
