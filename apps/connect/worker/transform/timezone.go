package transform

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
	_ "time/tzdata" // all workers must know a time zone, also on machines without any

	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
	"github.com/troupe-broker/troupe/sdk/connect"
)

func timezoneConverter() *class {
	const refusal = "all times of a row are converted: choose topics with a predicate"
	return &class{Name: debeziumPackage + "TimezoneConverter", Settings: []connect.Setting{
		{Name: "converted.timezone", IsRequired: true, Doc: "A zone such as Europe/Paris, or an offset such as +02:00."},
		{Name: "include.list", Refusal: refusal},
		{Name: "exclude.list", Refusal: refusal},
	}, New: func(u connect.Use) (connect.Transform, error) {
		name := trimmed(u.Config, "converted.timezone")
		if t, err := time.ParseInLocation("-07:00", name, time.UTC); err == nil {
			return zoneConverter{t.Location()}.convertEvent, nil
		}
		zone, err := time.LoadLocation(name)
		if err != nil || zone == time.Local {
			return nil, connect.Invalid("converted.timezone", "write a zone such as Europe/Paris, or +02:00")
		}
		return zoneConverter{zone}.convertEvent, nil
	}}
}

type zoneConverter struct{ zone *time.Location }

// convertEvent passes all but change events with schemas.
func (z zoneConverter) convertEvent(r *connect.Record) (keep bool, err error) {
	event, isStruct := r.Value.Value.(*connect.Struct)
	if !isStruct || !strings.HasSuffix(event.Schema.Name, ".Envelope") {
		return true, nil
	}
	parts := slices.Clone(event.Values)
	for i, part := range event.Schema.Fields {
		row, isRow := parts[i].(*connect.Struct)
		if !isRow || (part.Name != "before" && part.Name != "after") {
			continue
		}
		values := make([]any, len(row.Values))
		for j, f := range row.Schema.Fields {
			values[j], err = z.convertValue(f.Schema.Name, row.Values[j])
			if err != nil {
				return false, fmt.Errorf("field %s: %w", f.Name, err)
			}
		}
		parts[i] = &connect.Struct{Schema: row.Schema, Values: values}
	}
	r.Value = structData(event.Schema, parts)
	return true, nil
}

// convertValue keeps the instant of a text, and reads a number as a wall-clock time of the zone.
func (z zoneConverter) convertValue(logicalType string, value any) (any, error) {
	if n, isNumber := value.(int64); isNumber && n > cdc.NegativeInfinity && n < cdc.Infinity {
		switch logicalType {
		case cdc.TimestampName, connect.TimestampName:
			return n - 1e3*int64(z.offsetAtWall(time.UnixMilli(n))), nil
		case cdc.MicroTimestampName:
			return n - 1e6*int64(z.offsetAtWall(time.UnixMicro(n))), nil
		case cdc.NanoTimestampName:
			return n - 1e9*int64(z.offsetAtWall(time.Unix(0, n))), nil
		}
	}
	text, isText := value.(string)
	layout := time.RFC3339Nano
	switch {
	case isText && logicalType == cdc.ZonedTimeName:
		_, layout, _ = strings.Cut(layout, "T")
	case !isText || logicalType != cdc.ZonedTimestampName || strings.HasSuffix(text, "infinity"):
		return value, nil
	}
	t, err := time.Parse(layout, text)
	if err != nil {
		return nil, errors.New("it is no ISO 8601 time in the years 0 to 9999")
	}
	_, own := t.Zone()
	offset := z.offsetAtWall(t.Add(time.Duration(own) * time.Second))
	if logicalType == cdc.ZonedTimeName {
		_, offset = time.Now().In(z.zone).Zone()
	}
	if offset%60 != 0 {
		layout += ":00"
	}
	return t.In(time.FixedZone("", offset)).Format(layout), nil
}

// offsetAtWall returns seconds. A skipped or repeated hour has the offset from before the change.
func (z zoneConverter) offsetAtWall(wall time.Time) int {
	const day = 24 * 60 * 60
	offsetAfter := func(seconds int) int {
		_, offset := wall.Add(time.Duration(seconds) * time.Second).In(z.zone).Zone()
		return offset
	}
	return offsetAfter(-max(offsetAfter(-day), offsetAfter(day)))
}
