package capture

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql"
	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql/binlog"
	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql/schema"
	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql/values"
	core "github.com/troupe-broker/troupe/apps/connect/database/capture"
	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// snapshots reads the rows of tables, whole or in chunks.
type snapshots struct {
	options *options
	task    *connect.SourceTask
	db      *mysql.Conn
	events  *core.Events
	at      *position
	tables  *definitions
	status  *reporter
	// catchUp streams the changes before a place, and flush ends the batch.
	catchUp func(context.Context, binlog.Place) error
	flush   func(context.Context) error

	window window
	// view is nil unless a snapshot is being read.
	view *view
}

// snapshotState has what snapshots have still to read, a stored format.
type snapshotState struct {
	// Tables has DATABASE and TABLE of each, in the order of reading.
	Tables [][2]string `json:"tables,omitempty"`
	// ReadUpTo is nil, or lies within the first of these tables. Without any, it lies within the
	// table of the first blocking request.
	ReadUpTo *border `json:"border,omitempty"`
}

func (n *snapshotState) index(name schema.Name) int {
	return slices.Index(n.Tables, [2]string{name.Database, name.Table})
}

// planSnapshot adds tables to read.
func (s *snapshots) planSnapshot(names []schema.Name) {
	n := &s.at.Snapshot
	for _, name := range names {
		if len(n.Tables) == 0 {
			n.ReadUpTo = nil
		}
		if n.index(name) < 0 {
			n.Tables = append(n.Tables, [2]string{name.Database, name.Table})
		}
	}
}

func (p *position) needsSnapshot() bool { return len(p.Snapshot.Tables)+len(p.Requests.Blocking) > 0 }

// unread returns the tables of the snapshot, and then those of blocking requests.
func (s *snapshots) unread() (names []schema.Name) {
	for _, t := range s.at.Snapshot.Tables {
		names = append(names, schema.Name{Database: t[0], Table: t[1]})
	}
	for _, r := range s.at.Requests.Blocking {
		names = append(names, r.Table)
	}
	return names
}

// readSnapshots reads all unread tables, in as few views as possible.
func (s *snapshots) readSnapshots(ctx context.Context) (err error) {
	s.closeView()
	defer s.closeView()
	progress := &core.Progress{KeepsFirstMark: s.options.behavior.keepsFirstMark}
	for err == nil && s.at.needsSnapshot() {
		name := s.unread()[0]
		switch {
		case s.tables.history.Table(name) == nil || !s.tables.isCaptured(name):
			err = s.endTable(name, nil)
		case s.view.shows(name):
			err = s.endTable(name, s.readTable(ctx, name, progress))
		default:
			s.releaseLast(progress)
			err = s.openView(ctx, name)
		}
		if errors.Is(err, errStale) {
			s.closeView()
			s.releaseLast(progress)
			delay.For(ctx, 100*time.Millisecond)
			err = s.catchUpToEnd(ctx)
		}
	}
	if err != nil {
		return err
	}
	s.closeView()
	progress.MarkLast("last")
	s.task.Report("snapshot", "")
	return s.flush(ctx)
}

// releaseLast lets the batch with the latest row be flushed: that row gets no further mark.
func (s *snapshots) releaseLast(p *core.Progress) {
	if s.at.Snapshot.ReadUpTo == nil {
		p.MarkTableEnd()
	}
	*p = core.Progress{KeepsFirstMark: p.KeepsFirstMark, Rows: p.Rows}
}

// endTable takes the result of reading the first unread table. A faulty signal fails no task.
func (s *snapshots) endTable(name schema.Name, err error) error {
	n, q := &s.at.Snapshot, &s.at.Requests
	switch {
	case len(n.Tables) == 0 && q.Blocking[0].Signal != repairSignal && isRequestFault(err):
		s.status.rejectSignal(q.Blocking[0].Signal, fmt.Sprintf("%s: %v", name, err))
		s.closeView()
	case mysql.IsDenied(err):
		return fmt.Errorf("%s cannot be read: %w; grant SELECT on it, or leave it out", name, err)
	case err != nil:
		return fmt.Errorf("%s cannot be read: %w", name, err)
	}
	switch len(n.Tables) {
	case 0:
		q.Blocking = q.Blocking[1:]
		*n = snapshotState{}
	case 1:
		*n = snapshotState{}
	default:
		*n = snapshotState{Tables: n.Tables[1:]}
	}
	return nil
}

// followChange treats the two renames of an online schema change as changes of the original.
func (s *snapshots) followChange(c schema.Change) {
	from, to := cmp.Or(c.Previous, c.Name), c.Name
	switch {
	case s.tables.isShadow(to):
		to = from
	case s.tables.isShadow(from):
		from = to
	}
	s.noteTableChange(from, to)
}

// noteTableChange follows DDL. A name without a table leaves the list when its turn has come, since
// an online schema change gives it to another table.
func (s *snapshots) noteTableChange(from, to schema.Name) {
	s.view.noteChange(from)
	s.view.noteChange(to)
	if s.at.Snapshot.index(from) >= 0 && to != (schema.Name{}) && s.tables.isCaptured(to) {
		s.planSnapshot([]schema.Name{to})
	}
	if s.window.name == from || s.window.name == to {
		s.window.chunk = nil
	}
}

// leavesToSnapshot reports whether a table's changes can be passed over: their definition is
// unknown, and the snapshot has still to read all its rows.
func (s *snapshots) leavesToSnapshot(name schema.Name) bool {
	at := s.at.Snapshot.index(name)
	if at < 0 || (at == 0 && s.at.Snapshot.ReadUpTo != nil) || s.options.Overrides[name.String()] != "" {
		return false
	}
	s.view.noteChange(name)
	t := s.tables.history.Table(name)
	return t != nil && t.Unknown != ""
}

// keepRead returns the images of a change that belong to rows that have been read. The snapshot has
// the others. It will not have an unread row that loses its key, such as an outbox's event that is
// deleted at once. That row is passing: it must be written as an insert before the change.
func (s *snapshots) keepRead(ctx context.Context, t *table, before, after []core.Cell,
) (_, _ []core.Cell, isPassing bool, err error) {
	name, n := t.definition.Name, &s.at.Snapshot
	s.view.noteChange(name)
	at := n.index(name)
	if at < 0 || s.options.Overrides[name.String()] != "" {
		return before, after, false, nil
	}
	var isRead [2]bool
	if at == 0 && n.ReadUpTo != nil {
		isRead, err = s.findRead(ctx, t, before, after)
	}
	isPassing = before != nil && !isRead[0] && (after == nil || core.Differ(t.Key, before, after))
	if !isRead[0] && !isPassing {
		before = nil
	}
	if !isRead[1] {
		after = nil
	}
	return before, after, isPassing, err
}

// findRead reports for both images whether they lie before the border. Without an order, only new
// rows are known to be unread. The border's checksum shows if one that was read has changed.
func (s *snapshots) findRead(ctx context.Context, t *table, before, after []core.Cell) (isRead [2]bool, err error) {
	b := s.at.Snapshot.ReadUpTo
	o := b.orderIn(t.definition)
	if o == nil {
		s.repeatTable(t.definition.Name, "its key was altered")
	}
	switch {
	case o == nil, b.Repeats:
		return [2]bool{true, true}, nil
	case len(b.Key) == 0:
		return [2]bool{true, before != nil}, nil
	}
	for i, row := range [][]core.Cell{before, after} {
		if row == nil {
			continue
		}
		key, err := values.Key(t.definition, t.logged, o.columns, row)
		if err != nil {
			return isRead, err
		}
		side, err := o.compare(ctx, s.db, key, b.Last)
		if err != nil {
			return isRead, err
		}
		isRead[i] = side <= 0
	}
	return isRead, nil
}

// repeatTable has the partly read table read from its beginning.
func (s *snapshots) repeatTable(name schema.Name, cause string) {
	s.at.Snapshot.ReadUpTo = &border{Repeats: true}
	s.warnRepeated(name, cause)
}

func (s *snapshots) warnRepeated(name schema.Name, cause string) {
	s.status.reportFinding("repeated rows", []string{fmt.Sprintf("%s (%s)", name, cause)},
		": some rows or changes can be in the topic twice")
}

func (s *snapshots) reportSnapshot(name schema.Name, progress *core.Progress) {
	left := len(s.at.Snapshot.Tables) + len(s.at.Requests.Blocking)
	s.task.Report("snapshot", fmt.Sprintf("%s, %s left, %s so far", text.Escape(name.String()),
		text.Plural(left, "table"), text.Plural(progress.Rows, "row")))
}

// repairSignal is the ID of the requests that migrations cause. It is stored with them.
const repairSignal = "altered table"

// awaitsReading reports whether a snapshot of a whole table has yet to begin.
func (s *snapshots) awaitsReading(name schema.Name) bool {
	n, q := &s.at.Snapshot, &s.at.Requests
	for i, unread := range s.unread() {
		isWhole := i < len(n.Tables) || q.Blocking[i-len(n.Tables)].Signal == repairSignal
		if unread == name && isWhole && (i > 0 || n.ReadUpTo == nil) {
			return true
		}
	}
	return false
}

// readAgain plans a snapshot of a table, unless one has yet to begin.
func (s *snapshots) readAgain(name schema.Name) {
	if q := &s.at.Requests; !s.awaitsReading(name) {
		q.Blocking = append(slices.Clip(q.Blocking), core.Request[schema.Name]{Signal: repairSignal, Table: name})
	}
}
