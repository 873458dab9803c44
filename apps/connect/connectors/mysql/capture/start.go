package capture

import (
	"cmp"
	"context"
	"io"
	"slices"

	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql/binlog"
	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql/schema"
	core "github.com/troupe-broker/troupe/apps/connect/database/capture"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablestatus"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/connect"
)

const stayConnected = "SET SESSION wait_timeout = 31536000"

// start finds the position and the definitions there. It returns io.EOF if nothing is left to do.
func (s *source) start(ctx context.Context) (err error) {
	if err := s.readServer(ctx); err != nil {
		return err
	}
	stored := s.task.Position(s.options.partition())
	var known scope
	if err := fromFields(s.task.Position(s.options.scopePartition()), &known); err != nil {
		return err
	}
	s.tables.hasStrictKeys = (stored == nil || known.HasStrictKeys) && !s.options.behavior.acceptsNullableKeys
	if stored != nil && s.tracker == nil {
		s.topics.orphaned = known.Orphaned
	}
	switch {
	case stored == nil && s.options.hasMode("recovery", "schema_only_recovery"):
		return connect.Invalid("snapshot.mode", "recovery needs an offset: choose initial or no_data")
	case stored == nil, core.UnfinishedSnapshot(stored) == "initial":
		err = s.startAnew(ctx)
	default:
		err = s.bridgeGap(ctx, s.resume(ctx, stored, known))
	}
	if err != nil {
		return err
	}
	if s.tracker != nil {
		return s.reportFindings(ctx)
	}
	if err := s.tables.checkTopics(); err != nil {
		return err
	}
	core.ReportNotes(s.task, "failed signals", s.at.Rejected, "")
	s.status.reportNotes()
	s.snapshots.reportIncremental("")
	return s.reportFindings(ctx)
}

func (s *source) readServer(ctx context.Context) (err error) {
	s.log, err = s.options.openLog(ctx, s.db)
	s.tables.log = s.log
	if err == nil { // the session is idle while the stream runs
		_, err = s.db.Exec(ctx, stayConnected)
	}
	if err == nil {
		s.tables.dialect, err = schema.ReadServer(schema.On(ctx, s.db))
	}
	if err == nil {
		s.tables.history, err = schema.NewHistory(s.tables.dialect, s.options.Prefix, s.options.follows, s.task.Offsets)
	}
	if err == nil {
		s.tables.guards, err = readGuards(s.options.Prefix, s.task.Offsets)
	}
	if err == nil && s.options.syncsTables {
		s.tracker, err = newTracker(s.tables, s.events, func(name schema.Name) { s.snapshots.view.noteChange(name) })
	}
	return err
}

// startAnew begins without a position. It tries again if DDL runs while it reads the catalog.
func (s *source) startAnew(ctx context.Context) (err error) {
	const attempts = 10
	s.at = position{Unlogged: s.at.Unlogged, Notes: s.at.Notes}
	for range attempts {
		if err := s.moveToFirstPlace(ctx); err != nil {
			return err
		}
		isComplete, err := s.loadDefinitions(ctx, true)
		if err != nil {
			return err
		}
		if isComplete || s.options.hasMode("never") {
			break
		}
	}
	s.gtids, err = binlog.ParseGTIDs(s.at.GTIDs, s.log.IsMariaDB)
	if err != nil || s.options.hasMode("never") {
		return err
	}
	s.snapshots.planTables(s.options.isSnapshotted)
	return s.addFirstSchemaEvents(ctx)
}

func (s *source) moveToFirstPlace(ctx context.Context) error {
	if !s.options.hasMode("never") {
		return s.log.moveToEnd(ctx, &s.at)
	}
	files, err := readFiles(ctx, s.db)
	if err != nil {
		return err
	}
	return s.log.moveTo(ctx, &s.at, fileStart(files[0]))
}

// resume continues a stored position.
func (s *source) resume(ctx context.Context, stored connect.Fields, known scope) (err error) {
	s.at, err = parsePosition(stored)
	if err != nil {
		return err
	}
	if s.options.hasMode("initial_only") && !s.at.needsSnapshot() {
		return io.EOF
	}
	// An operator has moved the offset, so the stored definitions are those of another place.
	isMoved := known.Server != "" && (s.at.Server != known.Server || s.at.Before(known.Since))
	if err := s.log.resume(ctx, &s.at); err != nil {
		return err
	}
	s.gtids, err = binlog.ParseGTIDs(s.at.GTIDs, s.log.IsMariaDB)
	if err == nil {
		_, err = s.loadDefinitions(ctx, isMoved)
	}
	if s.tracker != nil {
		if isMoved || s.log.hasIgnoredGTIDs {
			s.at.Sync = ""
		}
		return err
	}
	if s.at.Sync != "" {
		s.at.Sync = ""
		s.status.note(tablestatus.MissingChanges, "all tables", "only if they were not following when table.sync ended")
	}
	s.at.Requests.Inherit(stored, s.tables.signalTargets(), s.status.rejectSignal)
	err = cmp.Or(err, s.planAddedTables(ctx, known))
	s.noteRemovedTables(known)
	err = cmp.Or(err, s.judgeAllowedColumns(known))
	if s.log.hasIgnoredGTIDs && !s.options.filtersRows {
		s.status.note(tablestatus.MissingChanges, "all tables",
			"only if the excluded transactions that a failover has ignored changed them")
	}
	return err
}

// planAddedTables reads the tables that earlier lists lacked, or reports them.
func (s *source) planAddedTables(ctx context.Context, earlier scope) error {
	databases, tables := earlier.filter("database"), earlier.filter("table")
	for _, t := range s.tables.capturedTables() {
		name := t.Name
		if databases.Allows(name.Database) && tables.Allows(name.String()) {
			continue
		}
		switch hasOldRows := s.topics.adopt(name); {
		case s.options.IsSignalTable(name.Database, name.Table) || !s.options.isSnapshotted(name):
		case !s.options.Bool("snapshot.added.tables"):
			s.status.note(tablestatus.MissingRows, name.String(), "added to the lists without a snapshot")
		default:
			s.snapshots.planSnapshot([]schema.Name{name})
			if !hasOldRows {
				continue
			}
			if err := s.migrate(ctx, nil, t, []core.Change{s.options.returnOf(name)}); err != nil {
				return err
			}
		}
	}
	return nil
}

// returnOf returns the change of a table that is listed again, and whose snapshot is planned.
func (o *options) returnOf(name schema.Name) core.Change {
	kind := core.TableEmptied
	if o.Overrides[name.String()] != "" { // its snapshot may not replace what a truncate removes
		kind = core.RowsRemoved
	}
	return kind.Because("it was out of the lists")
}

// noteRemovedTables reports the tables that only earlier lists had, and remembers their topics.
func (s *source) noteRemovedTables(earlier scope) {
	databases, tables := earlier.filter("database"), earlier.filter("table")
	var removed []string
	for _, o := range s.task.Offsets { // the history has forgotten the databases that were removed
		name := schema.Name{Database: o.Partition.Text("database"), Table: o.Partition.Text("table")}
		isStored := name.Table != "" && o.Position != nil && o.Partition.Text("server") == s.options.Prefix
		wasListed := earlier.Lists != nil && databases.Allows(name.Database) && tables.Allows(name.String())
		isListed := s.options.databases.Allows(name.Database) && s.options.Tables.Allows(name.String())
		if isStored && wasListed && !isListed && !s.options.captures(name) {
			removed = append(removed, name.String())
			s.topics.orphan(name)
		}
	}
	if removed != nil {
		slices.Sort(removed)
		s.status.note(tablestatus.MissingDeletes, core.Abridge(removed, ""), "removed from the lists")
	}
}

func (s *snapshots) planTables(isWanted func(schema.Name) bool) {
	var names []schema.Name
	for _, t := range s.tables.capturedTables() {
		if isWanted(t.Name) {
			names = append(names, t.Name)
		}
	}
	s.planSnapshot(names)
}

// planAgain prepares the snapshot of snapshot.mode=always. The backlog comes first for its deletes.
func (s *source) planAgain(ctx context.Context) error {
	end, err := readEnd(ctx, s.db)
	if err == nil {
		err = s.catchUp(ctx, end)
	}
	s.snapshots.planTables(s.options.isSnapshotted)
	return err
}

// bridgeGap begins again if an error is a gap in the log, and the settings allow that.
func (s *source) bridgeGap(ctx context.Context, err error) error {
	cause := gapOf(err)
	switch {
	case cause != "" && s.tracker != nil:
		s.tracker.outdateAll(string(cause))
	case cause == "" || !s.options.hasMode("when_needed", "always"):
		return err
	default:
		s.task.Log.Warn("all tables are read again, and deletes since the offset are missing", "cause", string(cause))
		s.task.Report("read again", text.Escape(string(cause)))
		s.status.note(tablestatus.MissingDeletes, "all tables", "read again after a gap")
	}
	s.closeReader()
	s.snapshots.closeView()
	s.prepared = prepared{}
	s.snapshots.window = window{}
	s.cascades = nil
	clear(s.mapped)
	clear(s.topics.empty)
	return s.startAnew(ctx)
}
