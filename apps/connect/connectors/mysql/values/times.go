package values

import (
	"cmp"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql/schema"
	core "github.com/troupe-broker/troupe/apps/connect/database/capture"
	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
	"github.com/troupe-broker/troupe/sdk/connect"
)

func (o *Options) timeForm(c *schema.Column) *form {
	out := o.TimeForm(c.Length)
	return newForm(out.Type, out.Name, func(d datum) (any, bool) {
		span := time.Duration(d.number) * time.Microsecond
		value, isExact := out.Convert(span)
		// Java's converters refuse it.
		if out.Name == connect.TimeName && (span < 0 || span > 24*time.Hour) {
			value, isExact = nil, false
		}
		if !isExact {
			return core.Inexact{Value: value, Text: shortClock(d)}, false
		}
		return value, true
	})
}

func shortClock(d datum) string { return strings.TrimSuffix(clockText(d.number), ".000000") }

// calendarOutput returns the output for a DATE, DATETIME or TIMESTAMP.
func calendarOutput(o *core.Options, c *schema.Column) core.Form[time.Time] {
	switch c.Type {
	case "date":
		days := o.DateForm()
		return core.Form[time.Time]{Type: days.Type, Name: days.Name, Convert: func(t time.Time) (any, bool) {
			return days.Convert(int32(t.Unix() / core.DaySeconds))
		}}
	case "datetime":
		return o.TimestampForm(c.Length)
	}
	return zonedOutput(strings.TrimSuffix("2006-01-02T15:04:05."+"000000"[:min(c.Length, 6)], ".") + "Z07:00")
}

func zonedOutput(layout string) core.Form[time.Time] {
	return core.Form[time.Time]{Type: connect.TypeString, Name: cdc.ZonedTimestampName,
		Convert: func(t time.Time) (any, bool) { return t.Format(layout), true }}
}

// calendarForm has no field for a date that no calendar has. If the user accepts that, it writes
// null, or in a column that is NOT NULL the default or else 1970-01-01.
func (o *Options) calendarForm(c *schema.Column) *form {
	out, adjustsYears := calendarOutput(o.Options, c), o.Bool("enable.time.adjuster")
	epoch, _ := calendarOutput(o.Options, &schema.Column{Type: c.Type}).Convert(time.Unix(0, 0).UTC())
	textOf := func(d datum) string {
		if c.Type == "date" {
			return d.dateText()
		}
		return d.dateText() + " " + shortClock(d)
	}
	f := newForm(out.Type, out.Name, nil)
	f.convert = func(d datum) (value any, isExact bool) {
		switch t, isValid := d.time(); {
		case !isValid && c.IsNullable:
			return o.Misfit(nil, textOf(d), "a zero or invalid date would become null")
		case !isValid:
			return o.Misfit(cmp.Or(f.Default, epoch), textOf(d), "a zero or invalid date would become a real date")
		case adjustsYears && d.date.year < 100:
			value, _ = out.Convert(t.AddDate(1970+(t.Year()+30)%100-t.Year(), 0, 0))
			isExact = !o.HasExactHeaders
		default:
			value, isExact = out.Convert(t)
		}
		if !isExact {
			return core.Inexact{Value: value, Text: textOf(d)}, false
		}
		return value, true
	}
	return f
}
