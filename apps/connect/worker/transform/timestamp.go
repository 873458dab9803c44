package transform

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
	"github.com/troupe-broker/troupe/apps/connect/shared/datepattern"
	"github.com/troupe-broker/troupe/sdk/connect"
)

const dayMillis = 24 * 60 * 60 * 1000

func timestampConverter() []*class {
	return keyAndValue("TimestampConverter", []connect.Setting{
		{Name: "field", Doc: "The field; the whole key or value if it is empty."},
		{Name: "target.type", IsRequired: true, Choices: []string{"string", "unix", "Date", "Time", "Timestamp"}, Doc: "The new type."},
		{Name: "format", Doc: "A pattern of Java's SimpleDateFormat, for reading and writing strings, in UTC."},
		{Name: "unix.precision", Default: "milliseconds", Choices: []string{"seconds", "milliseconds", "microseconds", "nanoseconds"},
			Doc: "The unit of integers that are read and written."},
	}, func(u connect.Use) (_ edit, err error) {
		c := timeConverter{target: u.Config.Text("target.type"), precision: u.Config.Text("unix.precision")}
		if format := trimmed(u.Config, "format"); format != "" {
			c.format, err = datepattern.Parse(format)
		} else if c.target == "string" {
			err = errors.New("target.type=string needs it, such as yyyy-MM-dd")
		}
		if err != nil {
			return nil, connect.Invalid("format", "%v", err)
		}
		if field := trimmed(u.Config, "field"); field != "" {
			return c.editField(field, u.IsKey), nil
		}
		return convertWhole(conversion{c.schema, c.convert}), nil
	})
}

type timeConverter struct {
	target    string
	precision string
	// format is nil if there is none.
	format *datepattern.Pattern
	// unit is that of the field's header, or empty.
	unit string
}

// editField converts a field. That of a value is read in the unit of its header, which then goes.
func (c timeConverter) editField(field string, isKey bool) edit {
	edits := newMemo(func(unit string) (edit, error) {
		c := c
		c.unit = unit
		return convertFields(map[string]conversion{field: {c.schema, c.convert}}), nil
	})
	return func(r *connect.Record, d connect.Data) (connect.Data, error) {
		unit := ""
		if _, has := d.Field(field); has && !isKey {
			change := cdc.Parse(r)
			unit = change.Unit(field)
			cdc.DropUnit(r, field)
		}
		convert, _ := edits.get(unit) // it cannot fail
		return convert(r, d)
	}
}

func (c timeConverter) schema(*connect.Schema) *connect.Schema {
	switch c.target {
	case "string":
		return &connect.Schema{Type: connect.TypeString}
	case "unix":
		return &connect.Schema{Type: connect.TypeInt64}
	case "Date":
		return &connect.Schema{Type: connect.TypeInt32, Name: connect.DateName, Version: 1}
	case "Time":
		return &connect.Schema{Type: connect.TypeInt32, Name: connect.TimeName, Version: 1}
	}
	return &connect.Schema{Type: connect.TypeInt64, Name: connect.TimestampName, Version: 1}
}

// convert keeps milliseconds, as Java does. Without a schema, a Date or a Time is milliseconds too.
func (c timeConverter) convert(d connect.Data) (any, error) {
	t, err := c.read(cdc.WithUnit(d, c.unit))
	if err != nil {
		return nil, err
	}
	const yearMax = 999_999
	if t.Year() > yearMax || t.Year() < -yearMax {
		return nil, errors.New("the time is out of range: check unix.precision")
	}
	millis := t.UnixMilli()
	ofDay := (millis%dayMillis + dayMillis) % dayMillis
	switch {
	case c.target == "string":
		return string(c.format.Append(make([]byte, 0, 64), time.UnixMilli(millis).UTC())), nil
	case c.target == "unix":
		return c.unix(millis)
	case c.target == "Date" && d.Schema != nil:
		return int32((millis - ofDay) / dayMillis), nil
	case c.target == "Date":
		return millis - ofDay, nil
	case c.target == "Time" && d.Schema != nil:
		return int32(ofDay), nil
	case c.target == "Time":
		return ofDay, nil
	}
	return millis, nil
}

func (c timeConverter) unix(millis int64) (any, error) {
	factor := int64(1)
	switch c.precision {
	case "seconds":
		return millis / 1000, nil
	case "microseconds":
		factor = 1e3
	case "nanoseconds":
		factor = 1e6
	}
	if millis*factor/factor != millis {
		return nil, fmt.Errorf("the time is out of the range of %s", c.precision)
	}
	return millis * factor, nil
}

func (c timeConverter) read(d connect.Data) (time.Time, error) {
	if t, isTime := logicalTime(d); isTime {
		return t, nil
	}
	switch v := d.Value.(type) {
	case string:
		if c.format == nil {
			return time.Time{}, errors.New("a string needs the setting format")
		}
		t, err := c.format.Read(v, time.UTC)
		if err != nil {
			return t, fmt.Errorf("the string is no time in this format: %w", err)
		}
		return t, nil
	case int64:
		switch c.precisionOf(d.Schema) {
		case "seconds":
			return time.Unix(min(max(v, -1<<50), 1<<50), 0), nil
		case "microseconds":
			return time.UnixMicro(v), nil
		case "nanoseconds":
			return time.Unix(0, v), nil
		}
		return time.UnixMilli(v), nil
	case int32:
		if d.Schema != nil && d.Schema.Name == "io.debezium.time.Date" {
			return time.UnixMilli(int64(v) * dayMillis), nil
		}
		if d.Schema != nil && d.Schema.Name == "io.debezium.time.Time" {
			return time.UnixMilli(int64(v)), nil
		}
	}
	return time.Time{}, fmt.Errorf("it has got %s that is no string, int64, Date, Time or Timestamp", kindOf(d.Value))
}

// precisionOf returns the unit that one of Debezium's schemas names, or else unix.precision.
func (c timeConverter) precisionOf(s *connect.Schema) string {
	switch {
	case s == nil:
	case strings.HasPrefix(s.Name, "io.debezium.time.MicroTime"):
		return "microseconds"
	case strings.HasPrefix(s.Name, "io.debezium.time.NanoTime"):
		return "nanoseconds"
	case s.Name == "io.debezium.time.Timestamp":
		return "milliseconds"
	}
	return c.precision
}

// logicalTime returns the time of a Date, a Time or a Timestamp.
func logicalTime(d connect.Data) (t time.Time, isTime bool) {
	n, isInteger := schemaless(d.Value).(int64)
	switch {
	case d.Schema == nil || !isInteger:
	case d.Schema.Name == connect.DateName:
		return time.UnixMilli(n * dayMillis).UTC(), true
	case d.Schema.Name == connect.TimeName || d.Schema.Name == connect.TimestampName:
		return time.UnixMilli(n).UTC(), true
	}
	return t, false
}
