package objects

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/worker/convert"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// template is the layout of Aiven's sink, such as {{topic}}-{{partition}}-{{start_offset}}.
type template struct {
	parts []templatePart
	zone  *time.Location
	// usesRecordTime is set if timestamps are those of records, and not of the clock.
	usesRecordTime bool
}

// templatePart is a text, and the variable after it if there is one.
type templatePart struct {
	text, variable string
	// layout is that of a number for fmt, or that of a time.
	layout string
}

func parseTemplate(source string) (parts []templatePart, err error) {
	layouts := map[string]string{"topic": "", "key": "", "utc_date": time.DateOnly, "local_date": time.DateOnly,
		"partition": "%d", "partition:padding=true": "%010d", "start_offset": "%d", "start_offset:padding=true": "%020d",
		"timestamp:unit=yyyy": "2006", "timestamp:unit=YYYY": "2006", "timestamp:unit=MM": "01", "timestamp:unit=dd": "02", "timestamp:unit=HH": "15"}
	for {
		before, rest, hasVariable := strings.Cut(source, "{{")
		if !hasVariable {
			return append(parts, templatePart{text: before}), nil
		}
		variable, rest, isClosed := strings.Cut(rest, "}}")
		variable = strings.TrimSuffix(strings.ReplaceAll(variable, " ", ""), ":padding=false")
		layout, isKnown := layouts[variable]
		if !isClosed || !isKnown {
			return nil, fmt.Errorf("%.60q is no variable: write {{topic}}, {{partition}}, {{start_offset}}, {{key}} or {{timestamp:unit=yyyy}}", variable)
		}
		variable, _, _ = strings.Cut(variable, ":")
		parts = append(parts, templatePart{before, variable, layout})
		source = rest
	}
}

func (t *template) has(variable string) bool {
	return slices.ContainsFunc(t.parts, func(p templatePart) bool { return p.variable == variable })
}

func (t *template) timeFor(r *connect.Record, now time.Time) (time.Time, error) {
	if t.usesRecordTime {
		return r.Time, nil
	}
	return now, nil
}

func (t *template) appendDirectory(dst []byte, r *connect.Record, at time.Time) ([]byte, error) {
	return t.appendKey(dst, r, at, 0), nil
}

func (t *template) stem(_ []byte, r *connect.Record, at time.Time) string {
	return string(t.appendKey(nil, r, at, r.Offset))
}

func (t *template) appendKey(dst []byte, r *connect.Record, at time.Time, offset int64) []byte {
	for _, p := range t.parts {
		dst = append(dst, p.text...)
		switch p.variable {
		case "topic":
			dst = appendName(dst, r.Topic)
		case "key":
			dst = appendPath(dst, string(convert.AppendSinkText(nil, r.Key)))
		case "partition":
			dst = fmt.Appendf(dst, p.layout, r.From.Number)
		case "start_offset":
			dst = fmt.Appendf(dst, p.layout, offset)
		case "timestamp":
			dst = at.In(t.zone).AppendFormat(dst, p.layout)
		case "utc_date":
			dst = time.Now().UTC().AppendFormat(dst, p.layout)
		case "local_date":
			dst = time.Now().AppendFormat(dst, p.layout)
		}
	}
	return dst
}
