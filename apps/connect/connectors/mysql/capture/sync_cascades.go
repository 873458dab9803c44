package capture

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql/binlog"
	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql/schema"
	core "github.com/troupe-broker/troupe/apps/connect/database/capture"
)

// Before MySQL 9.6, and in MariaDB, the binlog lacks the rows that a foreign key changes. So does
// the binlog of a later replica of such a server. So each table stores the writes that can cascade
// into it, and such a write ends its generation unless its event shows that cascades are logged.

// readCauses returns the writes that cascade into a table, by the catalog. On a server that logs
// its own cascades, a parent may be unreadable. The result is then a zero write, which stands for
// all.
func (c *checker) readCauses(ctx context.Context, dialect *schema.Server, name schema.Name, logsCascades bool,
) (causes []schema.Write, err error) {
	into := map[schema.Name][]schema.Cascade{}
	for i := -1; i < len(causes); i++ {
		effect := schema.Write{Table: name}
		if i >= 0 {
			effect = causes[i]
		}
		if _, isRead := into[effect.Table]; !isRead {
			into[effect.Table], err = dialect.ReadCascades(schema.On(ctx, c.db), effect.Table)
			if logsCascades && err != nil && !isMissing(err) && !c.db.IsClosed() {
				return []schema.Write{{}}, nil
			}
			if err != nil && !isMissing(err) && !c.needs(err, "SELECT", quoteTable(effect.Table)) {
				return nil, err
			}
			if effect.Table.Database != name.Database && !logsCascades {
				c.checkLogged(ctx, effect.Table.Database)
			}
		}
		for _, cascade := range into[effect.Table] {
			leadsHere := i < 0 || strings.EqualFold(cascade.Effect.Column, effect.Column)
			if leadsHere && !slices.Contains(causes, cascade.Cause) {
				causes = append(causes, cascade.Cause)
			}
		}
	}
	return causes, nil
}

// withParents returns a table and those that cascade into it.
func withParents(name schema.Name, causes []schema.Write) []schema.Name {
	names := []schema.Name{name}
	for _, cause := range causes {
		names = append(names, cause.Table)
	}
	return names
}

// foldedName ignores case, as some servers do. On the others it can only cause a needless reading.
func foldedName(n schema.Name) schema.Name {
	return schema.Name{Database: strings.ToLower(n.Database), Table: strings.ToLower(n.Table)}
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
			return foldedName(cause.Table) == parent && y.mayWrite(m, e, kind, cause.Column)
		}) {
			y.missChange(t, "a foreign key may have cascaded from "+m.name.String())
		}
	}
}

// mayWrite reports whether an event may be the [schema.Write] with a column.
func (y *tracker) mayWrite(m *mappedTable, e *binlog.Event, kind binlog.Kind, column string) bool {
	if kind == binlog.Delete || column == "" {
		return kind == binlog.Delete && column == ""
	}
	if y.matchLayout(m) != nil || m.definition.Position(column) < 0 {
		return true
	}
	at, differs := m.definition.Position(column), false
	err := m.visitRows(e, kind, func(before, after []core.Cell) { differs = differs || before[at] != after[at] })
	return differs || err != nil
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
