package web

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/internal/format/text"
)

const (
	// pageRows is how many rows a table shows at a time.
	pageRows = 50
	// toolsFrom is the number of rows from which a table has a filter.
	toolsFrom = 6
)

// Column is a column of a table with rows of type T.
type Column[T any] struct {
	// Name is the heading in CSV files and the sort key in addresses. Scripts rely on it, so a
	// released name never changes. It is empty for a column of buttons.
	Name string
	// Label is the heading on the page, by default Name.
	Label string
	Cell  func(T) Cell
	// Numeric columns are aligned to the right, and sorted with the largest first.
	Numeric bool
	// Minor columns are left out on a narrow screen.
	Minor bool
	// Searched columns count for the filter. The first always does.
	Searched bool
	// Unsorted columns cannot be sorted by, since they are loaded for [Table.Shown] alone.
	Unsorted bool
}

// Table is a block with rows, which users filter, sort, page and export. The address has all these
// choices, under names that begin with the table's ID.
type Table struct {
	// Title may be empty if the table is the page's only one.
	Title string
	// Lead is a sentence below the title, and Empty the one in place of no rows.
	Lead, Empty string
	// Actions are buttons or choices above the table.
	Actions []Link
	// IsBesideForm keeps filter and pages in an action, whose address leads to the form again.
	IsBesideForm bool
	// IsPartial is set if rows may be missing, for which the page has a notice. Such a table does
	// not claim to be empty, and has no export.
	IsPartial bool

	id      string
	request *Request
	heads   []tableHead
	// order has the indexes of the rows that pass the filter, sorted.
	order []int
	total int
	cell  func(row, column int) Cell
}

// tableHead is the head of a column. Sorted is the value of aria-sort.
type tableHead struct {
	Title, Class, URL, Sorted string
	name                      string
}

// NewTable returns a table of rows, which keep their order until the user chooses another. id is a
// plural such as "topics", unique in the page.
func NewTable[T any](r *Request, id string, rows []T, columns ...Column[T]) *Table {
	t := &Table{id: id, request: r, total: len(rows), Empty: "There are no " + id + "."}
	t.cell = func(row, column int) Cell { return columns[column].Cell(rows[row]) }
	var searched []int
	for i, c := range columns {
		if i == 0 || c.Searched {
			searched = append(searched, i)
		}
		t.heads = append(t.heads, t.newHead(c.Name, c.Label, c.Numeric, c.Minor, c.Unsorted))
	}
	t.filter(searched)
	t.sort()
	return t
}

// Titled sets the title, and returns the table.
func (t *Table) Titled(title string) *Table {
	t.Title = title
	return t
}

// Shown returns the indexes of the rows on this page, so that the caller can load what is costly
// for these alone. It returns those of all pages for an export.
func (t *Table) Shown() []int {
	if t.request.Value(exportKey) == t.id {
		return t.order
	}
	first := (t.page() - 1) * pageRows
	return t.order[first:min(first+pageRows, len(t.order))]
}

func (t *Table) key(name string) string { return t.id + "." + name }

func (t *Table) newHead(name, label string, numeric, minor, unsorted bool) tableHead {
	h := tableHead{Title: cmp.Or(label, name), name: name}
	if minor {
		h.Class = "minor "
	}
	if numeric {
		h.Class += "numeric"
	}
	if name == "" || unsorted {
		return h
	}
	up := strings.ToLower(name)
	next := up
	if numeric {
		next = "-" + up
	}
	switch t.request.Value(t.key("sort")) {
	case up:
		h.Sorted = "ascending"
		next = "-" + up
	case "-" + up:
		h.Sorted = "descending"
		next = up
	}
	h.URL = t.request.Here(t.key("sort"), next, t.key("page"), "")
	return h
}

func (t *Table) filter(searched []int) {
	wanted := strings.ToLower(t.request.Typed(t.key("filter")))
	t.order = make([]int, 0, t.total)
	for row := range t.total {
		has := func(column int) bool { return strings.Contains(strings.ToLower(t.cell(row, column).Text), wanted) }
		if wanted == "" || slices.ContainsFunc(searched, has) {
			t.order = append(t.order, row)
		}
	}
}

func (t *Table) sort() {
	column := slices.IndexFunc(t.heads, func(h tableHead) bool { return h.Sorted != "" })
	if column < 0 {
		return
	}
	keys := make([]sortKey, t.total)
	for _, row := range t.order {
		c := t.cell(row, column)
		keys[row] = sortKey{c.order, c.Text}
	}
	sign := 1
	if t.heads[column].Sorted == "descending" {
		sign = -1
	}
	slices.SortStableFunc(t.order, func(a, b int) int { return sign * keys[a].compare(keys[b]) })
}

func (t *Table) pages() int { return max(1, (len(t.order)+pageRows-1)/pageRows) }

// page returns the number of the page. One beyond the end is the last, since rows can disappear.
func (t *Table) page() int {
	page, _ := strconv.Atoi(t.request.Value(t.key("page")))
	return min(max(page, 1), t.pages())
}

func (*Table) templateName() string { return "table" }

// tableView is what the template of a table gets.
type tableView struct {
	*Table
	ID    string
	Heads []tableHead
	Rows  [][]Cell
	// HasFilter is set if the table has a filter. Kept are the other values of the address.
	HasFilter         bool
	FilterKey, Filter string
	Kept              []Field
	Range             string
	Previous, Next    string
	Export            string
}

func (t *Table) view() any {
	r, page := t.request, t.page()
	if t.IsPartial {
		t.Empty = "This list could not be loaded. See the notice above."
	}
	v := tableView{Table: t, ID: t.id, Heads: slices.Clone(t.heads), FilterKey: t.key("filter"), Filter: r.Value(t.key("filter"))}
	for _, row := range t.Shown() {
		cells := make([]Cell, len(t.heads))
		for column := range cells {
			cells[column] = t.cell(row, column)
		}
		v.Rows = append(v.Rows, cells)
	}
	if r.isQuestion() && !t.IsBesideForm { // the address does not lead to this table again
		for i := range v.Heads {
			v.Heads[i].URL = ""
		}
		if t.pages() > 1 {
			v.Range = "The first " + text.Count(pageRows) + " of " + text.Count(len(t.order))
		}
		return v
	}
	v.HasFilter = t.total >= toolsFrom || v.Filter != ""
	kept := r.queryWith(t.key("filter"), "", t.key("page"), "")
	for _, name := range slices.Sorted(maps.Keys(kept)) {
		v.Kept = append(v.Kept, Hidden(name, kept.Get(name)))
	}
	if v.HasFilter && len(v.Rows) > 0 {
		first := (page - 1) * pageRows
		v.Range = text.Count(first+1) + "–" + text.Count(first+len(v.Rows)) + " of " + text.Count(len(t.order))
	}
	if len(v.Rows) > 0 && !t.IsPartial {
		v.Export = r.Here(exportKey, t.id, t.key("page"), "")
	}
	if page > 1 {
		v.Previous = r.Here(t.key("page"), strconv.Itoa(page-1))
	}
	if page < t.pages() {
		v.Next = r.Here(t.key("page"), strconv.Itoa(page+1))
	}
	return v
}
