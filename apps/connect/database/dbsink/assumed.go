package dbsink

import (
	"errors"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// Debezium's events without schemas do not show the source's modes. Unless a setting names them,
// the sink could only assume the defaults, which is a loss. It always refuses a value that looks
// like another mode's.

var (
	errOtherUnit = errors.New("the number seems to have another unit than Debezium's default: " +
		"set time.precision.mode as in the source")
	errOtherEncoding = errors.New("the text seems to be hex instead of base64: set binary.handling.mode as in the source")
)

// Assumes reports whether the value of one of the source's settings is unknown for the record, and
// then notes the loss.
func (e *Encoding) Assumes(setting, mode string) bool {
	if !e.isForeign || mode != "" {
		return false
	}
	e.Lose(lossesAssumed[setting])
	return true
}

var lossesAssumed = map[string]*connect.Loss{
	cdc.TimeMode: lossAssumed(cdc.TimeMode +
		" as in the source (adaptive by default, for MySQL adaptive_time_microseconds)"),
	cdc.BinaryMode:  lossAssumed(cdc.BinaryMode + " as in the source (bytes by default)"),
	cdc.MoneyDigits: lossAssumed(cdc.MoneyDigits + " as in the source (2 by default)"),
}

func lossAssumed(setting string) *connect.Loss {
	return &connect.Loss{Cause: "an event without a schema does not show the value's form", Remedy: "set " + setting}
}

// TimeType returns the logical type of a bare number in a change event, by its column.
func (e *Encoding) TimeType(kind string, precision int, n int64) (string, error) {
	m := e.Modes
	isAssumed := (kind == "time" || kind == "timestamp") && e.Assumes(cdc.TimeMode, m.times)
	if m.times == "" && e.IsFromMySQL() {
		m.times = "adaptive_time_microseconds" // its default
	}
	name := m.timeType(kind, precision)
	if isAssumed && suggestsOtherUnit(name, n) {
		return "", errOtherUnit
	}
	return name, nil
}

// suggestsOtherUnit reports whether a timestamp is odd in its unit, and from 1978 to 2096 in
// another. It is then after the year 9999, or a fraction of a second in the first weeks of 1970.
func suggestsOtherUnit(name string, n int64) bool {
	isUsual := func(millis int64) bool { return 254e9 < millis && millis < 4e12 }
	switch name {
	case cdc.TimestampName:
		return isUsual(n/1e3) || isUsual(n/1e6)
	case cdc.MicroTimestampName:
		return isUsual(n/1e6) || (isUsual(n) && n%1e6 != 0)
	}
	return false
}

// DecodeBinary reads the text for a binary column.
func (e *Encoding) DecodeBinary(text string) ([]byte, error) {
	const digitsMin = 16 // shorter base64 can look like hex by chance
	if e.Assumes(cdc.BinaryMode, e.Binary) && len(text) >= digitsMin && strings.Trim(text, "0123456789abcdef") == "" {
		return nil, errOtherEncoding
	}
	return e.DecodeBytes(text)
}
