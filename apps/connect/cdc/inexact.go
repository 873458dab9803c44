package cdc

import (
	"strings"

	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// Inexact reports the columns whose exact values a sink loses, since it writes no headers. The zero
// value is ready for use.
type Inexact struct {
	// seen has each topic and column that has been reported.
	seen  map[[2]string]bool
	notes []string
}

// Note reports each such column of a record that is new to the task.
func (x *Inexact) Note(t *connect.Task, r *connect.Record) {
	if r.Value.Value == nil || len(r.Headers) == 0 {
		return
	}
	c := Parse(r)
	for _, h := range r.Headers {
		prefix, column, ok := cutHeader(h.Key)
		if !ok || prefix == unitHeader || !x.isNew(r, column) {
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
		x.report(t, r, column, inexactCause(prefix, string(h.Value), field.Value == nil && has))
	}
	if IsCaptured(r.Headers) {
		for _, column := range c.placeholders() {
			x.NoteUnchanged(t, r, column)
		}
	}
}

// NoteUnchanged reports a column that is written without its unchanged long value.
func (x *Inexact) NoteUnchanged(t *connect.Task, r *connect.Record, column string) {
	if x.isNew(r, column) {
		x.report(t, r, column, inexactCause(unchangedHeader, "", false))
	}
}

func columnID(r *connect.Record, column string) [2]string {
	return [2]string{r.From.Topic, text.Clip(column, 100)}
}

func (x *Inexact) isNew(r *connect.Record, column string) bool {
	const columnsMax = 10_000
	return len(x.seen) < columnsMax && !x.seen[columnID(r, column)]
}

func (x *Inexact) report(t *connect.Task, r *connect.Record, column, cause string) {
	const listedMax = 10
	if x.seen == nil {
		x.seen = map[[2]string]bool{}
	}
	id := columnID(r, column)
	x.seen[id] = true
	t.Log.Warn("a column is written without its exact value", "topic", id[0], "column", id[1], "cause", cause,
		"partition", r.From.Number, "offset", r.Offset)
	if len(x.notes) < listedMax {
		x.notes = append(x.notes, id[0]+" "+text.Escape(id[1])+" ("+cause+")")
	}
	t.Report("inexact columns", text.Plural(len(x.seen), "column")+": "+strings.Join(x.notes, ", "))
}

// inexactCause describes a header without quoting its value.
func inexactCause(prefix, value string, isNull bool) string {
	isArray, lower := strings.HasPrefix(value, "{"), strings.ToLower(value)
	isSpecial := strings.Contains(lower, "nan") || strings.Contains(lower, "infinity")
	switch {
	case prefix == unchangedHeader:
		return "an unchanged long value is a placeholder"
	case strings.HasPrefix(value, "{{"), strings.HasPrefix(value, "[") && strings.Contains(value, "]={"):
		return "an array loses its dimensions and bounds"
	case isSpecial && (isNull || isArray):
		return "NaN or an infinity becomes null"
	case isNull:
		return "a value that its field cannot hold becomes null"
	}
	return "its field has an approximation"
}
