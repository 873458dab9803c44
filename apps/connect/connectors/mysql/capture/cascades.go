package capture

import (
	"context"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql/binlog"
	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql/schema"
	core "github.com/troupe-broker/troupe/apps/connect/database/capture"
	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// Before MySQL 9.6, and in MariaDB, the binlog lacks the rows that a foreign key changes. So does
// the binlog of a later replica of such a server. Without table.sync, validation refuses a foreign
// key that cascades deletes, and the task stops before any write that can have cascaded. Updates
// are left to the task, since many schemas declare ON UPDATE CASCADE and never change a key.

// cascades has the foreign keys that change captured tables without events, by the catalog.
type cascades struct {
	// byParent is keyed by [foldedName].
	byParent map[schema.Name][]cascade
	// unfollowed has the catalog's definitions of the parents that the history lacks.
	unfollowed map[schema.Name]*schema.Table
}

// cascade is a write that reaches a captured table, perhaps through other tables.
type cascade struct {
	cause schema.Write
	child schema.Name
}

func (c cascade) loss() connect.Loss {
	write := "a delete in " + c.cause.Table.String()
	if c.cause.Column != "" {
		write = "an update of " + c.cause.Table.String() + "." + c.cause.Column
	}
	return connect.Loss{Table: c.child.String(), Remedy: "use table.sync or MySQL 9.6",
		Cause: "a foreign key cascades " + write + " to it, and the binlog lacks the rows that change"}
}

// readCascades returns those into the captured tables, in the order of their names.
func (s *definitions) readCascades(ctx context.Context) (all []cascade, err error) {
	if s.options.Skips(cdc.Update) && s.options.Skips(cdc.Delete) {
		return nil, nil
	}
	rows, err := s.db.Query(ctx, "SELECT DISTINCT TABLE_SCHEMA, TABLE_NAME FROM information_schema.KEY_COLUMN_USAGE "+
		"WHERE REFERENCED_TABLE_NAME IS NOT NULL ORDER BY 1, 2")
	for _, row := range rows {
		child := schema.Name{Database: row.Text(0), Table: row.Text(1)}
		if !s.isCaptured(child) || s.options.IsOutbox(child.String()) {
			continue
		}
		// This checker's advice is dropped: capture needs no right to the parents.
		causes, err := (&checker{options: s.options, db: s.db}).readCauses(ctx, s.dialect, child, false)
		if err != nil {
			return nil, err
		}
		for _, cause := range causes {
			all = append(all, cascade{cause, child})
		}
	}
	return all, err
}

// checkCascades refuses the cascading deletes of a new connector. One that runs may never see any.
func (c *checker) checkCascades(ctx context.Context, tables *definitions) error {
	v, err := readVariables(ctx, c.db)
	if err != nil || v.logsCascades() || c.hasStarted || c.hasMode("initial_only") {
		return err
	}
	all, err := tables.readCascades(ctx)
	all = slices.DeleteFunc(all, func(x cascade) bool { return x.cause.Column != "" || c.Losses.Accepts(x.loss()) })
	if len(all) == 0 {
		return err
	}
	var others []string
	for _, x := range all {
		if name := x.child.String(); x.child != all[0].child && !slices.Contains(others, name) {
			others = append(others, name)
		}
	}
	message := (&connect.LossError{Loss: all[0].loss()}).Error()
	if others != nil {
		message += "; the same goes for " + core.Abridge(others, "")
	}
	c.refuse("table.include.list", "%s", message)
	return err
}

// checkCascades takes an update or a delete of any table, captured or not.
func (s *source) checkCascades(ctx context.Context, m *mappedTable, e *binlog.Event, kind binlog.Kind) error {
	if s.cascades == nil {
		all, err := s.tables.readCascades(ctx)
		if err != nil {
			return err
		}
		s.cascades = &cascades{byParent: map[schema.Name][]cascade{}, unfollowed: map[schema.Name]*schema.Table{}}
		for _, c := range all {
			parent := foldedName(c.cause.Table)
			s.cascades.byParent[parent] = append(s.cascades.byParent[parent], c)
		}
	}
	if len(s.cascades.byParent) == 0 || e.SkipsForeignKeys() {
		return nil
	}
	for _, c := range s.cascades.byParent[foldedName(m.name)] {
		parent, err := s.parentDefinition(ctx, m.name)
		if err == nil && s.topics.empty[foldedName(c.child)] != c.child &&
			m.mayWrite(s.tables.dialect, parent, e, kind, c.cause.Column) {
			err = s.options.Losses.Check(c.loss())
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// parentDefinition returns nil for a table that the user may not see.
func (s *source) parentDefinition(ctx context.Context, name schema.Name) (t *schema.Table, err error) {
	if t := s.tables.history.Table(name); t != nil && t.Unknown == "" {
		return t, nil
	}
	t, isRead := s.cascades.unfollowed[name]
	if !isRead {
		t, err = s.tables.dialect.ReadTable(schema.On(ctx, s.db), name)
		s.cascades.unfollowed[name] = t
	}
	return t, err
}

// areOutdatedBy reports whether DDL may add or remove a cascade, or rename one of its parts.
func (c *cascades) areOutdatedBy(statement *schema.Statement) bool {
	if c == nil || (statement.Kind != schema.KindTable && statement.Kind != schema.KindDatabase) {
		return false
	}
	isNamed := func(x cascade) bool { return statement.Names(x.cause.Table) || statement.Names(x.child) }
	for _, all := range c.byParent {
		if slices.ContainsFunc(all, isNamed) {
			return true
		}
	}
	return statement.MayAddCascade() || !statement.IsUnderstood() || len(statement.Tables) > 1
}

// mayWrite reports whether an event may be the [schema.Write] with a column. known can be nil.
func (m *mappedTable) mayWrite(dialect *schema.Server, known *schema.Table, e *binlog.Event, kind binlog.Kind,
	column string) bool {
	if kind == binlog.Delete || column == "" {
		return kind == binlog.Delete && column == ""
	}
	if m.matchLayout(dialect, known) != nil || m.definition.Position(column) < 0 {
		return true
	}
	at, differs := m.definition.Position(column), false
	err := m.visitRows(e, kind, func(before, after []core.Cell) { differs = differs || before[at] != after[at] })
	return differs || err != nil
}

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

// foldedName ignores case, as some servers do. On the others it can only
// cause a needless reading or stop.
func foldedName(n schema.Name) schema.Name {
	return schema.Name{Database: strings.ToLower(n.Database), Table: strings.ToLower(n.Table)}
}
