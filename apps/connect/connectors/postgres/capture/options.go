package capture

import (
	"cmp"
	"encoding/hex"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/troupe-broker/troupe/apps/connect/connectors/postgres"
	core "github.com/troupe-broker/troupe/apps/connect/database/capture"
	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
	"github.com/troupe-broker/troupe/internal/format/pattern"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// qualifier is the part of a table's name before the dot.
const qualifier = "SCHEMA"

// options are a connector's settings, parsed.
type options struct {
	*core.Options
	behavior behavior
	server   postgres.Server
	// connector is its name, and owner the same as GROUP/NAME.
	connector, owner string
	findPositions    func(field, text string) map[string][]connect.Fields
	report           func(name, value string)
	slot             string
	// unavailable stands for an unchanged long value.
	unavailable string
	// prefixes is for logical messages.
	schemas, prefixes core.Filter
	identities        []identityRule
	// allowed has the columns that a sync must not take for copies of protected columns.
	allowed pattern.List
	// renamed has the tables to capture although they were excluded under another name.
	renamed pattern.List
}

func newOptions(t *connect.Task) (*options, error) {
	c := t.Config
	from := func(name string) postgres.Value {
		return postgres.Value{Setting: "database." + name, Text: strings.TrimSpace(c.Text("database." + name))}
	}
	common, ofCommon := core.NewOptions(t, qualifier)
	schemas, ofSchemas := core.ParseFilter(c, "schema")
	prefixes, ofPrefixes := core.ParseFilter(c, "message.prefix")
	identities, errs := parseIdentityRules(c)
	allowed, err := pattern.Compile(c.Text(allowedSetting))
	if err != nil {
		errs = append(errs, connect.Invalid(allowedSetting, "%v", err))
	}
	renamed, err := pattern.Compile(c.Text(renamedSetting))
	if err != nil {
		errs = append(errs, connect.Invalid(renamedSetting, "%v", err))
	}
	errs = append(errs, checkSyncSettings(c))
	o := &options{
		Options:  common,
		behavior: behaviorOf(c),
		report:   t.Report,
		server: postgres.Server{Host: from("hostname"), Port: from("port"), User: from("user"), Database: from("dbname"),
			Password: postgres.From(c, "database.password"), SSLMode: from("sslmode"), RootCert: from("sslrootcert"), Cert: from("sslcert"),
			Key: from("sslkey"), Directories: t.Directories},
		connector:     t.Name,
		findPositions: t.FindPositions,
		owner:         t.Group + "/" + t.Name,
		slot:          strings.TrimSpace(c.Text("slot.name")),
		schemas:       schemas,
		prefixes:      prefixes,
		identities:    identities,
		allowed:       allowed,
		renamed:       renamed,
	}
	if c.Text("truncate.handling.mode") == "include" {
		o.Skipped = strings.ReplaceAll(o.Skipped, "t", "")
	} else if c.Has("truncate.handling.mode") && !c.Has("skipped.operations") {
		o.Skipped = "t"
		o.SkippedBy = "truncate.handling.mode"
	}
	o.unavailable = cmp.Or(c.Text("unavailable.value.placeholder"), cdc.Unavailable)
	if digits, isHex := strings.CutPrefix(o.unavailable, "hex:"); isHex {
		decoded, err := hex.DecodeString(digits)
		if err != nil || !utf8.Valid(decoded) {
			errs = append(errs, connect.Invalid("unavailable.value.placeholder", "after hex: the digits of a text in UTF-8 are required"))
		}
		o.unavailable = string(decoded)
	}
	for i, name := range o.SignalTables {
		if strings.Count(name, ".") > 1 {
			o.SignalTables[i] = strings.TrimPrefix(name, o.server.Database.Text+".")
		}
	}
	return o, errors.Join(slices.Concat([]error{ofCommon, ofSchemas, ofPrefixes}, errs, o.checkNames())...)
}

func (o *options) checkNames() (errs []error) {
	if o.slot == "" || len(o.slot) > 63 || strings.Trim(o.slot, "abcdefghijklmnopqrstuvwxyz0123456789_") != "" {
		errs = append(errs, connect.Invalid("slot.name", "1 to 63 lower-case letters, digits and '_' are required"))
	}
	if name := o.Text("publication.name"); name == "" || len(name) > 63 || postgres.TopicName(name) != name {
		errs = append(errs, connect.Invalid("publication.name", "1 to 63 letters, digits, '.', '_' and '-' are required"))
	}
	return errs
}

// application returns the application_name of the task's sessions. It differs between connectors.
func (o *options) application() string {
	return fmt.Sprintf("troupe %.40s %08x", postgres.TopicName(o.owner), crc32.ChecksumIEEE([]byte(o.owner+" "+o.slot)))
}

func (o *options) captures(schema, table string) bool {
	if table == postgres.OffsetsTable && !o.Tables.Include.Names(schema+"."+table) {
		return false
	}
	return (o.schemas.Allows(schema) && o.Tables.Allows(schema+"."+table)) || o.IsSignalTable(schema, table)
}
