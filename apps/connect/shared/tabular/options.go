package tabular

import (
	"cmp"
	"log/slog"
	"maps"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// Format is the way in which a file is divided into records.
type Format string

// The formats.
const (
	// Lines gives a string for each line, also for an empty one.
	Lines Format = "lines"
	// CSV gives a struct of strings for each row.
	CSV Format = "csv"
	// JSON gives a value without a schema for each value, or for each object of a top-level array.
	JSON Format = "jsonl"
)

// Settings returns those that [NewOptions] reads. The format is the connector's own setting.
func Settings() []connect.Setting {
	return []connect.Setting{
		{Name: "file.encoding", Default: "auto", Choices: slices.Sorted(maps.Keys(encodings)),
			Doc: "The encoding of a file without a byte order mark. With auto, it is UTF-8."},
		{Name: "file.replaced", Default: "reread", Choices: []string{"reread", "continue"},
			Doc: "With continue, a new file that has the name and the beginning of an earlier one is read only after that beginning."},
		{Name: "record.max.bytes", Kind: connect.Integer, Default: "1048576", Min: 16, Max: 64 << 20, Doc: "The longest line, row or value."},
		{Name: "csv.separator", Doc: "One character, or tab. The default finds a comma, semicolon, tab or pipe."},
		{Name: "csv.quotes", Kind: connect.Boolean, Default: "true", Doc: "With false, a double quote is a character like any other."},
		{Name: "csv.header.line", Kind: connect.Integer, Max: 1000,
			Doc: "The line of the header, from 1. The default finds it below a title."},
		{Name: "csv.columns", Kind: connect.List, Doc: "Names of the columns. The file then has no header, unless csv.header.line is set."},
		{Name: "csv.short.rows", Default: "refuse", Choices: []string{"refuse", "pad"}, Doc: "With pad, missing last columns are null."},
		{Name: "csv.empty.as.null", Kind: connect.Boolean, Default: "false", Doc: "With true, a cell without text is null."},
	}
}

// Options are checked settings.
type Options struct {
	// ContinuesReplaced is set if a new file goes on after the same beginning of an earlier one.
	ContinuesReplaced bool
	// KeepsArrays is set if each value of JSON is one record, also an array of objects.
	KeepsArrays bool

	format      Format
	encoding    string
	recordMax   int
	separator   byte
	hasQuotes   bool
	headerLine  int64
	columns     []string
	padsRows    bool
	isEmptyNull bool
	log         *slog.Logger
	report      func(name, value string)
}

// NewOptions reads [Settings] from a task. Its error is one of connect.Invalid.
func NewOptions(format Format, t *connect.Task) (Options, error) {
	c := t.Config
	o := Options{format: format, encoding: c.Text("file.encoding"), recordMax: int(c.Int("record.max.bytes")),
		hasQuotes: c.Bool("csv.quotes"), headerLine: c.Int("csv.header.line"), columns: c.List("csv.columns"),
		padsRows: c.Text("csv.short.rows") == "pad", isEmptyNull: c.Bool("csv.empty.as.null"),
		log: t.Log, report: t.Report, ContinuesReplaced: c.Text("file.replaced") == "continue"}
	switch separator := c.Text("csv.separator"); {
	case separator == "":
	case separator == `\t` || strings.EqualFold(separator, "tab"):
		o.separator = '\t'
	case len(separator) == 1 && !strings.ContainsAny(separator, "\"\r\n\x00"):
		o.separator = separator[0]
	default:
		return o, connect.Invalid("csv.separator", "%.20q is not supported: write one ASCII character, or tab", separator)
	}
	if name := repeatedName(o.columns); name != "" {
		return o, connect.Invalid("csv.columns", "%.60q is there twice", name)
	}
	return o, nil
}

// WithEncoding returns options with another value of file.encoding, unless that is empty.
func (o Options) WithEncoding(name string) Options {
	o.encoding = cmp.Or(name, o.encoding)
	return o
}

// WithLayout returns options that do not guess the separator or the line of the header. Those of
// the settings take precedence.
func (o Options) WithLayout(separator byte, headerLine int64) Options {
	o.separator = cmp.Or(o.separator, separator)
	if o.columns == nil {
		o.headerLine = cmp.Or(o.headerLine, headerLine)
	}
	return o
}
