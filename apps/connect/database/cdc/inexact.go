package cdc

import (
	"encoding/base64"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/worker/convert"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// The checks in this file ask [connect.Losses] before a sink writes a column without its exact
// value. After an error, the sink must neither write the record nor move its offset past it.

// CheckColumns checks all columns of a record, for a sink that writes no headers. isKept reports
// whether the sink has the exact value of a column anyway.
func CheckColumns(t *connect.Task, r *connect.Record, isKept func(column string) bool) error {
	if r.Value.Value == nil || len(r.Headers) == 0 {
		return nil
	}
	c := Parse(r)
	for _, h := range r.Headers {
		prefix, column, ok := cutHeader(h.Key)
		if !ok || prefix == unitHeader || isKept(column) {
			continue
		}
		if err := checkHeader(t, r, &c, prefix, column, h.Value); err != nil {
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
		if err := CheckUnchanged(t, r, column); err != nil {
			return err
		}
	}
	return nil
}

func checkHeader(t *connect.Task, r *connect.Record, c *Change, prefix, column string, exact []byte) error {
	row := c.Row
	if prefix == Before && c.hasRows && c.Before.Value != nil {
		row = c.Before
	}
	switch field, has := row.Field(column); {
	case !has && fieldNames(r.Value) != nil: // the column is not written
		return nil
	case prefix == unchangedHeader:
		return CheckUnchanged(t, r, column)
	case has:
		return CheckField(t, r, column, field, exact)
	}
	return t.Losses.Check(connect.Loss{Table: r.From.Topic, Column: column, Cause: approximated, Remedy: leaveOut})
}

// CheckUnchanged checks a column that is written without its unchanged long value.
func CheckUnchanged(t *connect.Task, r *connect.Record, column string) error {
	return t.Losses.Check(connect.Loss{Table: r.From.Topic, Column: column,
		Cause:  "an unchanged long value is a placeholder",
		Remedy: "give the source's table REPLICA IDENTITY FULL for later changes"})
}

// CheckField checks a column that is written with its field instead of the source's exact text.
func CheckField(t *connect.Task, r *connect.Record, column string, field connect.Data, exact []byte) error {
	if isSameValue(field, exact) {
		return nil
	}
	return t.Losses.Check(connect.Loss{Table: r.From.Topic, Column: column,
		Cause: inexactCause(string(exact), field.Value), Remedy: leaveOut})
}

// CheckKeyField is [CheckKey] for a field that stands in for the source's exact text.
func CheckKeyField(t *connect.Task, r *connect.Record, column string, field connect.Data,
	exact []byte) error {
	if isSameValue(field, exact) || IsUnsigned(field, exact) {
		return nil
	}
	return CheckKey(t, r, column, inexactCause(string(exact), field.Value))
}

// CheckKey checks a column by which rows are replaced or deleted, if another key could be stored as
// the same value. Another stored form is no remedy, since it would miss the earlier rows.
func CheckKey(t *connect.Task, r *connect.Record, column, cause string) error {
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
