package schema

import (
	"slices"
	"strings"
	"unicode/utf8"
)

// IsUnderstood reports whether the statement was read to its end, and has not failed.
func (s *Statement) IsUnderstood() bool { return s.err == nil }

// hasPhrase looks for keywords outside of strings, quoted names and comments.
func (s *Statement) hasPhrase(phrases ...string) bool {
	return newParser(s.source.session, s.source.input).seesLater(phrases...)
}

// ChangesStorage reports whether DDL moves rows to partitions or to an engine that may lose some.
func (s *Statement) ChangesStorage() bool {
	return s.hasPhrase("ALTER") && (s.hasPhrase("REORGANIZE PARTITION", "REPAIR PARTITION", "PARTITION BY") ||
		(s.engine != "" && !strings.EqualFold(s.engine, "InnoDB")))
}

// Extends reports whether a column has the type of old, with at most more room or further labels.
func (c *Column) Extends(old *Column) bool {
	switch {
	case c.Charset != old.Charset && (c.Charset != "utf8mb4" || old.Charset != "utf8mb3"):
		return false
	case c.hasLabels(), old.hasLabels():
		return c.Type == old.Type && slices.Equal(c.Labels[:min(len(c.Labels), len(old.Labels))], old.Labels)
	case c.isText(), c.isBinary():
		return c.hasRoomFor(old)
	}
	return c.Type == old.Type && (c.valueBits() > 0 || (c.Length == old.Length && c.Scale == old.Scale))
}

// FillsWithDefault reports whether the existing rows are sure to have exactly [Column.Default] in
// a column that the statement adds. The server rounds or converts other defaults by its session.
func (s *Statement) FillsWithDefault(c *Column) bool {
	at := slices.IndexFunc(s.defined, func(e columnEdit) bool { return e.Name == c.Name })
	isPatched := slices.ContainsFunc(s.patches, func(p patch) bool { return strings.EqualFold(p.column, c.Name) })
	if at < 0 || isPatched || c.Default == nil || c.Default.Kind != DefaultLiteral {
		return false
	}
	given, value := s.defined[at].value, c.Default.Text
	switch c.Type {
	case "tinyint", "smallint", "mediumint", "int", "bigint", "bit", "decimal":
		_, fraction, _ := strings.Cut(given.text, ".")
		return given.kind != tokenHex && len(fraction) <= c.Scale && !strings.ContainsAny(given.text, "eE")
	case "float", "double":
		return given.kind != tokenHex && c.Length == 0
	case "date", "datetime":
		return value >= "1000"
	}
	return c.isText() && given.kind == tokenString && s.storesText(c, value)
}

// storesText reports whether a quoted default reaches a column of text as it is.
func (s *Statement) storesText(c *Column, value string) bool {
	const modeEmptyIsNull = 1 << 32
	switch session := s.source.session; {
	case !isASCII(value) && (c.Charset != "utf8mb4" || strings.Map(asInCatalog, value) != value):
		return false
	case !strings.Contains(s.source.input, " '"+strings.ReplaceAll(value, "'", "''")+"'"):
		return false // it may follow a character set, such as _latin1
	case value == "" && session.IsMariaDB && session.has(modeEmptyIsNull):
		return false
	case c.lengthBytes() > 0: // MySQL ignores such a default
		return session.IsMariaDB && len(value) < 64
	}
	return c.hasLabels() || utf8.RuneCountInString(value) <= c.Length
}

// RedefinesColumns reports whether DDL may give an existing column another type or collation.
func (s *Statement) RedefinesColumns() bool { return s.hasPhrase("MODIFY", "CHANGE", "CONVERT TO") }

// Mentions reports whether the statement has a name anywhere.
func (s *Statement) Mentions(name string) bool {
	for p := newParser(s.source.session, s.source.input); p.kind != tokenEnd; p.next() {
		if p.isName() && strings.EqualFold(p.text, name) {
			return true
		}
	}
	return false
}
