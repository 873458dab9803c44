package rows

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/spec"
	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
	"github.com/troupe-broker/troupe/apps/connect/worker/convert"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// loss is the error of a conversion whose result is valid, but differs from the record's value.
type loss struct {
	cause      string
	acceptedBy acceptance
}

func (l *loss) Error() string { return l.cause }

// acceptance names the columns for which a changed value becomes a [Change]. Each level includes
// the later levels. Another column is widened or refuses the record, unless the loss is accepted.
type acceptance uint8

const (
	// everyColumn takes a substitute for a value that Iceberg lacks.
	everyColumn acceptance = iota
	// givenColumn has a type that the user may have chosen, by creating the table.
	givenColumn
	// chosenColumn has its type in the settings.
	chosenColumn
	noColumn
)

var (
	errInfinity  = &loss{"an infinite time becomes the year 1 or 9999", everyColumn}
	errEmpty     = &loss{"an empty text becomes null", everyColumn}
	errSurrogate = &loss{"half of a surrogate pair becomes its escape", everyColumn}
	errLastDigit = &loss{"the last digit of a double changes", everyColumn}
	errNearest   = &loss{"the number becomes the nearest float", everyColumn}
	errForm      = &loss{"the value gets another form", givenColumn}
	errNanos     = &loss{"the time loses its nanoseconds", givenColumn}
	errDigits    = &loss{"the number loses digits", chosenColumn}
	errZeros     = &loss{"the text loses its leading zeros or plus sign", chosenColumn}
	errFraction  = &loss{"the number loses decimal places", noColumn}
	errClock     = &loss{"the value loses its time of day", noColumn}
	errZone      = &loss{"the time loses its offset", noColumn}
	errSeconds   = &loss{"the number looks like seconds, but counts as milliseconds", noColumn}
	errMeaning   = &loss{"the value loses its logical type", noColumn}
)

// Change describes a value that a row does not have exactly. The row must not be stored unless
// [connect.Losses.Check] allows that.
type Change struct {
	connect.Loss
	// CanMerge is set for a value of the key if another key could be stored the same.
	CanMerge bool
}

// Changes returns the inexact values of the latest row.
func (b *Builder) Changes() []Change { return b.changes }

func (b *Builder) acceptance(c *column, d connect.Data) acceptance {
	switch {
	case c.isChosen:
		return chosenColumn
	case b.isLookup || !c.followsValue(d):
		return givenColumn
	}
	return everyColumn
}

// mayFollow reports whether the sink can replace a column unasked for a value.
func (b *Builder) mayFollow(c *column, d connect.Data) bool {
	return b.acceptance(c, d) == everyColumn && b.rules.mayReplace(c.ID)
}

func (b *Builder) loss(path, cause, remedy string) connect.Loss {
	return connect.Loss{Table: b.rules.Topic, Column: path, Cause: cause, Remedy: remedy}
}

// takes reports whether a column takes a changed value, and is neither widened nor refuses it.
func (b *Builder) takes(c *column, d connect.Data, l *loss) bool {
	isAccepted := func() bool { return b.rules.Losses.Accepts(b.loss(c.path, "", "")) }
	switch {
	case l.acceptedBy > b.acceptance(c, d):
		return isAccepted() && !b.canWiden(c, d, l)
	case !b.mayFollow(c, d):
		return true
	}
	// A user who accepts a substitute for a rare value wants the column to keep its type.
	return l != errNearest && (isAccepted() || !b.canWiden(c, d, l))
}

// canWiden reports whether the sink would try a wider column to avoid a loss.
func (b *Builder) canWiden(c *column, d connect.Data, l *loss) bool {
	if b.isLookup || !b.rules.Evolves || b.rules.Fixed[c.ID] != nil {
		return false
	}
	narrow, isNarrow := errors.AsType[*NarrowError](b.refusal(c, d, l))
	return isNarrow && narrow.IsAutomatic
}

// accept notes a loss that the column takes, and returns any other error. Another form of the same
// number or boolean is a loss only in a key.
func (b *Builder) accept(c *column, d connect.Data, err error) error {
	l, isLoss := err.(*loss)
	if !isLoss || !b.takes(c, d, l) {
		return err
	}
	_, isText := d.Value.(string)
	canMerge := c.isKey && l != errNearest && (l != errForm || isText)
	if l == errForm && !canMerge {
		return nil
	}
	change := Change{b.loss(c.path, l.cause, ""), canMerge}
	if c.Type.Kind != spec.String {
		change.Remedy = "choose another type in " + b.rules.TypesSetting
	}
	b.changes = append(b.changes, change)
	return nil
}

// dropField leaves out a field that has no column and gets none, if the user accepts that.
func (b *Builder) dropField(parent *column, name string) error {
	l := b.loss(below(parent.path)+strings.Clone(name), errNoColumn.Error(),
		"add one or set "+b.rules.EvolveSetting+"=true")
	if !b.rules.Losses.Accepts(l) {
		return &connect.LossError{Loss: l}
	}
	b.changes = append(b.changes, Change{Loss: l})
	return nil
}

// noteOtherCase notes a key of a nested object that goes to a column in another case. The names in
// a table that the user has created are no data.
func (b *Builder) noteOtherCase(parent *column) {
	if b.rules.IsInferred {
		l := b.loss(parent.path, "a key gets the case of its column", "choose a map in "+b.rules.TypesSetting)
		l.Consent = b.rules.CaseSetting + "=true"
		b.changes = append(b.changes, Change{Loss: l})
	}
}

// primitive converts a value that is not null. A value of the column's type is not allocated again.
func (b *Builder) primitive(c *column, d connect.Data) (any, error) {
	kind := c.Type.Kind
	if hasKind(d.Value, kind) && b.rules.timeKind(d.Schema) == spec.Unknown && c.Type.Check(d.Value) == nil {
		return d.Value, nil
	}
	// MySQL's BOOLEAN is a number or a boolean, depending on the DDL that its capture has seen.
	if isSet, isBool := d.Value.(bool); isBool && d.Schema != nil && isNumber(kind) {
		d = connect.Data{Value: int64(0)}
		if isSet {
			d.Value = int64(1)
		}
	}
	value, err := b.converted(c, d)
	if err == nil && isFloat(kind) && cdc.ExceedsFloat(d, floatBits(kind)) {
		err = errNearest
	}
	if err := b.accept(c, d, err); err != nil {
		return nil, err
	}
	if err := c.Type.Check(value); err != nil || kind == spec.String {
		return value, err
	}
	return value, b.accept(c, d, b.compareForms(c, d, value))
}

// compareForms returns the loss of a value that has been converted to another sort of type.
func (b *Builder) compareForms(c *column, d connect.Data, value any) error {
	from, to := b.rules.timeKind(d.Schema), c.Type.Kind
	text, isText := d.Value.(string)
	_, _, isDecimal := convert.Decimal(d)
	switch {
	case from == to, to == spec.UUID && logicalName(d.Schema) == "uuid":
	case from != spec.Unknown && isNumber(to):
		return errForm
	case from != spec.Unknown && !(hasDate(from) && hasDate(to)), isDecimal && isBytes(to):
		return errMeaning
	case from != spec.Unknown:
		if from == spec.TimestampTZ && b.mayFollow(c, d) {
			return errZone
		}
	case isTime(to), isText && isBytes(to):
		// JSON has no other way to write these types.
		if b.acceptance(c, d) == everyColumn {
			return errForm
		}
	case isText && isCode(text):
		return errZeros
	case isText:
		if written, err := toText(storedData(&c.Type, value)); written != text {
			return cmp.Or(err, error(errForm))
		}
	case to == spec.Boolean:
		if !b.rules.isTypedInteger(d) || !c.isInferred || b.mayFollow(c, d) {
			return errForm
		}
	}
	return nil
}

// isCode reports whether a text is like the postal code 01234 or the phone number +4930123.
func isCode(text string) bool {
	return len(text) > 1 && (text[0] == '0' || text[0] == '+') && !strings.ContainsAny(text, ".eEI")
}

func isInteger(kind spec.Kind) bool { return kind == spec.Int || kind == spec.Long }

func (r *Rules) isTypedInteger(d connect.Data) bool {
	return d.Schema != nil && isInteger(r.outerType(d).Kind)
}

func isFloat(kind spec.Kind) bool { return kind == spec.Float || kind == spec.Double }

func floatBits(kind spec.Kind) int {
	if kind == spec.Float {
		return 32
	}
	return 64
}

func isNumber(kind spec.Kind) bool {
	return isInteger(kind) || isFloat(kind) || kind == spec.Decimal
}

func hasDate(kind spec.Kind) bool {
	return kind == spec.Date || kind == spec.Timestamp || kind == spec.TimestampTZ
}

func isTime(kind spec.Kind) bool { return kind == spec.Time || hasDate(kind) }

func isBytes(kind spec.Kind) bool {
	return slices.Contains([]spec.Kind{spec.Binary, spec.Fixed, spec.UUID}, kind)
}
