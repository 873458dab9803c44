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
		c := timeConverter{target: u.Config.Text("target.type"), precision: u.Config.Text("unix.precision"),
			hasPrecision: u.Config.Has("unix.precision"), isKey: u.IsKey, losses: u.Losses}
		if format := trimmed(u.Config, "format"); format != "" {
			c.format, err = datepattern.Parse(format)
		} else if c.target == "string" {
			err = errors.New("target.type=string needs it, such as yyyy-MM-dd")
		}
		if err != nil {
			return nil, connect.Invalid("format", "%v", err)
		}
		if field := trimmed(u.Config, "field"); field != "" {
			return c.editField(field), nil
		}
		convert := convertWhole(conversion{c.schema, c.convert})
		return func(r *connect.Record, d connect.Data) (connect.Data, error) {
			if err := c.checkDigits(r.Topic, "", d); err != nil {
				return d, err
			}
			return convert(r, d)
		}, nil
	})
}

type timeConverter struct {
	target    string
	precision string
	// hasPrecision is set if the user has written unix.precision.
	hasPrecision bool
	isKey        bool
	losses       *connect.Losses
	// format is nil if there is none.
	format *datepattern.Pattern
	// unit is that of the field's header, or empty.
	unit string
}

// editField converts a field. That of a value is read in the unit of its header, which then goes.
func (c timeConverter) editField(field string) edit {
	edits := newMemo(func(unit string) (edit, error) {
		c := c
		c.unit = unit
		return convertFields(map[string]conversion{field: {c.schema, c.convert}}), nil
	})
	return func(r *connect.Record, d connect.Data) (connect.Data, error) {
		unit := ""
		value, has := d.Field(field)
		if has && !c.isKey {
			change := cdc.Parse(r)
			unit = change.Unit(field)
			cdc.DropUnit(r, field)
		}
		if err := c.checkDigits(r.Topic, field, cdc.WithUnit(value, unit)); err != nil {
			return d, err
		}
		convert, _ := edits.get(unit) // it cannot fail
		return convert(r, d)
	}
}

// checkDigits stops at a time that would lose the digits after its milliseconds. A date, a format
// and a written unit ask for as many digits as they have.
func (c timeConverter) checkDigits(topic, field string, d connect.Data) error {
	isChosen := c.target == "Date" || c.target == "string" || (c.target == "unix" && c.hasPrecision)
	if d.Value == nil || (isChosen && !c.isKey) {
		return nil
	}
	t, err := c.read(d)
	if err != nil || t.Nanosecond()%1e6 == 0 { // the conversion reports the error
		return nil
	}
	loss := connect.Loss{Table: topic, Column: field, Cause: "the time would be cut to milliseconds"}
	if !c.isKey {
		loss.Remedy = "use target.type=string with SSSSSS in its format, " +
			"or target.type=unix with unix.precision=microseconds"
	}
	if isChosen {
		whole, _ := c.write(t, d.Schema)
		cut, _ := c.write(t.Truncate(time.Millisecond), d.Schema)
		if whole == cut {
			return nil
		}
	}
	return c.losses.Check(loss)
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

// convert gives a key only milliseconds, as Java does, since more digits would make it another key.
func (c timeConverter) convert(d connect.Data) (any, error) {
	t, err := c.read(cdc.WithUnit(d, c.unit))
	if err != nil {
		return nil, err
	}
	const yearMax = 999_999
	if t.Year() > yearMax || t.Year() < -yearMax {
		return nil, errors.New("the time is out of range: check unix.precision")
	}
	if c.isKey {
		t = t.Truncate(time.Millisecond)
	}
	return c.write(t, d.Schema)
}

// write returns a time in the target type. Without a schema, a Date or a Time is milliseconds.
func (c timeConverter) write(t time.Time, from *connect.Schema) (any, error) {
	millis := t.UnixMilli()
	ofDay := (millis%dayMillis + dayMillis) % dayMillis
	switch {
	case c.target == "string":
		return string(c.format.Append(make([]byte, 0, 64), t.UTC())), nil
	case c.target == "unix":
		return c.unix(t)
	case c.target == "Date" && from != nil:
		return int32((millis - ofDay) / dayMillis), nil
	case c.target == "Date":
		return millis - ofDay, nil
	case c.target == "Time" && from != nil:
		return int32(ofDay), nil
	case c.target == "Time":
		return ofDay, nil
	}
	return millis, nil
}

func (c timeConverter) unix(t time.Time) (any, error) {
	millis, factor := t.UnixMilli(), int64(1)
	switch c.precision {
	case "seconds":
		return millis / 1000, nil
	case "microseconds":
		factor = 1e3
	case "nanoseconds":
		factor = 1e6
	}
	units := millis*factor + int64(t.Nanosecond()%1e6)*factor/1e6
	if millis*factor/factor != millis || units < millis*factor {
		return nil, fmt.Errorf("the time is out of the range of %s", c.precision)
	}
	return units, nil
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
