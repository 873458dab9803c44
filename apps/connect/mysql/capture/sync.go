package capture

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"time"

	core "github.com/troupe-broker/troupe/apps/connect/capture"
	"github.com/troupe-broker/troupe/apps/connect/mysql/schema"
	"github.com/troupe-broker/troupe/apps/connect/tablestatus"
	"github.com/troupe-broker/troupe/apps/connect/tablesync"
)

// syncTick is the time between two looks for tables to read, while none is being read.
const syncTick = 50 * time.Millisecond

// syncer drives a source with table.sync. It takes the place of snapshots, and decides what the
// stream's rows and statements mean for each table's generation.
type syncer struct {
	*source
	generations *core.Sync
	// synced has the tables that are not dropped, by their names in the history.
	synced map[schema.Name]*syncedTable
	// children is nil, or has the tables into which a parent cascades, by its [foldedName].
	children map[schema.Name][]*syncedTable
	// logsCascades is set if the binlog has the rows that foreign keys change.
	logsCascades bool
	// auditAt is when the list of tables is next compared with the catalog.
	auditAt time.Time
}

// syncedTable adds the state of this source to a table. Only facts outlasts the task.
type syncedTable struct {
	*core.SyncedTable
	name  schema.Name
	facts syncFacts
	// conflict is nil unless another table needs the same topic.
	conflict error
	// cursor is nil unless one query is reading the whole table.
	cursor *cursor
	// needsCursor is set after a change without events has spoiled a reading in chunks.
	needsCursor bool
	// limit is the number of rows in the next chunk, or 0.
	limit int
	// retryAt delays the next attempt. delays and faults count the failed attempts since a success.
	retryAt        time.Time
	delays, faults int
}

// syncFacts is what a generation rests on, a stored format.
type syncFacts struct {
	// Masks is a digest of the settings for masks.
	Masks string `json:"masks,omitempty"`
	// Causes has the writes that foreign keys turn into changes of this table, through any others.
	Causes []schema.Write `json:"causes,omitempty"`
	// HasUnknownCauses is set from DDL that may have added to Causes until the catalog is read.
	HasUnknownCauses bool `json:"unknown_causes,omitempty"`
	LogsCascades     bool `json:"logs_cascades,omitempty"`
}

func newSyncer(s *source) (*syncer, error) {
	generations, err := core.NewSync(s.task, s.events, tablesync.MySQL)
	if err != nil {
		return nil, err
	}
	y := &syncer{source: s, generations: generations, synced: map[schema.Name]*syncedTable{}}
	s.tables.generations = generations
	for _, stored := range generations.Tables() {
		t := &syncedTable{SyncedTable: stored,
			name: schema.Name{Database: stored.Name.Schema, Table: stored.Name.Table}}
		if t.Phase == tablestatus.Dropped || generations.Table(t.name.Database, t.name.Table) != stored {
			generations.Drop(stored)
			continue
		}
		y.synced[t.name] = t
		if t.TakesEvents() && json.Unmarshal(t.Facts, &t.facts) != nil {
			y.outdate(t, "its offset was edited")
		}
	}
	return y, nil
}

// keepEqual runs until the task ends. It begins again after a gap in the log.
func (y *syncer) keepEqual(ctx context.Context) (err error) {
	y.feed.Spawn(func() error { return y.generations.ReadRequests(ctx) })
	defer func() {
		for _, t := range y.synced {
			t.closeCursor()
		}
	}()
	for err == nil {
		err = y.adoptPosition(ctx)
		for err == nil {
			err = y.runRound(ctx)
		}
		err = y.bridgeGap(ctx, err)
	}
	return err
}

// adoptPosition ends the generations that the position or the settings do not continue.
func (y *syncer) adoptPosition(ctx context.Context) error {
	variables, err := readVariables(ctx, y.db)
	if err != nil {
		return err
	}
	end, err := readEnd(ctx, y.db)
	if err != nil {
		return err
	}
	y.logsCascades = variables.logsCascades()
	if y.at.Sync != syncVersion {
		y.outdateAll("the offset has moved without table.sync")
	}
	y.at.Sync = syncVersion
	y.at.Snapshot = snapshotState{}
	y.at.Requests = core.Requests[schema.Name, border]{}
	y.at.Notes = core.Notes{}
	y.at.Unlogged = nil
	y.listTables(false)
	for _, t := range y.synced {
		switch {
		case !t.TakesEvents():
		case !y.hasSameSettings(t):
			y.outdate(t, "its settings have changed")
		case t.Phase == tablestatus.Reading && !t.progress().holdsIn(y.log.identity, end):
			y.outdate(t, "its reading was interrupted")
		}
	}
	return cmp.Or(y.db.ExecAll(ctx, "SET lock_wait_timeout = 1"), y.flush(ctx))
}

func (y *syncer) hasSameSettings(t *syncedTable) bool {
	_, shape, err := y.describeShape(t)
	if err != nil || t.facts.LogsCascades != y.logsCascades || !slices.Equal(shape.Key, t.Shape.Key) {
		return false
	}
	return slices.EqualFunc(shape.Columns, t.Shape.Columns, func(a, b tablesync.Column) bool {
		return a.Name == b.Name && a.Form() == b.Form() && (!isMasked(&a) || t.facts.Masks == y.options.masksDigest())
	})
}

// runRound gives each table that is due one turn, or else streams for a tick.
func (y *syncer) runRound(ctx context.Context) error {
	y.generations.AnswerRequests()
	if err := cmp.Or(y.refreshCauses(ctx), y.auditTables(ctx)); err != nil {
		return err
	}
	due := y.dueTables()
	phases := make([]tablestatus.Phase, len(due))
	for i, t := range due {
		phases[i] = t.Phase
	}
	for i, t := range due {
		if err := y.takeTurn(ctx, t, phases[i]); err != nil {
			return err
		}
	}
	for began := time.Now(); len(due) == 0 && time.Since(began) < syncTick; {
		wait := idleTick
		if len(y.events.Records) > 0 {
			wait = time.Millisecond
		}
		if err := y.step(ctx, wait); err != nil {
			return err
		}
	}
	if y.generations.HasChanges() {
		return y.flush(ctx)
	}
	return nil
}

// dueTables includes the stopped tables, so that they recover without an operator.
func (y *syncer) dueTables() (due []*syncedTable) {
	for _, t := range y.generations.Due() {
		due = append(due, y.synced[schema.Name{Database: t.Name.Schema, Table: t.Name.Table}])
	}
	for _, t := range y.synced {
		if t.Phase != tablestatus.Reading { // a request can have ended the reading
			t.closeCursor()
		}
		if t.Phase == tablestatus.Stopped && t.conflict == nil && !y.generations.IsHeld(t.SyncedTable) {
			due = append(due, t)
		}
	}
	return slices.DeleteFunc(due, func(t *syncedTable) bool { return time.Now().Before(t.retryAt) })
}

// streamToEnd streams all changes so far, and answers requests meanwhile.
func (y *syncer) streamToEnd(ctx context.Context) error {
	end, err := readEnd(ctx, y.db)
	for err == nil && y.at.Before(end) {
		y.generations.AnswerRequests()
		err = y.step(ctx, idleTick)
	}
	return err
}

// find returns nil for a table that is not synced. The server may ignore the case of names.
func (y *syncer) find(name schema.Name) *syncedTable {
	if definition := y.tables.history.Table(name); definition != nil {
		name = definition.Name
	}
	return y.synced[name]
}

// outdate ends a table's generation, if it has one.
func (y *syncer) outdate(t *syncedTable, cause string) {
	t.closeCursor()
	y.snapshots.view.noteChange(t.name)
	if t.TakesEvents() {
		y.generations.Outdate(t.SyncedTable, cause)
	}
}

func (y *syncer) outdateAll(cause string) {
	for _, t := range y.synced {
		y.outdate(t, cause)
	}
}

// missChange handles a write for which a table gets no event. Such writes can come all the time.
// So a cursor first finishes its generation, which has the table as it was before this write.
func (y *syncer) missChange(t *syncedTable, cause string) {
	if t.cursor != nil {
		t.cursor.missed = cmp.Or(t.cursor.missed, cause)
		return
	}
	t.needsCursor = t.needsCursor || t.Phase == tablestatus.Reading
	y.outdate(t, cause)
}

// stop reports a table's fault. A table that had many rows waits longer for its next attempt.
func (y *syncer) stop(t *syncedTable, fault error) {
	const pauseMax, perRow, readingMax = 15 * time.Second, 100 * time.Microsecond, time.Hour
	t.faults++
	pause := min(time.Duration(t.faults)*time.Second, pauseMax)
	if t.Phase == tablestatus.Reading {
		pause += min(time.Duration(t.Sequence)*perRow, readingMax)
	}
	t.retryAt = time.Now().Add(pause)
	y.generations.Stop(t.SyncedTable, fault.Error())
}

func (y *syncer) storeFacts(t *syncedTable) {
	encoded, _ := json.Marshal(t.facts) // it has only types of JSON
	y.generations.Remember(t.SyncedTable, encoded, t.Border)
	y.children = nil
}
