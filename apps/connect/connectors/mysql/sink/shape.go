package sink

import (
	"fmt"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
	"github.com/troupe-broker/troupe/apps/connect/database/dbsink"
)

// shape has the statements of an operation on some columns.
type shape struct {
	dbsink.Shape
	table *table
	// slots has the column for each field of a row, and nil for a field that is not written.
	slots []*column
	// columns are the slots without nil.
	columns []*column
	// mayMeetOthers is set if a unique index can take the row of another key for that of a change.
	mayMeetOthers bool
	// absent are the required columns that the rows lack.
	absent []*column
}

func (t *table) NewShape(r *dbsink.Row) (*dbsink.Shape, error) {
	if err := checkDistinct(r); err != nil {
		return nil, err
	}
	s := &shape{table: t, slots: make([]*column, len(r.Fields))}
	s.Shape = dbsink.Shape{Table: &t.Table, Op: r.Op, Keys: r.Keys, Writer: s}
	for i, f := range r.Fields {
		if c := t.column(f.Name); c != nil && (i < r.Keys || !c.isGenerated) {
			s.slots[i] = c
			s.columns = append(s.columns, c)
			s.Names = append(s.Names, c.name)
		}
	}
	if len(s.columns) == 0 && r.Op != dbsink.OpTruncate {
		return nil, dbsink.BadRecord{Reason: dbsink.ErrNoFields}
	}
	if r.Op == dbsink.OpUpsert || r.Op == dbsink.OpIncomplete {
		if err := t.checkKey(keyOf(r)); err != nil {
			return nil, err
		}
	}
	for _, c := range t.columns {
		if c.isRequired && !slices.Contains(s.columns, c) {
			s.absent = append(s.absent, c)
		}
	}
	s.mayMeetOthers = t.isView || slices.ContainsFunc(s.key(), (*column).equatesTexts)
	hasIndex := false
	for _, x := range t.indexes {
		isOwn := t.isOn(x, keyOf(r))
		hasIndex = hasIndex || isOwn
		s.mayMeetOthers = s.mayMeetOthers || !isOwn || x.hasPrefix
	}
	s.IsOrdered = t.isOrdered || s.mayMeetOthers || slices.ContainsFunc(s.key(), (*column).hasSpellings)
	// An upsert without an index inserts, and so does one with 0 for AUTO_INCREMENT.
	s.KeepsAll = t.isTrusted || !hasIndex
	s.TakesRepeats = true
	return &s.Shape, nil
}

// hasSpellings reports whether different literals can be one value, whatever the collation.
func (c *column) hasSpellings() bool {
	return c.family == timeFamily || (c.family == textFamily && c.kind != "char" && c.kind != "varchar")
}

func (s *shape) key() []*column { return s.columns[:s.Keys] }

func (s *shape) AppendLine(dst []byte, encoding dbsink.Encoding, r *dbsink.Row) (_ []byte, keyBytes int, err error) {
	e := encoder{Encoding: encoding, hasServerZone: s.table.isTrusted, changesDoubles: s.table.changesDoubles}
	start := len(dst)
	for i, c := range s.slots {
		if c == nil {
			continue
		}
		e.isKey = i < s.Keys
		e.isCondition = e.isKey && (s.Op == dbsink.OpDelete || s.Op == dbsink.OpUpdate)
		dst, err = e.appendField(dst, c, &r.Fields[i])
		if err != nil {
			return nil, 0, e.misfit(s.table, c, &r.Fields[i], err)
		}
		if e.isKey {
			keyBytes = len(dst) - start
		}
		dst = append(dst, separator...)
	}
	return dst, keyBytes, nil
}

// valuesOf returns the literals of a line.
func valuesOf(line []byte) []string {
	return strings.Split(strings.TrimSuffix(string(line), separator), separator)
}

func (s *shape) StandIn(field int) []byte { return s.slots[field].standIn() }

// standIn returns the placeholder for an unknown value, or nil if the column cannot hold it.
func (c *column) standIn() []byte {
	switch {
	case c == nil:
	// The second is MariaDB's JSON.
	case c.kind == "json", c.kind == "longtext" && c.collation == "utf8mb4_bin":
		return []byte(`"` + cdc.Unavailable + `"`)
	case c.length >= len(cdc.Unavailable):
		return []byte(cdc.Unavailable)
	}
	return nil
}

func (s *shape) Incomplete() *dbsink.Shape {
	incomplete := *s
	incomplete.Op = dbsink.OpIncomplete
	incomplete.Writer = &incomplete
	return &incomplete.Shape
}

// join joins a text for each column.
func join(columns []*column, separator string, text func(i int, c *column) string) string {
	parts := make([]string, len(columns))
	for i, c := range columns {
		parts[i] = text(i, c)
	}
	return strings.Join(parts, separator)
}

func names(columns []*column) string {
	return join(columns, ", ", func(_ int, c *column) string { return c.sql })
}

// comparesBytes reports whether a column of the key must match exactly, despite its collation.
func (s *shape) comparesBytes(c *column) bool { return c.equatesTexts() && !s.table.isTrusted }

// exact returns an expression for a column of the key in the form in which it is compared.
func (s *shape) exact(c *column, expression string) string {
	if s.comparesBytes(c) {
		return "CAST(CONVERT(" + expression + " USING utf8mb4) AS BINARY)"
	}
	return expression
}

// matchSQL returns the condition for the row whose key begins some literals.
func (s *shape) matchSQL(values []string) string {
	return join(s.key(), " AND ", func(i int, c *column) string {
		if s.comparesBytes(c) { // the first part uses the index
			return c.sql + " = " + values[i] + " AND " + s.exact(c, c.sql) + " = " + values[i]
		}
		return c.sql + " = " + values[i]
	})
}

// updateSQL sets some columns in the row of a key.
func (s *shape) updateSQL(columns []*column, values, key []string) string {
	set := join(columns, ", ", func(i int, c *column) string { return c.sql + " = " + values[i] })
	return "UPDATE " + s.table.SQL + " SET " + set + " WHERE " + s.matchSQL(key)
}

// insertSQL inserts one row.
func (s *shape) insertSQL(values []string) string {
	columns, values := slices.Clone(s.columns), slices.Clone(values)
	for i, c := range columns {
		if c.isGenerated {
			values[i] = "DEFAULT"
		}
	}
	for _, c := range s.absent {
		if s.Op == dbsink.OpIncomplete && c.standIn() != nil {
			columns = append(columns, c)
			values = append(values, literal(string(c.standIn())))
		}
	}
	return "INSERT INTO " + s.table.SQL + " (" + names(columns) + ") VALUES (" + strings.Join(values, ", ") + ")"
}

// upsertSQL returns the end of an upsert. The server updates the row that any unique index finds.
// SQL has no way to raise an error there, so a row with another key causes an overflow.
func (s *shape) upsertSQL() string {
	first, updated := s.columns[0].sql, s.columns[s.Keys:]
	if len(updated) == 0 {
		updated = s.key()
	}
	set := join(updated, ", ", func(_ int, c *column) string { return c.sql + " = VALUES(" + c.sql + ")" })
	if s.mayMeetOthers {
		isSame := join(s.key(), " AND ", func(_ int, c *column) string {
			return s.exact(c, c.sql) + " <=> " + s.exact(c, "VALUES("+c.sql+")")
		})
		set = fmt.Sprintf("%[1]s = IF(~0 + (NOT (%[2]s)), %[1]s, NULL), %[3]s", first, isSame, set)
	}
	return " ON DUPLICATE KEY UPDATE " + set
}
