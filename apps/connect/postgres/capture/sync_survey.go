package capture

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pglogrepl"

	core "github.com/troupe-broker/troupe/apps/connect/capture"
	"github.com/troupe-broker/troupe/apps/connect/postgres"
	"github.com/troupe-broker/troupe/apps/connect/tablestatus"
	"github.com/troupe-broker/troupe/apps/connect/tablesync"
	"github.com/troupe-broker/troupe/sdk/connect"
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
	// retryAt is the time until which the table stays stopped after the server has refused its rows.
	retryAt time.Time
}

// survey brings all generations up to the catalog.
func (s *syncer) survey(ctx context.Context) error {
	seen, err := s.readVisible(ctx)
	if err != nil {
		return err
	}
	all, err := s.db.readCatalog(ctx)
	if err != nil {
		return err
	}
	end, err := s.db.readLogEnd(ctx)
	if err != nil {
		return err
	}
	guards, byTopic := s.at.updateGuards(s.options, all), map[string][]*catalogTable{}
	for _, t := range s.options.chooseSynced(all) {
		topic := s.options.TopicName(s.options.Prefix, t.Schema, t.Name)
		byTopic[topic] = append(byTopic[topic], t)
	}
	next := map[*core.SyncedTable]*followed{}
	s.byStore = map[uint32]*followed{}
	for _, topic := range slices.Sorted(maps.Keys(byTopic)) {
		t, rivals := byTopic[topic][0], byTopic[topic][1:]
		f := s.followedAs(t)
		f.verified = seen
		next[f.SyncedTable] = f
		for _, p := range t.tree() {
			s.byStore[p.OID] = f
		}
		if len(rivals) > 0 {
			s.sync.Stop(f.SyncedTable, "it would share a topic with "+rivals[0].String()+": leave one of them out")
		} else if err := s.reconcile(ctx, f, t, guards[t.OID], end); err != nil {
			return err
		}
	}
	s.followed = next
	for _, t := range s.sync.Tables() {
		if next[t] == nil {
			s.sync.Drop(t)
		}
	}
	return nil
}

// followedAs returns the state under a table's name, which first comes from the offsets.
func (s *syncer) followedAs(t *catalogTable) *followed {
	synced := s.sync.Add(t.Schema, t.Name)
	if f := s.followed[synced]; f != nil {
		return f
	}
	f := &followed{SyncedTable: synced}
	if f.TakesEvents() && json.Unmarshal(f.Facts, &f.facts) != nil {
		s.sync.Outdate(synced, "its offset is incomplete")
	}
	// A server that restarts can lose asynchronous commits that a chunk has seen.
	if f.Phase == tablestatus.Reading && (json.Unmarshal(f.Border, &f.border) != nil ||
		f.border.ServerStart != s.serverStart || (f.Shape.Key == nil && f.border.End == 0)) {
		s.sync.Outdate(synced, "its reading was interrupted")
	}
	return f
}

// reconcile gives a table its entry in a catalog that was read before a place in the log.
func (s *syncer) reconcile(ctx context.Context, f *followed, t *catalogTable, g guard, end pglogrepl.LSN) error {
	isStopped := f.Phase == tablestatus.Stopped
	if cause := g.describeSuspect(); cause != "" {
		s.sync.Stop(f.SyncedTable, cause)
		return nil
	}
	if t.equals(f.entry) && (!isStopped || time.Now().Before(f.retryAt)) {
		return nil
	}
	described, shape, err := s.db.describeSynced(ctx, t, g.Protected)
	if _, isRefusal := errors.AsType[tablesync.Refusal](err); isRefusal {
		s.sync.Stop(f.SyncedTable, err.Error())
		return nil
	}
	if err != nil {
		return err
	}
	f.entry = t
	f.table = described
	f.shape = shape
	if isStopped {
		f.retryAt = time.Time{}
		s.sync.Outdate(f.SyncedTable, "")
	}
	old := f.facts
	f.facts = s.options.factsOf(t, g.Protected)
	if !f.TakesEvents() {
		return nil
	}
	return s.migrate(ctx, f, old, end)
}

// migrate continues a generation that has had other facts so far, or ends it.
func (s *syncer) migrate(ctx context.Context, f *followed, old syncFacts, end pglogrepl.LSN) error {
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
	if s.cursors[f] != nil && !slices.Equal(old.Columns, f.facts.Columns) {
		changes = append(changes, core.NotUnderstood.Because("it was altered while it was read"))
	}
	for _, p := range f.entry.tree()[1:] {
		if _, isKnown := old.Parts[p.OID]; isKnown {
			continue
		}
		var isEmpty bool
		err := s.db.scan(ctx, "SELECT coalesce(pg_relation_size($1::oid) = 0, false)", []any{p.OID}, &isEmpty)
		if err != nil && postgres.SQLState(err) != lockTimeout {
			return err
		}
		if !isEmpty {
			changes = append(changes, core.RowsAdded.Because("its new partition "+p.String()+" has rows"))
		} else if p.needsPublishing() { // it must still be empty once it is published
			delete(f.facts.Parts, p.OID)
		}
	}
	s.sync.Migrate(f.SyncedTable, shape, changes)
	s.sync.Remember(f.SyncedTable, encodeState(f.facts), f.Border)
	return nil
}

func encodeState(value any) json.RawMessage {
	encoded, _ := json.Marshal(value) // none of the sync's types can fail
	return encoded
}

// verify runs a survey if a table has changed since the last.
func (s *syncer) verify(ctx context.Context, f *followed) (err error) {
	f.verified, err = s.readVisible(ctx)
	if err != nil {
		return err
	}
	if isSame, err := s.db.isUnchanged(ctx, f.entry); isSame || err != nil {
		return err
	}
	return s.survey(ctx)
}

// readVisible returns the transactions that the session sees, which are then no longer unseen.
func (s *syncer) readVisible(ctx context.Context) (horizon, error) {
	seen, err := s.db.readHorizon(ctx)
	if err == nil {
		s.at.Sync.Unseen = slices.DeleteFunc(slices.Clone(s.at.Sync.Unseen), seen.has)
	}
	return seen, err
}

// describeSynced returns the form of a table's events, or a [tablesync.Refusal].
func (d *database) describeSynced(ctx context.Context, entry *catalogTable, protected exclusions) (
	*table, *tablesync.Shape, error) {
	if obstacle := d.syncObstacle(entry); obstacle != "" {
		return nil, nil, tablesync.Refuse("%s", obstacle)
	}
	key := entry.Key.Columns
	if !entry.Key.IsPrimary && slices.ContainsFunc(key, func(number int) bool {
		return protected[number] != exclusion{} ||
			!d.AllowsColumn([]string{entry.String()}, entry.Columns[number-1].Name)
	}) {
		key = nil
	}
	var columns []column
	for i, c := range entry.Columns {
		if place := slices.Index(key, i+1) + 1; !c.IsDropped {
			columns = append(columns, column{Column: core.Column{Name: c.Name}, number: i + 1, typeOID: c.Type,
				modifier: c.Modifier, isIdentity: true, primary: place, isRequired: place > 0,
				isGenerated: c.Generated != "", cast: "::" + c.Cast})
		}
	}
	t, err := d.newTable(ctx, entry.OID, entry.Schema, entry.Name, columns, protected)
	if _, isOfSetting := errors.AsType[*connect.SettingError](err); isOfSetting {
		err = tablesync.Refusal{Reason: err}
	}
	if err != nil {
		return nil, nil, err
	}
	shape, err := t.SyncShape(func(i int) string { return t.columns[i].dataType.syncName() })
	if err := cmp.Or(err, t.checkSyncedFields()); err != nil {
		return nil, nil, tablesync.Refusal{Reason: err}
	}
	return t, shape, d.declareTypes(ctx, t, shape)
}

func (t *table) checkSyncedFields() error {
	const remedy = ": put it in column.exclude.list"
	for _, finding := range t.Findings {
		if finding.Detail == core.NotMasked {
			return errors.New(finding.Subject + " is no text column, so it cannot be masked" + remedy)
		}
	}
	for _, i := range t.Fields {
		name := strings.TrimRight(t.columns[i].dataType.syncName(), "[]")
		if strings.HasPrefix(name, "reg") || name == "aclitem" {
			return errors.New(t.columns[i].Name + " has the type " + name +
				", whose values change without events" + remedy)
		}
	}
	return nil
}

// syncName returns the type's [tablesync.Column.Type].
func (t *dataType) syncName() string {
	switch {
	case t.item != nil && t.item.syncName() != "":
		return t.item.syncName() + "[]"
	case !t.isBuiltin:
		return ""
	case t.labels != nil || t.name == "varchar":
		return "text"
	}
	return t.name
}
