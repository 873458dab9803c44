package chaos

import (
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/internal/history"
)

// explanation is what is known of a seed's failure.
type explanation struct {
	// History is from the run with the fewest faults.
	*history.History
	Test string
	Seed uint64
	// Verdict is a sentence about the faults that are needed.
	Verdict string
	// Needed are the drawn faults of the run if it was shrunk.
	Needed []int
	// Replay has the flags of go test that repeat the run.
	Replay string
}

// explain shrinks a seed that has failed, and prints its story. In a trial it saves the history.
func (s *seedRun) explain(t *testing.T, h *history.History, repeatable bool) {
	if trialCall != "" {
		if err := saveHistory(trialFile, h); err != nil {
			t.Error(err)
		}
		return
	}
	e := &explanation{History: h, Test: s.test, Seed: s.seed, Verdict: fmt.Sprintf("seed %d fails", s.seed)}
	faults := faultsFlag
	if repeatable && shrinkFlag > 0 {
		limit := shrinkFlag
		if deadline, ok := t.Deadline(); ok {
			limit = min(limit, time.Until(deadline)/2)
		}
		ctx, cancel := context.WithTimeout(context.Background(), limit)
		defer cancel()
		faults = e.findCause(func(faults faultSet) (*history.History, error) {
			return runTrial(ctx, s, faults)
		}, faults)
	}
	e.Replay = fmt.Sprintf("-run '%s' -chaos.seed %d", strings.ReplaceAll(runPattern(s.test), "'", `'\''`), s.seed)
	if tags := buildTags(); tags != "" {
		e.Replay = "-tags " + tags + " " + e.Replay
	}
	if faults != nil {
		e.Replay += " -chaos.faults " + faults.String()
	}
	fmt.Fprint(t.Output(), e.story())
	if path, err := e.writeTimeline(s.name); err != nil {
		fmt.Fprintln(t.Output(), "the timeline could not be written:", err)
	} else {
		fmt.Fprintln(t.Output(), "timeline:", path)
	}
}

// buildTags returns the test program's tags. They can change a run: franz-go has one for its locks.
func buildTags() string {
	if info, ok := debug.ReadBuildInfo(); ok {
		for _, s := range info.Settings {
			if s.Key == "-tags" {
				return s.Value
			}
		}
	}
	return ""
}

// findCause runs the seed again, which shows the text of its failure. It shrinks the faults unless
// they were given, and returns those of the explanation's run.
func (e *explanation) findCause(try func(faultSet) (*history.History, error), given faultSet) faultSet {
	again, err := try(given)
	if err == nil && e.Failure != "" && wording(e.Failure) != wording(again.Failure) {
		err = errors.New("another check fails")
	}
	if err != nil {
		e.Verdict += fmt.Sprintf(", and was not shrunk: in a second run %v", err)
		return given
	}
	e.History = again
	drawn := len(again.DrawnFaults())
	if given != nil {
		e.Verdict += " with the faults that -chaos.faults names"
		e.Needed = given
		return given
	}
	s := &shrinker{try: try, best: again}
	s.shrink()
	e.History = s.best
	e.Needed = s.faults
	switch {
	case len(s.faults) == 0 && len(e.Spans) > 0 && e.Spans[0].From <= e.Failed:
		e.Verdict += " without any drawn fault, with those that the test causes"
	case len(s.faults) == 0:
		e.Verdict += " without any fault"
	case s.stopped != nil:
		e.Verdict += fmt.Sprintf(" with %d of its %d faults, and fewer may do (%v)", len(s.faults), drawn, s.stopped)
	default:
		e.Verdict += fmt.Sprintf(", and needs %d of its %d faults", len(s.faults), drawn)
	}
	if s.best == again {
		return nil
	}
	return s.faults
}
