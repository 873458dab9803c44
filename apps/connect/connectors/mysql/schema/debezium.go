package schema

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// DebeziumRecord is a record of Debezium's schema history, without its source and position.
type DebeziumRecord struct {
	DatabaseName string
	DDL          string
	// TableChanges are missing in the records of early releases.
	TableChanges []struct {
		Type, ID string
		Table    *debeziumTable
	}
}

type debeziumTable struct {
	DefaultCharsetName    string
	PrimaryKeyColumnNames []string
	Columns               []debeziumColumn
}

type debeziumColumn struct {
	Name, TypeName, CharsetName, Comment string
	Length, Scale                        *int
	Optional, AutoIncremented            bool
	DefaultValueExpression               *string
	// EnumValues have the quotes of SQL.
	EnumValues []string
}

// Import follows a record of Debezium's history. Its DDL comes first, since it has what
// tableChanges lack, such as indexes. They give the key of events, and replace a definition that
// the DDL does not lead to.
func (h *History) Import(r DebeziumRecord) {
	session := h.server.newSession(r.DatabaseName)
	for _, c := range h.Apply(session.parse(r.DDL)) {
		if c.Table != nil { // it is not shared yet, and Debezium's masks apply only by current names
			c.Table.FormerNames = nil
			for i := range c.Table.Columns {
				c.Table.Columns[i].FormerNames = nil
			}
		}
	}
	session.mode = modeANSIQuotes
	for _, change := range r.TableChanges {
		name := newParser(session, change.ID).tableName()
		switch {
		case name.Table == "":
		case change.Type == verbDrop:
			h.Remove(name)
		case change.Table != nil && len(change.Table.Columns) > 0:
			h.reconcile(name, change.Table)
		}
	}
}

func (h *History) reconcile(name Name, theirs *debeziumTable) {
	t := *cmp.Or(h.Table(name), &Table{})
	lacks := func(c debeziumColumn) bool { return t.Position(c.Name) < 0 }
	if t.Unknown != "" || len(t.Columns) != len(theirs.Columns) || slices.ContainsFunc(theirs.Columns, lacks) {
		h.Apply(h.server.newSession(name.Database).parse(theirs.creation(name.Table)))
		return
	}
	t.Key = nil
	for _, column := range theirs.PrimaryKeyColumnNames {
		if at := t.Position(column); at >= 0 {
			t.Key = append(t.Key, t.Columns[at].Name)
		}
	}
	h.Put(&t)
}

// creation returns the table as DDL for our parser. No server gets it.
func (t *debeziumTable) creation(name string) string {
	var elements, key []string
	kind := "PRIMARY KEY"
	for _, c := range t.Columns {
		elements = append(elements, c.definition())
		if c.Optional && hasFold(t.PrimaryKeyColumnNames, c.Name) {
			kind = "UNIQUE"
		}
	}
	for _, column := range t.PrimaryKeyColumnNames {
		key = append(key, quote(column, "`"))
	}
	if key != nil {
		elements = append(elements, kind+"("+strings.Join(key, ",")+")")
	}
	return fmt.Sprintf("CREATE TABLE %s (%s) CHARSET %s", quote(name, "`"), strings.Join(elements, ","),
		quoteText(t.DefaultCharsetName))
}

func (c *debeziumColumn) definition() string {
	base := c.TypeName
	for _, suffix := range []string{" UNSIGNED", " SIGNED", " ZEROFILL", " BINARY"} {
		base, _, _ = strings.Cut(base, suffix)
	}
	words := []string{quote(c.Name, "`"), base}
	switch {
	case base == "ENUM" || base == "SET":
		words = append(words, "(", strings.Join(c.EnumValues, ","), ")")
	case c.Length != nil && c.Scale != nil:
		words = append(words, fmt.Sprintf("(%d,%d)", *c.Length, *c.Scale))
	case c.Length != nil:
		words = append(words, fmt.Sprintf("(%d)", *c.Length))
	}
	words = append(words, c.TypeName[len(base):], "NULL COMMENT", quoteText(c.Comment))
	if c.CharsetName != "" {
		words = append(words, "CHARSET", quoteText(c.CharsetName))
	}
	if !c.Optional {
		words = append(words, "NOT NULL")
	}
	isTime := base == "DATETIME" || base == "TIMESTAMP"
	if c.AutoIncremented && isTime {
		words = append(words, "ON UPDATE NOW()")
	} else if c.AutoIncremented {
		words = append(words, "AUTO_INCREMENT")
	}
	switch value := c.DefaultValueExpression; {
	case value == nil:
	case isTime && *value == debeziumNow:
		words = append(words, "DEFAULT NOW()")
	case base == "BIT":
		words = append(words, "DEFAULT b"+quoteText(*value))
	case hasFold([]string{"true", "false"}, *value) && c.CharsetName == "":
		words = append(words, "DEFAULT", *value)
	default:
		words = append(words, "DEFAULT", quoteText(*value))
	}
	return strings.Join(words, " ")
}
