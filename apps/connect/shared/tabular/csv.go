package tabular

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// columnsMax bounds the cells of a row.
const columnsMax = 16384

// table is the layout of a CSV file.
type table struct {
	dialect
	schema *connect.Schema
	// isPadded is set if the header has blanks around its separators, which values then lose too.
	isPadded bool
	// isFenced is set if the table is in a block of Markdown, whose fences are no rows.
	isFenced bool
	// headerWidth also counts the columns without a name at the end of the header.
	headerWidth int
	cells       []string
}

// dialect divides text into rows and cells.
type dialect struct {
	separator byte
	hasQuotes bool
}

var (
	errOpenQuote  = errors.New("a quote is not closed: close it, or set csv.quotes=false")
	errAfterQuote = errors.New("text follows a closing quote: double the quotes within a value, or set csv.separator or csv.quotes=false")
	errWide       = errors.New("the row has more than 16384 columns")
)

// split appends the cells of the first row, and returns its length with the line end.
func (d dialect) split(cells []string, text string, isFinal bool) (_ []string, size int, err error) {
	end, next := lineEnd(text, isFinal)
	for at := 0; next > 0; at++ {
		if len(cells) == columnsMax {
			return cells, 0, errWide
		}
		start := at
		if quote := d.skipBlanks(text, at); d.hasQuotes && quote < end && text[quote] == '"' {
			cell, length := unquote(text[quote:])
			if length == 0 && isFinal {
				return cells, 0, errOpenQuote
			}
			if length == 0 {
				break
			}
			cells = append(cells, cell)
			at = d.skipBlanks(text, quote+length)
			if at > end {
				end, next = lineEnd(text[at:], isFinal)
				if next == 0 && !isFinal {
					break
				}
				end += at
				next += at
			}
			if at < end && text[at] != d.separator {
				return cells, 0, errAfterQuote
			}
		} else {
			at = end
			if i := strings.IndexByte(text[start:end], d.separator); i >= 0 {
				at = start + i
			}
			cells = append(cells, text[start:at])
		}
		if at == end {
			return cells, next, nil
		}
	}
	return cells, 0, errMore
}

func (d dialect) skipBlanks(text string, at int) int {
	for at < len(text) && text[at] == ' ' && d.separator != ' ' {
		at++
	}
	return at
}

// unquote returns the value of a quoted cell, with LF for any line end, and its length with the
// quotes. The length is 0 if it is not closed.
func unquote(text string) (cell string, length int) {
	for at := 1; ; at++ {
		i := strings.IndexByte(text[at:], '"')
		if i < 0 {
			return "", 0
		}
		at += i + 1
		if at == len(text) || text[at] != '"' {
			cell = strings.ReplaceAll(text[1:at-1], `""`, `"`)
			return strings.ReplaceAll(strings.ReplaceAll(cell, "\r\n", "\n"), "\r", "\n"), at
		}
	}
}

// usedWidth returns the number of cells without the empty ones at the end.
func usedWidth(cells []string) int {
	n := len(cells)
	for n > 0 && strings.TrimSpace(cells[n-1]) == "" {
		n--
	}
	return n
}

func (r *Reader) parseRow() (connect.Data, error) {
	for {
		cells, size, err := r.table.split(r.table.cells[:0], r.text, r.isFinal)
		r.table.cells = cells
		if size > r.recordMax || err == errMore && len(r.text) > r.recordMax {
			return r.refuseLongRow(size)
		}
		if err == errMore {
			return connect.Data{}, err
		}
		if err != nil { // the row's end is unknown, so the next line gets its own chance
			_, next := lineEnd(r.text, true)
			return r.refuse(next, 1, err)
		}
		lines := max(countLines(r.text[:size]), 1)
		if r.isEmptyRow(cells, r.text[:size]) || r.text[:size] == "\x1a" || r.table.isFenced && isFence(r.text[:size]) {
			r.pass(size, lines)
			continue
		}
		values, err := r.values(cells)
		if err != nil {
			return r.refuse(size, lines, err)
		}
		r.pass(size, lines)
		return connect.Data{Schema: r.table.schema, Value: &connect.Struct{Schema: r.table.schema, Values: values}}, nil
	}
}

// isEmptyRow reports whether a row is no record. One with all columns and a quoted value is one.
func (r *Reader) isEmptyRow(cells []string, text string) bool {
	return usedWidth(cells) == 0 && (len(cells) < len(r.table.schema.Fields) || !strings.Contains(text, `"`))
}

// refuseLongRow passes a row of a size, which is 0 if its end has not been read.
func (r *Reader) refuseLongRow(size int) (connect.Data, error) {
	if size > 0 {
		return r.refuse(size, countLines(r.text[:size]), fmt.Errorf("it is longer than %d bytes: raise record.max.bytes", r.recordMax))
	}
	if end, _ := lineEnd(r.text, false); end >= r.recordMax {
		return r.refuseLongLine()
	}
	return connect.Data{}, r.errorf("a quote is not closed within %d bytes: close it, raise record.max.bytes, or set csv.quotes=false",
		r.recordMax)
}

func (r *Reader) values(cells []string) ([]any, error) {
	fields := r.table.schema.Fields
	switch {
	case usedWidth(cells) > len(fields) && usedWidth(cells) <= r.table.headerWidth:
		return nil, fmt.Errorf("column %d has a value, but no name in the header: name it there, or set csv.columns and csv.header.line",
			usedWidth(cells))
	case usedWidth(cells) > len(fields):
		return nil, fmt.Errorf("the row has %d columns, not %d: quote values that have a %q, or set csv.separator or csv.header.line",
			usedWidth(cells), len(fields), r.table.separator)
	case len(cells) < len(fields) && !r.padsRows:
		return nil, fmt.Errorf("the row has %d of %d columns: complete it, or set csv.short.rows=pad", len(cells), len(fields))
	case len(fields) > 1 && slices.EqualFunc(cells, fields, isName):
		return nil, errors.New("the row repeats the header: remove it")
	}
	values := make([]any, len(fields))
	for i, cell := range cells[:min(len(cells), len(fields))] {
		if r.table.isPadded {
			cell = strings.Trim(cell, " ")
		}
		if err := checkText(cell); err != nil {
			return nil, err
		}
		if cell != "" || !r.isEmptyNull {
			values[i] = cell
		}
	}
	return values, nil
}

func isName(cell string, f connect.Field) bool { return strings.TrimPrefix(cell, "\ufeff") == f.Name }
