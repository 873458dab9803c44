package capture

import (
	"cmp"
	"context"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql"
	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql/schema"
	core "github.com/troupe-broker/troupe/apps/connect/database/capture"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablestatus"
)

// syncTick is the time between two looks for tables to read, while none is being read.
const syncTick = 50 * time.Millisecond

// syncer drives a source with table.sync. It takes the place of snapshots: it reads the tables that
// its tracker finds due, and has the source stream in between.
type syncer struct {
	*tracker
	source *source
	// The other fields are the source's.
	db        *mysql.Conn
	events    *core.Events
	at        *position
	snapshots *snapshots
}

func newSyncer(s *source) *syncer {
	return &syncer{tracker: s.tracker, source: s, db: s.db, events: s.events, at: &s.at, snapshots: s.snapshots}
}

// keepEqual runs until the task ends. It begins again after a gap in the log.
func (y *syncer) keepEqual(ctx context.Context) (err error) {
	y.source.feed.Spawn(func() error { return y.generations.ReadRequests(ctx) })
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
		err = y.source.bridgeGap(ctx, err)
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
	y.adopt(y.at, y.source.log.identity, end)
	y.at.Sync = syncVersion
	y.at.Snapshot = snapshotState{}
	y.at.Requests = core.Requests[schema.Name, border]{}
	y.at.Notes = core.Notes{}
	y.at.Unlogged = nil
	return cmp.Or(y.db.ExecAll(ctx, "SET lock_wait_timeout = 1"), y.source.flush(ctx))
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
		if err := y.source.step(ctx, wait); err != nil {
			return err
		}
	}
	if y.generations.HasChanges() {
		return y.source.flush(ctx)
	}
	return nil
}

// streamToEnd streams all changes so far, and answers requests meanwhile.
func (y *syncer) streamToEnd(ctx context.Context) error {
	end, err := readEnd(ctx, y.db)
	for err == nil && y.at.Before(end) {
		y.generations.AnswerRequests()
		err = y.source.step(ctx, idleTick)
	}
	return err
}
