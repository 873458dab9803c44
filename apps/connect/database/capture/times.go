package capture

import (
	"math"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// ClockLayout is that of a time of day in UTC.
const ClockLayout = "15:04:05.999999Z"

// DaySeconds is the length of a day.
const DaySeconds = 24 * 3600

// FormatISO writes a year above 9999 with a sign.
func FormatISO(t time.Time, layout string) string {
	if t.Year() > 9999 {
		return "+" + t.Format(layout)
	}
	return t.Format(layout)
}

// DateForm takes the days since 1970, and follows time.precision.mode.
func (o *Options) DateForm() Form[int32] {
	name := cdc.DateName
	switch o.Text(cdc.TimeMode) {
	case "isostring":
		return Form[int32]{connect.TypeString, cdc.IsoDateName, func(days int32) (any, bool) {
			return FormatISO(time.Unix(int64(days)*DaySeconds, 0).UTC(), "2006-01-02Z"), true
		}}
	case "connect":
		name = connect.DateName
	}
	return Form[int32]{connect.TypeInt32, name, func(days int32) (any, bool) { return days, true }}
}

// TimeForm takes the time since midnight. precision has the digits of a second, or is negative.
func (o *Options) TimeForm(precision int) Form[time.Duration] {
	type form = Form[time.Duration]
	millis := func(d time.Duration) (any, bool) {
		n := d.Milliseconds()
		return int32(n), n == int64(int32(n)) && (d%time.Millisecond == 0 || !o.HasExactHeaders)
	}
	switch mode := o.Text(cdc.TimeMode); {
	case mode == "isostring":
		return form{connect.TypeString, cdc.IsoTimeName, func(d time.Duration) (any, bool) {
			return time.Time{}.Add(d).Format(ClockLayout), d >= 0 && d < 24*time.Hour
		}}
	case mode == "connect":
		return form{connect.TypeInt32, connect.TimeName, millis}
	case mode == "adaptive" && precision >= 0 && precision <= 3:
		return form{connect.TypeInt32, cdc.TimeName, millis}
	case mode == "nanoseconds":
		return form{connect.TypeInt64, cdc.NanoTimeName, func(d time.Duration) (any, bool) { return int64(d), true }}
	}
	return form{connect.TypeInt64, cdc.MicroTimeName, func(d time.Duration) (any, bool) {
		return d.Microseconds(), true
	}}
}

// TimestampForm takes a date and time without a zone, as if it were in UTC.
func (o *Options) TimestampForm(precision int) Form[time.Time] {
	type form = Form[time.Time]
	millis := func(t time.Time) (any, bool) { return t.UnixMilli(), t.Nanosecond()%1e6 == 0 || !o.HasExactHeaders }
	switch mode := o.Text(cdc.TimeMode); {
	case mode == "isostring":
		return form{connect.TypeString, cdc.IsoTimestampName, func(t time.Time) (any, bool) {
			return FormatISO(t, "2006-01-02T"+ClockLayout), true
		}}
	case mode == "connect":
		return form{connect.TypeInt64, connect.TimestampName, millis}
	case mode == "nanoseconds":
		return form{connect.TypeInt64, cdc.NanoTimestampName, sinceEpoch(1)}
	case mode != "microseconds" && precision >= 0 && precision <= 3:
		return form{connect.TypeInt64, cdc.TimestampName, millis}
	}
	return form{connect.TypeInt64, cdc.MicroTimestampName, sinceEpoch(1000)}
}

// sinceEpoch counts units of some nanoseconds. Readers take the numbers from Debezium's infinities
// on for infinite, so a time that has none below them is not exact.
func sinceEpoch(unit int64) func(time.Time) (any, bool) {
	perSecond := 1e9 / unit
	limit := cdc.Infinity / perSecond
	return func(t time.Time) (any, bool) {
		switch seconds := t.Unix(); {
		case seconds >= limit:
			return int64(math.MaxInt64), false
		case seconds <= -limit:
			return int64(math.MinInt64), false
		default:
			return seconds*perSecond + int64(t.Nanosecond())/unit, true
		}
	}
}
