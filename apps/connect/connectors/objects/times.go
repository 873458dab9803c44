package objects

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
	"github.com/troupe-broker/troupe/apps/connect/shared/datepattern"
	"github.com/troupe-broker/troupe/sdk/connect"
)

func parseTimeFormat(c connect.Config) (*datepattern.Pattern, error) {
	layout := strings.TrimSpace(c.Text("timestamp.format"))
	if layout == "" {
		return nil, nil
	}
	if c.Text("timestamp.extractor") != "RecordField" {
		return nil, connect.Invalid("timestamp.format", "it needs timestamp.extractor=RecordField")
	}
	pattern, err := datepattern.Parse(layout)
	if err != nil {
		return nil, connect.Invalid("timestamp.format", "%v", err)
	}
	return pattern, nil
}

// zoneOf reads a setting with the name of a zone, or an offset such as +05:30.
func zoneOf(c connect.Config, setting string) (*time.Location, error) {
	name := strings.TrimSpace(c.Text(setting))
	if t, err := time.Parse("Z07:00", name); err == nil {
		_, offset := t.Zone()
		return time.FixedZone(name, offset), nil
	}
	zone, err := time.LoadLocation(name)
	if err != nil {
		return nil, connect.Invalid(setting, "there is no such zone: write a name such as UTC or Europe/Paris")
	}
	return zone, nil
}

// timeOf returns the time of a record that has arrived now.
func (p *partitioner) timeOf(r *connect.Record, now time.Time) (time.Time, error) {
	switch p.extractor {
	case "Wallclock":
		return now, nil
	case "Record":
		return r.Time, nil
	}
	change := cdc.Parse(r)
	field, _ := fieldAt(r.Value, p.timeField)
	if field.Value == nil && change.HasNoNewRow() {
		field, _ = fieldAt(r.Value, "before."+strings.TrimPrefix(p.timeField, "after."))
		if field.Value == nil {
			return r.Time, nil
		}
	}
	field = cdc.WithUnit(field, change.Unit(strings.TrimPrefix(strings.TrimPrefix(p.timeField, "after."), "before.")))
	unit := ""
	if field.Schema != nil {
		unit = shortName(field.Schema.Name, "timestamp")
	}
	switch v := field.Value.(type) {
	case int32:
		if unit == "date" {
			return time.Date(1970, 1, 1+int(v), 0, 0, 0, 0, p.zone), nil
		}
	case connect.Number, float64:
		if millis, err := strconv.ParseFloat(fmt.Sprint(v), 64); err == nil && canBeMillis(millis) {
			return time.UnixMilli(int64(millis)), nil
		}
	case int64:
		switch unit {
		case "micro":
			return time.UnixMicro(v), nil
		case "nano":
			return time.Unix(0, v), nil
		}
		return time.UnixMilli(v), nil
	case string:
		if p.timeFormat != nil {
			t, err := p.timeFormat.Read(v, p.zone)
			if err != nil {
				return now, fmt.Errorf("the field %q does not match timestamp.format: %w", p.timeField, err)
			}
			return t, nil
		}
		// Other lengths can be seconds, or a date such as 20240131.
		if millis, err := strconv.ParseInt(v, 10, 64); err == nil && len(v) == len("1700000000000") {
			return time.UnixMilli(millis), nil
		}
		zone := p.zone
		if p.behavior.readsTextInUTC {
			zone = time.UTC
		}
		const local = "2006-01-02T15:04:05"
		for _, layout := range []string{time.RFC3339, local + "Z0700", local + "Z07", local, time.DateOnly} {
			if t, err := time.ParseInLocation(layout, strings.Replace(v, " ", "T", 1), zone); err == nil {
				return t, nil
			}
		}
	}
	return now, fmt.Errorf("it has no time in the field %q, which timestamp.field names", p.timeField)
}

// canBeMillis reports whether a number has 13 digits, as the milliseconds of the years 2001 to 2286
// have. Another can be seconds.
func canBeMillis(n float64) bool { return n >= 1e12 && n < 1e13 }

// floor rounds a time down to a multiple of a span on the clock of its zone.
func floor(t time.Time, span time.Duration) time.Time {
	if span < time.Millisecond {
		return t
	}
	_, offset := t.Zone()
	millis, step := t.UnixMilli()+int64(offset)*1000, span.Milliseconds()
	rest := (millis%step + step) % step
	rounded := time.UnixMilli(t.UnixMilli() - rest).In(t.Location())
	if _, earlier := rounded.Zone(); earlier != offset { // the clock was changed in between
		return rounded.In(time.FixedZone("", offset))
	}
	return rounded
}
