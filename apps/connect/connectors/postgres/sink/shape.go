package sink

import (
	"fmt"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
	"github.com/troupe-broker/troupe/apps/connect/database/dbsink"
	"github.com/troupe-broker/troupe/apps/connect/worker/convert"
)

// shape has the statements of an operation on some columns.
type shape struct {
	dbsink.Shape
	table *table
	// slots has the column for each field of a row, and nil for a field that is not written.
	slots []*column
	// columns are the slots without nil.
	columns []*column
	// isPrimary is set if the key is the table's primary key.
	isPrimary bool

	// copySQL copies lines into the table. It is empty if that cannot have the same effect.
	copySQL string
	// stageSQL copies lines into the temporary table, and applySQL applies them from there.
	stageSQL, applySQL string
	// identities are the columns beside the key that no update can set.
	identities []*column
}

func (t *table) NewShape(r *dbsink.Row) (*dbsink.Shape, error) {
	s := &shape{table: t, slots: make([]*column, len(r.Fields))}
	s.Shape = dbsink.Shape{Table: &t.Table, Op: r.Op, Keys: r.Keys, Writer: s}
	s.isPrimary = t.HasPrimaryKey(r)
	for i, f := range r.Fields {
		if c := t.byName[f.Name]; c != nil && (i < r.Keys || !c.isGenerated) {
			s.slots[i] = c
			s.columns = append(s.columns, c)
			s.Names = append(s.Names, c.name)
		}
	}
	if r.Op == dbsink.OpTruncate {
		s.applySQL = "TRUNCATE " + t.only
		if t.isReferenced || !t.takesCopy {
			s.applySQL = "DELETE FROM " + t.only
		}
		return &s.Shape, nil
	}
	if len(s.columns) == 0 {
		return nil, dbsink.BadRecord{Reason: dbsink.ErrNoFields}
	}
	s.IsOrdered = t.isOrdered || slices.ContainsFunc(s.columns[:s.Keys], func(c *column) bool { return c.hasSpellings })
	s.KeepsAll = t.isTrusted && t.Effects != "" // a trigger may count the changes
	if t.readsValues {
		// The database may read "07" as 7, or round two keys to one.
		for i, c := range s.columns[:s.Keys] {
			_, isInteger := convert.Int64(r.Fields[i].Value)
			s.IsOrdered = s.IsOrdered || (c.kind != "text" && c.kind != "varchar" && (!isInteger || !c.isInteger()) &&
				dbsink.LogicalName(r.Fields[i].Schema) != cdc.UUIDName)
		}
	}
	s.writeSQL()
	return &s.Shape, nil
}

func (t *table) HasPrimaryKey(r *dbsink.Row) bool {
	return r.Keys > 0 && len(t.key) == r.Keys &&
		!slices.ContainsFunc(t.key, func(name string) bool { return !r.HasKey(name) })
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
	t, key := s.table, s.columns[:s.Keys]
	inserted := without(s.columns, isGenerated)
	updated := without(s.columns[s.Keys:], func(c *column) bool { return c.isIdentity })
	if s.Op != dbsink.OpInsert {
		s.identities = without(s.columns[s.Keys:], func(c *column) bool { return !c.isIdentity })
	}
	s.stageSQL = fmt.Sprintf("COPY %s (%s) FROM STDIN", t.stage, list(s.columns, "@", ", "))
	if t.takesCopy && len(inserted) == len(s.columns) &&
		(s.Op == dbsink.OpInsert || (s.Op == dbsink.OpUpsert && s.isPrimary && !t.isOrdered)) {
		s.copySQL = fmt.Sprintf("COPY %s (%s) FROM STDIN", t.SQL, list(s.columns, "@", ", "))
	}
	insert := s.insertSQL(inserted)
	isUpsert := s.Op == dbsink.OpUpsert || s.Op == dbsink.OpIncomplete
	upsert := insert + " ON CONFLICT (" + list(key, "@", ", ") + ") DO "
	match := s.matchSQL()
	switch {
	case s.Op == dbsink.OpInsert:
		s.applySQL = insert
	case isUpsert && len(updated) == 0:
		s.applySQL = upsert + "NOTHING"
	case isUpsert:
		s.applySQL = upsert + "UPDATE SET " + list(updated, "@ = excluded.@", ", ")
	case s.Op == dbsink.OpDelete:
		s.applySQL = "DELETE FROM " + t.only + " t USING " + match
	case s.Op == dbsink.OpMove:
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
		if s.Op == dbsink.OpIncomplete && c.isRequired && c.standIn() != "" && !slices.Contains(columns, c) {
			names += ", " + quote(c.name)
			values += ", " + c.standIn()
		}
		if s.Op == dbsink.OpUpsert && c.isChecked && !slices.Contains(columns, c) {
			names += ", " + quote(c.name)
			values += fmt.Sprintf(", (SELECT t.%s FROM %s t WHERE %s)", quote(c.name), s.table.only,
				list(s.columns[:s.Keys], "t.@ = s.@", " AND "))
		}
	}
	return fmt.Sprintf("INSERT INTO %s (%s) OVERRIDING SYSTEM VALUE SELECT %s FROM %s s", s.table.SQL, names, values, s.stagedSQL())
}

// matchSQL joins the table t with the staged lines s. $1 is their number, without which the planner
// would expect thousands, and read the whole table for a single line.
func (s *shape) matchSQL() string {
	var terms []string
	for _, c := range s.columns[:s.Keys] {
		terms = append(terms, c.matchSQL)
	}
	return fmt.Sprintf("(SELECT * FROM %s l LIMIT $1) s WHERE %s", s.stagedSQL(), strings.Join(terms, " AND "))
}

// moveSQL returns a statement for two staged lines, the old key and the new one. It deletes and
// inserts, since no update can set an identity column.
func (s *shape) moveSQL() string {
	t, key := s.table, without(s.columns, isGenerated)
	others := without(t.columns, func(c *column) bool { return c.isGenerated || slices.Contains(key, c) })
	values := strings.Trim(list(key, "n.@", ", ")+", "+list(others, "moved.@", ", "), ", ")
	order := "ORDER BY ctid"
	if t.stage == "" {
		order = ""
	}
	return fmt.Sprintf("WITH moved AS (DELETE FROM %[1]s t USING (SELECT * FROM %[2]s l %[8]s LIMIT 1) s WHERE %[3]s RETURNING t.*) "+
		"INSERT INTO %[6]s (%[4]s) OVERRIDING SYSTEM VALUE SELECT %[5]s FROM moved, (SELECT * FROM %[2]s l %[8]s OFFSET 1 LIMIT 1) n "+
		"WHERE NOT EXISTS (SELECT FROM %[1]s t WHERE %[7]s)", t.only, s.stagedSQL(), list(s.columns, "t.@ = s.@", " AND "),
		list(slices.Concat(key, others), "@", ", "), values, t.SQL, list(s.columns, "t.@ = n.@", " AND "), order)
}

func (s *shape) AppendLine(dst []byte, encoding dbsink.Encoding, r *dbsink.Row) (_ []byte, keyBytes int, err error) {
	e := encoder{Encoding: encoding}
	start := len(dst)
	for i, c := range s.slots {
		if c == nil {
			continue
		}
		e.isKey = i < s.Keys
		dst, err = e.appendField(dst, c, &r.Fields[i])
		if err != nil {
			return nil, 0, e.misfit(s.table, c, &r.Fields[i], err)
		}
		if i < s.Keys {
			keyBytes = len(dst) - start
		}
		dst = append(dst, '\t')
	}
	if len(dst) > start {
		dst[len(dst)-1] = '\n'
	}
	return dst, keyBytes, nil
}
