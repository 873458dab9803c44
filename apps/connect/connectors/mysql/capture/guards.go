package capture

import (
	"fmt"
	"maps"
	"reflect"
	"slices"

	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql/schema"
	core "github.com/troupe-broker/troupe/apps/connect/database/capture"
	"github.com/troupe-broker/troupe/internal/format/pattern"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// guard remembers a table with masked or excluded columns. It outlasts the definition, so that a
// reloaded dump or a gap in the log exposes none of them. It is a stored format.
type guard struct {
	// Columns has the names of all columns.
	Columns   []string     `json:"columns"`
	Protected []protection `json:"protected"`
}

// protection is an entry of the settings that matches a column, perhaps by its former names.
type protection struct {
	Column   string `json:"column"`
	Entry    string `json:"entry"`
	AsTable  string `json:"as_table"`
	AsColumn string `json:"as_column"`
}

// newGuard returns the zero value for a table without protected columns.
func newGuard(t *schema.Table, entries pattern.List) (g guard) {
	for _, c := range t.Columns {
		g.Columns = append(g.Columns, c.Name)
		for _, entry := range entries {
			for table, column := range namePairs(t, &c) {
				if entry.MatchString(table + "." + column) {
					g.Protected = append(g.Protected, protection{c.Name, entry.Source, table, column})
					break
				}
			}
		}
	}
	if g.Protected == nil {
		return guard{}
	}
	return g
}

// findColumn returns the position of the column that has a name, or else had it, or -1.
func findColumn(t *schema.Table, name string) int {
	if at := t.Position(name); at >= 0 {
		return at
	}
	return slices.IndexFunc(t.Columns, func(c schema.Column) bool { return slices.Contains(c.FormerNames, name) })
}

// restoreNames returns a definition that has the names under which its columns were protected.
func (g guard) restoreNames(t *schema.Table) *schema.Table {
	for _, p := range g.Protected {
		at := findColumn(t, p.Column)
		if at >= 0 && !slices.Contains(namesOf(t, &t.Columns[at]), p.AsTable+"."+p.AsColumn) {
			t = withFormerNames(t, &schema.Table{FormerNames: []string{p.AsTable},
				Columns: []schema.Column{{Name: p.Column, FormerNames: []string{p.AsColumn}}}})
		}
	}
	return t
}

// check fails if a protected column may be among the new columns that would be written as they are.
func (g guard) check(t *schema.Table, entries pattern.List, columns core.Filter) error {
	var gone, stale, exposed []string
	for _, p := range g.Protected {
		isSet := slices.ContainsFunc(entries, func(entry pattern.Pattern) bool { return entry.Source == p.Entry })
		if isSet && findColumn(t, p.Column) < 0 && !slices.Contains(gone, p.Column) {
			gone = append(gone, p.Column)
			stale = append(stale, p.Entry)
		}
	}
	if gone == nil {
		return nil
	}
	isOld, successors := map[int]bool{}, 0
	for _, name := range g.Columns {
		isOld[findColumn(t, name)] = true
	}
	for i, c := range t.Columns {
		switch names := namesOf(t, &c); {
		case isOld[i]:
		case slices.ContainsFunc(names, entries.Match):
			successors++
		case columns.Allows(names[0]):
			exposed = append(exposed, c.Name)
		}
	}
	if exposed == nil || successors >= len(gone) {
		return nil
	}
	return fmt.Errorf("a masked or excluded column may have been renamed: %s has lost %s and gained %s; "+
		"add the new name to the setting, or, if the column was dropped, remove or reword the entry %s",
		t.Name, core.Abridge(gone, ""), core.Abridge(exposed, ""), core.Abridge(stale, ""))
}

// checkPlaces fails if a protected column has left its place to a column that would be written as
// it is. A rename keeps a column's place, so that column may be the protected column.
func (g guard) checkPlaces(t *schema.Table, entries pattern.List, columns core.Filter) error {
	for _, p := range g.Protected {
		was, is := slices.Index(g.Columns, p.Column), findColumn(t, p.Column)
		isSet := slices.ContainsFunc(entries, func(entry pattern.Pattern) bool { return entry.Source == p.Entry })
		if !isSet || was < 0 || is < 0 {
			continue
		}
		for i, c := range t.Columns {
			old, names := slices.Index(g.Columns, c.Name), namesOf(t, &c)
			hasPassed := (old >= 0 && (old < was) != (i < is)) || (old < 0 && i == was)
			if hasPassed && !slices.ContainsFunc(names, entries.Match) && columns.Allows(names[0]) {
				return fmt.Errorf("a masked or excluded column may have been renamed: %s and %s of %s have changed "+
					"places; add the new name to the setting, or else reword the entry %s", p.Column, c.Name, t.Name, p.Entry)
			}
		}
	}
	return nil
}

// guardField is the field of an offset's partition that has the full name of a guard's table.
const guardField = "protected_table"

// guards has a source's guards by the full names of their tables.
type guards struct {
	byTable map[string]guard
	// changed has the tables that offsets has not returned yet.
	changed map[string]bool
}

func readGuards(prefix string, stored []connect.Offset) (*guards, error) {
	all := &guards{map[string]guard{}, map[string]bool{}}
	for _, o := range stored {
		if table := o.Partition.Text(guardField); table != "" && o.Partition.Text("server") == prefix {
			var g guard
			if err := fromFields(o.Position, &g); err != nil {
				return nil, err
			}
			all.byTable[table] = g
		}
	}
	return all, nil
}

func (all *guards) of(name schema.Name) guard { return all.byTable[name.String()] }

func (all *guards) set(name schema.Name, g guard) {
	if !reflect.DeepEqual(all.of(name), g) {
		all.byTable[name.String()] = g
		all.changed[name.String()] = true
	}
}

func (all *guards) offsets(prefix string) (offsets []connect.Offset) {
	for _, table := range slices.Sorted(maps.Keys(all.changed)) {
		o := connect.Offset{Partition: connect.Fields{"server": prefix, guardField: table}}
		if g := all.byTable[table]; g.Protected != nil {
			o.Position = toFields(g)
		}
		offsets = append(offsets, o)
	}
	clear(all.changed)
	return offsets
}

// protect returns a definition with the names for its masks, and renews its guard unless it fails.
func (s *definitions) protect(t *schema.Table) (*schema.Table, error) {
	if t.Unknown != "" || len(t.Columns) == 0 {
		return t, nil
	}
	g := s.guards.of(t.Name)
	t = g.restoreNames(t)
	err := g.check(t, s.options.Protected, s.options.Columns)
	if err == nil && s.options.syncsTables {
		err = g.checkPlaces(t, s.options.Protected, s.options.Columns)
	}
	if err != nil {
		return nil, err
	}
	s.guards.set(t.Name, newGuard(t, s.options.Protected))
	return t, nil
}

// protectStored does that for the history's definition, and reports whether it is known and safe.
// An unsafe table fails the task only at its first row.
func (s *definitions) protectStored(name schema.Name) bool {
	t := s.history.Table(name)
	if t == nil || t.Unknown != "" {
		return false
	}
	t, err := s.protect(t)
	if err == nil {
		s.history.Put(t)
	}
	return err == nil
}

func (s *definitions) protectAll() {
	for _, t := range s.history.Tables() {
		s.protectStored(t.Name)
	}
}

// applyGuarded follows DDL in the history and in the guards.
func (s *definitions) applyGuarded(statement *schema.Statement) []schema.Change {
	wasSafe := map[schema.Name]bool{}
	for _, name := range statement.Tables {
		wasSafe[name] = s.protectStored(name)
	}
	s.history.KeepsNumbers = !s.options.behavior.retypesBooleans
	changes := s.history.Apply(statement)
	for _, c := range changes {
		isRenamed := c.Previous != schema.Name{}
		switch {
		case c.Type != "ALTER":
		case wasSafe[c.Name] && c.Table.Unknown == "" && (!isRenamed || s.isShadow(c.Previous)):
			// The log has shown what became of each column.
			s.guards.set(c.Name, newGuard(s.guards.of(c.Name).restoreNames(c.Table), s.options.Protected))
		case isRenamed && !wasSafe[c.Previous] && s.guards.of(c.Previous).Protected != nil:
			s.guards.set(c.Name, s.guards.of(c.Previous))
		}
	}
	for _, c := range changes {
		s.protectStored(c.Name)
	}
	return changes
}

// renamedColumns returns the columns of a table that only a former name protects.
func (s *definitions) renamedColumns(table schema.Name) (names []string) {
	for _, p := range s.guards.of(table).Protected {
		if name := table.String() + "." + p.Column; !s.options.Protected.Match(name) {
			names = append(names, name)
		}
	}
	return slices.Compact(names)
}
