package cdc

import (
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/tables/tablestatus"
	"github.com/troupe-broker/troupe/apps/connect/worker/convert"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// Inexact reports the columns whose exact values a sink loses, since it writes no headers. The zero
// value is ready for use.
type Inexact struct{ values, keys columnList }

// columnList is the content of a status detail.
type columnList struct {
	// seen has each topic and column that has been reported.
	seen  map[[2]string]bool
	notes []string
}

// Note reports each such column of a record that is new to the task.
func (x *Inexact) Note(t *connect.Task, r *connect.Record) {
	x.NoteExcept(t, r, func(string) bool { return false })
}

// NoteExcept is [Inexact.Note] for a sink that has the exact values of some columns.
func (x *Inexact) NoteExcept(t *connect.Task, r *connect.Record, isKept func(column string) bool) {
	if r.Value.Value == nil || len(r.Headers) == 0 {
		return
	}
	c := Parse(r)
	for _, h := range r.Headers {
		prefix, column, ok := cutHeader(h.Key)
		if !ok || prefix == unitHeader || !x.values.isNew(r, column) || isKept(column) {
			continue
		}
		row := c.Row
		if prefix == Before && c.hasRows && c.Before.Value != nil {
			row = c.Before
		}
		field, has := row.Field(column)
		if !has && fieldNames(r.Value) != nil || prefix != unchangedHeader && IsPlaceholder(field.Value) {
			continue // the column is not written, or it has a real value that equals a placeholder
		}
		x.report(t, r, column, inexactCause(prefix, string(h.Value), field.Value, has))
	}
	if IsCaptured(r.Headers) {
		for _, column := range c.placeholders() {
			if !isKept(column) {
				x.NoteUnchanged(t, r, column)
			}
		}
	}
}

// NoteUnchanged reports a column that is written without its unchanged long value.
func (x *Inexact) NoteUnchanged(t *connect.Task, r *connect.Record, column string) {
	if x.values.isNew(r, column) {
		x.report(t, r, column, inexactCause(unchangedHeader, "", nil, false))
	}
}

// NoteField reports a column that is written with its field instead of the source's exact text.
func (x *Inexact) NoteField(t *connect.Task, r *connect.Record, column string, field connect.Data, exact []byte) {
	if x.values.isNew(r, column) && !isSameValue(field, exact) {
		x.report(t, r, column, inexactCause(After, string(exact), field.Value, true))
	}
}

// NoteKeyField is [Inexact.NoteKey] for a field that stands in for the source's exact text.
func (x *Inexact) NoteKeyField(t *connect.Task, r *connect.Record, column string, field connect.Data, exact []byte) {
	if x.keys.isNew(r, column) && !isSameValue(field, exact) && !IsUnsigned(field, exact) {
		x.NoteKey(t, r, column, inexactCause(After, string(exact), field.Value, true))
	}
}

// NoteKey reports a column by which rows are replaced or deleted, if another key could be stored as
// the same value. A refusal would also stop the tables in which no keys collide, and another stored
// form would miss their earlier rows.
func (x *Inexact) NoteKey(t *connect.Task, r *connect.Record, column, cause string) {
	if !x.keys.isNew(r, column) {
		return
	}
	const remedy = "compare the row counts, and if they differ, copy the table again with another key or type"
	id := columnID(r, column)
	t.Log.Warn("a key is not stored exactly, so rows may have been merged", "topic", id[0], "column", id[1],
		"cause", cause, "partition", r.From.Number, "offset", r.Offset, "remedy", remedy)
	t.Report(tablestatus.InexactKeys, "rows may have been merged by "+x.keys.add(id, cause)+"; "+remedy)
}

// IsUnsigned reports whether a negative field has the bits of the unsigned number in an exact text.
func IsUnsigned(field connect.Data, exact []byte) bool {
	n, _ := field.Value.(int64)
	return n < 0 && exact != nil && strconv.FormatUint(uint64(n), 10) == string(exact)
}

// isSameValue reports whether an exact text only confirms a field, or adds zeros to its fraction.
func isSameValue(field connect.Data, exact []byte) bool {
	number, _ := field.Value.(string)
	if unscaled, scale, isDecimal := convert.Decimal(field); isDecimal {
		number = convert.DecimalText(unscaled, scale)
	}
	if !strings.Contains(number, ".") {
		number += "."
	}
	zeros, hasNumber := strings.CutPrefix(string(exact), number)
	return IsPlaceholder(field.Value) || (hasNumber && strings.Trim(zeros, "0") == "")
}

func columnID(r *connect.Record, column string) [2]string {
	return [2]string{r.From.Topic, text.Clip(column, 100)}
}

func (l *columnList) isNew(r *connect.Record, column string) bool {
	const columnsMax = 10_000
	return len(l.seen) < columnsMax && !l.seen[columnID(r, column)]
}

// add returns the text of the whole list.
func (l *columnList) add(id [2]string, cause string) string {
	const listedMax = 10
	if l.seen == nil {
		l.seen = map[[2]string]bool{}
	}
	l.seen[id] = true
	if len(l.notes) < listedMax {
		l.notes = append(l.notes, id[0]+" "+text.Escape(id[1])+" ("+cause+")")
	}
	return text.Plural(len(l.seen), "column") + ": " + strings.Join(l.notes, ", ")
}

func (x *Inexact) report(t *connect.Task, r *connect.Record, column, cause string) {
	id := columnID(r, column)
	t.Log.Warn("a column is written without its exact value", "topic", id[0], "column", id[1], "cause", cause,
		"partition", r.From.Number, "offset", r.Offset)
	t.Report("inexact columns", x.values.add(id, cause))
}

func countNulls(array any) (count int) {
	items, _ := array.([]any)
	for _, item := range items {
		if item == nil {
			count++
		}
	}
	return count
}

// inexactCause describes a header without quoting its value.
func inexactCause(prefix, value string, field any, hasField bool) string {
	isNull, lower := hasField && field == nil, strings.ToLower(value)
	isSpecial := strings.Contains(lower, "nan") || strings.Contains(lower, "infinity")
	switch {
	case prefix == unchangedHeader:
		return "an unchanged long value is a placeholder"
	case strings.HasPrefix(value, "{{"), strings.HasPrefix(value, "[") && strings.Contains(value, "]={"):
		return "an array loses its dimensions and bounds"
	case isSpecial && (isNull || countNulls(field) > strings.Count(value, "NULL")):
		return "NaN or an infinity becomes null"
	case isNull:
		return "a value that its field cannot hold becomes null"
	}
	return "its field has an approximation"
}
