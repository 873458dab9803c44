// Package capture is the part of change data capture (CDC) that all databases share: settings,
// filters, masks, signals, and events in Debezium's format. It has no stable API.
//
// A source describes each [Table], with a [Decoder] for each column. It adds rows of cells to
// [Events] with its own field "source", and flushes them to a [Feed] with its own position.
package capture

import (
	"errors"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/database/jdbc"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablesync"
	"github.com/troupe-broker/troupe/internal/format/pattern"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/connect"
)

const (
	overridesSetting = "snapshot.select.statement.overrides"
	alteredSetting   = "snapshot.altered.tables"
	defaultsSetting  = "snapshot.added.defaults"
	exactSetting     = "exact.value.headers"
)

// Options are the common settings of a connector, parsed.
type Options struct {
	connect.Config
	// Losses is the task's.
	Losses *connect.Losses
	// Prefix is topic.prefix.
	Prefix          string
	Tables, Columns Filter
	// Snapshotted is snapshot.include.collection.list.
	Snapshotted pattern.List
	// Protected matches the columns that are excluded or have a mask.
	Protected pattern.List
	Keys      []CustomKey
	// Overrides has the queries for snapshots, by the table's full name.
	Overrides    map[string]string
	SignalTables []string
	// Skipped has the letters of skipped.operations, and SkippedBy names the setting behind them.
	Skipped, SkippedBy             string
	SkipsUnchanged                 bool
	HasExactHeaders, IsAllOptional bool

	hasTombstones            bool
	masks                    []mask
	routes                   []route
	typedColumns, typedTypes pattern.List
}

// CustomKey is an entry of message.key.columns.
type CustomKey struct{ Table, Columns pattern.List }

// NewOptions parses the [Settings] with the same qualifier. It returns options with an error too.
func NewOptions(t *connect.Task, qualifier string) (*Options, error) {
	c := t.Config
	p := &parser{Config: c, qualifier: qualifier}
	o := &Options{
		Config:          c,
		Losses:          t.Losses,
		Prefix:          TopicPrefix(c),
		Tables:          p.filter("table"),
		Columns:         p.filter("column"),
		Snapshotted:     p.patterns("snapshot.include.collection.list"),
		Keys:            p.keys(),
		Overrides:       p.overrides(),
		SignalTables:    p.signalTables(),
		Skipped:         strings.ReplaceAll(c.Text("skipped.operations"), "none", ""),
		SkippedBy:       "skipped.operations",
		SkipsUnchanged:  c.Bool("skip.messages.without.change"),
		HasExactHeaders: c.Bool(exactSetting),
		IsAllOptional:   c.Bool("optional.columns"),
		hasTombstones:   c.Bool("tombstones.on.delete"),
		masks:           p.masks(),
		routes:          parseRoutes(c),
		typedColumns:    p.patterns("column.propagate.source.type"),
		typedTypes:      p.patterns("datatype.propagate.source.type"),
	}
	if c.Text("optional.columns") == "" {
		o.IsAllOptional = c.Has("value.converter.schema.registry.url")
	}
	o.Protected = slices.Clone(o.Columns.Exclude)
	for _, m := range o.masks {
		o.Protected = append(o.Protected, m.columns...)
	}
	p.checkPrefix("topic.prefix", o.Prefix)
	p.checkPrefix("topic.heartbeat.prefix", c.Text("topic.heartbeat.prefix"))
	if err := checkColumns(o.Columns.Exclude, qualifier); err != nil {
		p.refuse("column.exclude.list", "%v", err)
	}
	p.errs = append(p.errs, tablesync.Forbid(c, "message.key.columns", overridesSetting, "converters",
		"snapshot.include.collection.list", "signal.data.collection", "provide.transaction.metadata=false"))
	if mode := c.Text("snapshot.mode"); mode != "when_needed" {
		p.errs = append(p.errs, tablesync.Forbid(c, "snapshot.mode=initial"))
	}
	return o, errors.Join(p.errs...)
}

func (p *parser) checkPrefix(setting, prefix string) {
	if prefix == "" || len(prefix) > 120 || jdbc.TopicName(prefix) != prefix {
		p.refuse(setting, "1 to 120 letters, digits, '.', '_' and '-' are required")
	}
}

func (p *parser) keys() (all []CustomKey) {
	const setting = "message.key.columns"
	for entry := range strings.SplitSeq(p.Text(setting), ";") {
		if colon := strings.LastIndexByte(entry, ':'); colon > 0 {
			all = append(all, CustomKey{p.compile(setting, entry[:colon]), p.compile(setting, entry[colon+1:])})
		} else if strings.TrimSpace(entry) != "" {
			p.refuse(setting, "write %s.TABLE:COLUMN,COLUMN, with ; between tables", p.qualifier)
		}
	}
	return all
}

func (p *parser) overrides() map[string]string {
	queries := map[string]string{}
	for _, table := range p.List(overridesSetting) {
		query := strings.TrimSpace(p.Text(overridesSetting + "." + table))
		if query == "" || !strings.Contains(table, ".") {
			p.refuse(overridesSetting, "%q must be %s.TABLE, with a query in %s.%[2]s.TABLE",
				table, p.qualifier, overridesSetting)
		}
		queries[Unquote(table)] = query
	}
	return queries
}

func (p *parser) signalTables() (names []string) {
	const setting = "signal.enabled.channels"
	for _, channel := range p.List(setting) {
		if channel != "source" && channel != "jmx" {
			p.refuse(setting, "the channel %q is not supported: choose source and insert signals into the table of "+
				"signal.data.collection, or %s", text.Clip(channel, 60), connect.AdviceJavaWorker)
		}
	}
	if slices.Contains(p.List(setting), "source") {
		for _, name := range p.List("signal.data.collection") {
			names = append(names, Unquote(name))
		}
	}
	return names
}

// WithExactHeaders returns options for the codecs of keys. A key that is rounded could equal
// another row's, so it needs the header with its exact value.
func (o *Options) WithExactHeaders() *Options {
	exact := *o
	exact.HasExactHeaders = true
	return &exact
}

// HasMasks reports whether any setting masks, hashes or shortens columns.
func (o *Options) HasMasks() bool { return o.masks != nil }

// Skips reports whether skipped.operations has a letter.
func (o *Options) Skips(operation string) bool { return strings.Contains(o.Skipped, operation) }

// IsSignalTable reports whether a table's inserts are signals.
func (o *Options) IsSignalTable(schema, table string) bool {
	return slices.ContainsFunc(o.SignalTables, func(name string) bool {
		return strings.EqualFold(name, schema+"."+table)
	})
}

// AllowsColumn reports whether the lists allow a column of a table with these names.
func (o *Options) AllowsColumn(tables []string, column string) bool {
	matches := func(list pattern.List) bool {
		return slices.ContainsFunc(tables, func(table string) bool { return list.Match(table + "." + column) })
	}
	return (o.Columns.Include == nil || matches(o.Columns.Include)) && (o.Columns.Exclude == nil ||
		!matches(o.Columns.Exclude))
}
