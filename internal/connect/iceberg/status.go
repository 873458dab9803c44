package iceberg

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/internal/connect/cdc"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// shownMax bounds the tables and the fields in a status, which has room for a few details.
const shownMax = 20

// progress is how far a task has written a table.
type progress struct {
	// committed is the time of the connector's last commit, or zero.
	committed time.Time
	// waiting counts the records that were read since, and oldest is the timestamp of the first.
	waiting int64
	oldest  time.Time
}

func (p progress) describe(now time.Time) string {
	last := "no commit yet"
	if !p.committed.IsZero() {
		last = "committed at " + p.committed.UTC().Format(time.RFC3339)
	}
	if p.waiting == 0 {
		return last + ", no records waiting"
	}
	behind := max(now.Sub(p.oldest), 0).Round(time.Second)
	return fmt.Sprintf("%s, %s waiting, %v behind", last, text.Plural(p.waiting, "record"), behind)
}

// status reports the facts about a task.
type status struct {
	task    *connect.SinkTask
	inexact cdc.Inexact
	// skipped counts the records that the settings leave out.
	skipped int64
	// shown has the tables in the status, and dropped the fields without a column.
	shown, dropped []string
	hasOutage      bool
	// unmaintained is the table whose maintenance has failed last.
	unmaintained string
	warnings     delay.Quota
}

// showTables prefers the tables with the most waiting records.
func (s *status) showTables(targets map[string]*target) {
	names := slices.SortedFunc(maps.Keys(targets), func(a, b string) int {
		return cmp.Or(cmp.Compare(targets[b].progress.waiting, targets[a].progress.waiting), cmp.Compare(a, b))
	})
	names = names[:min(len(names), shownMax)]
	for _, name := range s.shown {
		if !slices.Contains(names, name) {
			s.task.Report("table "+text.Escape(name), "")
		}
	}
	for _, name := range names {
		state := "does not exist"
		if t := targets[name]; t.table != nil {
			state = t.progress.describe(time.Now())
		}
		s.task.Report("table "+text.Escape(name), state)
	}
	s.shown = names
	if s.skipped > 0 {
		s.task.Report("skipped", strconv.FormatInt(s.skipped, 10))
	}
}

func (s *status) noteSkipped(r *connect.Record) {
	s.skipped++
	s.task.Ignore(r)
}

func (s *status) noteDropped(field string) {
	field = text.Clip(field, 100)
	if len(s.dropped) < shownMax && !slices.Contains(s.dropped, field) {
		s.dropped = append(s.dropped, strings.Clone(field))
		s.task.Report("fields without a column", text.Escape(strings.Join(s.dropped, ", ")))
	}
}

// noteOutage takes nil for its end.
func (s *status) noteOutage(err error) {
	if err != nil && !s.hasOutage {
		s.task.Log.Warn("an Iceberg catalog or store is unavailable: the sink waits", "err", err)
	}
	s.hasOutage = err != nil
	s.showError("outage", err)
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
