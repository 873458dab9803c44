package runner

import (
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/sdk/streams/internal/graph"
	"github.com/troupe-broker/troupe/sdk/streams/internal/placement"
	"github.com/troupe-broker/troupe/sdk/streams/internal/task"
)

// faults has the reasons why tasks that do commit have missing or wrong results. It judges the
// tasks of a part together, since each can have few records.
type faults struct {
	session *session
	// watches has a *graph.Meeting as each key. Parts with one task have none.
	watches  map[any]*placement.Watch
	meetings map[*graph.Part][]*graph.Meeting

	mu      sync.Mutex
	streaks map[*graph.Part][]*namedStreak
}

// namedStreak is the streak of an input or a store in all tasks.
type namedStreak struct {
	task.Streak
	name string
}

func newFaults(s *session) *faults {
	f := &faults{session: s, watches: map[any]*placement.Watch{}, meetings: map[*graph.Part][]*graph.Meeting{},
		streaks: map[*graph.Part][]*namedStreak{}}
	for _, m := range s.plan.Meetings {
		part := s.plan.PartOf(m.Store)
		if s.layout.partitions[part] == 1 {
			continue
		}
		var names []string
		for _, in := range m.Inputs {
			var topics []string
			for _, source := range in.Sources() {
				topics = append(topics, source.Topic.In(s.plan.App))
			}
			slices.Sort(topics)
			names = append(names, strings.Join(slices.Compact(topics), " or "))
		}
		f.watches[m] = placement.NewWatch(s.layout.partitions[part], m.NeedsMurmur2(), names...)
		f.meetings[part] = append(f.meetings[part], m)
	}
	return f
}

// noteCommit takes what a task has committed, and logs the faults that begin or end with it.
func (f *faults) noteCommit(part *graph.Part, sealed *task.Sealed) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for i, streak := range sealed.Streaks.Inputs {
		f.append(part, "records of "+part.Inputs[i].Topic, streak)
	}
	for store, streak := range sealed.Streaks.Results {
		f.append(part, "results of "+store, streak)
	}
}

func (f *faults) append(part *graph.Part, name string, later task.Streak) {
	i := slices.IndexFunc(f.streaks[part], func(s *namedStreak) bool { return s.name == name })
	if i < 0 {
		i = len(f.streaks[part])
		f.streaks[part] = append(f.streaks[part], &namedStreak{name: name})
	}
	streak := f.streaks[part][i]
	failed := streak.AllFail()
	streak.Append(later)
	switch {
	case streak.AllFail() && !failed:
		f.session.log(kgo.LogLevelError, "all records of an input go to the dead letters", "err", f.describe(streak))
	case failed && !streak.AllFail():
		f.session.log(kgo.LogLevelInfo, "records of an input succeed again", "input", name)
	}
}

func (f *faults) describe(s *namedStreak) error {
	return fmt.Errorf("the last %d %s have all gone to the dead letters in %s: %v", s.Failed, s.name, f.session.config.DeadLetters, s.Reason)
}

// of returns the first fault of a part, or nil.
func (f *faults) of(part *graph.Part) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, streak := range f.streaks[part] {
		if streak.AllFail() {
			return f.describe(streak)
		}
	}
	return nil
}

// Foreign reports whether a store is known to have keys in other tasks than Java's partitioner
// would choose.
func (r *Runner) Foreign(store string) bool {
	s := r.session.Load()
	return s != nil && slices.ContainsFunc(s.faults.meetings[r.plan.PartOf(store)], func(m *graph.Meeting) bool {
		return s.faults.watches[m].Foreign()
	})
}
