package capture

import (
	"context"
	"errors"
	"slices"

	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql/binlog"
	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql/schema"
)

// A synced table stores the writes that can cascade into it. Such a write ends its generation,
// unless its event shows that cascades are logged.

// withParents returns a table and those that cascade into it.
func withParents(name schema.Name, causes []schema.Write) []schema.Name {
	names := []schema.Name{name}
	for _, cause := range causes {
		names = append(names, cause.Table)
	}
	return names
}

// childrenOf returns the tables into which a parent cascades. For the zero name it returns the
// tables whose parents are unknown.
func (y *tracker) childrenOf(parent schema.Name) []*syncedTable {
	if y.children == nil {
		y.children = map[schema.Name][]*syncedTable{}
		for _, t := range y.synced {
			parents := map[schema.Name]bool{{}: t.facts.HasUnknownCauses}
			for _, cause := range t.facts.Causes {
				parents[foldedName(cause.Table)] = true
			}
			for name, isParent := range parents {
				if isParent {
					y.children[name] = append(y.children[name], t)
				}
			}
		}
	}
	return y.children[parent]
}

// followCascades takes an update or a delete of any table, captured or not.
func (y *tracker) followCascades(m *mappedTable, e *binlog.Event, kind binlog.Kind) {
	for _, t := range y.childrenOf(schema.Name{}) {
		if t.facts.HasUnknownCauses {
			y.missChange(t, "a changed foreign key may have cascaded")
		} else {
			y.missChange(t, "a foreign key may have cascaded from a parent that cannot be read: grant SELECT on it")
		}
	}
	parent := foldedName(m.name)
	for _, t := range y.childrenOf(parent) {
		if slices.ContainsFunc(t.facts.Causes, func(cause schema.Write) bool {
			return foldedName(cause.Table) == parent &&
				m.mayWrite(y.tables.dialect, y.tables.history.Table(m.name), e, kind, cause.Column)
		}) {
			y.missChange(t, "a foreign key may have cascaded from "+m.name.String())
		}
	}
}

// doubtCauses marks the tables to whose causes DDL may add, by a foreign key or by a new name.
func (y *tracker) doubtCauses(statement *schema.Statement) {
	if statement.Kind != schema.KindTable {
		return
	}
	mayAdd := statement.MayAddCascade() || !statement.IsUnderstood()
	isAffected := func(cause schema.Write) bool {
		referenced := &schema.Table{Columns: []schema.Column{{Name: cause.Column}}}
		return statement.Names(cause.Table) &&
			(mayAdd || len(statement.Tables) > 1 || (cause.Column != "" && statement.Vacated(referenced) != nil))
	}
	for _, t := range y.synced {
		if (mayAdd && statement.Names(t.name)) || slices.ContainsFunc(t.facts.Causes, isAffected) {
			t.facts.HasUnknownCauses = true
			y.storeFacts(t)
		}
	}
}

// refreshCauses reads the unknown causes, unless the catalog is ahead of the position.
func (y *syncer) refreshCauses(ctx context.Context) error {
	for _, t := range y.childrenOf(schema.Name{}) {
		if !t.TakesEvents() || !t.facts.HasUnknownCauses {
			continue
		}
		if y.logsCascades { // the causes can wait, and each table's inspection would scan the backlog
			if err := y.streamToEnd(ctx); err != nil || !t.TakesEvents() {
				return err
			}
		}
		found, err := y.inspectAtPosition(ctx, t)
		if errors.Is(err, errStale) {
			return y.streamToEnd(ctx)
		}
		if err := y.takeCauses(t, found.causes, err); err != nil {
			return err
		}
	}
	return nil
}

// takeCauses takes the result of reading a table's causes. It returns an error that concerns all
// tables.
func (y *tracker) takeCauses(t *syncedTable, causes []schema.Write, err error) error {
	switch {
	case err == nil:
		t.facts.Causes = causes
		t.facts.HasUnknownCauses = false
		y.storeFacts(t)
	case isRequestFault(err):
		y.outdate(t, err.Error())
	default:
		return err
	}
	return nil
}
