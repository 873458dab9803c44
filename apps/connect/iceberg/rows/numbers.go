package rows

import (
	"errors"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/iceberg/spec"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// JSON has one type of number. Its column is the first of long, double and decimal(38, 18) that
// holds all values so far.

// wideScale leaves 20 digits before the point, for any integer of 64 bits.
const wideScale = 18

var (
	errDigits = errors.New("it would round the integer")
	errZeros  = errors.New("the text would lose its leading zeros: create the table with a string column")
)

// NarrowError is for a number that a wider type than its column's may hold.
type NarrowError struct {
	error
	// Column is its ID.
	Column int
}

// Wider returns the type after an integer or a double.
func Wider(t spec.Type) spec.Type {
	if isInteger(t.Kind) {
		return spec.Type{Kind: spec.Double}
	}
	return spec.Type{Kind: spec.Decimal, Precision: spec.PrecisionMax, Scale: wideScale}
}

func isInteger(kind spec.Kind) bool { return kind == spec.Int || kind == spec.Long }

// IsWider reports whether [Wider] leads from one type to another.
func IsWider(from, to spec.Type) bool {
	if to.Kind == spec.Decimal && to.Scale == wideScale {
		return isInteger(from.Kind) || from.Kind == spec.Double
	}
	return isInteger(from.Kind) && to.Kind == spec.Double
}

// fit is [Rules.primitive] that also returns a [NarrowError].
func (r *Rules) fit(column *spec.Field, d connect.Data) (any, error) {
	value, err := r.primitive(&column.Type, d)
	switch kind := column.Type.Kind; {
	case r.RoundsDecimals:
	case d.Schema != nil:
		if err != nil && isInteger(kind) && inferredKind(d.Value) == spec.Double {
			err = &NarrowError{err, column.ID}
		}
	case kind == spec.Long && err == nil && hasLeadingZero(d.Value):
		err = errZeros
	case kind == spec.Double && isLargeInteger(d.Value):
		err = &NarrowError{errDigits, column.ID}
	case kind == spec.Long && err != nil && (inferredKind(d.Value) == spec.Double || isLargeInteger(d.Value)):
		err = &NarrowError{err, column.ID}
	}
	return value, err
}

// hasLeadingZero reports whether a value is a text such as the postal code 01234.
func hasLeadingZero(value any) bool {
	text, _ := value.(string)
	return len(text) > 1 && text[0] == '0' && text[1] != '.'
}

// isLargeInteger reports whether a value is past the range in which a double has every integer.
func isLargeInteger(value any) bool {
	switch v := value.(type) {
	case int64:
		return v > 1<<53 || v < -1<<53
	case connect.Number:
		return v != "-0" && !strings.ContainsAny(string(v), ".eE")
	}
	return false
}

// Widen converts a stored value, in place, to a column that differs only by wider numbers.
func Widen(from, to *spec.Field, value any) (_ any, err error) {
	switch v := value.(type) {
	case []any:
		for i := 0; i < len(v) && err == nil; i++ {
			part := min(i, len(to.Type.Fields)-1) // a list has one
			v[i], err = Widen(&from.Type.Fields[part], &to.Type.Fields[part], v[i])
		}
	case connect.Map:
		for i := 0; i < len(v) && err == nil; i++ {
			v[i].Value, err = Widen(&from.Type.Fields[1], &to.Type.Fields[1], v[i].Value)
		}
	case int32, int64, float64:
		if from.Type.Kind != to.Type.Kind {
			return new(Rules).fit(to, connect.Data{Value: v})
		}
	}
	return value, err
}
