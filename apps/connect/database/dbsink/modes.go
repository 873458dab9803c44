package dbsink

import (
	"encoding/base64"
	"encoding/hex"
	"errors"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
	"github.com/troupe-broker/troupe/apps/connect/worker/convert"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// Modes are the source's settings that decide what a value without a schema means. An empty one is
// not known, and then Debezium's default.
type Modes struct{ decimals, times, Binary, MoneyDigits string }

func modesOf(c connect.Config) Modes {
	return Modes{c.Text("decimal.handling.mode"), c.Text(cdc.TimeMode), c.Text(cdc.BinaryMode), c.Text(cdc.MoneyDigits)}
}

// in returns the modes of a change. Troupe's source names those that are not the default.
func (m Modes) in(c *cdc.Change) Modes {
	return Modes{m.decimals, c.Mode(cdc.TimeMode, m.times), c.Mode(cdc.BinaryMode, m.Binary),
		c.Mode(cdc.MoneyDigits, m.MoneyDigits)}
}

// timeType returns the logical type in which the source writes a column, if as a number.
func (m Modes) timeType(kind string, precision int) string {
	isShort := 0 <= precision && precision <= 3
	pick := func(isMillis bool, millis, micros, nanos string) string {
		switch {
		case m.times == "nanoseconds":
			return nanos
		case m.times == "connect", isMillis && m.times != "microseconds":
			return millis
		}
		return micros
	}
	switch kind {
	case "date":
		return cdc.DateName
	case "interval":
		return cdc.MicroDurationName
	case "time":
		return pick(isShort && m.times != "adaptive_time_microseconds", cdc.TimeName, cdc.MicroTimeName,
			cdc.NanoTimeName)
	case "timestamp":
		return pick(isShort, cdc.TimestampName, cdc.MicroTimestampName, cdc.NanoTimestampName)
	}
	return ""
}

// DecodeBytes reads the text of binary data.
func (m Modes) DecodeBytes(text string) ([]byte, error) {
	decode, form := base64.StdEncoding.DecodeString, "base64"
	switch m.Binary {
	case "hex":
		decode, form = hex.DecodeString, m.Binary
	case "base64-url-safe":
		decode, form = base64.URLEncoding.DecodeString, m.Binary
	}
	decoded, err := decode(text)
	if err != nil {
		return nil, errors.New("the text is no " + form)
	}
	return decoded, nil
}

// AppendEventDecimal appends a decimal that has lost its schema. It is a number, or base64 with the
// column's scale. Debezium writes a point in each number with a scale, and base64 has none.
func (m Modes) AppendEventDecimal(dst []byte, text string, scale int, hasScale bool) ([]byte, error) {
	const bytesMax = 1 << 10
	unscaled, err := base64.StdEncoding.DecodeString(text)
	if err != nil || len(unscaled) == 0 || len(unscaled) > bytesMax || text == "Infinity" || m.decimals == "string" ||
		(!hasScale && m.decimals == "") {
		return append(dst, text...), nil
	}
	if !hasScale {
		return nil, errors.New("the decimal's scale is unknown: give the column that of the source, or send schemas")
	}
	if scale <= 0 && m.decimals == "" && strings.Trim(text, "0123456789") == "" {
		return nil, errors.New("the text can be a number or base64: set decimal.handling.mode as in the source")
	}
	return append(dst, convert.DecimalText(unscaled, scale)...), nil
}
