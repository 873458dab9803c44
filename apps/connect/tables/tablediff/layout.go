package tablediff

import (
	"regexp"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/tables/tablediff/canonical"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablediff/stored"
)

// The places of the two sides in arrays.
const source, target = 0, 1

// layout pairs the columns of a table and its copy.
type layout struct {
	tables [2]*stored.Table
	// names has the compared columns. The first keys of them identify a row, which are all columns
	// for a table without a key.
	names []string
	keys  int
	// places and spell have each side's places and spellings of those columns.
	places [2][]int
	spell  [2][]canonical.Func
	// missing, extra, unsent and invisible name the columns that only one side has.
	missing, extra, unsent, invisible []string
}

func newLayout(tables [2]*stored.Table, isIgnored func(column string) bool) *layout {
	l := &layout{tables: tables}
	if tables[target] == nil {
		return l
	}
	columns, key := tables[source].Columns, tables[source].Key
	copies := matchColumns(columns, tables[target].Columns)
	order := slices.Clone(key)
	for i := range columns {
		if !slices.Contains(key, i) {
			order = append(order, i)
		}
	}
	for _, i := range order {
		switch c := columns[i]; {
		case isIgnored(c.Name):
		case copies[i] >= 0:
			l.addColumn(i, copies[i])
		case c.IsInvisible:
			l.invisible = append(l.invisible, c.Name)
		case c.IsUnsent:
			l.unsent = append(l.unsent, c.Name)
		default:
			l.missing = append(l.missing, c.Name)
		}
	}
	for i, c := range tables[target].Columns {
		if !slices.Contains(copies, i) && !isIgnored(c.Name) && !c.IsInvisible {
			l.extra = append(l.extra, c.Name)
		}
	}
	l.keys = len(l.names)
	if len(key) > 0 && len(key) < l.keys && slices.Equal(l.places[source][:len(key)], key) {
		l.keys = len(key)
	}
	return l
}

// matchColumns returns the place of each column's copy, or -1. Exact names are paired first.
func matchColumns(columns, copies []stored.Column) []int {
	places := make([]int, len(columns))
	for i, c := range columns {
		places[i] = slices.IndexFunc(copies, func(other stored.Column) bool { return other.Name == c.Name })
	}
	for i, c := range columns {
		for j := 0; j < len(copies) && places[i] < 0; j++ {
			if strings.EqualFold(c.Name, copies[j].Name) && !slices.Contains(places, j) {
				places[i] = j
			}
		}
	}
	return places
}

func (l *layout) addColumn(inSource, inTarget int) {
	c := l.tables[source].Columns[inSource]
	forSource, forTarget := canonical.Pair(c.Type, l.tables[target].Columns[inTarget].Type)
	l.names = append(l.names, c.Name)
	l.places = [2][]int{append(l.places[source], inSource), append(l.places[target], inTarget)}
	l.spell = [2][]canonical.Func{append(l.spell[source], forSource), append(l.spell[target], forTarget)}
}

func (l *layout) column(side, i int) stored.Column { return l.tables[side].Columns[l.places[side][i]] }

func (l *layout) differs() bool { return l.tables[target] == nil || len(l.missing)+len(l.extra) > 0 }

// quickSpellings leaves the cells of equal types in one product as they are, since equal cells
// then mean equal values.
func (l *layout) quickSpellings(side int, isSameProduct bool) []canonical.Func {
	spell := slices.Clone(l.spell[side])
	for i := l.keys; i < len(spell) && isSameProduct; i++ {
		if l.column(source, i).Declared == l.column(target, i).Declared {
			spell[i] = canonical.Verbatim
		}
	}
	return spell
}

// search returns nil unless a side is sure to find all rows with some fields in the first column.
func (l *layout) search(side int, fields []string) *stored.Search {
	c := l.column(side, 0)
	if fields == nil || !c.IsSearchable ||
		!canonical.KeepsCells(l.column(source, 0).Type, l.column(target, 0).Type, c.Type) {
		return nil
	}
	valid := regexp.MustCompile(map[stored.Kind]string{
		stored.Integer: `^-?[1-8]?\d{1,18}$`,
		stored.UUID:    `^[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}$`,
		stored.Text:    `^[\w @.,:/+=#|-]*$`,
	}[c.Kind])
	s := &stored.Search{Column: l.places[side][0]}
	for _, field := range fields {
		if field[0] > valueBytesMax || !valid.MatchString(field[1:]) {
			return nil
		}
		s.Values = append(s.Values, field[1:])
	}
	return s
}
