package tableaddress

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/jdbc"
	"github.com/troupe-broker/troupe/apps/connect/tablesync"
)

// Tables is the choice of --tables and --exclude. As in the captures, names match in either case.
type Tables struct {
	// schema is the only schema or database of the source, or empty.
	schema           string
	include, exclude []pattern
	// lists has the settings that make a capture choose the same tables.
	lists map[string]string
}

// pattern matches SCHEMA.TABLE.
type pattern struct {
	*regexp.Regexp
	given string
}

func newTables(source *Address, include, exclude []string) (t *Tables, err error) {
	t = &Tables{schema: source.Schema, lists: map[string]string{}}
	if source.Kind == MySQL {
		t.schema = source.Database
		t.lists["database.include.list"] = literal(t.schema)
	} else if t.schema != "" {
		t.lists["schema.include.list"] = literal(t.schema)
	}
	t.include, err = t.compile("--tables", "table.include.list", include)
	if err != nil {
		return nil, err
	}
	t.exclude, err = t.compile("--exclude", "table.exclude.list", exclude)
	return t, err
}

// literal returns the expression for a name in a capture's list, which counts commas and braces.
func literal(name string) string {
	return strings.NewReplacer(",", `\,`, `\\`, `[\\]`, `\{`, `[\x7b]`).Replace(regexp.QuoteMeta(name))
}

func (t *Tables) compile(flag, setting string, lists []string) (all []pattern, err error) {
	if len(lists) == 0 {
		return nil, nil
	}
	var expressions []string
	for given := range strings.SplitSeq(strings.Join(lists, ","), ",") {
		given = strings.TrimSpace(given)
		expression := strings.ReplaceAll(literal(given), `\*`, ".*")
		if !strings.Contains(given, ".") {
			expression = cmp.Or(literal(t.schema), "[^.]*") + `\.` + expression
		}
		compiled, err := regexp.Compile("(?i)^(?:" + expression + ")$")
		if err != nil || given == "" {
			return nil, fmt.Errorf("%s: %.100q is no name: write TABLE or SCHEMA.TABLE", flag, given)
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

// Choose returns the chosen tables among all of the source. It fails if an entry of --tables
// matches nothing.
func (t *Tables) Choose(all []tablesync.Name) ([]tablesync.Name, error) {
	for _, p := range t.include {
		matches := func(n tablesync.Name) bool { return t.isCandidate(n) && p.MatchString(n.String()) }
		if !slices.ContainsFunc(all, matches) {
			return nil, fmt.Errorf("--tables: %.100q matches no table that the user can see in the source", p.given)
		}
	}
	return slices.DeleteFunc(slices.Clone(all), func(n tablesync.Name) bool { return !t.Has(n) }), nil
}
