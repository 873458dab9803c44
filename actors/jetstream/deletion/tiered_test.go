package deletion

import (
	"testing"
	"time"
)

// The start of a tiered log may not move for long, so removals before it are stored, too.
func TestTieredLogsAreTrimmedSeldom(t *testing.T) {
	var k Tracker
	k.Lead(0)
	began := time.Unix(1000, 0)
	for _, step := range []struct {
		first, trimTo uint64
		after         time.Duration
	}{{2, 2, 0}, {3, 0, time.Second}, {4, 4, tierTrimPause}} {
		k.Note(step.first - 1)
		k.TimerFired()
		out := k.TrimTiered(step.first, step.first, began.Add(step.after))
		if len(out.Store) != 1 || out.TrimTo != step.trimTo || out.SetTimer != (step.trimTo == 0) {
			t.Errorf("%+v: %+v", step, out)
		}
	}
}
