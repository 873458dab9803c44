package sink

import (
	"fmt"
	"slices"
	"strings"
)

// shape is an operation on some columns of a table. Changes of one shape can share a statement.
type shape struct {
	table *table
	op    operation
	// slots has the column for each field of a row, and nil for a field that is not written.
	slots []*column
	// columns are the slots without nil, and keys is the number of the key's, which come first.
	columns []*column
	keys    int
	// isPrimary is set if the key is the table's primary key.
	isPrimary bool
	// isOrdered is set if changes of different keys must keep their order, or the keys may be equal.
	isOrdered bool

	// copySQL copies lines into the table. It is empty if that cannot have the same effect.
	copySQL string
	// stageSQL copies lines into the temporary table, and applySQL applies them from there.
	stageSQL, applySQL string
	// identities are the columns beside the key that no update can set.
	identities []*column
}

// appendSignature appends a text that is equal for the rows of one shape.
func (r *row) appendSignature(dst []byte, t *table) []byte {
	dst = append(dst, byte(r.op), byte(r.keys), byte(r.keys>>8))
	for i := range r.fields {
		f := &r.fields[i]
		size := min(len(f.name), nameBytesMax+1)
		dst = append(append(dst, byte(size)), f.name[:size]...)
		if f.isBareNull() && t.byName[f.name] == nil {
			dst = append(dst, 0xff)
		}
	}
	return dst
}

// checkFields returns an error unless each field can be a column.
func (r *row) checkFields() error {
	if len(r.fields) > columnsMax {
		return fmt.Errorf("the record has over %d fields", columnsMax)
	}
	seen := map[string]bool{}
	for _, f := range r.fields {
		if err := checkName(f.name); err != nil {
			return err
		}
		if seen[f.name] {
			return fmt.Errorf("two fields are named %q", f.name)
		}
		seen[f.name] = true
	}
	return nil
}

func newShape(t *table, r *row) (*shape, error) {
	s := &shape{table: t, op: r.op, keys: r.keys, slots: make([]*column, len(r.fields))}
	s.isPrimary = t.hasPrimaryKey(r)
	for i, f := range r.fields {
		if c := t.byName[f.name]; c != nil && (i < r.keys || !c.isGenerated) {
			s.slots[i] = c
			s.columns = append(s.columns, c)
		}
	}
	if r.op == opTruncate {
		s.applySQL = "TRUNCATE " + t.only
		if t.isReferenced || !t.takesCopy {
			s.applySQL = "DELETE FROM " + t.only
		}
		return s, nil
	}
	if len(s.columns) == 0 {
		return nil, errNoFields
	}
	s.isOrdered = t.isOrdered || slices.ContainsFunc(s.columns[:s.keys], func(c *column) bool { return c.hasSpellings })
	s.writeSQL()
	return s, nil
}

func (t *table) hasPrimaryKey(r *row) bool {
	return r.keys > 0 && len(t.key) == r.keys && !slices.ContainsFunc(t.key, func(name string) bool { return !r.hasKey(name) })
}

// list joins a pattern for each column. In the pattern, @ is the column's name.
func list(columns []*column, pattern, separator string) string {
	parts := make([]string, len(columns))
	for i, c := range columns {
		parts[i] = strings.ReplaceAll(pattern, "@", quote(c.name))
	}
	return strings.Join(parts, separator)
}

func without(columns []*column, isLeftOut func(*column) bool) []*column {
	return slices.DeleteFunc(slices.Clone(columns), isLeftOut)
}

func isGenerated(c *column) bool { return c.isGenerated }

func (s *shape) writeSQL() {
	t, key := s.table, s.columns[:s.keys]
	inserted := without(s.columns, isGenerated)
	updated := without(s.columns[s.keys:], func(c *column) bool { return c.isIdentity })
	if s.op != opInsert {
		s.identities = without(s.columns[s.keys:], func(c *column) bool { return !c.isIdentity })
	}
	s.stageSQL = fmt.Sprintf("COPY %s (%s) FROM STDIN", t.stage, list(s.columns, "@", ", "))
	if t.takesCopy && len(inserted) == len(s.columns) && (s.op == opInsert || s.op == opUpsert && s.isPrimary && !t.isOrdered) {
		s.copySQL = fmt.Sprintf("COPY %s (%s) FROM STDIN", t.sql, list(s.columns, "@", ", "))
	}
	insert := s.insertSQL(inserted)
	isUpsert := s.op == opUpsert || s.op == opIncomplete
	upsert := insert + " ON CONFLICT (" + list(key, "@", ", ") + ") DO "
	match := s.matchSQL()
	switch {
	case s.op == opInsert:
		s.applySQL = insert
	case isUpsert && len(updated) == 0:
		s.applySQL = upsert + "NOTHING"
	case isUpsert:
		s.applySQL = upsert + "UPDATE SET " + list(updated, "@ = excluded.@", ", ")
	case s.op == opDelete:
		s.applySQL = "DELETE FROM " + t.only + " t USING " + match
	case s.op == opMove:
		s.applySQL = s.moveSQL()
	case len(updated) == 0:
		s.applySQL = "SELECT FROM " + t.only + " t, " + match
	default:
		s.applySQL = "UPDATE " + t.only + " t SET " + list(updated, "@ = s.@", ", ") + " FROM " + match
	}
}

// insertSQL gives absent columns a value where NULL could be refused. PostgreSQL checks the new row
// of an upsert before it looks for a conflict, so that gets the values of the existing row.
func (s *shape) insertSQL(columns []*column) string {
	names := list(columns, "@", ", ")
	values := names
	for _, c := range s.table.columns {
		if s.op == opIncomplete && c.isRequired && c.standIn() != "" && !slices.Contains(columns, c) {
			names += ", " + quote(c.name)
			values += ", " + c.standIn()
		}
		if s.op == opUpsert && c.isChecked && !slices.Contains(columns, c) {
			names += ", " + quote(c.name)
			values += fmt.Sprintf(", (SELECT t.%s FROM %s t WHERE %s)", quote(c.name), s.table.only, list(s.columns[:s.keys], "t.@ = s.@", " AND "))
		}
	}
	return fmt.Sprintf("INSERT INTO %s (%s) OVERRIDING SYSTEM VALUE SELECT %s FROM %s s", s.table.sql, names, values, s.table.stage)
}

// matchSQL joins the table t with the staged lines s. $1 is their number, without which the planner
// would expect thousands, and read the whole table for a single line.
func (s *shape) matchSQL() string {
	return fmt.Sprintf("(SELECT * FROM %s LIMIT $1) s WHERE %s", s.table.stage, list(s.columns[:s.keys], "t.@ = s.@", " AND "))
}

// moveSQL returns a statement for two staged lines, the old key and the new one. It deletes and
// inserts, since no update can set an identity column.
func (s *shape) moveSQL() string {
	t, key := s.table, without(s.columns, isGenerated)
	others := without(t.columns, func(c *column) bool { return c.isGenerated || slices.Contains(key, c) })
	values := strings.Trim(list(key, "n.@", ", ")+", "+list(others, "moved.@", ", "), ", ")
	return fmt.Sprintf("WITH moved AS (DELETE FROM %[1]s t USING (SELECT * FROM %[2]s ORDER BY ctid LIMIT 1) s WHERE %[3]s RETURNING t.*) "+
		"INSERT INTO %[6]s (%[4]s) OVERRIDING SYSTEM VALUE SELECT %[5]s FROM moved, (SELECT * FROM %[2]s ORDER BY ctid DESC LIMIT 1) n "+
		"WHERE NOT EXISTS (SELECT FROM %[1]s t WHERE %[7]s)", t.only, t.stage, list(s.columns, "t.@ = s.@", " AND "),
		list(slices.Concat(key, others), "@", ", "), values, t.sql, list(s.columns, "t.@ = n.@", " AND "))
}

// replaces reports whether a change of this shape makes an earlier one of the same key needless.
func (s *shape) replaces(earlier *shape) bool {
	if s == earlier {
		return s.op != opInsert
	}
	return s.op == opDelete || s.op == opUpsert && (earlier.op == opUpsert || earlier.op == opPatch) &&
		!slices.ContainsFunc(earlier.columns, func(c *column) bool { return !slices.Contains(s.columns, c) })
}
