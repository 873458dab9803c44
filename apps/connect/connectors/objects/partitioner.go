package objects

import (
	"cmp"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"
	_ "time/tzdata" // all workers must know a time zone, also on machines without any

	"github.com/troupe-broker/troupe/apps/connect/connectors/objects/format"
	"github.com/troupe-broker/troupe/apps/connect/shared/datepattern"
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
		{Name: "directory.delim", Default: "/", Doc: "The text between the directories of a key."},
		{Name: "file.delim", Default: "+", Doc: "The text between topic, partition and offset in a name."},
		{Name: "filename.offset.zero.pad.width", Kind: connect.Integer, Default: "10", Max: 100, Doc: "The digits of the offset in a name."},
		{Name: "tombstone.encoded.partition", Default: "tombstone", Doc: "The directory for the keys of tombstones."},
		{Name: "s3.schema.partition.affix.type", Default: "NONE", Choices: []string{"NONE", "PREFIX", "SUFFIX"},
			Doc: "Adds the directory schema_name=NAME before or after those of the partitioner."},
	}
}

// partitioner is the layout PREFIX/TOPIC/DIRECTORY/TOPIC+PARTITION+OFFSET.
type partitioner struct {
	// prefix is empty or ends in the delimiter.
	prefix                   string
	delimiter, nameDelimiter string
	offsetDigits             int
	tombstones, schemaAffix  string
	behavior                 sinkBehavior

	// fields or pattern is set, or neither.
	fields  []string
	pattern *datepattern.Pattern
	span    time.Duration
	zone    *time.Location

	// usesTime is set if directories or rotation depend on the times of records.
	usesTime             bool
	extractor, timeField string
	// timeFormat is nil for ISO.
	timeFormat *datepattern.Pattern
}

func newPartitioner(c connect.Config) (p partitioner, err error) {
	p = partitioner{extractor: c.Text("timestamp.extractor"), timeField: c.Text("timestamp.field"),
		behavior:  sinkBehaviorOf(c),
		delimiter: c.Text("directory.delim"), nameDelimiter: c.Text("file.delim"), offsetDigits: int(c.Int("filename.offset.zero.pad.width")),
		tombstones: c.Text("tombstone.encoded.partition"), schemaAffix: c.Text("s3.schema.partition.affix.type")}
	p.delimiter = strings.TrimSpace(p.delimiter)
	p.nameDelimiter = strings.TrimSpace(p.nameDelimiter)
	if !p.behavior.allowsEmptyDelimiters {
		p.delimiter = cmp.Or(p.delimiter, "/")
		p.nameDelimiter = cmp.Or(p.nameDelimiter, "+")
	}
	var prefixErr, zoneErr, formatErr error
	p.prefix, prefixErr = prefixOf(c.Text("topics.dir"))
	if p.prefix != "" {
		p.prefix = strings.TrimSuffix(p.prefix, "/") + p.delimiter
	}
	p.timeFormat, formatErr = parseTimeFormat(c)
	p.zone, zoneErr = zoneOf(c, "timezone")
	err = p.readClass(c)
	p.usesTime = p.pattern != nil || (c.Int("rotate.interval.ms") > 0 && !p.behavior.rotatesOnlyTimePaths)
	for _, setting := range [...]string{"directory.delim", "file.delim", "tombstone.encoded.partition"} {
		if fault := checkKey("a" + strings.TrimSpace(c.Text(setting)) + "a"); fault != nil {
			err = errors.Join(err, connect.Invalid(setting, "%v", fault))
		}
	}
	return p, errors.Join(prefixErr, zoneErr, formatErr, err)
}

func (p *partitioner) readClass(c connect.Config) (err error) {
	switch shortName(c.Text("partitioner.class"), "partitioner") {
	case "default":
		if c.Text("partition.field.name") != "" && !p.behavior.ignoresUnusedFields {
			err = connect.Invalid("partition.field.name", "it needs partitioner.class=Field")
		}
	case "field":
		p.fields = c.List("partition.field.name")
		if len(p.fields) == 0 {
			err = connect.Invalid("partition.field.name", "the Field partitioner requires it")
		}
	case "daily":
		p.pattern, err = datepattern.ParseJoda(strings.ReplaceAll(dailyPath, "/", p.delimiter))
	case "hourly":
		p.pattern, err = datepattern.ParseJoda(strings.ReplaceAll(dailyPath+"/'hour'=HH", "/", p.delimiter))
	case "timebased":
		p.span = c.Duration("partition.duration.ms")
		p.pattern, err = parsePath(c)
	default:
		err = connect.Invalid("partitioner.class", "this partitioner is not supported: write Default, Field, TimeBased, Daily or Hourly; "+
			"for a class of your own, %s", connect.AdviceJavaWorker)
	}
	return err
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

func (p *partitioner) timeFor(r *connect.Record, now time.Time) (time.Time, error) {
	if !p.usesTime || r.Value.Value == nil {
		return now, nil
	}
	return p.timeOf(r, now)
}

// stem has the topic from which the record was read, since routing can join topics with the same
// offsets.
func (p *partitioner) stem(directory []byte, r *connect.Record, _ time.Time) string {
	parts := []string{string(appendName(nil, r.From.Topic)), fmt.Sprint(r.From.Number), fmt.Sprintf("%0*d", p.offsetDigits, r.Offset)}
	return string(directory) + p.delimiter + strings.Join(parts, p.nameDelimiter)
}

func (p *partitioner) appendDirectory(dst []byte, r *connect.Record, at time.Time) (_ []byte, err error) {
	dst = append(appendName(append(dst, p.prefix...), r.Topic), p.delimiter...)
	if r.Value.Value == nil {
		return append(dst, p.tombstones...), nil
	}
	schema := "null"
	if r.Value.Schema != nil {
		schema = cmp.Or(r.Value.Schema.Name, schema)
	}
	if p.schemaAffix == "PREFIX" {
		dst = append(p.appendPair(dst, "schema_name", schema), p.delimiter...)
	}
	dst, err = p.appendPartition(dst, r, at)
	if p.schemaAffix == "SUFFIX" {
		dst = p.appendPair(append(dst, p.delimiter...), "schema_name", schema)
	}
	return dst, err
}

func (p *partitioner) appendPair(dst []byte, name, value string) []byte {
	dst = append(appendName(dst, name), '=')
	if p.behavior.keepsRawPaths {
		return appendPath(dst, value)
	}
	return appendName(dst, value)
}

// appendPartition appends the directories that partitioner.class gives a record with a time.
func (p *partitioner) appendPartition(dst []byte, r *connect.Record, at time.Time) ([]byte, error) {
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
		if field.Value == nil && p.behavior.namesNullAsText {
			field = connect.String("null")
		}
		value, err := format.AppendText(nil, field)
		if err != nil {
			return nil, err
		}
		if field.Value == nil {
			value = []byte(nullName)
		}
		if i > 0 {
			dst = append(dst, p.delimiter...)
		}
		dst = p.appendPair(dst, name, string(value))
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
