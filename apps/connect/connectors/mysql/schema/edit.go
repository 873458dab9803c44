package schema

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// edit is what one ALTER TABLE does. CREATE TABLE is the edit of an empty table.
//
// The server does not run clauses one after another. Each names a column as it was before the
// statement, and only FIRST, AFTER and new indexes use the new names.
type edit struct {
	columns        []columnEdit
	patches        []patch
	indexes        []indexEdit
	droppedIndexes []string
	renamedIndexes [][2]string
	// charset is the table's new default, and conversion that of CONVERT TO. Both can be empty.
	charset, conversion string
	// engine is empty if it stays.
	engine string
	// comment and isVersioned are nil if they stay.
	comment     *string
	isVersioned *bool
	isSequence  bool
	// isOptional stands for IF EXISTS or IF NOT EXISTS, here and in the parts.
	isOptional bool
}

// columnEdit is a whole definition of a column.
type columnEdit struct {
	Column
	value literal
	// replaces is empty for a new column.
	replaces            string
	after               string
	isFirst             bool
	isOptional          bool
	isImplicitTimestamp bool
}

// patch changes one property of a column.
type patch struct {
	isOptional bool
	column     string
	// change is nil if the column is dropped.
	change func(*Column)
}

type indexEdit struct {
	Index
	isOptional bool
}

// applyTo returns the new definition. It fails if the edit does not fit the old one.
func (e edit) applyTo(old *Table, databaseCharset string) (*Table, error) {
	if e.isSequence || old.IsSequence {
		return &Table{IsSequence: true}, nil
	}
	for _, charset := range []*string{&e.charset, &e.conversion} {
		if *charset != inherited {
			continue
		}
		if databaseCharset == "" {
			return nil, errors.New("the character set of its database is not known")
		}
		*charset = databaseCharset
	}
	if e.conversion != "" && !e.hasCertainConversion(old) {
		return nil, errUncertainConversion
	}
	t := &Table{Charset: cmp.Or(e.charset, e.conversion, old.Charset), Comment: *cmp.Or(e.comment, &old.Comment),
		IsVersioned: *cmp.Or(e.isVersioned, &old.IsVersioned)}
	renamed := e.keepColumns(t, old)
	if err := cmp.Or(e.placeColumns(t, old), e.patchNewColumns(t, old), e.applyIndexes(t, old, renamed)); err != nil {
		return nil, err
	}
	e.defaultTimestamps(t)
	t.Key = renameAll(old.Key, renamed)
	if len(t.Key) < len(old.Key) || e.indexes != nil || e.droppedIndexes != nil {
		t.Key = chooseKey(t, t.Key)
	}
	return t, t.check()
}

var errUncertainConversion = errors.New("the result of its CONVERT TO CHARACTER SET depends on the server's version")

// hasCertainConversion rules out two faults of servers: labels can keep their bytes instead of
// their characters, and a text that is modified at the same time can shrink.
func (e *edit) hasCertainConversion(old *Table) bool {
	isGarbled := func(c Column) bool {
		staysUTF8 := strings.HasPrefix(c.Charset, "utf8") && e.conversion == "utf8mb4"
		return c.Charset != e.conversion && !staysUTF8 && !isASCII(strings.Join(c.Labels, ""))
	}
	isResized := func(c columnEdit) bool { return c.replaces != "" && c.lengthBytes() > 0 }
	return !slices.ContainsFunc(old.Columns, isGarbled) && !slices.ContainsFunc(e.columns, isResized)
}

// keepColumns gives t the old columns that remain, and returns their new names by the old ones.
func (e *edit) keepColumns(t, old *Table) (renamed map[string]string) {
	renamed = map[string]string{"": ""}
	for _, c := range old.Columns {
		name, former, isDropped := c.Name, c.FormerNames, false
		if e.conversion != "" {
			c.convert(e.conversion)
		}
		for i := range e.columns {
			if strings.EqualFold(e.columns[i].replaces, name) {
				c = e.complete(e.columns[i], t)
			}
		}
		for _, p := range e.patches {
			switch {
			case !strings.EqualFold(p.column, name):
			case p.change == nil:
				isDropped = true
			default:
				p.change(&c)
			}
		}
		if !isDropped {
			c.FormerNames = withFormerName(former, name, c.Name)
			t.Columns = append(t.Columns, c)
			renamed[name] = c.Name
		}
	}
	for _, c := range e.columns { // a column that is dropped and added at once stays in its indexes
		if i := old.Position(c.Name); i >= 0 && c.replaces == "" && !c.isOptional {
			renamed[old.Columns[i].Name] = cmp.Or(renamed[old.Columns[i].Name], c.Name)
		}
	}
	return renamed
}

// keepNumbers gives each TINYINT that the edit has called BOOLEAN its old declaration.
func (e *edit) keepNumbers(t, old *Table) {
	for _, c := range e.columns {
		from, to := old.Position(c.replaces), t.Position(c.Name)
		if from < 0 || to < 0 || !c.IsBoolean() {
			continue
		}
		if was := old.Columns[from]; was.Type == "tinyint" && !was.IsUnsigned {
			t.Columns[to].Declared = was.Declared
		}
	}
}

// complete adds what depends on the table to a definition.
func (e *edit) complete(c columnEdit, t *Table) Column {
	charset := cmp.Or(c.Charset, t.Charset)
	if charset != "binary" {
		charset = cmp.Or(e.conversion, charset)
		c.Labels = slices.Clone(c.Labels)
		for i, label := range c.Labels {
			c.Labels[i] = strings.TrimRight(label, " ")
		}
	}
	c.setCharset(charset)
	c.Default = c.value.of(&c.Column)
	return c.Column
}

// placeColumns adds the new columns, and moves those with FIRST or AFTER.
func (e *edit) placeColumns(t, old *Table) error {
	for _, c := range e.columns {
		at := t.Position(c.Name)
		isNew := c.replaces == ""
		switch {
		case isNew && c.isOptional && (at >= 0 || old.Position(c.Name) >= 0):
			continue
		case isNew:
		case c.isOptional && old.Position(c.replaces) < 0:
			continue
		case at < 0 || old.Position(c.replaces) < 0:
			return missingColumn(c.replaces)
		case !c.isFirst && c.after == "":
			continue
		default:
			c.FormerNames = t.Columns[at].FormerNames
			t.Columns = slices.Delete(t.Columns, at, at+1)
		}
		at = len(t.Columns)
		if c.isFirst {
			at = 0
		} else if c.after != "" {
			at = t.Position(c.after) + 1
			if at == 0 {
				return missingColumn(c.after)
			}
		}
		t.Columns = slices.Insert(t.Columns, at, e.complete(c, t))
	}
	return nil
}

func (e *edit) patchNewColumns(t, old *Table) error {
	for _, p := range e.patches {
		if p.isOptional || old.Position(p.column) >= 0 {
			continue
		}
		at := t.Position(p.column)
		if at < 0 || p.change == nil {
			return missingColumn(p.column)
		}
		p.change(&t.Columns[at])
	}
	return nil
}

func missingColumn(name string) error {
	return fmt.Errorf("its DDL names the column %.64q, which its definition lacks", name)
}

// defaultTimestamps adds the defaults that explicit_defaults_for_timestamp=OFF implies.
func (e *edit) defaultTimestamps(t *Table) {
	first := slices.IndexFunc(t.Columns, func(c Column) bool { return c.Type == "timestamp" })
	for _, given := range e.columns {
		if !given.isImplicitTimestamp || given.IsNullable || given.IsGenerated {
			continue
		}
		switch at := t.Position(given.Name); {
		case at < 0 || t.Columns[at].Default != nil:
		case at == first && !given.IsSetOnUpdate:
			t.Columns[at].Default = &Default{Kind: DefaultNow}
			t.Columns[at].IsSetOnUpdate = true
		default:
			t.Columns[at].Default = textLiteral("0").of(&t.Columns[at])
		}
	}
}
