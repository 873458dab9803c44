package rest

import (
	"log/slog"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"
)

const (
	rootLogger         = "root"
	loggersMax         = 100
	loggerNameBytesMax = 250
)

// loggers has the levels of Java's loggers. A worker has one log, which gets the lowest of them.
type loggers struct {
	// level can be nil.
	level *slog.LevelVar

	mu     sync.Mutex
	byName map[string]logger
}

type logger struct {
	Level string `json:"level"`
	// Modified is in milliseconds since 1970; nil for the level of the start.
	Modified *int64 `json:"last_modified"`
}

// levelNames begins 8 below slog.LevelInfo, and has steps of 4.
func levelNames() []string {
	return []string{"TRACE", "DEBUG", "INFO", "WARN", "ERROR", "FATAL", "OFF"}
}

// all returns the loggers by their names. The caller holds the mutex.
func (l *loggers) all() map[string]logger {
	if l.byName == nil {
		level := slog.LevelInfo
		if l.level != nil {
			level = l.level.Level()
		}
		l.byName = map[string]logger{rootLogger: {Level: levelNames()[min(max(int(level)/4+2, 0), len(levelNames())-1)]}}
	}
	return l.byName
}

func (l *loggers) list(*request) (response, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return ok(maps.Clone(l.all()))
}

func (l *loggers) get(r *request) (response, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if found, exists := l.all()[loggerName(r.name)]; exists {
		return ok(found)
	}
	return response{}, refusal(http.StatusNotFound, "Logger %.250s not found.", r.name)
}

func loggerName(given string) string {
	if strings.EqualFold(given, rootLogger) {
		return rootLogger
	}
	return given
}

// set gives a level to a logger and to those below it, and returns their names.
func (l *loggers) set(name, level string) (changed []string, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	all, now, lowest := l.all(), time.Now().UnixMilli(), len(levelNames())
	if _, exists := all[name]; !exists && (len(all) >= loggersMax || len(name) > loggerNameBytesMax) {
		return nil, refusal(http.StatusBadRequest, "A worker has at most %d loggers, with names of up to %d bytes",
			loggersMax, loggerNameBytesMax)
	}
	all[name] = logger{}
	for _, other := range slices.Sorted(maps.Keys(all)) {
		if name == rootLogger || other == name || strings.HasPrefix(other, name+".") {
			all[other] = logger{level, &now}
			changed = append(changed, other)
		}
		lowest = min(lowest, slices.Index(levelNames(), all[other].Level))
	}
	l.level.Set(slog.Level(4 * (lowest - 2)))
	return changed, nil
}

func (s *Server) setLevel(r *request) (response, error) {
	var body map[string]any
	if err := r.decode(&body, `{"level": "DEBUG"}`); err != nil {
		return response{}, err
	}
	given, _ := body["level"].(string)
	level, isForCluster := strings.ToUpper(given), strings.EqualFold(r.URL.Query().Get("scope"), "cluster")
	if level == "ALL" {
		level = "TRACE"
	}
	switch {
	case body["level"] == nil:
		return response{}, refusal(http.StatusBadRequest, "Desired 'level' parameter was not specified in request.")
	case !slices.Contains(levelNames(), level):
		return response{}, refusal(http.StatusNotFound, "invalid log level '%.40s'.", given)
	case s.loggers.level == nil:
		return response{}, refusal(http.StatusBadRequest, "The level of this worker's log cannot be changed")
	case isForCluster && s.hasSeveralWorkers():
		return response{}, refusal(http.StatusBadRequest, "scope=cluster is not supported with several workers: set the level at each")
	}
	changed, err := s.loggers.set(loggerName(r.name), level)
	if isForCluster {
		return response{status: http.StatusNoContent}, err
	}
	return response{http.StatusOK, changed}, err
}

// hasSeveralWorkers reports whether tasks run at more than one.
func (s *Server) hasSeveralWorkers() bool {
	workers := map[string]bool{}
	for _, status := range s.statuses() {
		for _, task := range status.Tasks {
			workers[task.Worker] = true
		}
	}
	delete(workers, "")
	return len(workers) > 1
}
