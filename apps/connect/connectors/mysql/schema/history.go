package schema

import (
	"cmp"
	"errors"
	"maps"
	"reflect"
	"slices"
)

// History has the definitions at one place in the log. One goroutine uses it.
type History struct {
	// KeepsNumbers leaves a TINYINT as it was declared if a migration repeats it as BOOLEAN.
	KeepsNumbers bool

	server  *Server
	prefix  string
	follows func(database string) bool
	// tables is keyed by Server.key. A database is an entry without a table's name, with a Charset.
	tables map[Name]*Table
	// changed has the keys that Offsets has not returned yet.
	changed map[Name]bool
}

// Change is what a statement has done to a table of a followed database.
type Change struct {
	// Type is CREATE, ALTER or DROP.
	Type string
	Name Name
	// Previous is the name before a rename, or else zero.
	Previous Name
	// Table is nil after a DROP.
	Table *Table
}

// IsEmpty reports whether no database or table is known.
func (h *History) IsEmpty() bool { return len(h.tables) == 0 }

// Table returns a definition, which can be [Table.Unknown], or nil if the table was never seen.
func (h *History) Table(name Name) *Table { return h.tables[h.server.key(name)] }

// Tables returns all tables by name.
func (h *History) Tables() (all []*Table) {
	for _, key := range slices.SortedFunc(maps.Keys(h.tables), compareNames) {
		if key.Table != "" {
			all = append(all, h.tables[key])
		}
	}
	return all
}

func compareNames(a, b Name) int {
	return cmp.Or(cmp.Compare(a.Database, b.Database), cmp.Compare(a.Table, b.Table))
}

// Put sets a definition, unless its database is not followed.
func (h *History) Put(t *Table) {
	if !h.follows(t.Name.Database) {
		return
	}
	key := h.server.key(t.Name)
	if !reflect.DeepEqual(h.tables[key], t) {
		h.changed[key] = true
	}
	h.tables[key] = t
}

// Remove forgets a table.
func (h *History) Remove(name Name) {
	if key := h.server.key(name); h.tables[key] != nil {
		delete(h.tables, key)
		h.changed[key] = true
	}
}

// Load replaces all definitions with those of the catalog.
func (h *History) Load(q Query) error {
	for key := range h.tables {
		h.Remove(key)
	}
	_, err := h.LoadMissing(q)
	return err
}

// LoadMissing reads the followed databases that are not known yet, and returns their tables. The
// catalog shows the end of the log, so the caller must rule out DDL between its position and there.
func (h *History) LoadMissing(q Query) (added []Name, err error) {
	rows, err := q("SELECT SCHEMA_NAME, DEFAULT_CHARACTER_SET_NAME FROM information_schema.SCHEMATA")
	if err != nil {
		return nil, err
	}
	for _, row := range rows {
		database := Name{Database: row.Text(0)}
		if !h.follows(row.Text(0)) || h.Table(database) != nil {
			continue
		}
		tables, err := h.server.ReadTables(q, row.Text(0))
		if err != nil {
			return nil, err
		}
		h.Put(&Table{Name: database, Charset: h.server.charsetName(row.Text(1))})
		for _, t := range tables {
			if h.Table(t.Name) == nil {
				h.Put(t)
				added = append(added, t.Name)
			}
		}
	}
	return added, nil
}

// Apply follows a statement of any kind.
func (h *History) Apply(s *Statement) (changes []Change) {
	switch {
	case s.apply == nil:
		return nil
	case s.err == nil:
		return s.apply(h)
	case s.Kind == KindDatabase:
		h.Put(&Table{Name: Name{Database: s.Database}})
		return nil
	}
	names := s.Tables
	if len(names) == 0 {
		for _, t := range h.Tables() {
			names = append(names, t.Name)
		}
	}
	for _, name := range names {
		t := unknown(name, h.Table(name), s.err)
		changes = append(changes, h.record(Change{Type: verbAlter, Name: name, Table: t})...)
	}
	return changes
}

// unknown keeps the former names in old, which can be nil, since masks apply by them.
func unknown(name Name, old *Table, reason error) *Table {
	old = cmp.Or(old, &Table{})
	t := &Table{Name: name, FormerNames: old.FormerNames, Unknown: reason.Error()}
	for _, c := range old.Columns {
		if c.FormerNames != nil {
			t.Columns = append(t.Columns, Column{Name: c.Name, FormerNames: c.FormerNames})
		}
	}
	return t
}

// record makes a change, and returns it if its database is followed.
func (h *History) record(c Change) []Change {
	switch {
	case !h.follows(c.Name.Database):
		return nil
	case c.Table == nil:
		h.Remove(c.Name)
	default:
		h.Put(c.Table)
	}
	return []Change{c}
}

func (h *History) charsetOf(database string) string {
	return cmp.Or(h.Table(Name{Database: database}), &Table{}).Charset
}

// edited returns the definition that an edit makes of old, which can be nil.
func (h *History) edited(name Name, old *Table, e *edit) *Table {
	switch {
	case old == nil:
		return unknown(name, nil, errors.New("it comes from a table whose DDL was not followed"))
	case old.Unknown != "":
		return unknown(name, old, errors.New(old.Unknown))
	}
	t, err := e.applyTo(old, h.charsetOf(old.Name.Database))
	if err != nil {
		return unknown(name, old, err)
	}
	if h.KeepsNumbers {
		e.keepNumbers(t, old)
	}
	t.Name = name
	t.FormerNames = old.FormerNames
	return t
}

// create begins with a copy of the table like, unless that is zero.
func (h *History) create(name, like Name, e *edit) []Change {
	old := &Table{Name: name, Charset: h.charsetOf(name.Database)}
	if like.Table != "" {
		old = h.Table(like)
	}
	t := h.edited(name, old, e)
	if like.Table != "" {
		t.FormerNames = withFormerName(t.FormerNames, like.String(), name.String())
	}
	return h.record(Change{Type: verbCreate, Name: name, Table: t})
}

// alter edits tables one after another. names has the old and the new name of each.
func (h *History) alter(names []Name, e *edit) (changes []Change) {
	for pair := range slices.Chunk(names, 2) {
		from, to := pair[0], pair[1]
		old := h.Table(from)
		if old == nil && e.isOptional {
			continue
		}
		if old != nil && from == to {
			from = old.Name
			to = old.Name
		}
		c := Change{Type: verbAlter, Name: to, Table: h.edited(to, old, e)}
		switch {
		case !h.follows(to.Database):
			c = Change{Type: verbDrop, Name: from}
		case from != to:
			c.Previous = from
			c.Table.FormerNames = withFormerName(c.Table.FormerNames, from.String(), to.String())
			h.Remove(from)
		}
		changes = append(changes, h.record(c)...)
	}
	return changes
}

func (h *History) drop(name Name) []Change { return h.record(Change{Type: verbDrop, Name: name}) }

func (h *History) dropDatabase(database string) (changes []Change) {
	key := h.server.key(Name{Database: database})
	for _, t := range h.Tables() {
		if h.server.key(t.Name).Database == key.Database {
			changes = append(changes, h.drop(t.Name)...)
		}
	}
	h.Remove(key)
	return changes
}
