// Package schema knows the definitions of MySQL's and MariaDB's tables at a place in the binary
// log. It reads them from information_schema, follows DDL, and stores them as offsets.
package schema

import (
	"slices"
	"strings"
)

// Name identifies a table.
type Name struct{ Database, Table string }

// String returns DATABASE.TABLE, without quotes.
func (n Name) String() string { return n.Database + "." + n.Table }

// Table is a definition. It never changes once it is shared: DDL makes a new one, so its address
// can be the key of a cache. The JSON is a stored format.
type Table struct {
	Name Name `json:"-"`
	// Columns are in the order of a row in the log, invisible and virtual ones too. Such a row can
	// have more values at its end, which the server hides from queries.
	Columns []Column `json:"columns,omitempty"`
	// Key has the columns of the primary key, or else of the first unique index, as in Debezium.
	Key []string `json:"key,omitempty"`
	// Indexes can lack those that the server has made for foreign keys.
	Indexes []Index `json:"indexes,omitempty"`
	// Charset is the default for new columns.
	Charset string `json:"charset,omitempty"`
	Comment string `json:"comment,omitempty"`
	// IsVersioned marks MariaDB's WITH SYSTEM VERSIONING, whose log also has the rows' history.
	IsVersioned bool `json:"versioned,omitempty"`
	// IsSequence marks a sequence of MariaDB. The log has rows for it, but it has no Columns here.
	IsSequence bool `json:"sequence,omitempty"`
	// FormerNames has the first and the latest names before renames, each as DATABASE.TABLE.
	// The model of CREATE TABLE LIKE counts too, so that its masks apply to the copy.
	FormerNames []string `json:"formerNames,omitempty"`
	// UsedNames has the names of earlier columns, whose values copies may still have. DDL does not
	// carry it over: the source sets it after each statement.
	UsedNames []string `json:"usedNames,omitempty"`
	// Unknown is the reason why the definition is not known. Only names are set beside it: Columns
	// has those that had FormerNames.
	Unknown string `json:"unknown,omitempty"`
}

// Index is an index of a table. The primary key has the name PRIMARY.
type Index struct {
	Name string `json:"name"`
	// Columns has "" for an expression.
	Columns  []string `json:"columns"`
	IsUnique bool     `json:"unique,omitempty"`
}

const primary = "PRIMARY"

// Column is a column of a table.
type Column struct {
	Name string `json:"name"`
	// Type is DATA_TYPE of information_schema, such as "int", "varbinary" or "uuid". Both servers'
	// collections of geometries are "geometrycollection". MariaDB's JSON is "longtext".
	Type string `json:"type"`
	// Length is the characters of char and varchar, the bytes of binary and varbinary, the bits of
	// bit, the precision of decimal, the fractional digits of time, datetime and timestamp, or the
	// dimensions of vector. For other numbers it is the display width, or 0 if there is none.
	Length int `json:"length,omitempty"`
	// Scale is the digits after the point.
	Scale      int  `json:"scale,omitempty"`
	IsUnsigned bool `json:"unsigned,omitempty"`
	IsNullable bool `json:"nullable,omitempty"`
	// Charset is set for text, enum and set. It is "utf8mb3" and never "utf8".
	Charset string `json:"charset,omitempty"`
	// Labels are the values of an enum or a set, in UTF-8.
	Labels []string `json:"labels,omitempty"`
	// Default is nil if there is none, or if it is NULL.
	Default         *Default `json:"default,omitempty"`
	IsAutoIncrement bool     `json:"autoIncrement,omitempty"`
	// IsSetOnUpdate marks ON UPDATE CURRENT_TIMESTAMP.
	IsSetOnUpdate bool `json:"onUpdate,omitempty"`
	// IsGenerated marks a virtual or stored column that an expression computes.
	IsGenerated bool `json:"generated,omitempty"`
	// Inputs has the names in that expression as they were then: see [Table.InputsOf]. Release
	// 0.7.0 has stored none.
	Inputs []string `json:"inputs,omitempty"`
	// IsInvisible marks a column that SELECT * leaves out.
	IsInvisible bool   `json:"invisible,omitempty"`
	Comment     string `json:"comment,omitempty"`
	// FormerNames has the first and the latest names before renames.
	FormerNames []string `json:"formerNames,omitempty"`
	// Declared is the type as Debezium knows it.
	Declared Declared `json:"declared"`
}

// Declared is a type as the DDL spelled it, or as the catalog does if no DDL was seen.
type Declared struct {
	// Name is in upper case, such as "BOOLEAN", "INTEGER UNSIGNED" or "JSON".
	Name string `json:"name"`
	// Length and Scale are nil if there is none.
	Length *int `json:"length,omitempty"`
	Scale  *int `json:"scale,omitempty"`
}

// DefaultKind determines how the text of a default is read.
type DefaultKind string

// The kinds of defaults.
const (
	// DefaultLiteral is a number, a time or a text without quotes. A bit value is a decimal number.
	DefaultLiteral DefaultKind = ""
	// DefaultBytes is the value of a binary column in hexadecimal digits, without padding.
	DefaultBytes DefaultKind = "bytes"
	// DefaultNow is CURRENT_TIMESTAMP. It has no text.
	DefaultNow DefaultKind = "now"
	// DefaultExpression is any other expression. It has no text.
	DefaultExpression DefaultKind = "expression"
)

// Default is the default value of a column.
type Default struct {
	Kind DefaultKind `json:"kind,omitempty"`
	Text string      `json:"text,omitempty"`
	// Spelling is the literal as the DDL had it, such as "true", if that differs from Text.
	Spelling string `json:"spelling,omitempty"`
}

// IsBoolean reports whether DDL declared the column as BOOLEAN. The catalog only has TINYINT(1).
func (c *Column) IsBoolean() bool { return c.Declared.Name == "BOOLEAN" || c.Declared.Name == "BOOL" }

// Position returns the position of a column, or -1. Like the server, it ignores case.
func (t *Table) Position(column string) int {
	return slices.IndexFunc(t.Columns, func(c Column) bool { return strings.EqualFold(c.Name, column) })
}

// InputsOf returns the columns from which a generated column is computed, by their present names.
func (t *Table) InputsOf(generated *Column) (names []string) {
	if generated.Inputs == nil {
		return nil
	}
	for _, c := range t.Columns {
		isNamed := func(input string) bool {
			isInput := func(name string) bool { return strings.EqualFold(name, input) }
			return isInput(c.Name) || (t.Position(input) < 0 && slices.ContainsFunc(c.FormerNames, isInput))
		}
		if c.Name != generated.Name && slices.ContainsFunc(generated.Inputs, isNamed) {
			names = append(names, c.Name)
		}
	}
	return names
}

// PrimaryKey returns the columns of the primary key, or nil.
func (t *Table) PrimaryKey() []string {
	if i := t.index(primary); i >= 0 {
		return t.Indexes[i].Columns
	}
	return nil
}

func (t *Table) index(name string) int {
	return slices.IndexFunc(t.Indexes, func(x Index) bool { return strings.EqualFold(x.Name, name) })
}

// withFormerName returns a list of former names after a change that may be a rename.
func withFormerName(former []string, from, to string) []string {
	const kept = 16
	switch {
	case from == to || slices.Contains(former, from):
		return former
	case len(former) >= kept:
		return slices.Concat(former[:1], former[2:], []string{from})
	}
	return append(slices.Clip(former), from)
}
