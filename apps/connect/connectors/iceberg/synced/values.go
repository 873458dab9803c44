package synced

import (
	"cmp"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/spec"
	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablesync"
	"github.com/troupe-broker/troupe/apps/connect/worker/convert"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// No error quotes a value, which can be personal data.
var errNoSuchValue = errors.New("that type has no such value")

// convert returns a field's value in the column's type, or a [tablesync.Misfit]. exact is the text
// in the field's header, or nil.
func (c *column) convert(value any, exact *string) (stored any, err error) {
	// A value that only looks like a placeholder also has a header.
	if exact == nil || (cdc.IsPlaceholder(value) && !hasDimensions(*exact)) {
		stored, err = c.convertPart(&c.stored, c.Schema, value)
	} else {
		stored, err = c.parseExact(*exact)
	}
	if err != nil {
		return nil, tablesync.Misfit{Column: c.Name,
			Reason: fmt.Errorf("the column %.100q of type %s cannot hold its value: %w", c.Name, c.stored, err)}
	}
	return stored, nil
}

// hasDimensions reports whether a text is an array of PostgreSQL that is more than a list.
func hasDimensions(text string) bool {
	return strings.HasPrefix(text, "{{") || strings.HasPrefix(text, "[")
}

func (c *column) parseExact(text string) (any, error) {
	switch t := c.stored; {
	case t.Kind == spec.String:
		return text, t.Check(text)
	case t.Kind == spec.Double:
		if f, err := strconv.ParseFloat(text, 64); err == nil {
			return f, nil
		}
	case t.Kind == spec.List && t.Fields[0].Type.Kind == spec.String && !hasDimensions(text) &&
		!strings.Contains(text, `"`): // such as the numerics {1.50,NaN}
		items := []any{}
		for item := range strings.SplitSeq(strings.Trim(text, "{}"), ",") {
			if item == "NULL" {
				items = append(items, nil)
			} else {
				items = append(items, item)
			}
		}
		return items, t.Fields[0].Type.Check(text)
	}
	return nil, errNoSuchValue
}

func (c *column) convertPart(t *spec.Type, s *connect.Schema, value any) (_ any, err error) {
	if value == nil {
		return nil, nil
	}
	switch t.Kind {
	case spec.Int:
		if n, isInteger := convert.Int64(value); isInteger && s.Type != connect.TypeInt32 {
			value = int32(n)
		}
	case spec.Double:
		value = spec.Promote(*t, value)
	case spec.String:
		if s.Type != connect.TypeString || s.Name != "" {
			value, err = c.formatValue(s, value)
		}
	case spec.Decimal:
		if unscaled, scale, _ := convert.Decimal(connect.Data{Schema: s, Value: value}); scale < 0 {
			value, err = convert.ParseDecimal(convert.DecimalText(unscaled, scale), 0)
		}
	case spec.Timestamp, spec.TimestampTZ:
		at, isFinite := timeOf(s, value)
		if !isFinite || at.Unix() >= cdc.Infinity/1_000_000 || !time.UnixMicro(at.UnixMicro()).Equal(at) {
			return nil, errNoSuchValue
		}
		value = at.UnixMicro()
	case spec.List, spec.Map, spec.Struct:
		value, err = c.convertNested(t, s, value)
	}
	return value, cmp.Or(err, t.Check(value))
}

func (c *column) convertNested(t *spec.Type, s *connect.Schema, value any) (_ any, err error) {
	part := func(field int, s *connect.Schema, value any) any {
		stored, partErr := c.convertPart(&t.Fields[field].Type, s, value)
		err = cmp.Or(err, partErr)
		return stored
	}
	parts := []any{}
	switch v := value.(type) {
	case []any:
		for _, item := range v {
			parts = append(parts, part(0, s.Items, item))
		}
	case *connect.Struct:
		for i, field := range v.Values {
			parts = append(parts, part(i, s.Fields[i].Schema, field))
		}
	case connect.Map:
		entries := connect.Map{}
		for _, e := range v {
			entries = append(entries, connect.Entry{Key: part(0, s.Keys, e.Key), Value: part(1, s.Items, e.Value)})
		}
		return entries, err
	default:
		return nil, errNoSuchValue
	}
	return parts, err
}

// timeOf returns a date or a timestamp in UTC.
func timeOf(s *connect.Schema, value any) (at time.Time, isFinite bool) {
	switch v := value.(type) {
	case int32:
		return time.Unix(int64(v)*24*3600, 0).UTC(), true
	case int64:
		at = time.UnixMicro(v)
		if s.Name == cdc.TimestampName {
			at = time.UnixMilli(v)
		}
		return at.UTC(), v > cdc.NegativeInfinity && v < cdc.Infinity
	case string:
		return parseInstant(v)
	}
	return at, false
}

// parseInstant reads RFC 3339, also with a sign before the year.
func parseInstant(text string) (at time.Time, ok bool) {
	const leapYear = 2000
	if at, err := time.Parse(time.RFC3339, text); err == nil || text == "" {
		return at.UTC(), err == nil
	}
	end := 1 + strings.IndexByte(text[1:], '-')
	year, yearErr := strconv.ParseInt(text[:end], 10, 32)
	at, err := time.ParseInLocation(time.RFC3339, strconv.Itoa(leapYear)+text[end:], time.UTC)
	return at.AddDate(int(year)-leapYear, 0, 0).UTC(), yearErr == nil && err == nil
}
