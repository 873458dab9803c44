package capture

import (
	"encoding/json"
	"maps"
	"slices"
	"time"

	"github.com/jackc/pglogrepl"

	core "github.com/troupe-broker/troupe/apps/connect/database/capture"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablestatus"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablesync"
)

// followed is the table under a name, as the last survey has found it.
type followed struct {
	*core.SyncedTable
	entry *catalogTable
	// verified has transactions after which the catalog was still equal to entry.
	verified horizon
	// table and shape describe the events of entry.
	table *table
	shape *tablesync.Shape
	// facts and border are valid while the table takes events.
	facts  syncFacts
	border syncBorder

	// limit is the number of rows in the next chunk.
	limit int
	// rowBytes estimates the size of a row that is looked up. It is 0 before the first lookup.
	rowBytes int
	// turnAt is the earliest time for the next attempt to read. The earliest table goes first.
	turnAt time.Time
}

// review is a table whose entry in the catalog has changed, or that may no longer need to stop.
// [generations.noteCatalog] asks for it, the syncer adds further facts, and [generations.reconcile]
// decides.
type review struct {
	followed  *followed
	entry     *catalogTable
	protected exclusions
	// newParts has the partitions that the generation lacks.
	newParts []newPart

	// refusal is why the table cannot be synced. If it is empty, table and shape describe its
	// events.
	refusal string
	table   *table
	shape   *tablesync.Shape
	// hasCursor is set while the table is read through a [heldCursor].
	hasCursor bool
}

type newPart struct {
	entry *catalogTable
	// isEmpty is set if the partition is known to have no rows.
	isEmpty bool
}

// noteCatalog adds, stops and drops tables by a catalog that has at least the transactions of seen.
// Each review that it returns must be reconciled before the next change is judged.
func (g *generations) noteCatalog(all []*catalogTable, guards map[uint32]guard, seen horizon) (reviews []*review) {
	byTopic := map[string][]*catalogTable{}
	for _, t := range g.options.chooseSynced(all) {
		topic := g.options.TopicName(g.options.Prefix, t.Schema, t.Name)
		byTopic[topic] = append(byTopic[topic], t)
	}
	next := map[*core.SyncedTable]*followed{}
	g.byStore = map[uint32]*followed{}
	for _, topic := range slices.Sorted(maps.Keys(byTopic)) {
		t, rivals := byTopic[topic][0], byTopic[topic][1:]
		f := g.followedAs(t)
		f.verified = seen
		next[f.SyncedTable] = f
		for _, p := range t.tree() {
			g.byStore[p.OID] = f
		}
		switch suspect := guards[t.OID].describeSuspect(); {
		case len(rivals) > 0:
			g.sync.Stop(f.SyncedTable, "it would share a topic with "+rivals[0].String()+": leave one of them out")
		case suspect != "":
			g.sync.Stop(f.SyncedTable, suspect)
		case !t.equals(f.entry), f.Phase == tablestatus.Stopped && !g.sync.IsHeld(f.SyncedTable):
			reviews = append(reviews, f.newReview(t, guards[t.OID].Protected))
		}
	}
	g.followed = next
	for _, t := range g.sync.Tables() {
		if next[t] == nil {
			g.sync.Drop(t)
		}
	}
	return reviews
}

// followedAs returns the state under a table's name, which first comes from the offsets.
func (g *generations) followedAs(t *catalogTable) *followed {
	synced := g.sync.Add(t.Schema, t.Name)
	if f := g.followed[synced]; f != nil {
		return f
	}
	f := &followed{SyncedTable: synced}
	if f.TakesEvents() && json.Unmarshal(f.Facts, &f.facts) != nil {
		g.sync.Outdate(synced, "its offset is incomplete")
	}
	// A server that restarts can lose asynchronous commits that a chunk has seen.
	if f.Phase == tablestatus.Reading && (json.Unmarshal(f.ReadUpTo, &f.border) != nil ||
		f.border.ServerStart != g.serverStart || (f.Shape.Key == nil && f.border.End == 0)) {
		g.sync.Outdate(synced, "its reading was interrupted")
	}
	return f
}

func (f *followed) newReview(t *catalogTable, protected exclusions) *review {
	r := &review{followed: f, entry: t, protected: protected}
	for _, p := range t.tree()[1:] {
		if _, isKnown := f.facts.Parts[p.OID]; !isKnown && f.TakesEvents() {
			r.newParts = append(r.newParts, newPart{entry: p})
		}
	}
	return r
}

// reconcile gives a table its entry in a catalog that was read before a place in the log.
func (g *generations) reconcile(r *review, end pglogrepl.LSN) {
	f := r.followed
	if r.refusal != "" {
		g.sync.Stop(f.SyncedTable, r.refusal)
		return
	}
	f.entry = r.entry
	f.table = r.table
	f.shape = r.shape
	if f.Phase == tablestatus.Stopped {
		g.sync.Outdate(f.SyncedTable, "")
	}
	old := f.facts
	f.facts = g.options.factsOf(r.entry, r.protected)
	if f.TakesEvents() {
		g.migrate(r, old, end)
	}
}

// migrate continues a generation that has had other facts so far, or ends it.
func (g *generations) migrate(r *review, old syncFacts, end pglogrepl.LSN) {
	f := r.followed
	shape := &tablesync.Shape{Key: f.shape.Key, Columns: slices.Clone(f.shape.Columns)}
	changes := f.facts.continueFrom(old, end)
	for _, i := range f.table.Fields {
		c := &f.table.columns[i]
		switch fill, isUniform := f.entry.fill(c.Name); {
		case f.Shape.Column(c.Name) != nil:
		case c.number <= len(old.Columns):
			changes = append(changes, core.ColumnAllowed.OfColumn(c.Name))
		case !isUniform || c.isGenerated:
			changes = append(changes, core.ColumnFilled.OfColumn(c.Name))
		default:
			changes = append(changes, f.table.Fill(shape, i, fill))
		}
	}
	for _, c := range f.facts.Columns { // a new copy must not get their earlier values
		if !c.IsDropped && f.Shape.Column(c.Name) != nil && shape.Column(c.Name) == nil {
			changes = append(changes, core.ValuesChanged.Because(c.Name+" is excluded now"))
		}
	}
	if r.hasCursor && !slices.Equal(old.Columns, f.facts.Columns) {
		changes = append(changes, core.NotUnderstood.Because("it was altered while it was read"))
	}
	for _, p := range r.newParts {
		if !p.isEmpty {
			changes = append(changes, core.RowsAdded.Because("its new partition "+p.entry.String()+" has rows"))
		} else if p.entry.needsPublishing() { // it must still be empty once it is published
			delete(f.facts.Parts, p.entry.OID)
		}
	}
	g.sync.Migrate(f.SyncedTable, shape, changes)
	g.sync.Remember(f.SyncedTable, encodeState(f.facts), f.ReadUpTo)
}

func encodeState(value any) json.RawMessage {
	encoded, _ := json.Marshal(value) // none of the sync's types can fail
	return encoded
}
