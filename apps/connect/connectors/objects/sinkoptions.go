package objects

import (
	"errors"
	"strconv"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/connectors/objects/format"
	"github.com/troupe-broker/troupe/apps/connect/connectors/objects/store"
	"github.com/troupe-broker/troupe/internal/client/bounded"
	"github.com/troupe-broker/troupe/sdk/connect"
)

func sinkSettings() []connect.Setting {
	return []connect.Setting{
		{Name: "topics.dir", Default: "topics", Doc: "The prefix of all objects."},
		{Name: "format.class", Default: "json", Doc: "json, csv, avro, parquet or bytes. Confluent's classes are accepted."},
		{Name: "s3.compression.type", Default: "none", Choices: []string{"none", "gzip"}, Doc: "The compression of JSON, CSV and bytes."},
		{Name: "parquet.codec", Default: "snappy", Choices: []string{"snappy", "zstd", "gzip", "brotli", "none", "uncompressed"},
			Doc: "The compression within Parquet."},
		{Name: "parquet.layout", Default: "native", Choices: []string{"native", "avro"}, Doc: "With avro, columns have the types that Java writes."},
		{Name: "avro.codec", Default: "null", Choices: []string{"null", "deflate", "snappy", "zstandard"}, Doc: "The compression within Avro."},
		{Name: "connect.meta.data", Kind: connect.Boolean, Default: "true", Doc: "Keeps the properties of Kafka Connect in Avro schemas."},
		{Name: "json.decimal.format", Choices: []string{"BASE64", "NUMERIC"}, Doc: "How JSON has decimals. By default all are numbers."},
		{Name: "replace.null.with.default", Kind: connect.Boolean, Default: "false", Doc: "Writes the default of a field in place of null."},
		{Name: "format.bytearray.extension", Default: ".bin", Doc: "The end of the names of objects with bytes."},
		{Name: "format.bytearray.separator", Default: "\n", Doc: `The text after each value of bytes. It can have escapes such as \n.`},
		{Name: "csv.escape.formulas", Kind: connect.Boolean, Default: "true",
			Doc: "Puts an apostrophe before a text that a spreadsheet would run as a formula."},
		{Name: "flush.size", Kind: connect.Integer, Min: 1, Doc: "The records of a partition after which its objects are written."},
		{Name: "rotate.interval.ms", Kind: connect.Integer, Default: "-1", Min: -1, Doc: "The longest span of times of records in an object."},
		{Name: "rotate.schedule.interval.ms", Kind: connect.Integer, Min: -1,
			Doc: "The interval of the clock at which objects are written; -1 is none. The default is 10 seconds, and a minute with flush.size."},
		{Name: "buffer.bytes", Kind: connect.Integer, Default: "67108864", Min: 64 << 10, Max: 1 << 30,
			Doc: "The records that a task holds. Beyond that, the largest objects are written early."},
		{Name: "behavior.on.null.values", Default: "ignore", Choices: []string{"ignore", "fail", "write"},
			Doc: "With ignore, tombstones are counted in the status. With fail, they are bad records. With write, their keys are stored."},
		{Name: "report.null.values.to.dlq", Kind: connect.Boolean, Default: "false", Doc: "Sends ignored tombstones to the dead-letter queue, if any."},
		{Name: "rotate.file.on.partition.change", Kind: connect.Boolean, Default: "false",
			Doc: "With rotate.interval.ms, a record for another directory ends the open objects."},
		{Name: "partitioner.max.open.files", Kind: connect.Integer, Default: "-1", Min: -1, Doc: "The most open directories of a partition."},
		{Name: "schema.compatibility", Default: "NONE", Choices: []string{"NONE", "BACKWARD", "FORWARD", "FULL"},
			Doc: "BACKWARD and FULL project older records to the schema of the open object, and FORWARD projects newer ones."},
		{Name: "store.kafka.keys", Kind: connect.Boolean, Default: "false", Doc: "Writes the keys to objects beside those with the values."},
		{Name: "store.kafka.headers", Kind: connect.Boolean, Default: "false", Doc: "Writes the headers to objects beside those with the values."},
		{Name: "keys.format.class", Default: "avro", Doc: "The format of the keys."},
		{Name: "headers.format.class", Default: "avro", Doc: "The format of the headers: json, avro or parquet."},
		{Name: "s3.object.tagging", Kind: connect.Boolean, Default: "false", Doc: "Tags objects with startOffset, endOffset and recordCount."},
		{Name: "s3.object.tagging.key.value.pairs", Kind: connect.List, Doc: "Further tags, as KEY:VALUE."},
		{Name: "s3.object.behavior.on.tagging.error", Default: "ignore", Choices: []string{"ignore", "fail"},
			Doc: "With ignore, an object whose tags are refused is written without them."},
		{Name: "s3.compression.level", IsIgnored: true},
		{Name: "schema.generator.class", IsIgnored: true},
		{Name: "schemas.cache.config", IsIgnored: true},
		{Name: "shutdown.timeout.ms", IsIgnored: true},
	}
}

// layout decides the keys of objects.
type layout interface {
	// timeFor returns the time of a record that has arrived now.
	timeFor(r *connect.Record, now time.Time) (time.Time, error)
	// appendDirectory appends a text that the records of one object share.
	appendDirectory(dst []byte, r *connect.Record, at time.Time) ([]byte, error)
	// stem returns the key, without its extension, of an object that begins with a record.
	stem(directory []byte, r *connect.Record, at time.Time) string
}

// sinkOptions are the checked settings of a sink.
type sinkOptions struct {
	layout layout
	// prefix begins all keys. It is empty or ends in a slash.
	prefix string
	// formats has that of the values first, and extensions has one for each.
	formats    []*format.Format
	extensions []string
	// flushSize, directoriesMax, interval and schedule are off unless they are positive.
	flushSize, directoriesMax int
	interval, schedule        time.Duration
	// zone is that of the schedule.
	zone *time.Location
	// rotatesOnDirectory and rotatesOnSchema let such a change end all open objects of a partition.
	rotatesOnDirectory, rotatesOnSchema bool
	// bufferBytes is the size of buffer as of the last Put.
	bufferBytes int
	buffer      bounded.Buffer
	// onNull is ignore, fail or write. With reportsNull, an ignored tombstone is a dead letter.
	onNull      string
	reportsNull bool
	// keepsLatest is set if names have no offsets, so that each object has the last record of a key.
	keepsLatest bool
	// tags is nil unless objects are tagged.
	tags map[string]string
}

func newSinkOptions(c connect.Config) (sinkOptions, error) {
	b := sinkBehaviorOf(c)
	if b.usesTemplate {
		return newAivenOptions(c)
	}
	p, err := newPartitioner(c)
	o := sinkOptions{layout: &p, prefix: directoryOf(p.prefix), zone: p.zone, flushSize: int(c.Int("flush.size")), schedule: scheduleOf(c),
		directoriesMax: int(c.Int("partitioner.max.open.files")), bufferBytes: int(c.Int("buffer.bytes")), onNull: c.Text("behavior.on.null.values"),
		rotatesOnDirectory: c.Bool("rotate.file.on.partition.change"), rotatesOnSchema: b.rotatesOnSchema,
		reportsNull: c.Bool("report.null.values.to.dlq") && c.Text("errors.tolerance") == "all" && c.Text("errors.deadletterqueue.topic.name") != ""}
	if p.usesTime {
		o.interval = c.Duration("rotate.interval.ms")
	}
	if o.onNull == "write" && !c.Bool("store.kafka.keys") {
		err = errors.Join(err, connect.Invalid("behavior.on.null.values", "write needs store.kafka.keys=true"))
	}
	err = errors.Join(err, o.readTags(c), o.addFormat(c, "format.class", ""))
	for _, part := range [...]string{format.Keys, format.Headers} {
		if c.Bool("store.kafka." + part) {
			err = errors.Join(err, o.addFormat(c, part+".format.class", part))
		}
	}
	return o, err
}

// directoryOf returns a key up to its last slash.
func directoryOf(key string) string { return key[:strings.LastIndexByte(key, '/')+1] }

func scheduleOf(c connect.Config) time.Duration {
	switch hasSize, interval := c.Int("flush.size") > 0, c.Duration("rotate.interval.ms"); {
	case c.Text("rotate.schedule.interval.ms") != "":
		return c.Duration("rotate.schedule.interval.ms")
	case hasSize && sinkBehaviorOf(c).waitsForFlushSize:
		return 0
	case hasSize || interval > 0:
		return max(time.Minute, interval)
	}
	return 10 * time.Second
}

func (o *sinkOptions) readTags(c connect.Config) error {
	const setting = "s3.object.tagging.key.value.pairs"
	if !c.Bool("s3.object.tagging") {
		return nil
	}
	if c.Text("s3.bucket.name") == "" {
		return connect.Invalid("s3.object.tagging", "it needs a bucket")
	}
	o.tags = map[string]string{}
	for _, pair := range c.List(setting) {
		key, value, ok := strings.Cut(pair, ":")
		if !ok {
			return connect.Invalid(setting, "%.60q is not KEY:VALUE", pair)
		}
		o.tags[key] = value
	}
	if err := store.CheckTags(objectTags(0, 0, 0, o.tags)); err != nil {
		return connect.Invalid(setting, "%v", err)
	}
	return nil
}

// addFormat adds that of one part of the records.
func (o *sinkOptions) addFormat(c connect.Config, setting, part string) error {
	f := newFormat(c, formatName(c.Text(setting)), part)
	extension := extensionOf(c, f)
	isCompressed := c.Text(compressionSetting(c)) != "none"
	switch {
	case f.Name == "":
		return connect.Invalid(setting, "this format is not supported: write json, csv, avro, parquet or bytes; for a class of your own, %s",
			connect.AdviceJavaWorker)
	case part != "" && f.Name == format.CSV, part == format.Headers && f.Name == format.Bytes:
		return connect.Invalid(setting, "write json, avro or parquet")
	case part == "" && f.HasSchema() && isCompressed && !sinkBehaviorOf(c).ignoresUnusedCompression:
		return connect.Invalid(compressionSetting(c), "this format is compressed within: set %s.codec instead", f.Name)
	case strings.Contains(extension, "/") || checkKey("name"+extension) != nil:
		return connect.Invalid("format.bytearray.extension", "write the end of a name, such as .bin")
	case part != "":
		extension = "." + part + extension
	}
	o.formats = append(o.formats, f)
	o.extensions = append(o.extensions, extension)
	return nil
}

func newFormat(c connect.Config, name, part string) *format.Format {
	f := &format.Format{Name: name, Part: part, Compression: c.Text(compressionSetting(c)),
		ReplacesNull: c.Bool("replace.null.with.default"), OmitsMetadata: !c.Bool("connect.meta.data")}
	if mode := c.Text("schema.compatibility"); part == "" && (mode != "NONE" || sinkBehaviorOf(c).separatesSchemas) {
		f.Compatibility = mode
	}
	if part == format.Headers {
		f.HeaderType = headerTypeOf(c)
	}
	switch name {
	case format.JSON:
		f.Decimals = c.Text("json.decimal.format")
	case format.Avro:
		f.Compression = "none"
		f.AvroCodec = c.Text("avro.codec")
	case format.Parquet:
		f.Compression = strings.Replace(c.Text("parquet.codec"), "uncompressed", "none", 1)
		f.HasAvroLayout = c.Text("parquet.layout") == "avro"
	case format.CSV:
		f.KeepsFormulas = !c.Bool("csv.escape.formulas")
	case format.Bytes:
		f.Separator = separatorOf(c)
	}
	return f
}

func headerTypeOf(c connect.Config) string { return shortName(c.Text("header.converter"), "converter") }

func separatorOf(c connect.Config) string {
	separator := c.Text("format.bytearray.separator")
	if unescaped, err := strconv.Unquote(`"` + separator + `"`); err == nil {
		return unescaped
	}
	return separator
}

func extensionOf(c connect.Config, f *format.Format) string {
	compression := map[string]string{"snappy": ".snappy", "zstd": ".zstd", "gzip": ".gz", "brotli": ".br"}[f.Compression]
	switch f.Name {
	case format.Parquet:
		return compression + ".parquet"
	case format.Bytes:
		return c.Text("format.bytearray.extension") + compression
	}
	return "." + f.Name + compression
}
