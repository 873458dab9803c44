package dbsink

import (
	"cmp"
	"context"
	"fmt"
	"slices"
)

// cachedMax bounds the origins and the shapes of a task.
const cachedMax = 2048

// destination is the table of an origin.
type destination struct {
	name TableName
	// table is nil while it does not exist.
	table *Table
	// hasEvents is set after a change event, so that a tombstone without headers counts as captured.
	hasEvents bool
}

// findTable returns the destination of an origin. It reads the definition once in each transaction,
// since a value must be judged by the column's present type.
func (s *Sink) findTable(ctx context.Context, from Origin) (*destination, error) {
	d := s.destinations[from]
	if d == nil {
		name, err := s.options.TableName(from)
		if err != nil {
			return nil, BadRecord{err}
		}
		if len(s.destinations) >= cachedMax {
			if err := s.forgetTables(ctx); err != nil {
				return nil, err
			}
		}
		d = &destination{name: name}
		s.destinations[from] = d
	}
	if d.table != nil && d.table.checkedIn == s.transaction {
		return d, nil
	}
	if err := s.await(ctx); err != nil {
		return nil, err
	}
	return d, s.loadTable(ctx, d)
}

func (s *Sink) forgetTables(ctx context.Context) error {
	if err := s.commit(ctx); err != nil {
		return err
	}
	for _, t := range s.tables {
		if err := s.db.Forget(ctx, t); err != nil {
			return err
		}
	}
	clear(s.destinations)
	clear(s.tables)
	return nil
}

// loadTable reads a definition. Origins with one table share it, so that their changes keep their
// order.
func (s *Sink) loadTable(ctx context.Context, d *destination) error {
	d.table = nil
	t, err := s.db.Describe(ctx, d.name)
	if err != nil || t == nil {
		return err
	}
	if s.options.dialect.IsSystemSchema(t.Name.Schema) {
		return BadRecord{fmt.Errorf("the table %s is reserved", t.SQL)}
	}
	if t.Refusal != nil && !s.options.TrustsTables {
		return t.Refusal
	}
	known := s.tables[t.Name]
	if known == nil || !slices.EqualFunc(known.Definition, t.Definition, slices.Equal) {
		if err := s.retire(ctx, known); err != nil {
			return err
		}
		s.reportEffects(t, known)
		t.shapes = map[string]*Shape{}
		t.refusedTypes = map[[2]string]error{}
		t.keptFloats = map[string]bool{}
		s.tables[t.Name] = t
	}
	d.table = s.tables[t.Name]
	d.table.checkedIn = s.transaction
	return nil
}

// retire writes the changes for an outdated definition, if there is one.
func (s *Sink) retire(ctx context.Context, t *Table) error {
	if t == nil {
		return nil
	}
	if err := s.commit(ctx); err != nil {
		return err
	}
	return s.db.Forget(ctx, t)
}

// MissingFields returns those of a row that need a new column.
func MissingFields(t *Table, r *Row) (missing []Field) {
	for _, f := range r.Fields {
		if (t == nil || !t.Columns.Has(f.Name)) && !f.isBareNull() {
			missing = append(missing, f)
		}
	}
	return missing
}

// extendTable creates or extends a table for a row. It commits first: two tasks that held locks on
// a table and both wanted to alter it would deadlock.
func (s *Sink) extendTable(ctx context.Context, d *destination, r *Row) error {
	if err := s.commit(ctx); err != nil {
		return err
	}
	if err := s.loadTable(ctx, d); err != nil || (d.table != nil && MissingFields(d.table, r) == nil) {
		return err
	}
	columns, err := s.newColumns(d, r)
	if err != nil {
		return err
	}
	if err := s.begin(ctx); err != nil {
		return err
	}
	err = s.db.Extend(ctx, Extension{Name: d.name, Table: d.table, Fields: columns, Row: r})
	if _, isBad := err.(BadRecord); isBad {
		s.isOpen = false
		return cmp.Or(s.db.Rollback(ctx), err)
	}
	if err != nil {
		return fmt.Errorf("creating or extending the table %s: %w", d.name, err)
	}
	s.task.Log.Info("created or extended a table", "table", d.name.String(), "columns", len(columns))
	return s.commitDefinition(ctx, d)
}

// commitDefinition commits a change of a table's definition, and reads the new one.
func (s *Sink) commitDefinition(ctx context.Context, d *destination) error {
	if err := s.commit(ctx); err != nil {
		return err
	}
	if err := s.loadTable(ctx, d); err != nil || d.table != nil {
		return err
	}
	return fmt.Errorf("the table %s is gone", d.name)
}

// newColumns returns the fields of a row that get a column.
func (s *Sink) newColumns(d *destination, r *Row) ([]Field, error) {
	columnsMax := s.options.dialect.ColumnsMax
	if d.table != nil {
		if err := d.table.Columns.CheckKeyColumns(r); err != nil {
			return nil, err
		}
	}
	missing := MissingFields(d.table, r)
	switch {
	case d.table == nil && !s.options.creates:
		return nil, fmt.Errorf("there is no table %s: create it, or set auto.create or table.name.format", d.name)
	case d.table == nil && !s.options.evolves:
		missing = r.Fields // no column can be added later
	case d.table == nil:
	case !s.options.evolves:
		return nil, fmt.Errorf("the table %s has no column %q: add it, or set auto.evolve or field.exclude.list", d.table.SQL, missing[0].Name)
	case d.table.Columns.Len()+len(missing) > columnsMax:
		return nil, BadRecord{fmt.Errorf("the table %s would have over %d columns", d.table.SQL, columnsMax)}
	}
	if s.options.Types == ConnectTypes {
		missing = s.options.inValueOrder(missing, r.value)
	}
	if len(missing) == 0 {
		return nil, BadRecord{ErrNoFields}
	}
	return missing, nil
}

// addPrimaryKey gives a table without one the key of an upsert, if the settings allow that. A mere
// unique index would keep the rows without a key, which a source sends again with theirs.
func (s *Sink) addPrimaryKey(ctx context.Context, d *destination, r *Row) error {
	t := d.table
	if !s.options.evolves || (r.Op != OpUpsert && r.Op != OpIncomplete) || !t.MayLackKey {
		return nil
	}
	if err := s.commit(ctx); err != nil {
		return err
	}
	if err := s.begin(ctx); err != nil {
		return err
	}
	isAdded, err := s.db.AddKey(ctx, t, r)
	if err != nil {
		return err
	}
	if isAdded {
		s.task.Log.Info("added a primary key", "table", t.SQL)
	}
	return s.commitDefinition(ctx, d)
}

// reportEffects reports those of a table if they differ from those of its known definition.
func (s *Sink) reportEffects(t, known *Table) {
	if (known == nil && t.Effects == "") || (known != nil && known.Effects == t.Effects) {
		return
	}
	s.task.Report("table "+t.SQL, t.Effects)
	if t.Effects != "" {
		s.task.Log.Warn("a table may not hold just what the records have", "table", t.SQL, "cause", t.Effects)
	}
}
