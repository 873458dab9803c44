package sink

import (
	"encoding/base64"
	"encoding/hex"
	"errors"
	"strconv"

	"github.com/troupe-broker/troupe/internal/connect/cdc"
	"github.com/troupe-broker/troupe/internal/connect/postgres"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// modes are the source's settings that decide what a value without a schema means. An empty one is
// not known, and then Debezium's default.
type modes struct{ decimals, times, binary, moneyDigits string }

func modesOf(c connect.Config) modes {
	return modes{c.Text("decimal.handling.mode"), c.Text(cdc.TimeMode), c.Text(cdc.BinaryMode), c.Text(cdc.MoneyDigits)}
}

// in returns the modes of a change. Troupe's source names those that are not the default.
func (m modes) in(c *cdc.Change) modes {
	return modes{m.decimals, c.Mode(cdc.TimeMode, m.times), c.Mode(cdc.BinaryMode, m.binary), c.Mode(cdc.MoneyDigits, m.moneyDigits)}
}

// timeType returns the logical type in which the source writes a column, if as a number.
func (m modes) timeType(c *column) string {
	isShort := 0 <= c.modifier && c.modifier <= 3
	pick := func(isMillis bool, millis, micros, nanos string) string {
		switch {
		case m.times == "nanoseconds":
			return nanos
		case m.times == "connect", isMillis && m.times != "microseconds":
			return millis
		}
		return micros
	}
	switch c.kind {
	case "date":
		return postgres.DateName
	case "interval":
		return postgres.MicroDurationName
	case "time":
		return pick(isShort && m.times != "adaptive_time_microseconds", postgres.TimeName, postgres.MicroTimeName, postgres.NanoTimeName)
	case "timestamp":
		return pick(isShort, postgres.TimestampName, postgres.MicroTimestampName, postgres.NanoTimestampName)
	}
	return ""
}

// scale returns that with which the source writes a decimal column.
func (m modes) scale(c *column) (scale int, ok bool) {
	if digits, err := strconv.ParseUint(m.moneyDigits, 10, 5); err == nil && c.kind == "money" {
		return int(digits), true
	}
	return c.scale()
}

// decodeBytes reads the text of a bytea.
func (m modes) decodeBytes(text string) ([]byte, error) {
	decode, form := base64.StdEncoding.DecodeString, "base64"
	switch m.binary {
	case "hex":
		decode, form = hex.DecodeString, m.binary
	case "base64-url-safe":
		decode, form = base64.URLEncoding.DecodeString, m.binary
	}
	decoded, err := decode(text)
	if err != nil {
		return nil, errors.New("the text is no " + form)
	}
	return decoded, nil
}
