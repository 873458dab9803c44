package tabular

import (
	"fmt"
	"slices"
	"strings"
	"unicode"
)

// findHeader returns the row at a line. With line 0 it is the first that is no title or comment.
func (r *Reader) findHeader(g guess, line int64) (sampleRow, error) {
	rows := g.rows
	if line > 0 {
		if rows[0].line != line {
			return sampleRow{}, fmt.Errorf("%s, line %d: there is no header: correct csv.header.line", r.name, line)
		}
		return rows[0], nil
	}
	i := slices.IndexFunc(rows, func(row sampleRow) bool {
		return !row.isComment && (g.width == 0 || len(row.cells) >= g.width && row.filled() > 1)
	})
	if i < 0 {
		return rows[0], nil
	}
	if i > 0 && lacksOnlyEmptyColumns(rows[i-1:]) {
		i--
	}
	header, rival := weighBelow(rows, i)
	if header == i && rival < 0 && i > 0 && isRivalAbove(rows[i-1], rows[i:]) {
		rival = i - 1
	}
	if rival < 0 {
		return rows[header], nil
	}
	first, second := rows[min(header, rival)], rows[max(header, rival)]
	if second.line == rows[len(rows)-1].line && !r.isFinal && len(r.text) <= 2*r.recordMax+chunkBytes {
		return first, errMore // the next row may decide
	}
	return first, &LayoutError{fmt.Errorf("%s, line %d: this line (%d columns) or line %d (%d columns) could be the header: set csv.header.line, "+
		"and csv.separator if %q does not divide the columns", r.name, first.line, usedWidth(first.cells), second.line,
		usedWidth(second.cells), g.separator)}
}

// isComment reports whether a text begins with a comment, such as PowerShell's line #TYPE.
func isComment(text string) bool {
	return slices.ContainsFunc([]string{"# ", "##", "//", "#TYPE "}, func(mark string) bool { return strings.HasPrefix(text, mark) })
}

// isFence reports whether a line opens or closes a block of code in Markdown.
func isFence(line string) bool {
	language, ok := strings.CutPrefix(line, "```")
	return ok && !strings.ContainsFunc(strings.TrimSpace(strings.TrimLeft(language, "`")), func(c rune) bool { return !unicode.IsLetter(c) })
}

// lacksOnlyEmptyColumns reports whether the first row is the header of rows of values that end in
// further separators.
func lacksOnlyEmptyColumns(rows []sampleRow) bool {
	names := rows[0].filled()
	isWider := func(row sampleRow) bool { return usedWidth(row.cells) > names }
	return !rows[0].isComment && !rows[1].isApart && !rows[1].hasOnlyNames() && isNamesAboveNumbers(rows) && !slices.ContainsFunc(rows, isWider)
}

// isRivalAbove reports whether the row above a table can be its header, and not a title.
func isRivalAbove(above sampleRow, table []sampleRow) bool {
	n, width := usedWidth(above.cells), usedWidth(table[0].cells)
	switch {
	case table[0].isApart:
		return false
	case above.isComment:
		return n > 1 && n == width
	}
	return n > 1 && 2*n > width || !isNamesAboveNumbers(table)
}

// weighBelow looks for another header below an empty row, of which the rows from i are the title.
// It returns the index of the header, and that of a rival or -1.
func weighBelow(rows []sampleRow, i int) (header, rival int) {
	width := 0
	for j := i + 1; j < len(rows) && !isNamesAboveNumbers(rows[i:j]); j++ {
		width = max(width, usedWidth(rows[j-1].cells))
		row := rows[j]
		if !row.isApart || row.isComment || !row.hasOnlyNames() || row.filled() < min(2, len(rows[i].cells)) {
			continue
		}
		isDoubleSpaced := j+1 < len(rows) && rows[j+1].isApart
		switch isHeader := isNamesAboveNumbers(rows[j:]); {
		case isHeader && usedWidth(row.cells) > width:
			return j, -1
		case isHeader || j == i+1 && !isDoubleSpaced:
			return i, j
		}
	}
	return i, -1
}

// isNamesAboveNumbers reports whether the first row has only names, and most values of some column
// are numbers or dates. That sets a header apart from a row of values.
func isNamesAboveNumbers(rows []sampleRow) bool {
	if !rows[0].hasOnlyNames() {
		return false
	}
	for column, name := range rows[0].cells {
		lead := 0
		for _, row := range rows[1:] {
			switch {
			case column >= len(row.cells) || isBlank(name) || isBlank(row.cells[column]):
			case isNumber(row.cells[column]):
				lead++
			default:
				lead--
			}
		}
		if lead > 0 {
			return true
		}
	}
	return false
}

func isBlank(cell string) bool { return strings.TrimSpace(cell) == "" }

// isNumber reports whether a cell is such as -1.5, $3 or 2024-01-31T12:00Z.
func isNumber(cell string) bool {
	return strings.ContainsAny(cell, "0123456789") && !strings.HasPrefix(cell, "T") && !strings.HasPrefix(cell, "Z") &&
		!strings.ContainsFunc(cell, func(c rune) bool { return unicode.IsLetter(c) && c != 'T' && c != 'Z' })
}

func (row sampleRow) hasOnlyNames() bool {
	return row.filled() > 0 && !slices.ContainsFunc(row.cells, isNumber)
}

func (row sampleRow) filled() int { return len(slices.DeleteFunc(slices.Clone(row.cells), isBlank)) }

// reportTitle names the lines above the header in the status, and at the first reading in the log.
func (r *Reader) reportTitle(header sampleRow) {
	_, at := separatorLine(r.text)
	var first, last int64
	for line := int64(min(at, 1)) + 1; line < header.line; line++ {
		end, next := lineEnd(r.text[at:], true)
		if strings.Trim(r.text[at:at+end], " \t\""+string(rune(r.table.separator))) != "" {
			last = line
			if first == 0 {
				first = line
			}
		}
		at += next
	}
	if first == 0 {
		return
	}
	lines := fmt.Sprint("line ", first)
	if last > first {
		lines = fmt.Sprint("lines ", first, " to ", last)
	}
	if r.log != nil && r.position.HeaderLine == 0 {
		r.log.Info("a title above the header is left out; csv.header.line decides", "file", r.name, "title", lines, "header", header.line)
	}
	if r.report != nil {
		r.report("title", fmt.Sprintf("%s: left out %s, above the header in line %d", r.name, lines, header.line))
	}
}

// mayBeTitle reports whether a row is a comment, one of several cells, or several words in one.
// A row of "" below it can then be a gap, and not a record.
func (row sampleRow) mayBeTitle() bool {
	return row.isComment || row.filled() == 1 && (len(row.cells) > 1 || strings.Contains(row.cells[0], " "))
}
