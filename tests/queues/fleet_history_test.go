//go:build integration

package queues

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

// workerProcess is one start of a worker.
type workerProcess struct {
	language string
	// last is the time of its last event.
	last   time.Time
	killed bool
}

// handlerRun is one call of a handler.
type handlerRun struct {
	process      *workerProcess
	began, ended time.Time
	// outcome is the handler's last event.
	outcome string
}

// runHistory has the calls of handlers by the names of their jobs.
type runHistory struct {
	mu   sync.Mutex
	runs map[string][]*handlerRun
}

func (h *runHistory) add(p *workerProcess, event, name string, at time.Time) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.runs == nil {
		h.runs = map[string][]*handlerRun{}
	}
	p.last = at
	p.killed = p.killed || strings.HasPrefix(name, "kills")
	if event == "begin" {
		h.runs[name] = append(h.runs[name], &handlerRun{process: p, began: at, outcome: event})
		return
	}
	for _, r := range h.runs[name] {
		if r.process == p && r.ended.IsZero() {
			r.ended = at
			r.outcome = event
			return
		}
	}
}

// count returns how often a job has begun.
func (h *runHistory) count(name string) int {
	h.mu.Lock()
	defer h.mu.Unlock()
	return len(h.runs[name])
}

// done counts the successful runs by job and by language.
func (h *runHistory) done() (byJob, byLanguage map[string]int) {
	h.mu.Lock()
	defer h.mu.Unlock()
	byJob, byLanguage = map[string]int{}, map[string]int{}
	for name, runs := range h.runs {
		for _, r := range runs {
			if r.outcome == "done" {
				byJob[name]++
				byLanguage[r.process.language]++
			}
		}
	}
	return byJob, byLanguage
}

// end is when the handler has returned, or else the last sign of its process.
func (r *handlerRun) end() time.Time {
	if r.ended.IsZero() {
		return r.process.last
	}
	return r.ended
}

// repeatCause returns why a good job needed another run after this one.
func (r *handlerRun) repeatCause() string {
	switch {
	case r.outcome == "failed":
		return "failed in the outage"
	case r.outcome == "interrupted":
		return "interrupted by a deploy"
	case r.outcome == "unlocked":
		return "lost its lock"
	case r.outcome == "begin":
		return "crashed beside a poison job"
	case r.process.killed && r.process.last.Sub(r.ended) < time.Second:
		return "done just before a crash"
	}
	return "done, but its result was lost"
}

// report logs the repeats of good jobs by language and cause. It returns the runs that began while
// another of the same job was under way. All workers must have ended.
func (h *runHistory) report(t *testing.T) (concurrent []string) {
	repeats := map[string]int{}
	for name, runs := range h.runs {
		if isPoison(name) {
			t.Logf("%s ran %d times", name, len(runs))
			continue
		}
		slices.SortFunc(runs, func(a, b *handlerRun) int { return a.began.Compare(b.began) })
		for i, next := range runs[1:] {
			r := runs[i]
			repeats[r.process.language+": "+r.repeatCause()]++
			if next.began.Before(r.end()) {
				concurrent = append(concurrent, fmt.Sprintf("%s in %s from %s to %s, and in %s from %s", name,
					r.process.language, r.began.Format(time.StampMilli), r.end().Format(time.StampMilli),
					next.process.language, next.began.Format(time.StampMilli)))
			}
		}
	}
	for _, cause := range slices.Sorted(maps.Keys(repeats)) {
		t.Logf("%5d repeats after %s", repeats[cause], cause)
	}
	t.Logf("%5d concurrent runs of one job", len(concurrent))
	return concurrent
}

func isPoison(name string) bool {
	return strings.HasPrefix(name, "kills") || strings.HasPrefix(name, "raises")
}
