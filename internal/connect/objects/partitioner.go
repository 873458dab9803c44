package objects

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"
	_ "time/tzdata" // all workers must know a time zone, also on machines without any

	"github.com/troupe-broker/troupe/internal/connect/datepattern"
	"github.com/troupe-broker/troupe/internal/connect/objects/format"
	"github.com/troupe-broker/troupe/sdk/connect"
)

const (
	dailyPath = "'year'=YYYY/'month'=MM/'day'=dd"
	// nullName is the name that readers of Hive's layout take for null.
	nullName = "__HIVE_DEFAULT_PARTITION__"
)

func partitionerSettings() []connect.Setting {
	return []connect.Setting{
		{Name: "partitioner.class", Default: "Default", Doc: "Default, Field, TimeBased, Daily or Hourly. Confluent's classes are accepted."},
		{Name: "partition.field.name", Kind: connect.List, Doc: "The fields of the Field partitioner. A dot reaches a nested one."},
		{Name: "path.format", Doc: "The directories of the TimeBased partitioner, as a pattern of Joda-Time."},
		{Name: "partition.duration.ms", Kind: connect.Integer, Default: "-1", Min: -1, Doc: "The span to which TimeBased rounds times down."},
		{Name: "timezone", Default: "UTC", Doc: "The zone of directories and of the schedule, such as Europe/Paris."},
		{Name: "locale", Doc: "Names of months and days are English, and any locale is accepted for a path without them."},
		{Name: "timestamp.extractor", Default: "Wallclock", Choices: []string{"Wallclock", "Record", "RecordField"},
			Doc: "The time for directories and for rotate.interval.ms."},
		{Name: "timestamp.field", Default: "timestamp", Doc: "The field for RecordField: milliseconds, a timestamp, or ISO text."},
		{Name: "timestamp.format", Doc: "The pattern of Java for a text in timestamp.field, such as dd/MM/yyyy HH:mm. The default is ISO."},
	}
}

// partitioner decides the directory of a record below that of its topic.
type partitioner struct {
	// fields or pattern is set, or neither.
	fields  []string
	pattern *datepattern.Pattern
	span    time.Duration
	zone    *time.Location

	extractor, timeField string
	// timeFormat is nil for ISO.
	timeFormat *datepattern.Pattern
}

func newPartitioner(c connect.Config) (p partitioner, err error) {
	p = partitioner{extractor: c.Text("timestamp.extractor"), timeField: c.Text("timestamp.field")}
	var zoneErr, formatErr error
	p.timeFormat, formatErr = parseTimeFormat(c)
	p.zone, zoneErr = time.LoadLocation(strings.TrimSpace(c.Text("timezone")))
	if zoneErr != nil {
		zoneErr = connect.Invalid("timezone", "there is no such zone: write a name such as UTC or Europe/Paris")
	}
	switch shortName(c.Text("partitioner.class"), "partitioner") {
	case "default":
		if c.Text("partition.field.name") != "" {
			err = connect.Invalid("partition.field.name", "it needs partitioner.class=Field")
		}
	case "field":
		p.fields = c.List("partition.field.name")
		if len(p.fields) == 0 {
			err = connect.Invalid("partition.field.name", "the Field partitioner requires it")
		}
	case "daily":
		p.pattern, err = datepattern.ParseJoda(dailyPath)
	case "hourly":
		p.pattern, err = datepattern.ParseJoda(dailyPath + "/'hour'=HH")
	case "timebased":
		p.span = c.Duration("partition.duration.ms")
		p.pattern, err = parsePath(c)
	default:
		err = connect.Invalid("partitioner.class", "this partitioner is not supported: write Default, Field, TimeBased, Daily or Hourly")
	}
	return p, errors.Join(zoneErr, formatErr, err)
}

func parsePath(c connect.Config) (*datepattern.Pattern, error) {
	path := strings.Trim(strings.TrimSpace(c.Text("path.format")), "/")
	if path == "" {
		return nil, connect.Invalid("path.format", "the TimeBased partitioner requires it, such as %s", dailyPath)
	}
	pattern, err := datepattern.ParseJoda(path)
	if err == nil {
		err = checkKey(string(pattern.Append(nil, time.Now())))
	}
	if err != nil {
		return nil, connect.Invalid("path.format", "%v", err)
	}
	locale := strings.ToLower(strings.TrimSpace(c.Text("locale")))
	for i, part := range strings.Split(path, "'") {
		hasNames := i%2 == 0 && (strings.Contains(part, "MMM") || strings.ContainsAny(part, "Ea"))
		if hasNames && locale != "" && locale != "us" && !strings.HasPrefix(locale, "en") {
			return nil, connect.Invalid("locale", "names of months and days are English: write en, or numbers in path.format")
		}
	}
	return pattern, nil
}

// appendDirectory appends that of a record with a time.
func (p *partitioner) appendDirectory(dst []byte, r *connect.Record, at time.Time) ([]byte, error) {
	if p.pattern != nil {
		return p.pattern.Append(dst, floor(at.In(p.zone), p.span)), nil
	}
	if p.fields == nil {
		return strconv.AppendInt(append(dst, "partition="...), int64(r.From.Number), 10), nil
	}
	for i, name := range p.fields {
		field, ok := fieldAt(r.Value, name)
		if !ok {
			return nil, fmt.Errorf("it has no field %q, which partition.field.name requires", name)
		}
		value, err := format.AppendText(nil, field)
		if err != nil {
			return nil, err
		}
		if field.Value == nil {
			value = []byte(nullName)
		}
		if i > 0 {
			dst = append(dst, '/')
		}
		dst = appendName(append(appendName(dst, name), '='), string(value))
	}
	return dst, nil
}

// fieldAt returns a field by its name, or by names between dots. All fields within null are null.
func fieldAt(d connect.Data, path string) (connect.Data, bool) {
	if field, ok := d.Field(path); ok || d.Value == nil {
		return field, true
	}
	first, rest, isNested := strings.Cut(path, ".")
	if outer, ok := d.Field(first); ok && isNested {
		return fieldAt(outer, rest)
	}
	return connect.Data{}, false
}
