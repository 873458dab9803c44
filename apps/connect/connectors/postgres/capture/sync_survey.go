package capture

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/connectors/postgres"
	core "github.com/troupe-broker/troupe/apps/connect/database/capture"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablesync"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// survey brings all generations up to the catalog.
func (s *syncer) survey(ctx context.Context) error {
	seen, err := s.readVisible(ctx)
	if err != nil {
		return err
	}
	all, err := s.db.readCatalog(ctx, s.options.syncPublication())
	if err != nil {
		return err
	}
	end, err := s.db.readLogEnd(ctx)
	if err != nil {
		return err
	}
	guards := s.at.updateGuards(s.options, all)
	s.at.Excluded = s.options.nextExcluded(s.at.Excluded, all, func(t *catalogTable) bool {
		return s.sync.Table(t.Schema, t.Name) != nil
	})
	s.task.Report(withheldDetail, s.at.Excluded.describe(all))
	for _, r := range s.noteCatalog(slices.DeleteFunc(all, s.at.Excluded.withholds), guards, seen) {
		if err := s.db.examine(ctx, r); err != nil {
			return err
		}
		r.hasCursor = s.cursors[r.followed] != nil
		s.reconcile(r, end)
	}
	return nil
}

// examine adds the results of its queries to a review.
func (d *database) examine(ctx context.Context, r *review) (err error) {
	r.table, r.shape, err = d.describeSynced(ctx, r.entry, r.protected)
	if _, isRefusal := errors.AsType[tablesync.Refusal](err); isRefusal || isUntranslatable(err) {
		r.refusal = err.Error()
		return nil
	}
	if err != nil {
		return err
	}
	for i := range r.newParts {
		p := &r.newParts[i]
		err := d.scan(ctx, "SELECT coalesce(pg_relation_size($1::oid) = 0, false)", []any{p.entry.OID}, &p.isEmpty)
		if err != nil && postgres.SQLState(err) != lockTimeout {
			return err
		}
	}
	return nil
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
	if err != nil {
		return nil, nil, tablesync.Refusal{Reason: err}
	}
	if err := d.declareTypes(ctx, t, shape); err != nil {
		return nil, nil, err
	}
	for _, c := range shape.Columns {
		if name := findUnstableType(c.Declared); name != "" {
			return nil, nil, tablesync.Refuse("%s has the type %s, whose values change without events: "+
				"put it in column.exclude.list, or --exclude-columns", c.Name, name)
		}
	}
	return t, shape, nil
}

// findUnstableType returns a type within another whose texts follow the catalog, or "".
func findUnstableType(t *tablesync.Declared) (name string) {
	if t == nil {
		return ""
	}
	if t.Schema == "pg_catalog" && (strings.HasPrefix(t.Name, "reg") || t.Name == "aclitem") {
		return t.Name
	}
	for i := range t.Parts {
		name = cmp.Or(name, findUnstableType(&t.Parts[i]))
	}
	return name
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
