//go:build integration

package sync

import (
	"encoding/json"
	"fmt"
	"math/big"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// column has the name of its type in information_schema.
type column struct {
	name, kind  string
	isGenerated bool
	// digits is the scale of a decimal, or the precision of a time.
	digits int
}

type table struct {
	name    string
	columns []column
}

// listTables returns the tables of a source, without partitions and gh-ost's working tables.
func listTables(t *testing.T, d *database) (all []table) {
	where := "table_schema = database() AND left(table_name, 1) <> '_' AND extra NOT LIKE '%INVISIBLE%'"
	if d.isPostgres() {
		where = "table_schema = 'public' AND table_name NOT IN (SELECT relname FROM pg_class WHERE relispartition)"
	}
	r, err := d.query("SELECT concat(table_name), column_name, lower(data_type), length(generation_expression), " +
		"coalesce(numeric_scale, datetime_precision, 0) FROM information_schema.columns WHERE " + where +
		" ORDER BY table_name, ordinal_position")
	must(t, err)
	for _, row := range r.rows {
		if len(all) == 0 || all[len(all)-1].name != row[0] {
			all = append(all, table{name: row[0]})
		}
		last := &all[len(all)-1]
		digits, err := strconv.Atoi(row[4])
		must(t, err)
		last.columns = append(last.columns, column{row[1], row[2], row[3] != null && row[3] != "0", digits})
	}
	return all
}

var (
	zoneOfUTC     = regexp.MustCompile(`(Z|\+00(:00)?)$`)
	trailingZeros = regexp.MustCompile(`\.0*$|(\.\d*[1-9])0*$`)
)

// normal returns the one spelling of a value whose column has a type in the source.
func normal(kind, text string) string {
	if text == null {
		return text
	}
	if kind == "character" { // SQL ignores the padding of char(n)
		return strings.TrimRight(text, " ")
	}
	switch kind, _, _ = strings.Cut(kind, " "); kind {
	case "boolean", "tinyint", "smallint", "int", "integer", "bigint", "numeric", "decimal":
		digits := strings.NewReplacer("true", "1", "false", "0", "t", "1", "f", "0").Replace(text)
		if n, isNumber := new(big.Rat).SetString(digits); isNumber {
			return n.RatString()
		}
	case "double", "real", "float":
		if f, err := strconv.ParseFloat(text, 64); err == nil && kind == "double" {
			return fmt.Sprint(f)
		} else if err == nil {
			return fmt.Sprint(float32(f))
		}
	case "timestamp", "datetime", "time":
		return trailingZeros.ReplaceAllString(zoneOfUTC.ReplaceAllString(strings.Replace(text, "T", " ", 1), ""), "$1")
	case "array":
		return strings.NewReplacer("{", "[", "}", "]", " ", "", "NULL", "null").Replace(text)
	case "uuid":
		return strings.ReplaceAll(text, "-", "")
	case "json", "jsonb":
		var value any
		if json.Unmarshal([]byte(text), &value) == nil {
			return fmt.Sprintf("%#v", value)
		}
	}
	return text
}

// readRows returns the sorted rows of a table. With isExact, other columns are a difference.
// Otherwise names match in any case, and a missing column counts as null.
func readRows(d *database, of table, isExact bool) ([]string, error) {
	r, err := d.query("SELECT * FROM " + d.from(of.name))
	if err != nil {
		return nil, err
	}
	lines := make([]string, len(r.rows))
	// The key that a MySQL source has generated is an ordinary column in a copy.
	width := len(slices.DeleteFunc(slices.Clone(r.columns), func(name string) bool { return name == "my_row_id" }))
	for _, c := range of.columns {
		at := slices.IndexFunc(r.columns, func(name string) bool {
			return name == c.name || (!isExact && strings.EqualFold(name, c.name))
		})
		if isExact && (at < 0 || width != len(of.columns)) {
			return nil, fmt.Errorf("it has the columns %q instead of %v", r.columns, of.columns)
		}
		for i, row := range r.rows {
			if at < 0 || row[at] == null {
				continue
			}
			text := row[at]
			if d.decode != nil {
				text = d.decode(c, text)
			}
			lines[i] += fmt.Sprintf("%s=%q ", c.name, normal(c.kind, text))
		}
	}
	slices.Sort(lines)
	return lines, nil
}

// compareTable returns the first difference of a copy.
func compareTable(t *testing.T, source, target *database, of table, isExact bool) error {
	want, err := readRows(source, of, isExact)
	must(t, err)
	got, err := readRows(target, of, isExact)
	if err != nil && (isExact || len(want) > 0) {
		return fmt.Errorf("%s in %s: %.600s", of.name, target.product, err)
	}
	for i := range max(len(want), len(got)) {
		if i >= min(len(want), len(got)) || want[i] != got[i] {
			return fmt.Errorf("%s in %s has %d rows for %d:\n got %s\nwant %s", of.name, target.product,
				len(got), len(want), excerpt(got[i:]), excerpt(want[i:]))
		}
	}
	return nil
}

var longValue = regexp.MustCompile(`(="[^"]{60})[^"]{40,}`)

// excerpt returns the first of some rows, with the starts of its long values.
func excerpt(rows []string) string {
	return fmt.Sprintf("%.900s", longValue.ReplaceAllString(fmt.Sprint(rows[:min(1, len(rows))]), "$1..."))
}

func compareAll(t *testing.T, source *database, targets ...*database) error {
	tables := listTables(t, source)
	for _, target := range targets {
		for _, of := range tables {
			if err := compareTable(t, source, target, of, true); err != nil {
				return err
			}
		}
	}
	return nil
}
