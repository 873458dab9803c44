package takeover

import (
	"testing"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/worker/rest/client"
	"github.com/troupe-broker/troupe/apps/connect/worker/state"
)

// Each letter is a task's status in one second: unassigned, running, with records, failed, or
// running again after a failure in between. The verdict must come with the last.
func TestConnectorCountsAsRunningAfterItsTrial(t *testing.T) {
	for _, c := range []struct {
		kind, seconds string
		lag           int64
		runs          bool
	}{
		{"source", "uurrrrrr", 1, true}, {"source", "rRR", 1, true}, {"source", "rffRRR", 1, true},
		{"source", "RRaRR", 1, true}, {"source", "RRfffff", 1, false}, {"sink", "rrr", 0, true},
		{"sink", "rrrrrrrrrrfffff", 1, false}, {"sink", "rrrrrrrrrrrrrrrrrrrrr", 1, true},
	} {
		var tried trial
		var task client.TaskStatus
		for i, letter := range c.seconds {
			task.State = state.Running
			switch letter {
			case 'u':
				task.State = state.Unassigned
			case 'R':
				task.Records++
			case 'f':
				task.State = state.Failed
				task.Failures++
			case 'a':
				task.Failures++
			}
			status := client.Status{Type: c.kind, Lag: &c.lag, Tasks: []client.TaskStatus{{State: state.Running}, task}}
			runs, err := tried.observe(status, time.Unix(int64(i), 0))
			if isLast := i == len(c.seconds)-1; runs != (isLast && c.runs) || (err != nil) != (isLast && !c.runs) {
				t.Errorf("%+v, second %d: %v, %v", c, i, runs, err)
			}
		}
	}
}
