package tableaddress

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/database/jdbc"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablesync"
)

// Tables is the choice of --tables, --exclude and --exclude-columns. As in the captures, names
// match in either case.
type Tables struct {
	// schema is the only schema or database of the source, or empty.
	schema                    string
	include, exclude, columns []pattern
	// lists has the settings that make a capture choose the same tables.
	lists map[string]string
}

// pattern matches SCHEMA.TABLE, or SCHEMA.TABLE.COLUMN.
type pattern struct {
	*regexp.Regexp
	given string
}

func newTables(source *Address, f *Flags) (t *Tables, err error) {
	t = &Tables{schema: source.Schema, lists: map[string]string{}}
	if source.Kind == MySQL {
		t.schema = source.Database
		t.lists["database.include.list"] = literal(t.schema)
	} else if t.schema != "" {
		t.lists["schema.include.list"] = literal(t.schema)
	}
	t.include, err = t.compile("--tables", "table.include.list", f.Tables, t.tableExpression)
	if err == nil {
		t.exclude, err = t.compile("--exclude", "table.exclude.list", f.Exclude, t.tableExpression)
	}
	if err == nil {
		t.columns, err = t.compile("--exclude-columns", "column.exclude.list", f.ExcludeColumns, columnExpression)
	}
	return t, err
}

func (t *Tables) tableExpression(given string) string {
	expression := strings.ReplaceAll(literal(given), `\*`, ".*")
	if strings.Contains(given, ".") {
		return expression
	}
	return cmp.Or(literal(t.schema), "[^.]*") + `\.` + expression
}

// ColumnList returns the list of a capture for the values of a flag that names columns.
func ColumnList(flag string, lists []string) (string, error) {
	t := &Tables{lists: map[string]string{}}
	_, err := t.compile(flag, flag, lists, columnExpression)
	return t.lists[flag], err
}

// columnExpression keeps a star within its part, so that secret* leaves the table secrets alone.
func columnExpression(given string) string {
	return `(?:.*\.)?` + strings.ReplaceAll(literal(given), `\*`, "[^.]*")
}

// literal returns the expression for a name in a capture's list, which counts commas and braces.
func literal(name string) string {
	return strings.NewReplacer(",", `\,`, `\\`, `[\\]`, `\{`, `[\x7b]`).Replace(regexp.QuoteMeta(name))
}

func (t *Tables) compile(flag, setting string, lists []string, expressionOf func(string) string) (
	all []pattern, err error) {
	if len(lists) == 0 {
		return nil, nil
	}
	var expressions []string
	for given := range strings.SplitSeq(strings.Join(lists, ","), ",") {
		given = strings.TrimSpace(given)
		expression := expressionOf(given)
		compiled, err := regexp.Compile("(?i)^(?:" + expression + ")$")
		if err != nil || given == "" {
			return nil, fmt.Errorf("%s: %.100q is no name: write names with commas between them", flag, given)
		}
		all = append(all, pattern{compiled, given})
		expressions = append(expressions, expression)
	}
	t.lists[setting] = strings.Join(expressions, ",")
	return all, nil
}

func (t *Tables) isCandidate(n tablesync.Name) bool {
	return (t.schema == "" || strings.EqualFold(t.schema, n.Schema)) && !tablesync.IsOwn(n.Table) &&
		n.Table != jdbc.OffsetsTable
}

// Has reports whether a table is chosen. The tables that sinks keep for themselves never are.
func (t *Tables) Has(n tablesync.Name) bool {
	matches := func(p pattern) bool { return p.MatchString(n.String()) }
	return t.isCandidate(n) && (t.include == nil || slices.ContainsFunc(t.include, matches)) &&
		!slices.ContainsFunc(t.exclude, matches)
}

// Excludes reports whether a column is left out.
func (t *Tables) Excludes(n tablesync.Name, column string) bool {
	return slices.ContainsFunc(t.columns, func(p pattern) bool { return p.MatchString(n.String() + "." + column) })
}

// ExcludedColumns returns the entries of --exclude-columns.
func (t *Tables) ExcludedColumns() (entries []string) {
	for _, p := range t.columns {
		entries = append(entries, p.given)
	}
	return entries
}

// CheckStillExcluded fails if an entry of an earlier --exclude-columns is neither covered by the
// present one nor allowed. A forgotten flag would otherwise copy the secrets that it has kept out.
func (t *Tables) CheckStillExcluded(earlier, allowedLists []string) error {
	allowed, err := (&Tables{lists: map[string]string{}}).compile("--allow-columns", "", allowedLists, columnExpression)
	if err != nil {
		return err
	}
	all := slices.Concat(t.columns, allowed)
	missing := slices.DeleteFunc(slices.Clone(earlier), func(entry string) bool {
		return slices.ContainsFunc(all, func(p pattern) bool { return p.MatchString(entry) })
	})
	if len(missing) > 0 {
		return fmt.Errorf("this sync leaves out %q, also under later names: repeat that in --exclude-columns, "+
			"or put it in --allow-columns to copy it", strings.Join(missing, ","))
	}
	return nil
}

// Check fails if an entry of --tables or --exclude-columns matches nothing. A mistyped column would
// be copied. The map has the columns of each table of the source.
func (t *Tables) Check(columns map[tablesync.Name][]string) error {
	tables := slices.Collect(maps.Keys(columns))
	for _, p := range t.include {
		matches := func(n tablesync.Name) bool { return t.isCandidate(n) && p.MatchString(n.String()) }
		if !slices.ContainsFunc(tables, matches) {
			return fmt.Errorf("--tables: %.100q matches no table that the user can see in the source", p.given)
		}
	}
	for _, p := range t.columns {
		if !slices.ContainsFunc(tables, func(n tablesync.Name) bool {
			matches := func(column string) bool { return p.MatchString(n.String() + "." + column) }
			return slices.ContainsFunc(columns[n], matches)
		}) {
			return fmt.Errorf("--exclude-columns: %.100q matches no column that the user can see in the source", p.given)
		}
	}
	return nil
}
