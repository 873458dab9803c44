package polling

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"math/big"
	"strconv"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
	"github.com/troupe-broker/troupe/apps/connect/database/jdbc"
	"github.com/troupe-broker/troupe/apps/connect/worker/convert"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// mapping has the settings that decide the types of fields.
type mapping struct {
	behavior              behavior
	numerics, granularity string
	defaultScale          int
	hasDefaultScale       bool
	skipsOthers           bool
	calendar              jdbc.Calendar
	losses                *connect.Losses
}

// conversion turns a decoded value into that of a field. nil keeps the value.
type conversion func(any) (any, error)

func newMapping(t *connect.Task) (mapping, error) {
	c := t.Config
	calendar, err := jdbc.NewCalendar(c)
	return mapping{behavior: behaviorOf(c), numerics: numericMapping(c), granularity: c.Text("timestamp.granularity"),
		defaultScale: int(c.Int("numeric.default.scale")), hasDefaultScale: c.Text("numeric.default.scale") != "",
		skipsOthers: c.Text("other.columns") == "skip", calendar: calendar, losses: t.Losses}, err
}

func numericMapping(c connect.Config) string {
	if c.Bool("numeric.precision.mapping") {
		return cmp.Or(c.Text("numeric.mapping"), "precision_only")
	}
	return cmp.Or(c.Text("numeric.mapping"), "none")
}

func (m *mapping) typeOf(table string, c Column) (connect.Schema, conversion) {
	switch c.Kind {
	case Boolean:
		return connect.Schema{Type: connect.TypeBoolean}, nil
	case Int8:
		return connect.Schema{Type: connect.TypeInt8}, func(v any) (any, error) { return int8(v.(int64)), nil }
	case Int16:
		return connect.Schema{Type: connect.TypeInt16}, func(v any) (any, error) { return int16(v.(int64)), nil }
	case Int32:
		return connect.Schema{Type: connect.TypeInt32}, func(v any) (any, error) { return int32(v.(int64)), nil }
	case Int64:
		return connect.Schema{Type: connect.TypeInt64}, nil
	case Float32:
		return connect.Schema{Type: connect.TypeFloat32}, func(v any) (any, error) { return float32(v.(float64)), nil }
	case Float64:
		return connect.Schema{Type: connect.TypeFloat64}, nil
	case Money:
		return connect.Schema{Type: connect.TypeFloat64}, m.amount(table, c)
	case Bytes:
		return connect.Schema{Type: connect.TypeBytes}, nil
	case Numeric, Decimal:
		return m.numericType(c)
	case Bits:
		return m.bitsType(c)
	case Date:
		return connect.Schema{Type: connect.TypeInt32, Name: connect.DateName, Version: 1},
			m.unlessJulian(table, c, m.days)
	case Time:
		return m.timeType(table, c)
	case Timestamp:
		schema, convert := m.timestampType(table, c)
		return schema, m.unlessJulian(table, c, convert)
	}
	return connect.Schema{Type: connect.TypeString}, nil
}

// amount returns a conversion that stops at an amount of money that a float64 does not print.
func (m *mapping) amount(table string, c Column) conversion {
	return func(v any) (any, error) {
		f, err := strconv.ParseFloat(v.(string), 64)
		if err == nil && !convert.PrintsAs(f, 64, v.(string), false) {
			err = m.losses.Check(connect.Loss{Table: table, Column: c.Name,
				Cause: "the amount has more digits than a float64", Remedy: "cast the column to numeric in a query"})
		}
		return f, err
	}
}

// bitsType follows Java, which reads the text of a bit string as a decimal number or as bytes.
func (m *mapping) bitsType(c Column) (connect.Schema, conversion) {
	switch {
	case !m.skipsOthers:
		return connect.Schema{Type: connect.TypeString}, nil
	case c.Precision <= 8:
		return connect.Schema{Type: connect.TypeInt8}, parseInteger[int8]
	}
	return connect.Schema{Type: connect.TypeBytes}, func(v any) (any, error) { return []byte(v.(string)), nil }
}

func (m *mapping) numericType(c Column) (connect.Schema, conversion) {
	isShort := c.Precision <= 18
	switch {
	case c.Precision == 0 && !m.hasDefaultScale:
		return connect.Schema{Type: connect.TypeString}, nil
	case c.Precision == 0:
		c.Scale = m.defaultScale
	case m.numerics == "none", c.Kind == Decimal:
	case isShort && c.Scale == 0:
		return integerType(c.Precision)
	case c.Scale > 0 && (m.numerics == "best_fit" && isShort || m.numerics == "best_fit_eager_double"):
		return connect.Schema{Type: connect.TypeFloat64}, func(v any) (any, error) { return strconv.ParseFloat(v.(string), 64) }
	}
	schema := convert.DecimalSchema(c.Scale, false)
	if !m.behavior.omitsPrecision && (c.Precision > 0 || m.behavior.writesZeroPrecision) {
		schema.Parameters["connect.decimal.precision"] = strconv.Itoa(c.Precision)
	}
	return *schema, func(v any) (any, error) {
		unscaled, err := convert.ParseDecimal(v.(string), c.Scale)
		if err != nil { // its text has the value, which a transform may be meant to mask
			return nil, fmt.Errorf("the value is NaN, infinite, or has over %d decimal places: cast it in a query, or raise numeric.default.scale", c.Scale)
		}
		return unscaled, nil
	}
}

func integerType(digits int) (connect.Schema, conversion) {
	switch {
	case digits > 9:
		return connect.Schema{Type: connect.TypeInt64}, parseInteger[int64]
	case digits > 4:
		return connect.Schema{Type: connect.TypeInt32}, parseInteger[int32]
	case digits > 2:
		return connect.Schema{Type: connect.TypeInt16}, parseInteger[int16]
	}
	return connect.Schema{Type: connect.TypeInt8}, parseInteger[int8]
}

func parseInteger[N int8 | int16 | int32 | int64](v any) (any, error) {
	n, err := strconv.ParseInt(v.(string), 10, 64)
	if err != nil || int64(N(n)) != n {
		return nil, fmt.Errorf("the value does not fit an %T: cast the column in a query", N(0))
	}
	return N(n), nil
}

func isInfinite(t time.Time) bool {
	return t.UnixMilli() >= Infinity || t.UnixMilli() <= NegativeInfinity
}

// instant returns that of a decoded time. An infinite one stays as it is.
func instant(calendar jdbc.Calendar, t time.Time) time.Time {
	if isInfinite(t) {
		return t
	}
	return calendar.Instant(t)
}

func (m *mapping) calendarOf(c Column) jdbc.Calendar {
	if c.HasZone {
		return m.calendar.InUTC()
	}
	return m.calendar
}

// unlessJulian returns a conversion that stops at a Julian date, unless the user has chosen those.
func (m *mapping) unlessJulian(table string, c Column, convert conversion) conversion {
	if !m.calendar.IsLegacy {
		return convert
	}
	loss := jdbc.JulianLoss
	loss.Table = table
	loss.Column = c.Name
	return func(v any) (any, error) {
		if t := v.(time.Time); m.calendar.IsJulian(t) && !isInfinite(t) {
			if err := m.losses.Check(loss); err != nil {
				return nil, err
			}
		}
		return convert(v)
	}
}

// days gives an infinite date the largest or the smallest number.
func (m *mapping) days(v any) (any, error) {
	days := instant(m.calendar.InUTC(), v.(time.Time)).Unix() / int64(jdbc.Day/time.Second)
	return int32(min(max(days, math.MinInt32), math.MaxInt32)), nil
}

// hasMicros reports whether a column of times gets one of Debezium's types with microseconds.
func (m *mapping) hasMicros(c Column) bool { return m.granularity == "adaptive" && c.Scale > 3 }

// inMillis returns a conversion that stops at a value with microseconds, unless they may be cut.
func (m *mapping) inMillis(table string, c Column, convert func(time.Time) any) conversion {
	loss := connect.Loss{Table: table, Column: c.Name, Cause: "its microseconds would be cut",
		Remedy: "set timestamp.granularity=adaptive"}
	if m.granularity == "connect_logical" {
		loss.Consent = "timestamp.granularity=connect_logical"
	}
	isAccepted := false
	return func(v any) (any, error) {
		t := v.(time.Time)
		if !isAccepted && t.Nanosecond()%int(time.Millisecond) != 0 {
			if err := m.losses.Check(loss); err != nil {
				return nil, err
			}
			isAccepted = true
		}
		return convert(t), nil
	}
}

func (m *mapping) timeType(table string, c Column) (connect.Schema, conversion) {
	calendar := m.calendarOf(c)
	sinceMidnight := func(wall time.Time) time.Duration {
		t := calendar.Instant(wall)
		if t.UnixMicro() == jdbc.Day.Microseconds() { // 24:00:00
			return jdbc.Day
		}
		return jdbc.SinceMidnight(t)
	}
	if m.hasMicros(c) {
		return connect.Schema{Type: connect.TypeInt64, Name: cdc.MicroTimeName, Version: 1},
			func(v any) (any, error) { return sinceMidnight(v.(time.Time)).Microseconds(), nil }
	}
	return connect.Schema{Type: connect.TypeInt32, Name: connect.TimeName, Version: 1},
		m.inMillis(table, c, func(t time.Time) any { return int32(sinceMidnight(t).Milliseconds()) })
}

// microTimestampType keeps the numbers of infinite times, which Debezium has in every unit.
func (m *mapping) microTimestampType(c Column) (connect.Schema, conversion) {
	calendar := m.calendarOf(c)
	schema := connect.Schema{Type: connect.TypeInt64, Name: cdc.MicroTimestampName, Version: 1}
	if c.HasZone || calendar.Zone != nil {
		schema.Parameters = map[string]string{cdc.UTCParameter: "true"}
	}
	return schema, func(v any) (any, error) {
		t := instant(calendar, v.(time.Time))
		switch {
		case isInfinite(t):
			return t.UnixMilli(), nil
		case t.Unix() >= Infinity/1_000_000:
			return nil, errors.New("the timestamp does not fit 64 bits: set timestamp.granularity=micros_string")
		}
		return t.UnixMicro(), nil
	}
}

func (m *mapping) timestampType(table string, c Column) (connect.Schema, conversion) {
	if m.hasMicros(c) {
		return m.microTimestampType(c)
	}
	calendar := m.calendarOf(c)
	at := func(v any) time.Time { return instant(calendar, v.(time.Time)) }
	unit, layout := time.Microsecond, "2006-01-02T15:04:05.000000"
	if strings.HasPrefix(m.granularity, "nanos") {
		unit = time.Nanosecond
		layout += "000"
	}
	switch _, form, _ := strings.Cut(m.granularity, "_"); form {
	case "long":
		return connect.Schema{Type: connect.TypeInt64}, func(v any) (any, error) {
			if n := sinceEpoch(at(v), unit); n.IsInt64() {
				return n.Int64(), nil
			}
			return nil, errors.New("the timestamp does not fit 64 bits: choose another timestamp.granularity")
		}
	case "string":
		return connect.Schema{Type: connect.TypeString}, func(v any) (any, error) { return sinceEpoch(at(v), unit).String(), nil }
	case "iso_datetime_string":
		zone := cmp.Or(m.calendar.Zone, time.UTC)
		return connect.Schema{Type: connect.TypeString}, func(v any) (any, error) { return at(v).In(zone).Format(layout), nil }
	}
	return connect.Schema{Type: connect.TypeInt64, Name: connect.TimestampName, Version: 1},
		m.inMillis(table, c, func(t time.Time) any { return instant(calendar, t).UnixMilli() })
}

func sinceEpoch(t time.Time, unit time.Duration) *big.Int {
	n := big.NewInt(t.Unix())
	n.Mul(n, big.NewInt(int64(time.Second/unit)))
	return n.Add(n, big.NewInt(int64(t.Nanosecond())/int64(unit)))
}
