package objects

import (
	"errors"
	"strconv"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/internal/connect/objects/format"
	"github.com/troupe-broker/troupe/sdk/connect"
)

func sinkSettings() []connect.Setting {
	only := func(name, value string) connect.Setting {
		return connect.Setting{Name: name, Default: value, Choices: []string{value}, Doc: "It has one value."}
	}
	return []connect.Setting{
		{Name: "topics.dir", Default: "topics", Doc: "The prefix of all objects."},
		{Name: "format.class", Default: "json", Doc: "json, csv, parquet or bytes. Confluent's classes are accepted."},
		{Name: "s3.compression.type", Default: "none", Choices: []string{"none", "gzip"}, Doc: "The compression of all formats but Parquet."},
		{Name: "parquet.codec", Default: "snappy", Choices: []string{"snappy", "zstd", "gzip", "none"}, Doc: "The compression within Parquet."},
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
		{Name: "behavior.on.null.values", Default: "ignore", Choices: []string{"ignore", "fail"},
			Doc: "With ignore, tombstones are counted in the status. With fail, they are bad records."},
		only("schema.compatibility", "NONE"), only("store.kafka.keys", "false"), only("store.kafka.headers", "false"),
		only("s3.object.tagging", "false"), only("directory.delim", "/"), only("file.delim", "+"), only("filename.offset.zero.pad.width", "10"),
		{Name: "s3.compression.level", IsIgnored: true},
		{Name: "schema.generator.class", IsIgnored: true},
		{Name: "schemas.cache.config", IsIgnored: true},
		{Name: "shutdown.timeout.ms", IsIgnored: true},
	}
}

// sinkOptions are the checked settings of a sink.
type sinkOptions struct {
	partitioner
	prefix, extension string
	format            format.Format
	// flushSize, interval and schedule are off unless they are positive.
	flushSize          int
	interval, schedule time.Duration
	bufferBytes        int
	ignoresNull        bool
}

func newSinkOptions(c connect.Config) (sinkOptions, error) {
	o := sinkOptions{flushSize: int(c.Int("flush.size")), interval: c.Duration("rotate.interval.ms"),
		schedule: c.Duration("rotate.schedule.interval.ms"), bufferBytes: int(c.Int("buffer.bytes")),
		ignoresNull: c.Text("behavior.on.null.values") == "ignore"}
	switch {
	case c.Text("rotate.schedule.interval.ms") != "":
	case o.flushSize > 0 || o.interval > 0:
		o.schedule = max(time.Minute, o.interval)
	default:
		o.schedule = 10 * time.Second
	}
	var prefixErr, partitionerErr error
	o.prefix, prefixErr = prefixOf(c.Text("topics.dir"))
	o.partitioner, partitionerErr = newPartitioner(c)
	formatErr := o.setFormat(c)
	return o, errors.Join(prefixErr, partitionerErr, formatErr)
}

func (o *sinkOptions) setFormat(c connect.Config) error {
	o.format = format.Format{Name: formatName(c.Text("format.class")), Compression: c.Text("s3.compression.type")}
	o.extension = "." + o.format.Name
	switch o.format.Name {
	case "":
		return connect.Invalid("format.class", "this format is not supported: write json, csv, parquet or bytes")
	case format.Parquet:
		if o.format.Compression != "none" {
			return connect.Invalid("s3.compression.type", "Parquet is compressed within: set parquet.codec instead")
		}
		o.format.Compression = c.Text("parquet.codec")
		codec := map[string]string{"snappy": ".snappy", "zstd": ".zstd", "gzip": ".gz"}[o.format.Compression]
		o.extension = codec + o.extension
		return nil
	case format.CSV:
		o.format.KeepsFormulas = !c.Bool("csv.escape.formulas")
	case format.Bytes:
		o.extension = c.Text("format.bytearray.extension")
		if strings.Contains(o.extension, "/") || checkKey("name"+o.extension) != nil {
			return connect.Invalid("format.bytearray.extension", "write the end of a name, such as .bin")
		}
		o.format.Separator = c.Text("format.bytearray.separator")
		if unescaped, err := strconv.Unquote(`"` + o.format.Separator + `"`); err == nil {
			o.format.Separator = unescaped
		}
	}
	if o.format.Compression == "gzip" {
		o.extension += ".gz"
	}
	return nil
}
