package capture

import (
	"cmp"
	"encoding/hex"
	"errors"
	"fmt"
	"hash/crc32"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/troupe-broker/troupe/internal/connect/cdc"
	"github.com/troupe-broker/troupe/internal/connect/postgres"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// options are a connector's settings, parsed.
type options struct {
	connect.Config
	behavior behavior
	server   postgres.Server
	// connector is its name, and owner the same as GROUP/NAME.
	connector, owner string
	findPositions    func(field, text string) map[string][]connect.Fields
	prefix, slot     string
	// unavailable stands for an unchanged long value.
	unavailable string

	schemas, tables, columns filter
	typedColumns, typedTypes patterns
	keys                     []customKey
	// prefixes is for logical messages, and snapshotted is snapshot.include.collection.list.
	prefixes    filter
	snapshotted patterns
	masks       []mask
	// protected matches the columns that are excluded or have a mask.
	protected  patterns
	identities []identityRule
	// overrides has the queries for snapshots, by SCHEMA.TABLE.
	overrides      map[string]string
	signalTables   []string
	skipsUnchanged bool
	// skipped has the letters of skipped.operations.
	skipped                                       string
	hasTombstones, hasExactHeaders, isAllOptional bool
}

// customKey is an entry of message.key.columns.
type customKey struct{ table, columns patterns }

func newOptions(t *connect.Task) (*options, error) {
	c := t.Config
	from := func(name string) postgres.Value {
		return postgres.Value{Setting: "database." + name, Text: strings.TrimSpace(c.Text("database." + name))}
	}
	var errs []error
	compile := func(setting, list string) patterns {
		p, err := compilePatterns(list)
		if err != nil {
			errs = append(errs, connect.Invalid(setting, "%v", err))
		}
		return p
	}
	list := func(setting string) patterns { return compile(setting, c.Text(setting)) }
	lists := func(of string) filter {
		f := filter{list(of + ".include.list"), list(of + ".exclude.list")}
		if f.include != nil && f.exclude != nil {
			errs = append(errs, connect.Invalid(of+".exclude.list", "it cannot be used with %s.include.list: remove one", of))
		}
		return f
	}
	o := &options{
		Config:   c,
		behavior: behaviorOf(c),
		server: postgres.Server{Host: from("hostname"), Port: from("port"), User: from("user"), Database: from("dbname"),
			Password: postgres.From(c, "database.password"), SSLMode: from("sslmode"), RootCert: from("sslrootcert"), Cert: from("sslcert"),
			Key: from("sslkey"), Directories: t.Directories},
		connector:       t.Name,
		findPositions:   t.FindPositions,
		owner:           t.Group + "/" + t.Name,
		prefix:          topicPrefix(c),
		slot:            strings.TrimSpace(c.Text("slot.name")),
		schemas:         lists("schema"),
		tables:          lists("table"),
		columns:         lists("column"),
		prefixes:        lists("message.prefix"),
		snapshotted:     list("snapshot.include.collection.list"),
		skipsUnchanged:  c.Bool("skip.messages.without.change"),
		typedColumns:    list("column.propagate.source.type"),
		typedTypes:      list("datatype.propagate.source.type"),
		skipped:         strings.ReplaceAll(c.Text("skipped.operations"), "none", ""),
		hasTombstones:   c.Bool("tombstones.on.delete"),
		hasExactHeaders: c.Bool("exact.value.headers"),
		isAllOptional:   c.Bool("optional.columns") || c.Text("optional.columns") == "" && c.Has("value.converter.schema.registry.url"),
	}
	if c.Text("truncate.handling.mode") == "include" {
		o.skipped = strings.ReplaceAll(o.skipped, "t", "")
	}
	o.unavailable = cmp.Or(c.Text("unavailable.value.placeholder"), cdc.Unavailable)
	if digits, isHex := strings.CutPrefix(o.unavailable, "hex:"); isHex {
		decoded, err := hex.DecodeString(digits)
		if err != nil || !utf8.Valid(decoded) {
			errs = append(errs, connect.Invalid("unavailable.value.placeholder", "after hex: the digits of a text in UTF-8 are required"))
		}
		o.unavailable = string(decoded)
	}
	for entry := range strings.SplitSeq(c.Text("message.key.columns"), ";") {
		if colon := strings.LastIndexByte(entry, ':'); colon > 0 {
			o.keys = append(o.keys, customKey{compile("message.key.columns", entry[:colon]), compile("message.key.columns", entry[colon+1:])})
		} else if strings.TrimSpace(entry) != "" {
			errs = append(errs, connect.Invalid("message.key.columns", "write SCHEMA.TABLE:COLUMN,COLUMN, with ; between tables"))
		}
	}
	return o, errors.Join(slices.Concat(errs, o.parseRules(), o.parseSignals(), o.checkNames())...)
}

// parseRules reads the settings that apply to single tables and columns.
func (o *options) parseRules() []error {
	var ofMasks, ofIdentities, ofOverrides []error
	o.masks, ofMasks = parseMasks(o.Config)
	o.identities, ofIdentities = parseIdentityRules(o.Config)
	o.overrides, ofOverrides = parseOverrides(o.Config)
	o.protected = slices.Clone(o.columns.exclude)
	for _, m := range o.masks {
		o.protected = append(o.protected, m.columns...)
	}
	return slices.Concat(ofMasks, ofIdentities, ofOverrides)
}

func (o *options) parseSignals() (errs []error) {
	const setting = "signal.enabled.channels"
	for _, channel := range o.List(setting) {
		if channel != "source" && channel != "jmx" {
			errs = append(errs, connect.Invalid(setting, "the channel %q is not supported: choose source and insert signals into the table of "+
				"signal.data.collection, or %s", text.Clip(channel, 60), connect.AdviceJavaWorker))
		}
	}
	for _, name := range o.List("signal.data.collection") {
		if strings.Count(name, ".") > 1 {
			name = strings.TrimPrefix(name, o.server.Database.Text+".")
		}
		if slices.Contains(o.List(setting), "source") {
			o.signalTables = append(o.signalTables, unquote(name))
		}
	}
	return errs
}

func (o *options) checkNames() (errs []error) {
	for _, s := range [][2]string{{"topic.prefix", o.prefix}, {"topic.heartbeat.prefix", o.Text("topic.heartbeat.prefix")}} {
		if s[1] == "" || len(s[1]) > 120 || postgres.TopicName(s[1]) != s[1] {
			errs = append(errs, connect.Invalid(s[0], "1 to 120 letters, digits, '.', '_' and '-' are required"))
		}
	}
	if o.slot == "" || len(o.slot) > 63 || strings.Trim(o.slot, "abcdefghijklmnopqrstuvwxyz0123456789_") != "" {
		errs = append(errs, connect.Invalid("slot.name", "1 to 63 lower-case letters, digits and '_' are required"))
	}
	if name := o.Text("publication.name"); name == "" || len(name) > 63 || postgres.TopicName(name) != name {
		errs = append(errs, connect.Invalid("publication.name", "1 to 63 letters, digits, '.', '_' and '-' are required"))
	}
	if err := o.columns.exclude.checkColumns(); err != nil {
		errs = append(errs, connect.Invalid("column.exclude.list", "%v", err))
	}
	return errs
}

// application returns the application_name of the task's sessions. It differs between connectors.
func (o *options) application() string {
	return fmt.Sprintf("troupe %.40s %08x", postgres.TopicName(o.owner), crc32.ChecksumIEEE([]byte(o.owner+" "+o.slot)))
}

func (o *options) captures(schema, table string) bool {
	if table == postgres.OffsetsTable && !o.tables.include.names(schema+"."+table) {
		return false
	}
	return o.schemas.allows(schema) && o.tables.allows(schema+"."+table) || o.isSignalTable(schema, table)
}

func (o *options) skips(operation string) bool { return strings.Contains(o.skipped, operation) }

// filter has at most one of its lists.
type filter struct{ include, exclude patterns }

func (f filter) allows(name string) bool {
	return (f.include == nil || f.include.match(name)) && !f.exclude.match(name)
}

// patterns match whole names, in either case.
type patterns []pattern

type pattern struct {
	*regexp.Regexp
	source string
	// name is the expression without backslashes; empty if it is more than a name.
	name string
}

// compilePatterns splits a list at the commas that are neither escaped nor within braces.
func compilePatterns(list string) (all patterns, err error) {
	pending := ""
	for part := range strings.SplitSeq(list+",", ",") {
		pending += part
		if part != "" && (strings.HasSuffix(pending, `\`) || strings.Count(pending, "{") > strings.Count(pending, "}")) {
			pending += ","
			continue
		}
		source := strings.TrimSpace(pending)
		pending = ""
		if source == "" {
			continue
		}
		compiled, err := regexp.Compile("(?i)^(?:" + source + ")$")
		if err != nil {
			return nil, fmt.Errorf("%q is no regular expression in Go's syntax: %w", text.Clip(source, 100), err)
		}
		p := pattern{Regexp: compiled, source: source}
		if !strings.ContainsAny(source, "*+?|([{") {
			p.name = strings.ReplaceAll(source, `\`, "")
		}
		all = append(all, p)
	}
	return all, nil
}

func (all patterns) match(name string) bool {
	return slices.ContainsFunc(all, func(p pattern) bool { return p.MatchString(name) })
}

// names reports whether one of the patterns is just this name.
func (all patterns) names(name string) bool {
	return slices.ContainsFunc(all, func(p pattern) bool { return strings.EqualFold(p.name, name) })
}

// checkColumns refuses a name that cannot be a column's, since it would protect nothing.
func (all patterns) checkColumns() error {
	for _, p := range all {
		if p.name != "" && strings.Count(p.name, ".") < 2 {
			return fmt.Errorf("%q can match nothing: write SCHEMA.TABLE.COLUMN", text.Clip(p.name, 100))
		}
	}
	return nil
}
