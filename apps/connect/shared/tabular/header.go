package tabular

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// sampleRows is the number of rows by which the separator and the header are found.
const sampleRows = 50

// sampleRow is a row at the start of a file that is not empty.
type sampleRow struct {
	// cells is nil if its quotes are broken.
	cells []string
	// line counts from 1. size and lines count the text up to the row's end.
	line        int64
	size, lines int
	isComment   bool
	// isApart is set if an empty row is above it.
	isApart bool
}

// guess is the start of a file as one separator divides it.
type guess struct {
	dialect
	rows []sampleRow
	// width is the most common number of cells above 1, and score the number of rows that have it
	// less the later rows that have not. Both are 0 if the separator does not divide the file.
	width, score int
}

// readHeader finds the layout, and consumes the text up to the first row of values.
func (r *Reader) readHeader() error {
	g, err := r.guessSeparator()
	if err != nil {
		return err
	}
	r.table = table{dialect: g.dialect}
	for line := range strings.Lines(r.text[:g.rows[0].size]) {
		r.table.isFenced = r.table.isFenced || isFence(line)
	}
	names := r.columns
	line := cmp.Or(r.headerLine, r.position.HeaderLine)
	if names == nil || r.headerLine > 0 {
		header, err := r.findHeader(g, line)
		if err == nil && names == nil {
			names, err = r.columnNames(header, line > 0)
		}
		if err != nil {
			return err
		}
		r.reportTitle(header)
		if r.columns == nil {
			r.table.headerWidth = len(header.cells)
		}
		r.position.HeaderLine = header.line
		r.consume(header.size, header.lines)
	} else if _, size := separatorLine(r.text); size > 0 {
		r.consume(size, 1)
	}
	r.position.Separator = g.separator
	r.table.schema = &connect.Schema{Type: connect.TypeStruct}
	text := &connect.Schema{Type: connect.TypeString, Optional: true}
	for _, name := range names {
		r.table.schema.Fields = append(r.table.schema.Fields, connect.Field{Name: strings.Clone(name), Schema: text})
	}
	return nil
}

// separatorLine reads Excel's first line "sep=;". size is 0 if there is none.
func separatorLine(text string) (separator byte, size int) {
	end, next := lineEnd(text, false)
	line := strings.Trim(text[:end], `"`)
	if len(line) < 5 || !strings.EqualFold(line[:4], "sep=") || strings.Trim(line[5:], line[4:5]+" ") != "" {
		return 0, 0
	}
	return line[4], next
}

func (r *Reader) guessSeparator() (guess, error) {
	candidates := []byte(",;\t|")
	declared, _ := separatorLine(r.text)
	if known := cmp.Or(r.separator, r.position.Separator, declared); known != 0 {
		candidates = []byte{known}
	}
	var guesses []guess
	rows := 0
	for _, separator := range candidates {
		guesses = append(guesses, r.sample(dialect{separator, r.hasQuotes}))
		rows = max(rows, len(guesses[len(guesses)-1].rows))
	}
	slices.SortStableFunc(guesses, func(a, b guess) int { return b.score - a.score })
	best := guesses[0]
	needed := 2 // a header alone proves little
	if r.columns != nil || r.position.HeaderLine > 0 {
		needed = 1
	}
	isShort := len(best.rows) < needed || best.score == 0 && best.rows[len(best.rows)-1].isComment ||
		best.score == 0 && r.isSeparatorInLastRow(guesses)
	switch {
	case isShort && !r.isFinal && len(r.text) <= 2*r.recordMax+chunkBytes, rows == 0 && r.isFinal:
		return best, errMore
	case len(best.rows) == 0:
		return best, r.errorf("no row ends within %d bytes: raise record.max.bytes, or set csv.quotes=false", r.recordMax)
	case len(guesses) > 1 && best.score > 0 && best.score == guesses[1].score:
		return best, &LayoutError{r.errorf("both %q and %q could separate the columns: set csv.separator", best.separator, guesses[1].separator)}
	}
	return best, nil
}

// isSeparatorInLastRow reports whether the sample may end with a header below a title.
func (r *Reader) isSeparatorInLastRow(guesses []guess) bool {
	return slices.ContainsFunc(guesses, func(g guess) bool {
		return len(g.rows) > 0 && len(g.rows) < sampleRows && len(g.rows[len(g.rows)-1].cells) > 1
	})
}

func (r *Reader) sample(d dialect) guess {
	g := guess{dialect: d}
	_, at := separatorLine(r.text)
	lines, isApart := min(at, 1), false
	first := cmp.Or(r.headerLine, r.position.HeaderLine)
	for len(g.rows) < sampleRows {
		text := r.text[at:]
		cells, size, err := d.split(nil, text, r.isFinal)
		if err != nil && err != errMore || int64(lines)+1 < first {
			cells = nil
			_, size = lineEnd(text, r.isFinal)
		}
		if size == 0 {
			break
		}
		row := sampleRow{cells: cells, line: int64(lines) + 1, isApart: isApart, isComment: isComment(text)}
		at += size
		lines += max(countLines(text[:size]), 1)
		row.size = at
		row.lines = lines
		isEmptyValue := len(g.rows) > 0 && strings.Contains(text[:size], `"`) && usedWidth(cells) == 0 && !g.rows[len(g.rows)-1].mayBeTitle()
		isApart = cells != nil && usedWidth(cells) == 0 && !isEmptyValue || isFence(text[:size])
		if !isApart && row.line >= first {
			g.rows = append(g.rows, row)
		}
	}
	g.rate()
	return g
}

func (g *guess) rate() {
	counts := map[int]int{}
	for _, row := range g.rows {
		n := len(row.cells)
		if n > 1 && !row.isComment {
			counts[n]++
			if counts[n] > counts[g.width] || counts[n] == counts[g.width] && n > g.width {
				g.width = n
			}
		}
	}
	first := slices.IndexFunc(g.rows, func(row sampleRow) bool { return g.width > 0 && len(row.cells) == g.width && !row.isComment })
	if first < 0 {
		return
	}
	g.score = 2*counts[g.width] - len(g.rows[first:])
	if len(g.rows[0].cells) > 1 && !g.rows[0].isComment {
		g.score = max(g.score, 1)
	} else if g.score < 2 {
		g.score = 0
		g.width = 0
	}
}

// columnNames reads a header. Unless isCertain is set, it refuses one that looks like values.
func (r *Reader) columnNames(header sampleRow, isCertain bool) ([]string, error) {
	refuse := func(format string, args ...any) ([]string, error) {
		return nil, fmt.Errorf("%s, line %d: %s", r.name, header.line, fmt.Sprintf(format, args...))
	}
	doubt := func(format, name string) ([]string, error) {
		_, err := refuse(format, name)
		return nil, &LayoutError{err}
	}
	names := make([]string, usedWidth(header.cells))
	if len(names) == 0 {
		return refuse("the header has no names, or broken quotes: set csv.separator, csv.header.line or csv.quotes=false")
	}
	r.table.isPadded = len(names) > 1
	for i := range names {
		name := header.cells[i]
		if err := checkText(name); err != nil {
			return refuse("%v", err)
		}
		r.table.isPadded = r.table.isPadded && (i == 0 || strings.HasPrefix(name, " "))
		names[i] = cmp.Or(strings.TrimSpace(name), "column_"+strconv.Itoa(i+1))
		if !isCertain && strings.Trim(names[i], "0123456789.,:/- ") == "" && strings.ContainsAny(names[i], "0123456789") {
			return doubt("%.40q looks like a value, not a name: set csv.columns if there is no header, or else csv.header.line", names[i])
		}
	}
	if name := repeatedName(names); name != "" {
		return doubt("the header has %.60q twice: rename one, or set csv.columns and csv.header.line", name)
	}
	return names, nil
}

func repeatedName(names []string) string {
	seen := map[string]bool{}
	for _, name := range names {
		if seen[name] {
			return name
		}
		seen[name] = true
	}
	return ""
}
