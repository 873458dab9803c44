package values

import (
	"encoding/hex"
	"strconv"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql/schema"
	core "github.com/troupe-broker/troupe/apps/connect/database/capture"
	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
)

// defaultOf returns the default in a column's schema, or nil.
func (f *form) defaultOf(c *schema.Column) any {
	if c.Default == nil || c.Default.Kind == schema.DefaultExpression {
		return nil
	}
	switch kindOf(c) {
	case kindText, kindEnum, kindSet, kindAddress:
		if c.Default.Kind == schema.DefaultLiteral {
			return c.Default.Text
		}
	}
	d, ok := parseDefault(c)
	if !ok {
		return nil
	}
	if kindOf(c) == kindTimestamp && d == (datum{date: date{1970, 1, 1}}) && f.Name == cdc.ZonedTimestampName {
		return "1970-01-01T00:00:00Z" // Debezium leaves out the column's digits here
	}
	value, isExact := f.convert(d)
	if !isExact {
		approximate, _ := value.(core.Inexact)
		return approximate.Value
	}
	return value
}

func parseDefault(c *schema.Column) (d datum, ok bool) {
	text := c.Default.Text
	switch k := kindOf(c); k {
	case kindInteger, kindYear, kindBit:
		n, err := strconv.ParseUint(strings.TrimPrefix(text, "-"), 10, 64)
		if strings.HasPrefix(text, "-") {
			n = -n
		}
		return datum{number: int64(n)}, err == nil
	case kindFloat:
		f, err := strconv.ParseFloat(text, 64)
		return floatDatum(f), err == nil
	case kindDecimal:
		return datum{text: text}, text != ""
	case kindBinary:
		data, err := hex.DecodeString(text)
		if c.Type == "binary" {
			return datum{text: padded(string(data), c.Length)}, err == nil
		}
		return datum{text: string(data)}, err == nil
	case kindTime:
		span, err := time.ParseDuration(strings.Replace(strings.Replace(text, ":", "h", 1), ":", "m", 1) + "s")
		return datum{number: span.Microseconds()}, err == nil
	case kindDate, kindDateTime, kindTimestamp:
		if t, err := time.Parse(time.DateTime[:min(len(text), len(time.DateTime))], text); err == nil && t.Year() > 0 {
			return timeDatum(t), true
		}
		// Debezium has 1970-01-01 for CURRENT_TIMESTAMP and for zero dates.
		isKept := c.Default.Kind == schema.DefaultNow && k != kindTimestamp
		return datum{date: date{1970, 1, 1}}, !c.IsNullable || isKept
	}
	return datum{}, false
}
