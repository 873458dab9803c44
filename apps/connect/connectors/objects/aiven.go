package objects

import (
	"cmp"
	"regexp"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/connectors/objects/format"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// newAivenOptions reads the settings of Aiven's sink.
func newAivenOptions(c connect.Config) (sinkOptions, error) {
	o := sinkOptions{flushSize: int(c.Int("file.max.records")), schedule: c.Duration("rotate.schedule.interval.ms"), zone: time.UTC,
		bufferBytes: int(c.Int("buffer.bytes")), onNull: "write", formats: []*format.Format{aivenFormat(c)}, extensions: []string{""}}
	if e := o.formats[0].Envelope; len(e.Fields) == 0 || e.IsBare && len(e.Fields) > 1 {
		return o, connect.Invalid("format.output.fields", "name at least one, and only one with format.output.envelope=false")
	}
	t, err := aivenTemplate(c)
	if err != nil {
		return o, err
	}
	o.layout = t
	o.prefix = directoryOf(t.parts[0].text)
	o.keepsLatest = !t.has("start_offset")
	return o, nil
}

func aivenFormat(c connect.Config) *format.Format {
	f := &format.Format{Name: c.Text("format.output.type"), Compression: c.Text("file.compression.type"),
		Separator: "\n", ReplacesNull: c.Bool("replace.null.with.default"),
		AvroCodec: c.Text("avro.codec"), HasAvroLayout: true, HeaderType: headerTypeOf(c),
		Envelope: &format.Envelope{Fields: c.List("format.output.fields"), IsBare: !c.Bool("format.output.envelope"),
			HasRawValues: c.Text("format.output.fields.value.encoding") == "none"}}
	switch {
	case f.Name == "csv":
		f.Name = format.Bytes
	case f.Name == "jsonl":
		f.Name = format.JSON
	case f.Name == "json":
		f.Separator = ",\n"
		f.Envelope.IsArray = true
	case f.Name == "parquet" && !c.Has("file.compression.type"):
		f.Compression = "none"
	}
	return f
}

func aivenTemplate(c connect.Config) (t *template, err error) {
	extension := map[string]string{"gzip": ".gz", "snappy": ".snappy", "zstd": ".zst"}[c.Text("file.compression.type")]
	if c.Text("format.output.type") == "avro" {
		extension = ".avro" + extension
	}
	setting, times := "file.name.template", "file.name.timestamp."
	source := cmp.Or(c.Text(setting), "{{topic}}-{{partition}}-{{start_offset}}"+extension)
	if c.Has("aws.s3.prefix") { // Java then ignores the template
		setting = "aws.s3.prefix"
		times = "timestamp."
		source = c.Text(setting) + "{{topic}}-{{partition}}-{{start_offset:padding=true}}" + extension
	}
	t = &template{usesRecordTime: c.Text(times+"source") == "EVENT"}
	t.zone, err = zoneOf(c, times+"timezone")
	if err != nil {
		return nil, err
	}
	prefix := strings.TrimLeft(strings.TrimSpace(c.Text("file.name.prefix")), "/")
	if err := checkKey(prefix + "a"); err != nil {
		return nil, connect.Invalid("file.name.prefix", "%v", err)
	}
	t.parts, err = parseTemplate(source)
	if err == nil { // the prefix has no variables
		t.parts[0].text = strings.TrimLeft(prefix+t.parts[0].text, "/ ")
	}
	switch err := cmp.Or(err, checkKey(t.stem(nil, &connect.Record{Topic: "a"}, time.Now()))); {
	case err != nil:
		return nil, connect.Invalid(setting, "%v", err)
	case !t.has("start_offset") && !t.has("key"):
		return nil, connect.Invalid(setting, "it needs {{start_offset}} or {{key}}")
	}
	return t, nil
}

// readAiven reads the settings with which Aiven's source chooses and reads objects.
func (o *sourceOptions) readAiven(c connect.Config) (err error) {
	o.format = formatName(c.Text("input.format"))
	if o.format == format.Bytes {
		o.format = rawFormat
		o.chunkBytes = int(c.Int("transformer.max.buffer.size"))
		o.keepsGzip = c.Text("file.compression.type") == "none"
	}
	prefixSetting := sourceBehaviorOf(c).prefixSetting
	o.keyPrefix = c.Text(prefixSetting)
	o.startAfter = c.Text("native.start.key")
	o.topic = strings.TrimSpace(c.Text("topic"))
	o.hasNameKeys = true
	o.names, err = regexp.Compile(strings.NewReplacer("{{topic}}", topicPattern, "{{partition}}", partitionPattern, "{{start_offset}}", offsetPattern,
		"{{timestamp}}", `\d+`).Replace(c.Text("file.name.template")))
	switch {
	case err != nil || strings.Contains(o.names.String(), "{{"):
		return connect.Invalid("file.name.template", "write a regular expression with {{topic}}, {{partition}}, {{start_offset}} or {{timestamp}}")
	case o.topic == "" && o.names.SubexpIndex("topic") < 0:
		return connect.Invalid("topic", "it is required, unless file.name.template has {{topic}}")
	case checkKey(o.keyPrefix+"a") != nil:
		return connect.Invalid(prefixSetting, "write the start of the keys, such as exports/")
	}
	o.prefix = directoryOf(o.keyPrefix)
	return nil
}
