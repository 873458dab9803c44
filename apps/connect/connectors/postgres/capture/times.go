package capture

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	core "github.com/troupe-broker/troupe/apps/connect/database/capture"
	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// cutNumber returns the digits at the beginning of a text, and the rest after one separator.
func cutNumber(text string) (n int, rest string) {
	for i := range len(text) {
		if text[i] < '0' || text[i] > '9' {
			return n, text[i+1:]
		}
		n = n*10 + int(text[i]-'0')
	}
	return n, ""
}

// parseClock returns the time since midnight of a text such as 12:34:56.5, also without its end.
func parseClock(text string) time.Duration {
	text, fraction, _ := strings.Cut(text, ".")
	hours, text := cutNumber(text)
	minutes, text := cutNumber(text)
	seconds, _ := cutNumber(text)
	nanos, _ := cutNumber(fraction)
	for range 9 - len(fraction) {
		nanos *= 10
	}
	return time.Duration(hours*3600+minutes*60+seconds)*time.Second + time.Duration(nanos)
}

// parseTime reads a date or a timestamp of a session in UTC. An infinity is Debezium's time for it.
func parseTime(text string) (t time.Time, isFinite bool) {
	switch text {
	case "infinity":
		return time.UnixMilli(cdc.Infinity).UTC(), false
	case "-infinity":
		return time.UnixMilli(cdc.NegativeInfinity).UTC(), false
	}
	text, isBC := strings.CutSuffix(text, " BC")
	year, text := cutNumber(strings.TrimSuffix(text, "+00"))
	month, text := cutNumber(text)
	day, text := cutNumber(text)
	if isBC {
		year = 1 - year
	}
	return time.Date(year, time.Month(month), day, 0, 0, 0, 0, time.UTC).Add(parseClock(text)), true
}

func (o *options) dateCodec() codec {
	f := o.DateForm()
	return f.Codec(func(text string) (any, bool) {
		if t, isFinite := parseTime(text); isFinite {
			return f.Convert(int32(t.Unix() / core.DaySeconds))
		}
		days := int32(cdc.NegativeInfiniteDate)
		if text == "infinity" {
			days = cdc.InfiniteDate
		}
		value, _ := f.Convert(days)
		return value, false
	})
}

func (o *options) timeCodec(precision int32) codec {
	f := o.TimeForm(int(precision))
	return f.Codec(func(text string) (any, bool) { return f.Convert(parseClock(text)) })
}

func (o *options) zonedTimeCodec() codec {
	return core.NewCodec(connect.TypeString, cdc.ZonedTimeName, func(text string) (any, bool) {
		sign := strings.IndexAny(text, "+-")
		if sign < 0 {
			return nil, false
		}
		offset := parseClock(text[sign+1:])
		if text[sign] == '-' {
			offset = -offset
		}
		isExact := (offset == 0 || !o.HasExactHeaders) && !strings.HasPrefix(text, "24")
		return time.Time{}.Add(parseClock(text[:sign]) - offset).Format(core.ClockLayout), isExact
	})
}

func (o *options) timestampCodec(precision int32) codec {
	f := o.TimestampForm(int(precision))
	return f.Codec(func(text string) (any, bool) {
		t, isFinite := parseTime(text)
		value, isExact := f.Convert(t)
		if !isFinite { // Debezium has numbers for these, but no text
			return value, f.Type != connect.TypeString
		}
		return value, isExact
	})
}

func zonedTimestampCodec() codec {
	return core.NewCodec(connect.TypeString, cdc.ZonedTimestampName, func(text string) (any, bool) {
		const day, second, fraction = len("2006-01-02"), len("2006-01-02 15:04:05"), ".000000"
		// The usual case, faster.
		if local, isAD := strings.CutSuffix(text, "+00"); isAD && len(local) >= second && local[day] == ' ' {
			return local[:day] + "T" + local[day+1:] + fraction[min(len(local)-second, len(fraction)):] + "Z", true
		}
		if t, isFinite := parseTime(text); isFinite {
			return core.FormatISO(t, "2006-01-02T15:04:05.000000Z"), true
		}
		return text, true
	})
}

// parseInterval reads a text such as P1Y2M3DT4H5M6.7S. Its parts are the years, months, days,
// hours, minutes and microseconds.
func parseInterval(text string) (parts [6]int64) {
	units, first := "YMD", 0
	for text = strings.TrimPrefix(text, "P"); ; {
		end := strings.IndexAny(text, units+"T")
		switch {
		case end < 0:
			return parts
		case text[end] == 'T':
			units, first = "HMS", 3
		case text[end] == 'S':
			seconds, _ := strconv.ParseFloat(text[:end], 64)
			parts[5] = int64(math.Round(seconds * 1e6))
		default:
			parts[first+strings.IndexByte(units, text[end])], _ = strconv.ParseInt(text[:end], 10, 64)
		}
		text = text[end+1:]
	}
}

func (o *options) intervalCodec() codec {
	if o.Text("interval.handling.mode") == "string" {
		return core.NewCodec(connect.TypeString, cdc.IntervalName, func(text string) (any, bool) {
			if strings.HasSuffix(text, "infinity") {
				return nil, false
			}
			p := parseInterval(text)
			return fmt.Sprintf("P%dY%dM%dDT%dH%dM%sS", p[0], p[1], p[2], p[3], p[4], strconv.FormatFloat(float64(p[5])/1e6, 'f', -1, 64)), true
		})
	}
	return core.NewCodec(connect.TypeInt64, cdc.MicroDurationName, func(text string) (any, bool) {
		const monthSeconds = 30.4375 * 24 * 3600
		p := parseInterval(text)
		seconds := (p[0]*12+p[1])*monthSeconds + p[2]*24*3600 + p[3]*3600 + p[4]*60
		if max(seconds, -seconds) >= math.MaxInt64/1_000_000-60 || strings.HasSuffix(text, "infinity") {
			return nil, false
		}
		if p[0]|p[1] != 0 && !o.HasExactHeaders {
			return o.Misfit(seconds*1e6+p[5], text, "an interval has months, which its field would count as 30.4375 days")
		}
		return seconds*1e6 + p[5], !o.HasExactHeaders || p[0]|p[1]|p[2] == 0
	})
}
