package runner

import (
	"github.com/troupe-broker/troupe/internal/client/link"
	"github.com/troupe-broker/troupe/sdk/streams/internal/state"
	"github.com/troupe-broker/troupe/sdk/streams/internal/task"
)

// paceEntries names the entries of a bookmark that have the task.Pace of an input. They are void
// for a later topic of the same name.
func paceEntries(input link.Topic) (time, timestamp link.Topic) {
	return link.Topic{Name: "time " + input.Name, ID: input.ID}, link.Topic{Name: "timestamp " + input.Name, ID: input.ID}
}

// paces returns those entries for the inputs that have event times in their values.
func (a *activeTask) paces() (entries []changelogEnd) {
	for i, pace := range a.task.Paces() {
		if pace.Time != state.NoTime {
			time, timestamp := paceEntries(a.session.layout.topics[a.part.Inputs[i].Topic])
			entries = append(entries, endOf(time, pace.Time), endOf(timestamp, pace.Timestamp))
		}
	}
	return entries
}

func (a *activeTask) restorePace(input int) {
	time, timestamp := paceEntries(a.session.layout.topics[a.part.Inputs[input].Topic])
	var pace task.Pace
	pace.Time, _ = a.committed.mark.end(time)
	pace.Timestamp, _ = a.committed.mark.end(timestamp)
	if pace.Time >= 0 {
		a.task.SetPace(input, pace)
	}
}
