package cdc

import (
	"encoding/base64"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/worker/convert"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// Inexact asks [connect.Losses] before a sink writes a column without its exact value. After an
// error of any method, the sink must neither write the record nor move its offset past it.
type Inexact struct{}

// Note checks all columns of a record, for a sink that writes no headers.
func (x Inexact) Note(t *connect.Task, r *connect.Record) error {
	return x.NoteExcept(t, r, func(string) bool { return false })
}

// NoteExcept is [Inexact.Note] for a sink that has the exact values of some columns.
func (x Inexact) NoteExcept(t *connect.Task, r *connect.Record, isKept func(column string) bool) error {
	if r.Value.Value == nil || len(r.Headers) == 0 {
		return nil
	}
	c := Parse(r)
	for _, h := range r.Headers {
		prefix, column, ok := cutHeader(h.Key)
		if !ok || prefix == unitHeader || isKept(column) {
			continue
		}
		if err := x.noteHeader(t, r, &c, prefix, column, h.Value); err != nil {
			return err
		}
	}
	if !IsCaptured(r.Headers) {
		return nil
	}
	for _, column := range c.placeholders() {
		if isKept(column) {
			continue
		}
		if err := x.NoteUnchanged(t, r, column); err != nil {
			return err
		}
	}
	return nil
}

func (x Inexact) noteHeader(t *connect.Task, r *connect.Record, c *Change, prefix, column string, exact []byte) error {
	row := c.Row
	if prefix == Before && c.hasRows && c.Before.Value != nil {
		row = c.Before
	}
	switch field, has := row.Field(column); {
	case !has && fieldNames(r.Value) != nil: // the column is not written
		return nil
	case prefix == unchangedHeader:
		return x.NoteUnchanged(t, r, column)
	case has:
		return x.NoteField(t, r, column, field, exact)
	}
	return t.Losses.Check(connect.Loss{Table: r.From.Topic, Column: column, Cause: approximated, Remedy: leaveOut})
}

// NoteUnchanged checks a column that is written without its unchanged long value.
func (Inexact) NoteUnchanged(t *connect.Task, r *connect.Record, column string) error {
	return t.Losses.Check(connect.Loss{Table: r.From.Topic, Column: column,
		Cause:  "an unchanged long value is a placeholder",
		Remedy: "give the source's table REPLICA IDENTITY FULL for later changes"})
}

// NoteField checks a column that is written with its field instead of the source's exact text.
func (Inexact) NoteField(t *connect.Task, r *connect.Record, column string, field connect.Data, exact []byte) error {
	if isSameValue(field, exact) {
		return nil
	}
	return t.Losses.Check(connect.Loss{Table: r.From.Topic, Column: column,
		Cause: inexactCause(string(exact), field.Value), Remedy: leaveOut})
}

// NoteKeyField is [Inexact.NoteKey] for a field that stands in for the source's exact text.
func (x Inexact) NoteKeyField(t *connect.Task, r *connect.Record, column string, field connect.Data,
	exact []byte) error {
	if isSameValue(field, exact) || IsUnsigned(field, exact) {
		return nil
	}
	return x.NoteKey(t, r, column, inexactCause(string(exact), field.Value))
}

// NoteKey checks a column by which rows are replaced or deleted, if another key could be stored as
// the same value. Another stored form is no remedy, since it would miss the earlier rows.
func (Inexact) NoteKey(t *connect.Task, r *connect.Record, column, cause string) error {
	return t.Losses.Check(connect.Loss{Table: r.From.Topic, Column: column,
		Cause:  "rows with different keys could replace each other, since " + cause,
		Remedy: "copy the table again with another key or type"})
}

// IsUnsigned reports whether a negative field has the bits of the unsigned number in an exact text.
func IsUnsigned(field connect.Data, exact []byte) bool {
	n, _ := field.Value.(int64)
	return n < 0 && exact != nil && strconv.FormatUint(uint64(n), 10) == string(exact)
}

// isSameValue reports whether an exact text only confirms a field, or adds zeros to its fraction.
func isSameValue(field connect.Data, exact []byte) bool {
	number, isText := fieldText(field)
	if IsPlaceholder(field.Value) || (isText && number == string(exact)) {
		return true
	}
	if !strings.Contains(number, ".") {
		number += "."
	}
	zeros, hasNumber := strings.CutPrefix(string(exact), number)
	return hasNumber && strings.Trim(zeros, "0") == ""
}

// fieldText returns a string or a decimal, also a VariableScaleDecimal that has lost its schema.
func fieldText(field connect.Data) (string, bool) {
	if unscaled, scale, isDecimal := convert.Decimal(field); isDecimal {
		return convert.DecimalText(unscaled, scale), true
	}
	if scale, hasScale := field.Field("scale"); hasScale {
		const bytesMax = 1 << 10
		n, isInteger := convert.Int64(scale.Value)
		unscaled, err := base64.StdEncoding.DecodeString(convert.TextField(field, "value"))
		if isInteger && err == nil && len(unscaled) > 0 && len(unscaled) <= bytesMax && int64(int16(n)) == n {
			return convert.DecimalText(unscaled, int(n)), true
		}
	}
	text, isText := field.Value.(string)
	return text, isText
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

const approximated, leaveOut = "its field has an approximation", "leave the column out"

// inexactCause describes the difference between an exact text and a field, and quotes neither.
func inexactCause(exact string, field any) string {
	lower := strings.ToLower(exact)
	isSpecial := strings.Contains(lower, "nan") || strings.Contains(lower, "infinity")
	switch {
	case strings.HasPrefix(exact, "{{"), strings.HasPrefix(exact, "[") && strings.Contains(exact, "]={"):
		return "an array loses its dimensions and bounds"
	case isSpecial && (field == nil || countNulls(field) > strings.Count(exact, "NULL")):
		return "NaN or an infinity becomes null"
	case field == nil:
		return "a value that its field cannot hold becomes null"
	}
	return approximated
}
