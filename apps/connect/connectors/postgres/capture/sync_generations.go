package capture

import (
	"slices"
	"time"

	"github.com/jackc/pglogrepl"

	"github.com/troupe-broker/troupe/apps/connect/connectors/postgres"
	core "github.com/troupe-broker/troupe/apps/connect/database/capture"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablestatus"
)

// generations decides when a table's generation begins, continues and ends. It has no session: the
// [syncer] passes it the stream's messages, the facts from the catalog and the time. Three rules
// keep a generation equal to its table:
//
//   - It has every change that the snapshot of its beginning has not seen.
//   - Rows are read in snapshots that see all commits streamed so far, so changes replay over them.
//   - It has the catalog's latest columns. A change that cannot be mapped to them ends it.
type generations struct {
	options *options
	sync    *core.Sync
	// serverStart is the time at which the server has started.
	serverStart string
	// isUntranslated is set while the stream has texts in another encoding than UTF-8.
	isUntranslated bool

	// followed has the chosen tables by name, and byStore by the OIDs that their changes have.
	followed map[*core.SyncedTable]*followed
	byStore  map[uint32]*followed
	// bindings has an entry for each table that the stream has described.
	bindings map[uint32]*binding
	// oldRow and newRow are the buffers of a [rowChange].
	oldRow, newRow []cell
}

// syncBorder is the stored place in a reading.
type syncBorder struct {
	// Last is the key of the last row so far, or nil.
	Last []string `json:"last,omitempty"`
	// End is 0 until all rows are read, and then after all commits that they have seen.
	End         pglogrepl.LSN `json:"end,omitempty"`
	ServerStart string        `json:"server_start"`
	// IsOvertaken is set after a change that a table without a key cannot take. The reading still
	// ends, without further changes, since a busy table would otherwise never get a copy.
	IsOvertaken bool `json:"overtaken,omitempty"`
}

func newGenerations(o *options, s *core.Sync) generations {
	return generations{options: o, sync: s, followed: map[*core.SyncedTable]*followed{},
		bindings: map[uint32]*binding{}}
}

// outdateAll ends all generations after a gap.
func (g *generations) outdateAll(gap string) {
	for _, t := range g.sync.Tables() {
		if t.TakesEvents() {
			g.sync.Outdate(t, gap)
		}
	}
	clear(g.followed)
	clear(g.bindings)
}

// nextReading returns the table whose turn it is to be read, or nil. isComplete is set if all its
// rows are read, and the stream's position has passed the commits that they have seen.
func (g *generations) nextReading(position pglogrepl.LSN, now time.Time) (next *followed, isComplete bool) {
	for _, t := range g.sync.Due() {
		switch f := g.followed[t]; {
		case t.Phase == tablestatus.Reading && f.border.End != 0:
			if position >= f.border.End {
				return f, true
			}
		case t.Phase == tablestatus.Waiting && slices.ContainsFunc(f.entry.tree(), (*catalogTable).needsPublishing):
		case next == nil || f.turnAt.Before(next.turnAt):
			next = f
		}
	}
	if next == nil || now.Before(next.turnAt) {
		return nil, false
	}
	next.turnAt = now
	return next, false
}

// beginReading begins a generation in the snapshot f.verified, whose commits are all before end.
func (g *generations) beginReading(f *followed, end pglogrepl.LSN, rows int64) {
	masks := f.facts.Masks
	f.facts = g.options.factsOf(f.entry, nil)
	f.facts.Masks = masks
	f.facts.Base = syncBase{f.verified.next, f.verified.running, end}
	f.border = syncBorder{ServerStart: g.serverStart}
	f.limit = 0
	g.sync.Begin(f.SyncedTable, f.shape, rows)
	g.sync.Remember(f.SyncedTable, encodeState(f.facts), encodeState(f.border))
}

// endReading ends a complete reading, unless the survey before it has ended the generation.
func (g *generations) endReading(f *followed) {
	if !f.TakesEvents() {
		return
	}
	g.sync.End(f.SyncedTable)
	if f.border.IsOvertaken {
		g.outdateKeyless(f)
	}
}

// outdateKeyless handles a change that does not show the key of its row.
func (g *generations) outdateKeyless(f *followed) {
	if f.Phase != tablestatus.Reading {
		cause := "it has changed, and has no key"
		if f.table.Key != nil {
			cause = "it has changed, and its replica identity or a partition's lacks a part of its key"
		}
		g.sync.Outdate(f.SyncedTable, cause)
		return
	}
	f.border.IsOvertaken = true
	g.sync.Remember(f.SyncedTable, f.Facts, encodeState(f.border))
}

// noteLockedLookup gives a table that stays locked a new generation, so that the others go on.
func (g *generations) noteLockedLookup(f *followed, waited time.Duration) {
	if waited > 2*time.Second && f.TakesEvents() {
		g.sync.Outdate(f.SyncedTable, "it was locked when its changed rows had to be read")
	}
}

// stopUnreadable stops a table for a while, unless the survey since the failure explains that. It
// reports whether it has done so. tried is the entry for which the query was made.
func (g *generations) stopUnreadable(f *followed, tried *catalogTable, failure error) bool {
	isMigrated := failure == errStale || postgres.SQLState(failure) == undefinedTable || f.entry != tried
	if isMigrated || f.Phase == tablestatus.Stopped || f.Phase == tablestatus.Dropped {
		return false
	}
	g.sync.Hold(f.SyncedTable, describeUnreadable(failure))
	return true
}
