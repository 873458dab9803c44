package tablecli

import (
	"cmp"

	"github.com/troupe-broker/troupe/apps/connect/tables/tablestatus"
	"github.com/troupe-broker/troupe/sdk/connect/worker"
)

// view joins the statuses of the source and the sink.
type view struct {
	tables tablestatus.Syncs
	// unconfirmed has the tables that the source follows while the sink waits. That is so for a
	// moment whenever the sink opens.
	unconfirmed map[string]bool
	// errors are from the failed tasks. notes has the other details of both tasks.
	errors    []string
	notes     map[string]string
	isRunning bool
	// records counts what the sink has taken.
	records int64
}

func newView(statuses []worker.Status) view {
	v := view{unconfirmed: map[string]bool{}, notes: map[string]string{}, isRunning: true}
	var source, sink tablestatus.Syncs
	for _, s := range statuses {
		t, side, tables := s.Tasks[0], "SOURCE", &source
		if s.Type == "sink" {
			side, tables = "TARGET", &sink
			v.records = t.Records
		}
		for name, detail := range tables.Add(t.Details) {
			v.notes[side+", "+name] = detail
		}
		if t.State == worker.Failed {
			v.errors = append(v.errors, side+": "+t.Error)
		}
		v.isRunning = v.isRunning && t.State == worker.Running
	}
	delete(v.notes, "TARGET, waiting") // for the first topic
	for _, listed := range []map[string]tablestatus.Sync{source.Tables, sink.Tables} {
		for name := range listed {
			read, written := lookUp(source, name), lookUp(sink, name)
			v.tables.Set(joinSides(read, written))
			v.unconfirmed[name] = read.Phase == tablestatus.Following && written.Phase == tablestatus.Waiting
		}
	}
	for _, phase := range tablestatus.Phases() {
		if tables := max(source.Unlisted[phase], sink.Unlisted[phase]); tables > 0 {
			v.tables.Count(phase, tables)
		}
	}
	return v
}

// delays returns the notes that say what a task is waiting for.
func (v view) delays() (lines []string) {
	for _, side := range []string{"SOURCE", "TARGET"} {
		for _, detail := range append([]string{"starting", "snapshot"}, tablestatus.Delay.Details()...) {
			if name := side + ", " + detail; v.notes[name] != "" {
				lines = append(lines, name+": "+v.notes[name])
			}
		}
	}
	return lines
}

// lookUp also returns a table that a side has not reported, or has only counted.
func lookUp(side tablestatus.Syncs, name string) tablestatus.Sync {
	if t, isListed := side.Tables[name]; isListed {
		return t
	}
	if len(side.Unlisted) == 1 && side.Unlisted[tablestatus.Following] > 0 {
		return tablestatus.Sync{Name: name, Phase: tablestatus.Following}
	}
	return tablestatus.Sync{Name: name, Phase: tablestatus.Waiting}
}

// joinSides returns a table that follows only if it does on both sides. Rows count once they are
// in the target.
func joinSides(source, sink tablestatus.Sync) tablestatus.Sync {
	switch {
	case source.Phase == tablestatus.Dropped:
		return source
	case source.Phase.NeedsOperator():
	case sink.Phase.NeedsOperator(), sink.Phase == tablestatus.Reading, source.Phase == tablestatus.Following:
		return sink
	}
	source.Rows = 0
	source.Since = cmp.Or(sink.Since, source.Since)
	return source
}

// isSettled reports whether every table is copied, or needs an operator.
func (v view) isSettled() bool {
	phases := v.tables.Counts()
	return v.isRunning && phases[tablestatus.Waiting]+phases[tablestatus.Reading] == 0
}
