package capture

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql/binlog"
	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql/schema"
	core "github.com/troupe-broker/troupe/apps/connect/database/capture"
	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/internal/format/pattern"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// inspect reports how far the committed offset is from both ends of the log.
func inspect(ctx context.Context, t *connect.Task) (map[string]string, error) {
	o, err := newOptions(t)
	if err != nil {
		return nil, err
	}
	db, err := o.connect(ctx)
	if err != nil {
		return nil, err
	}
	defer db.Close()
	files, err := readFiles(ctx, db)
	if err != nil {
		return nil, err
	}
	facts := map[string]string{"binlog": files[0].File + " to " + files[len(files)-1].String()}
	identity, _, err := readIdentity(ctx, db)
	if err != nil || t.FindPositions == nil {
		return facts, err
	}
	var at binlog.Place
	// There is one for each prefix so far.
	for _, f := range t.FindPositions("server_identity", identity)[t.Name] {
		if stored := (binlog.Place{File: f.Text("file"), Pos: f.Int("pos")}); at.Before(stored) {
			at = stored
		}
	}
	if files.has(at) {
		facts["unread binlog"] = text.Bytes(files.bytesAfter(at))
	} else if at.File != "" {
		facts["missing binlog"] = "the server no longer has the offset " + at.String()
	}
	return facts, nil
}

// watch runs heartbeat.action.query. It also ends a task whose server no longer responds.
func (o *options) watch(ctx context.Context, t *connect.SourceTask) error {
	db, err := o.connect(ctx)
	if err != nil {
		return err
	}
	defer db.Close()
	if err := db.ExecAll(ctx, stayConnected); err != nil {
		return err
	}
	action, interval := strings.TrimSpace(o.Text("heartbeat.action.query")), o.Duration("heartbeat.interval.ms")
	pause, acts := min(o.silenceMax(), 10*time.Second), action != "" && interval > 0
	if acts {
		pause = min(pause, max(interval, 100*time.Millisecond))
	}
	for acted := (time.Time{}); delay.For(ctx, pause); {
		query := "DO 0"
		if acts && time.Since(acted) >= interval {
			query = action
			acted = time.Now()
		}
		limited, cancel := context.WithTimeout(ctx, o.silenceMax())
		err := db.ExecAll(limited, query, "COMMIT")
		cancel()
		switch {
		case errors.Is(err, context.DeadlineExceeded):
			return fmt.Errorf("the server has sent nothing for %v", o.silenceMax())
		case err != nil && (db.IsClosed() || query != action):
			return err
		case err != nil && !o.behavior.survivesHeartbeatError:
			return fmt.Errorf("heartbeat.action.query has failed: %w", err)
		case err != nil:
			t.Report("heartbeat query", text.Escape(err.Error()))
		case query == action:
			t.Report("heartbeat query", "")
		}
	}
	return context.Cause(ctx)
}

// reporter writes the task's status, and keeps the lasting entries in the position.
type reporter struct {
	task  *connect.SourceTask
	at    *position
	found core.Findings
}

// reportLag shows the age of the last transaction, unless it is small.
func (s *reporter) reportLag(lag time.Duration) {
	const shownFrom = 5 * time.Second
	var shown string
	if lag >= shownFrom && s.at.Seconds != 0 {
		shown = lag.Truncate(time.Second).String()
	}
	s.task.Report("behind the database", shown)
}

// reportTables counts the captured tables, and names working copies and masks that match nothing.
func (s *definitions) reportTables() {
	var shadows, unmatched, renamed []string
	count, protections := 0, slices.Clone(s.options.Protected)
	for _, t := range s.history.Tables() {
		if s.isCaptured(t.Name) {
			count++
			renamed = append(renamed, s.renamedColumns(t.Name)...)
		} else if s.options.captures(t.Name) && !t.IsSequence {
			shadows = append(shadows, t.Name.String())
		}
		protections = slices.DeleteFunc(protections, func(p pattern.Pattern) bool {
			return slices.ContainsFunc(t.Columns, func(c schema.Column) bool {
				return slices.ContainsFunc(namesOf(t, &c), p.MatchString)
			})
		})
	}
	for _, p := range protections {
		unmatched = append(unmatched, p.Source)
	}
	s.task.Report("tables", strconv.Itoa(count))
	s.task.Report("working copies", core.Abridge(shadows, ": left out unless table.include.list names them"))
	// Each pair has the detail of all sources, and this source's released name for it.
	for _, detail := range []string{"still excluded", "renamed columns"} {
		s.task.Report(detail, core.Abridge(renamed,
			": add these names to the masks and exclusions, or a reset of the offsets exposes them"))
	}
	for _, detail := range []string{"excludes nothing", "no such column"} {
		s.task.Report(detail, core.Abridge(unmatched, ": these masks and exclusions match nothing"))
	}
}

// note records that a topic may differ from its table.
func (s *reporter) note(detail, table, cause string) {
	s.addNote(core.Note{Detail: detail, Table: table, Cause: cause})
}

// noteOnce is for a lasting condition.
func (s *reporter) noteOnce(detail, table, cause string) {
	if n := (core.Note{Detail: detail, Table: table, Cause: cause}); !s.at.Notes.Has(n) {
		s.addNote(n)
	}
}

func (s *reporter) addNote(n core.Note) {
	s.at.Notes.Warn(s.task, n)
	if n.Outcome != core.ReadAgain {
		n.Outcome = ""
	}
	s.at.Unlogged = core.AppendLatest(s.at.Unlogged, n.String())
	s.reportNotes()
}

func (s *reporter) reportNotes() {
	s.at.Notes.Report(s.task)
	core.ReportNotes(s.task, "changes without events", s.at.Unlogged, "")
}
