package dbsink

import (
	"bytes"
	"encoding/base64"
	"errors"
	"slices"
	"strconv"

	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
	"github.com/troupe-broker/troupe/apps/connect/worker/convert"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// Encoding has all that decides what the values of a record mean.
type Encoding struct {
	Modes
	Conversions
	// IsEvent is set for a change event with its envelope.
	IsEvent bool
	// IsCaptured is also set for a flattened event, and for the tombstone of one. A value without a
	// schema then follows Debezium's rules for the type of its column.
	IsCaptured bool
	// HasUnits extends those rules to times. A transform may have changed those of a flattened event.
	HasUnits bool
	// HasTimeSetting extends them to integers whose schema names no time.
	HasTimeSetting bool
	// FollowsTypes is set if the settings ask for columns that follow the types of their fields.
	FollowsTypes bool
	// Field, unless it is nil, is the field that is being written.
	Field *Field

	// isForeign is set for a captured record whose source does not name its modes.
	isForeign bool
	// record is set with IsCaptured.
	record *connect.Record
	// keptFloats belongs to the record's table.
	keptFloats map[string]bool
}

// IsFromMySQL reports whether the record was captured from MySQL or MariaDB. Their booleans can be
// numbers, and their unsigned numbers negative.
func (e *Encoding) IsFromMySQL() bool {
	return e.record != nil && cdc.IsFromMySQL(e.record)
}

// NewEncoding returns that of a record which is no change event.
func (o *Options) NewEncoding() Encoding { return Encoding{Modes: o.Modes, Conversions: o.Conversions} }

// LogicalType returns the type for the name of a schema, as PostgreSQL calls it, or "".
func LogicalType(name string) string {
	switch name {
	case connect.DecimalName, cdc.VariableDecimalName:
		return "numeric"
	case connect.DateName, cdc.DateName, cdc.IsoDateName:
		return "date"
	case connect.TimeName, cdc.TimeName, cdc.MicroTimeName, cdc.NanoTimeName, cdc.IsoTimeName:
		return "time"
	case connect.TimestampName, cdc.TimestampName, cdc.MicroTimestampName, cdc.NanoTimestampName, cdc.IsoTimestampName:
		return "timestamp"
	case cdc.ZonedTimeName:
		return "timetz"
	case cdc.ZonedTimestampName:
		return "timestamptz"
	case cdc.MicroDurationName, cdc.IntervalName:
		return "interval"
	case cdc.UUIDName:
		return "uuid"
	case cdc.JSONName:
		return "json"
	case cdc.XMLName:
		return "xml"
	case cdc.BitsName:
		return "varbit"
	case cdc.PointName:
		return "point"
	}
	return ""
}

// HasFields reports whether an object without a schema has just some fields.
func HasFields(d connect.Data, names ...string) bool {
	m, _ := d.Value.(connect.Map)
	return len(m) == len(names) && !slices.ContainsFunc(names, func(name string) bool {
		_, has := d.Field(name)
		return !has
	})
}

// LogicalName returns "" without a schema.
func LogicalName(s *connect.Schema) string {
	if s == nil {
		return ""
	}
	return s.Name
}

// SplitNumber is [convert.SplitNumber] for the dialects.
func SplitNumber(dst, text []byte) (digits []byte, power int) { return convert.SplitNumber(dst, text) }

// CheckFloat passes a number if the nearest float, printed with as many digits, gives it back.
func CheckFloat(text []byte, bits int) error {
	if bytes.ContainsAny(text, "xX") {
		return errors.New("it is no decimal number")
	}
	digits, _ := SplitNumber(make([]byte, 0, 40), text)
	if len(digits) <= 6 || bits == 64 && len(digits) <= 15 {
		return nil
	}
	f, err := strconv.ParseFloat(string(bytes.TrimSpace(text)), bits)
	if err != nil || convert.PrintsAs(f, bits, string(text), true) {
		return nil
	}
	return ErrRounded
}

// AppendVariableDecimal appends a VariableScaleDecimal that has lost its schema.
func AppendVariableDecimal(dst []byte, d connect.Data) ([]byte, error) {
	scale, _ := d.Field("scale")
	n, isInteger := convert.Int64(scale.Value)
	unscaled, err := base64.StdEncoding.DecodeString(convert.TextField(d, "value"))
	if err != nil || !isInteger || len(unscaled) == 0 || len(unscaled) > 64<<10 || int64(int32(n)) != n {
		return nil, errors.New("the object is no decimal")
	}
	return append(dst, convert.DecimalText(unscaled, int(n))...), nil
}

// AppendBit appends a boolean as a number.
func AppendBit(dst []byte, isSet bool) []byte {
	if isSet {
		return append(dst, '1')
	}
	return append(dst, '0')
}
