package task

import (
	"cmp"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/tables/tablestatus"
	"github.com/troupe-broker/troupe/apps/connect/worker/state"
	"github.com/troupe-broker/troupe/internal/format/text"
)

// syncedBytesMax is the room for synced tables in a status, which holds about ten thousand. With
// all else the record stays below the megabyte that brokers take by default.
const syncedBytesMax = 512 << 10

// syncedTables has the synced tables of a report, apart from its other details.
type syncedTables struct {
	reported tablestatus.Syncs
	// halt has a phase, a cause and a time while the whole task makes no progress.
	halt tablestatus.Sync
	// listed caches the result of details. It is nil after a change.
	listed map[string]string
}

// setDetail reports whether a detail describes a synced table.
func (t *syncedTables) setDetail(name, value string) bool {
	if !strings.HasPrefix(name, tablestatus.SyncPrefix) {
		return false
	}
	s, isTable := tablestatus.ParseSync(name, value)
	s.Cause = text.Clip(s.Cause, detailBytesMax)
	if s != t.reported.Tables[s.Name] {
		t.listed = nil
	}
	if isTable {
		t.reported.Set(s)
	} else {
		delete(t.reported.Tables, s.Name)
	}
	return isTable
}

// noteHalt follows the task's status, since a halted task cannot report on its tables.
func (t *syncedTables) noteHalt(status *state.Status) {
	var halt tablestatus.Sync
	switch _, delayed := tablestatus.Delay.Gravest(status.Details); {
	case status.State == state.Failed:
		halt = tablestatus.Sync{Phase: tablestatus.Stopped, Cause: "its task has failed"}
	case status.State == state.Paused:
		halt = tablestatus.Sync{Phase: tablestatus.Stopped, Cause: "its task is paused"}
	case status.State != state.Running:
		halt = tablestatus.Sync{Phase: tablestatus.Waiting, Cause: "its task is starting"}
	case delayed != "":
		halt = tablestatus.Sync{Phase: tablestatus.Waiting, Cause: delayed}
	}
	if halt.Phase != "" {
		halt.Since = cmp.Or(t.halt.Since, time.Now())
	}
	if halt != t.halt {
		t.halt = halt
		t.listed = nil
	}
}

// isHalted reports whether the task's halt is shown instead of a table's own phase.
func (t *syncedTables) isHalted(own tablestatus.Phase) bool {
	if own == tablestatus.Reading || own == tablestatus.Waiting {
		return t.halt.Phase == tablestatus.Stopped
	}
	return t.halt.Phase != "" && own == tablestatus.Following
}

func (t *syncedTables) details() map[string]string {
	if t.listed != nil {
		return t.listed
	}
	var shown tablestatus.Syncs
	for name, s := range t.reported.Tables {
		if t.isHalted(s.Phase) {
			since := cmp.Or(s.Since, t.halt.Since)
			s = tablestatus.Sync{Name: name, Phase: t.halt.Phase, Cause: t.halt.Cause, Since: since}
		}
		shown.Set(s)
	}
	for phase, tables := range t.reported.Unlisted {
		if t.isHalted(phase) {
			phase = t.halt.Phase
		}
		shown.Count(phase, tables)
	}
	t.listed = shown.Details(syncedBytesMax)
	return t.listed
}
