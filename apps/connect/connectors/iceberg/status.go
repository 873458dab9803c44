package iceberg

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/tables/tablestatus"
	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// shownMax bounds the tables and the fields in a status, which has room for a few details.
const shownMax = 20

// noteWaiting counts a record. One without a timestamp, or from the future, waits from now on.
func (t *target) noteWaiting(r *connect.Record) {
	if t.progress.Waiting == 0 {
		t.progress.Since = time.Now()
		if r.Time.UnixMilli() > 0 && r.Time.Before(t.progress.Since) {
			t.progress.Since = r.Time
		}
	}
	t.progress.Waiting++
}

// status reports the facts about a task.
type status struct {
	task    *connect.SinkTask
	targets map[string]*target
	// missing describes the columns without a field, by table.
	missing map[string]string
	// skipped counts the records that the settings leave out.
	skipped int64
	// shown has the tables in the status.
	shown []string
	// outageBegan is zero without an outage.
	outageBegan time.Time
	// unmaintained is the table whose maintenance has failed last.
	unmaintained string
	warnings     delay.Quota
}

// showTables prefers the tables with the most waiting records.
func (s *status) showTables() {
	names := slices.SortedFunc(maps.Keys(s.targets), func(a, b string) int {
		return cmp.Or(cmp.Compare(s.targets[b].progress.Waiting, s.targets[a].progress.Waiting), cmp.Compare(a, b))
	})
	var long error
	for _, name := range names {
		long = cmp.Or(long, s.targets[name].checkSnapshots())
	}
	s.showError("long history", long)
	names = names[:min(len(names), shownMax)]
	for _, name := range s.shown {
		if !slices.Contains(names, name) {
			s.task.Report(tablestatus.Prefix+text.Escape(name), "")
		}
	}
	for _, name := range names {
		s.task.Report(tablestatus.Prefix+text.Escape(name), s.describe(s.targets[name]))
	}
	s.shown = names
	s.task.Report("columns without a field", text.Escape(strings.Join(slices.Sorted(maps.Values(s.missing)), ", ")))
	if s.skipped > 0 {
		s.task.Report("skipped", strconv.FormatInt(s.skipped, 10))
	}
}

func (s *status) describe(t *target) string {
	progress := t.progress
	if progress.Since.IsZero() { // the task reads no records during an outage
		progress.Since = s.outageBegan
	}
	if t.table == nil && progress.Since.IsZero() {
		return "does not exist"
	}
	return progress.Detail()
}

// noteSkipped counts a record that is left out, unless a delete would be lost with it.
func (s *status) noteSkipped(r *connect.Record) error {
	err := s.task.Losses.CheckIgnored(r)
	if err == nil {
		s.skipped++
	}
	return err
}

// noteMissing follows the columns for which the latest captured row has no field. The source has
// dropped or renamed them.
func (t *target) noteMissing(c *change) {
	s, sh := &t.session.status, &t.shape
	if !c.isCaptured || c.row.Schema == nil || c.row.Schema == sh.latest {
		return
	}
	sh.latest = c.row.Schema
	delete(s.missing, t.name)
	if names := sh.builder.Missing(); names != nil && len(s.missing) < shownMax {
		s.missing[t.name] = t.name + " (" + strings.Join(names[:min(len(names), shownMax)], ", ") + ")"
	}
}

// noteOutage takes nil for its end.
func (s *status) noteOutage(err error) {
	if err == nil {
		s.outageBegan = time.Time{}
	} else if s.outageBegan.IsZero() {
		s.task.Log.Warn("an Iceberg catalog or store is unavailable: the sink waits", "err", err)
		s.outageBegan = time.Now()
		s.showTables()
	}
	s.showError(tablestatus.Outage, err)
}

func (s *status) showError(name string, err error) {
	message := ""
	if err != nil {
		message = err.Error()
	}
	s.task.Report(name, message)
}

// noteMaintenance shows the latest failure until that table's maintenance succeeds.
func (s *status) noteMaintenance(name string, err error) {
	if err != nil {
		s.unmaintained = name
		if _, logs := s.warnings.Take(1, time.Minute); logs {
			s.task.Log.Warn("the maintenance of an Iceberg table has failed, and is tried again", "table", name, "err", err)
		}
	}
	if s.unmaintained == name || s.unmaintained == "" {
		s.showError("maintenance", inTable(name, err))
	}
}
