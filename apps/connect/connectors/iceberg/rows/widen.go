package rows

import (
	"errors"
	"fmt"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/spec"
	"github.com/troupe-broker/troupe/apps/connect/worker/convert"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// wideScale leaves 20 digits before the point, for any integer of 64 bits.
const wideScale = 18

// NarrowError is for a value that needs a column of another type.
type NarrowError struct {
	reason error
	// Column is the column's ID.
	Column int
	// To is the next type to try. Its nested fields have no IDs.
	To spec.Type
	// IsAutomatic is set if the sink may change the type unasked.
	IsAutomatic bool
}

func (e *NarrowError) Error() string { return e.reason.Error() }

func (e *NarrowError) Unwrap() error { return e.reason }

func decimalType(scale int) spec.Type {
	return spec.Type{Kind: spec.Decimal, Precision: spec.PrecisionMax, Scale: scale}
}

// wider returns the next type for a column that cannot hold a value. Every path ends at string.
func wider(column, value spec.Type) spec.Type {
	from := column.Kind
	switch {
	case hasDate(from) && hasDate(value.Kind) && value.Kind > from:
		return value
	case !isNumber(from) || !isNumber(value.Kind):
	case from == spec.Int && value.Kind == spec.Long:
		return value
	case value.Kind == spec.Decimal && (isInteger(from) || from == spec.Decimal):
		if value.Scale > column.Scale || column.Precision < spec.PrecisionMax {
			return decimalType(max(column.Scale, value.Scale))
		}
	case isInteger(from), from == spec.Float:
		return spec.Type{Kind: spec.Double}
	case column.Scale < wideScale:
		return decimalType(wideScale)
	}
	return stringType()
}

// IsWider reports whether a type follows another among long, double and decimal(38, 18), which hold
// the numbers of JSON.
func IsWider(from, to spec.Type) bool {
	if to.Kind == spec.Decimal && to.Scale == wideScale {
		return isInteger(from.Kind) || from.Kind == spec.Double
	}
	return isInteger(from.Kind) && to.Kind == spec.Double
}

// followsValue reports whether the sink has derived the column's type from such values. Plain JSON
// never leads to a date, for example.
func (c *column) followsValue(d connect.Data) bool {
	t := &c.Type
	return c.isInferred && (d.Schema != nil || t.IsNested() || t.Scale == wideScale ||
		t.Kind == spec.Long || t.Kind == spec.Double || t.Kind == spec.Boolean)
}

func (r *Rules) mayReplace(id int) bool { return r.Evolves && r.IsInferred && r.Fixed[id] == nil }

// refusal adds the remedy to the cause for which a column does not take a value.
func (b *Builder) refusal(c *column, d connect.Data, cause error) error {
	r, value := b.rules, b.rules.outerType(d)
	_, _, isDecimal := convert.Decimal(d)
	if value.Kind == spec.String && (isDecimal || isLargeInteger(d.Value)) {
		value = decimalType(wideScale)
	}
	err := fmt.Errorf("its column has the type %v, and %w", c.Type, cause)
	if cause == errClock {
		err = fmt.Errorf("%w (the transform TimestampConverter with target.type=Date keeps only the date)", err)
	}
	advise := func(remedy string) error {
		if _, isLoss := cause.(*loss); isLoss && r.Topic != "" {
			return &connect.LossError{Loss: b.loss(c.path, err.Error(), remedy)}
		}
		return fmt.Errorf("%w: %s", err, remedy)
	}
	switch {
	case (cause == errSeconds || cause == errUnit) && (c.isChosen || !c.followsValue(d)):
		return advise(r.unitAdvice(c.path, c.Type))
	case c.Type.Kind == spec.String:
		return err
	case c.isChosen:
		return advise("choose another type in " + r.TypesSetting)
	}
	n := &NarrowError{Column: c.ID, To: wider(c.Type, value)}
	from := c.Type.Kind
	if (isDecimal && isFloat(from) && c.isInferred) || (from == spec.Boolean && r.isTypedInteger(d)) {
		n.To = value
	}
	n.reason = advise(fmt.Sprintf("add %.200q to %s", c.path+":"+n.To.String(), r.TypesSetting))
	switch {
	case c.followsValue(d):
		n.IsAutomatic = d.Schema != nil || n.To.Kind != spec.String || r.MixesTypes
	case d.Schema != nil:
		n.IsAutomatic = IsWider(c.Type, n.To) || c.Type.PromotesTo(n.To)
	case c.Type.Kind == spec.Float:
		n.IsAutomatic = n.To.Kind == spec.Double
	case c.Type.Kind != spec.Int: // only a user chooses int for plain JSON
		n.IsAutomatic = IsWider(c.Type, n.To)
	}
	return n
}

func (r *Rules) unitAdvice(path string, t spec.Type) string {
	return fmt.Sprintf("add %.200q to %s, or the unit millis, micros or nanos", path+":"+t.String()+"(seconds)",
		r.TypesSetting)
}

// Widen converts a stored row, in place, from a schema in which some columns had other types.
func (b *Builder) Widen(from *spec.Schema, row []any) error {
	_, err := b.widen(&spec.Type{Kind: spec.Struct, Fields: from.Fields}, &b.root, row)
	return err
}

func (b *Builder) widen(from *spec.Type, to *column, value any) (_ any, err error) {
	isSame := from.Kind == to.Type.Kind && from.Scale == to.Type.Scale && from.Precision == to.Type.Precision &&
		from.Length == to.Type.Length
	if !isSame && value != nil {
		b.changes = b.changes[:0]
		value, err = b.value(to, storedData(from, value))
		if n, isNarrow := errors.AsType[*NarrowError](err); isNarrow && to.isInferred && n.To.Kind == spec.Decimal {
			n.IsAutomatic = true // a stored float needs a larger scale
		}
		for _, change := range b.changes {
			// Only the user turns decimals into floats.
			if change.Cause != errNearest.cause {
				return nil, fmt.Errorf("in the column %.200q, %s", change.Column, change.Cause)
			}
		}
		return value, err
	}
	switch v := value.(type) {
	case []any:
		for i := 0; i < len(v) && err == nil; i++ {
			part := min(i, len(to.parts)-1) // a list has a single part
			v[i], err = b.widen(&from.Fields[part].Type, &to.parts[part], v[i])
		}
	case connect.Map:
		for i := 0; i < len(v) && err == nil; i++ {
			v[i].Key, err = b.widen(&from.Fields[0].Type, &to.parts[0], v[i].Key)
			if err == nil {
				v[i].Value, err = b.widen(&from.Fields[1].Type, &to.parts[1], v[i].Value)
			}
		}
	}
	return value, err
}
