package schema

import (
	"cmp"
	"encoding/hex"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql"
)

// ReadTables returns the tables of a database that the user may see, by name and without views.
// It takes several queries, so DDL at the same time can leave a mix of two definitions.
func (s *Server) ReadTables(q Query, database string) ([]*Table, error) {
	return s.readCatalog(q, Name{Database: database})
}

// ReadTable returns nil if there is no such table.
func (s *Server) ReadTable(q Query, name Name) (*Table, error) {
	tables, err := s.readCatalog(q, name)
	return append(tables, nil)[0], err
}

// catalog collects the definitions of one table, or of a database if wanted names no table.
type catalog struct {
	session *session
	query   Query
	wanted  Name
	tables  map[Name]*Table
}

func (s *Server) readCatalog(q Query, wanted Name) ([]*Table, error) {
	if !s.IsMariaDB && s.Version >= 80030 {
		_, err := q("SET SESSION show_gipk_in_create_table_and_information_schema = ON")
		if err != nil && mysql.Code(err) == 0 { // if it is refused, Match notices a hidden key
			return nil, err
		}
	}
	c := catalog{s.newSession(wanted.Database), q, s.stored(wanted), map[Name]*Table{}}
	for _, read := range []func() error{c.readNames, c.readColumns, c.readIndexes} {
		if err := read(); err != nil {
			return nil, fmt.Errorf("reading the definitions in %s: %w", wanted.Database, err)
		}
	}
	var all []*Table
	for _, name := range slices.SortedFunc(maps.Keys(c.tables), compareNames) {
		t := c.tables[name]
		err := cmp.Or(c.orderIndexes(t), c.restoreLabels(t), c.restoreDefaults(t))
		if err != nil && mysql.Code(err) == 0 {
			return nil, err
		}
		t.Key = chooseKey(t, nil)
		if err := cmp.Or(err, t.check()); err != nil {
			t = unknown(name, nil, err)
		}
		all = append(all, t)
	}
	return all, nil
}

// scan compares the names again, since MariaDB's views ignore case.
func (c *catalog) scan(selection, rest string, visit func(Name, mysql.Row)) error {
	condition, args := " WHERE TABLE_SCHEMA = ? ", []any{c.wanted.Database}
	if c.wanted.Table != "" {
		condition += "AND TABLE_NAME = ? "
		args = append(args, c.wanted.Table)
	}
	rows, err := c.query("SELECT TABLE_SCHEMA, TABLE_NAME, "+selection+condition+rest, args...)
	for _, row := range rows {
		name := Name{row.Text(0), row.Text(1)}
		wanted := Name{c.wanted.Database, cmp.Or(c.wanted.Table, name.Table)}
		if len(row) > 2 && c.session.key(name) == c.session.key(wanted) {
			visit(name, row[2:])
		}
	}
	return err
}

func (c *catalog) readNames() error {
	return c.scan("TABLE_TYPE, TABLE_COLLATION, TABLE_COMMENT FROM information_schema.TABLES", "",
		func(name Name, row mysql.Row) {
			charset, _, _ := strings.Cut(row.Text(1), "_")
			switch kind := row.Text(0); kind {
			case "SEQUENCE":
				c.tables[name] = &Table{Name: name, IsSequence: true}
			case "BASE TABLE", "SYSTEM VERSIONED":
				c.tables[name] = &Table{Name: name, Charset: c.session.charsetName(charset), Comment: row.Text(2),
					IsVersioned: kind != "BASE TABLE"}
			}
		})
}

func (c *catalog) readColumns() error {
	return c.scan(`COLUMN_DEFAULT, COLUMN_NAME, DATA_TYPE, COLUMN_TYPE, IS_NULLABLE, CHARACTER_SET_NAME, EXTRA,
		COLUMN_COMMENT, GENERATION_EXPRESSION FROM information_schema.COLUMNS`, "ORDER BY ORDINAL_POSITION",
		func(name Name, row mysql.Row) {
			if t := c.tables[name]; t != nil && !t.IsSequence {
				t.Columns = append(t.Columns, c.column(row))
			}
		})
}

// inputsOf returns the names in a GENERATION_EXPRESSION, in which MySQL escapes the quotes of
// strings.
func (c *catalog) inputsOf(expression string) []string {
	if !c.session.IsMariaDB {
		expression = strings.NewReplacer(`\\`, `\`, `\'`, `'`).Replace(expression)
	}
	session := *c.session
	session.mode = modeANSIQuotes // the server puts strings in single quotes
	return newParser(&session, "("+expression+")").expressionNames()
}

func (c *catalog) column(row mysql.Row) Column {
	extra := row.Text(6)
	column := Column{Name: row.Text(1), IsNullable: row.Text(4) == "YES", Comment: row.Text(7),
		IsAutoIncrement: strings.Contains(extra, "auto_increment"), IsInvisible: strings.Contains(extra, "INVISIBLE"),
		IsGenerated: strings.Contains(extra, " GENERATED"), IsSetOnUpdate: strings.Contains(extra, "on update")}
	newParser(c.session, row.Text(3)).dataType(&column) // a type that it does not know fails in Match
	column.Type, _ = canonicalType(row.Text(2))
	if column.isText() {
		column.Charset = c.session.charsetName(cmp.Or(row.Text(5), "binary"))
	}
	if column.IsGenerated {
		column.Inputs = c.inputsOf(row.Text(8))
	}
	text := row.Text(0)
	value := textLiteral(text)
	switch isComputed := strings.Contains(extra, "DEFAULT_GENERATED"); {
	case !row[0].Valid || column.IsGenerated:
		value = literal{}
	case c.session.IsMariaDB, column.Type == "bit" && !isComputed:
		p := newParser(c.session, text)
		value = p.defaultValue()
		if p.kind != tokenEnd || p.err != nil {
			value = literal{computed: DefaultExpression}
		}
	case isComputed && strings.HasPrefix(text, "CURRENT_TIMESTAMP"):
		value = literal{computed: DefaultNow}
	case isComputed:
		value = literal{computed: DefaultExpression}
	case column.isBinary() && strings.HasPrefix(text, "0x"):
		value = literal{token: token{kind: tokenHex, text: text[2:]}}
	}
	column.Default = value.of(&column)
	return column
}

func (c *catalog) readIndexes() error {
	return c.scan("INDEX_NAME, NON_UNIQUE, COLUMN_NAME FROM information_schema.STATISTICS",
		"ORDER BY INDEX_NAME, SEQ_IN_INDEX", func(name Name, row mysql.Row) {
			t, column := c.tables[name], row.Text(2)
			if t == nil || (column != "" && t.Position(column) < 0) { // MariaDB's hidden row_end
				return
			}
			if t.index(row.Text(0)) < 0 {
				t.Indexes = append(t.Indexes, Index{Name: row.Text(0), IsUnique: row.Int(1) == 0})
			}
			x := &t.Indexes[t.index(row.Text(0))]
			x.Columns = append(x.Columns, column)
		})
}

// orderIndexes asks for the order if the key depends on it. information_schema does not have it.
func (c *catalog) orderIndexes(t *Table) error {
	if t.PrimaryKey() != nil || t.countUnique() < 2 {
		return nil
	}
	rows, err := c.query("SHOW INDEX FROM " + mysql.Quote(t.Name.Database, t.Name.Table))
	rank := map[string]int{}
	for i, row := range rows {
		rank[row.Text(2)] = i
	}
	slices.SortStableFunc(t.Indexes, func(a, b Index) int { return rank[a.Name] - rank[b.Name] })
	return err
}

func (t *Table) countUnique() (n int) {
	for _, x := range t.Indexes {
		if x.IsUnique {
			n++
		}
	}
	return n
}

// restoreLabels reads the labels in which the catalog may have replaced an emoji with "?". It lets
// the server store each label's number in a value of the column's type.
func (c *catalog) restoreLabels(t *Table) error {
	for _, column := range t.Columns {
		for i, label := range column.Labels {
			if charBytes(column.Charset) < 4 || !strings.Contains(label, "?") {
				continue
			}
			number := uint64(i + 1)
			if column.Type == "set" {
				number = 1 << i
			}
			rows, err := c.labelOf(t.Name, column.Name, number)
			if err != nil {
				return err
			}
			exact, _ := hex.DecodeString(append(rows, nil)[0].Text(0))
			if strings.Map(asInCatalog, string(exact)) == label {
				column.Labels[i] = string(exact)
			}
		}
	}
	return nil
}

func (c *catalog) labelOf(table Name, column string, number uint64) ([]mysql.Row, error) {
	if !c.session.IsMariaDB {
		return c.query(fmt.Sprintf(`WITH RECURSIVE r (n, v) AS (SELECT 0, t.%s FROM (SELECT 1) o
			LEFT JOIN %s t ON FALSE UNION ALL SELECT 1, %d FROM r WHERE n = 0)
			SELECT HEX(CONVERT(v USING utf8mb4)) FROM r WHERE n = 1`,
			mysql.Quote(column), mysql.Quote(table.Database, table.Table), number))
	}
	_, err := c.query(fmt.Sprintf(`BEGIN NOT ATOMIC DECLARE v TYPE OF %s DEFAULT %d;
		SET @troupe_label = HEX(CONVERT(v USING utf8mb4)); END`,
		mysql.Quote(table.Database, table.Table, column), number))
	if err != nil {
		return nil, err
	}
	return c.query("SELECT @troupe_label")
}

// restoreDefaults reads the defaults in which the catalog may have replaced an emoji with "?". It
// does so for nullable columns, whose default a converter can write in place of NULL.
func (c *catalog) restoreDefaults(t *Table) error {
	for _, column := range t.Columns {
		if !column.IsNullable || column.Default == nil || !strings.Contains(column.Default.Text, "?") {
			continue
		}
		rows, err := c.query(fmt.Sprintf(`SELECT HEX(CONVERT(DEFAULT(t.%s) USING utf8mb4)) FROM (SELECT 1) o
			LEFT JOIN %s t ON TRUE LIMIT 1`, mysql.Quote(column.Name), mysql.Quote(t.Name.Database, t.Name.Table)))
		if err != nil && mysql.Code(err) == 0 { // after a refusal, rows can still be decoded
			return err
		}
		if exact, _ := hex.DecodeString(append(rows, nil)[0].Text(0)); len(exact) > 0 {
			column.Default.Text = string(exact)
		}
	}
	return nil
}

func asInCatalog(r rune) rune {
	if r > 0xFFFF {
		return '?'
	}
	return r
}
