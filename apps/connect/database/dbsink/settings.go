package dbsink

import (
	"cmp"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
	"github.com/troupe-broker/troupe/apps/connect/database/jdbc"
	"github.com/troupe-broker/troupe/sdk/connect"
)

func settings() []connect.Setting {
	all := slices.Concat(tableSettings(), writeSettings())
	for _, name := range strings.Fields(`max.retries retry.backoff.ms connection.attempts connection.backoff.ms connection.pool.*
		connection.provider connection.restart.on.errors flush.max.retries flush.retry.delay.ms use.reduction.buffer table.types
		hibernate.dialect hibernate.c3p0.* dialect.postgres.unnest.insert.enabled trim.sensitive.log`) {
		all = append(all, connect.Setting{Name: name, IsIgnored: true})
	}
	return all
}

// tableSettings say which tables, rows and columns a record reaches.
func tableSettings() []connect.Setting {
	return []connect.Setting{
		{Name: "connection.url", IsRequired: true, Doc: "jdbc:postgresql://HOST:PORT/DATABASE, or the same with mysql or mariadb."},
		{Name: "connection.user", Aliases: []string{"connection.username"}, Doc: "The user of the database."},
		{Name: "connection.password", Kind: connect.Password, Doc: "The user's password."},
		{Name: "table.name.format", Aliases: []string{"collection.name.format"}, Default: "${topic}",
			Doc: "TABLE or SCHEMA.TABLE, with ${topic}, ${source.schema}, ${source.table}, ${source.db} and ${source.name}."},
		{Name: "insert.mode", Choices: []string{"insert", "upsert", "update", "multi"},
			Doc: "The default is upsert for change events with a key, and insert for other records."},
		{Name: "pk.mode", Aliases: []string{"primary.key.mode"}, Choices: []string{"none", "kafka", "record_key", "record_value"},
			Doc: "The origin of a row's key. The default is record_key for change events, upserts and updates, and none otherwise."},
		{Name: "pk.fields", Aliases: []string{"primary.key.fields"}, Kind: connect.List, Doc: "The fields of the key. The default is all."},
		{Name: "delete.enabled", Kind: connect.Boolean, Doc: "With false, delete events and tombstones are skipped."},
		{Name: "change.events", Kind: connect.Boolean, Default: "true", Doc: "With false, a value that looks like a change event is a row."},
		{Name: "truncate.enabled", Kind: connect.Boolean,
			Doc: "With false, truncate events are skipped. With true they are applied even if other topics may share the table."},
		{Name: "fields.whitelist", Kind: connect.List, Doc: "The fields of the value that are written. The default is all."},
		{Name: "field.include.list", Kind: connect.List, Doc: "Like fields.whitelist, with FIELD or TOPIC:FIELD."},
		{Name: "field.exclude.list", Kind: connect.List, Doc: "The fields of the value that are left out, as FIELD or TOPIC:FIELD."},
		{Name: "auto.create", Kind: connect.Boolean, Default: "false", Doc: "Creates missing tables."},
		{Name: "auto.evolve", Kind: connect.Boolean, Default: "false", Doc: "Adds and widens columns."},
		{Name: "widen.columns", Kind: connect.Boolean, Default: "true",
			Doc: "With false, auto.evolve only adds columns."},
		{Name: "rename.check", Kind: connect.Boolean, Default: "true",
			Doc: "Refuses to insert records that the table has from a connector of another name."},
		{Name: "tables.merge", Kind: connect.Boolean, Default: "false",
			Doc: "Lets topics whose names give the same table replace each other's rows."},
		{Name: "tables.must.exist", Kind: connect.Boolean, Default: "false",
			Doc: "Has validation refuse a missing table that the sink would not create."},
		{Name: "schema.evolution", Default: "none", Choices: []string{"none", "basic"}, Doc: "basic is auto.create and auto.evolve."},
		{Name: "quote.sql.identifiers", Choices: []string{"always", "never"}, Doc: "With never, names are turned into lower case."},
		{Name: "quote.identifiers", Kind: connect.Boolean,
			Doc: "With false, names are turned into lower case. That is the default of Debezium's class."},
	}
}

// writeSettings say how values are converted and written.
func writeSettings() []connect.Setting {
	return []connect.Setting{
		{Name: "decimal.handling.mode", Choices: []string{"precise", "string", "double"},
			Doc: "The source's setting, for change events without schemas."},
		{Name: cdc.TimeMode, Choices: []string{"adaptive", "adaptive_time_microseconds", "connect", "microseconds", "nanoseconds", "isostring"},
			Doc: "The source's setting, for change events without schemas."},
		{Name: cdc.BinaryMode, Choices: []string{"bytes", "base64", "base64-url-safe", "hex"}, Doc: "The source's setting, for change events."},
		{Name: cdc.MoneyDigits, Kind: connect.Integer, Max: 18, Doc: "The source's setting, for change events without schemas."},
		{Name: "session.replication.role", Default: "origin", Choices: []string{"origin", "replica"},
			Doc: "With replica, foreign keys are off, and in PostgreSQL also deferrable constraints, triggers and rules."},
		{Name: "offsets.table.name", Default: jdbc.OffsetsTable, Doc: "TABLE or SCHEMA.TABLE for the offsets."},
		{Name: "batch.size", Kind: connect.Integer, Default: "4096", Min: 0, Doc: "The most rows of a statement; 0 is one."},
		{Name: "statement.timeout.ms", Kind: connect.Integer, Default: "120000", Min: 1000, Max: 86400000,
			Doc: "The longest time of a statement. It waits a quarter of that for a lock."},
		{Name: "dialect.name", Doc: "It must be that of connection.url."},
		{Name: "db.timezone", Aliases: []string{"database.time_zone", "use.time.zone"}, Default: "UTC",
			Doc: "The time zone in which Connect's timestamps and times are written to columns without one."},
		{Name: "date.timezone", Default: "UTC", Choices: []string{"UTC", "DB_TIMEZONE"}, Doc: "Whether db.timezone also applies to dates."},
		jdbc.CalendarSetting(),
		{Name: "column.types", Default: OwnTypes, Choices: []string{OwnTypes, ConnectTypes, DebeziumTypes},
			Doc: "With connect, columns have the types of Confluent's and Aiven's sinks, and with debezium those of Debezium's."},
		{Name: "round.values", Kind: connect.Boolean, Default: "false", Doc: "Lets the database round numbers and times to fit their columns."},
		{Name: "trust.values", Kind: connect.Boolean, Default: "false",
			Doc: "With round.values, the database alone decides whether a value with a schema fits, also in a key."},
		{Name: "trust.tables", Kind: connect.Boolean, Default: "false",
			Doc: "Writes to tables whose cascades, rules or row-level security can change other rows."},
		{Name: "reject.refused.rows", Kind: connect.Boolean, Default: "false",
			Doc: "With a dead-letter topic, a row that any constraint, trigger or policy refuses is a bad record."},
		{Name: "offsets.table.optional", Kind: connect.Boolean, Default: "false",
			Doc: "Writes at least once if the user lacks the rights for the default table of offsets."},
		{Name: "replace.null.with.default", Kind: connect.Boolean, Default: "false", Doc: "Writes the default of a field's schema for null."},
		{Name: "string.output.value.column.name", Doc: "The column for a value that is a string instead of a struct."},
		{Name: "timestamp.fields.list", Kind: connect.List, Doc: "Fields whose numbers are timestamps."},
		{Name: "timestamp.precision.mode", Default: "microseconds", Choices: []string{"microseconds", "nanoseconds"},
			Doc: "The unit of the fields in timestamp.fields.list."},
	}
}

// Options are the settings in the form that the sink uses. An empty text is a setting not given.
type Options struct {
	// IsSync is set with table.sync.
	IsSync   bool
	dialect  *Dialect
	behavior behavior
	// server is nil if the URL is wrong.
	server    *Server
	Timeout   time.Duration
	IsReplica bool
	// TrustsTables writes every change as plain SQL would, whatever a table makes of it.
	TrustsTables bool
	// RejectsRefused takes a row that a constraint, trigger or policy refuses as a bad record.
	RejectsRefused bool
	// HasShortStrings is that of [behavior].
	HasShortStrings bool
	mayLackOffsets  bool

	format       nameFormat
	OffsetsTable TableName
	// dotted is nil without behavior.splitsNamesAtDots.
	dotted    *dottedNames
	foldsCase bool

	insertMode, keyMode string
	keyFields           []string
	transformsKeys      bool
	transformsValues    bool
	// deletes and truncates are "true", "false" or empty.
	deletes, truncates string
	// These are set if the user has written delete.enabled, truncate.enabled and insert.mode.
	hasChosenDeletes, hasChosenTruncates, hasChosenInserts bool
	// marksKeys is set if a transform adds a field to the keys.
	marksKeys bool

	readsEvents        bool
	included, excluded []string
	creates, evolves   bool
	widens             bool
	Modes              Modes
	batchRows          int

	Conversions
	replacesNull    bool
	stringColumn    string
	timestampFields []string
	timestampSchema *connect.Schema
}

// NewOptions returns options even with an error, which joins those of all wrong settings.
func (all Dialects) NewOptions(t *connect.Task) (*Options, error) {
	c := t.Config
	isBasic := c.Text("schema.evolution") == "basic"
	dialect, err := all.choose(c.Text("connection.url"))
	o := &Options{
		dialect:     dialect,
		Timeout:     c.Duration("statement.timeout.ms"),
		behavior:    behaviorOf(c),
		IsReplica:   c.Text("session.replication.role") == "replica",
		insertMode:  strings.Replace(c.Text("insert.mode"), "multi", "insert", 1),
		keyMode:     c.Text("pk.mode"),
		keyFields:   c.List("pk.fields"),
		deletes:     c.Text("delete.enabled"),
		truncates:   c.Text("truncate.enabled"),
		readsEvents: c.Bool("change.events"),
		included:    slices.Concat(c.List("fields.whitelist"), c.List("field.include.list")),
		excluded:    c.List("field.exclude.list"),
		creates:     isBasic || c.Bool("auto.create"),
		evolves:     isBasic || c.Bool("auto.evolve"),
		Modes:       modesOf(c),
		batchRows:   int(max(c.Int("batch.size"), 1)),
	}
	o.hasChosenDeletes = c.Has("delete.enabled")
	o.hasChosenTruncates = c.Has("truncate.enabled")
	o.hasChosenInserts = c.Has("insert.mode")
	o.widens = o.evolves && c.Bool("widen.columns")
	o.TrustsTables = c.Bool("trust.tables")
	o.RejectsRefused = c.Bool("reject.refused.rows") && c.Text("errors.tolerance") == "all" &&
		strings.TrimSpace(c.Text("errors.deadletterqueue.topic.name")) != ""
	o.HasShortStrings = o.behavior.hasShortStrings
	o.mayLackOffsets = c.Bool("offsets.table.optional") && !c.Has("offsets.table.name")
	for name, class := range c.Below("transforms.") {
		if class := strings.TrimSpace(class); strings.HasSuffix(name, ".type") {
			o.transformsKeys = o.transformsKeys || strings.HasSuffix(class, "Key")
			o.marksKeys = o.marksKeys || strings.HasSuffix(class, "InsertField$Key")
			o.transformsValues = o.transformsValues || strings.HasSuffix(class, "Value")
		}
	}
	quotes := cmp.Or(c.Text("sql.quote.identifiers"), c.Text("quote.sql.identifiers"), c.Text("quote.identifiers"))
	if o.behavior.ignoresSQLQuotes {
		quotes = c.Text("quote.identifiers")
	}
	isUnquoted := quotes == "never" || quotes == "false" || (quotes == "" && o.behavior.foldsByDefault)
	o.foldsCase = isUnquoted && dialect.FoldsNames
	if err == nil {
		o.server, err = dialect.Locate(t)
	}
	return o, errors.Join(err, o.setKey(), o.setNames(c), o.setValues(c))
}

func (o *Options) setValues(c connect.Config) (err error) {
	o.replacesNull = c.Bool("replace.null.with.default")
	o.stringColumn = c.Text("string.output.value.column.name")
	for _, name := range c.List("timestamp.fields.list") {
		o.timestampFields = append(o.timestampFields, o.fold(name))
	}
	o.timestampSchema = &listedMicros
	if c.Text("timestamp.precision.mode") == "nanoseconds" {
		o.timestampSchema = &listedNanos
	}
	o.Conversions, err = newConversions(c)
	o.ReadsStrings = o.behavior.passesStringType && o.server != nil && o.server.ReadsStrings
	return err
}

func (o *Options) setNames(c connect.Config) error {
	var errs []error
	offsets, err := o.dialect.parseFormat(c.Text("offsets.table.name"))
	if err == nil && strings.Contains(c.Text("offsets.table.name"), "${") {
		err = errors.New("it can have no placeholder")
	}
	if err != nil {
		errs = append(errs, connect.Invalid("offsets.table.name", "%v", err))
	}
	o.OffsetsTable = TableName(offsets)
	o.format, err = o.dialect.parseFormat(cmp.Or(strings.TrimSpace(c.Text("table.name.format")), "${topic}"))
	if err != nil {
		errs = append(errs, connect.Invalid("table.name.format", "%v", err))
	}
	if o.OffsetsTable.Schema == "" && !o.dialect.HasSchemas && o.server != nil && o.server.Database == "" &&
		!strings.Contains(o.format.Schema, "${") {
		o.OffsetsTable.Schema = o.format.Schema
	}
	if o.behavior.splitsNamesAtDots && !o.format.usesSource() {
		o.dotted, err = newDottedNames(c)
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

func (o *Options) setKey() error {
	var errs []error
	if o.keyMode == "kafka" && len(o.keyFields) == 0 {
		o.keyFields = []string{"__connect_topic", "__connect_partition", "__connect_offset"}
	}
	if o.keyMode == "kafka" && len(o.keyFields) != 3 {
		errs = append(errs, connect.Invalid("pk.fields", "pk.mode=kafka needs three names, for topic, partition and offset"))
	}
	if o.keyMode == "none" && (o.insertMode == "upsert" || o.insertMode == "update") {
		errs = append(errs, connect.Invalid("pk.mode", "insert.mode=%s needs a key: write record_key or record_value", o.insertMode))
	}
	if o.deletes == "true" && (o.keyMode == "none" || o.keyMode == "kafka") {
		errs = append(errs, connect.Invalid("delete.enabled", "a delete needs the row's key: write %s=record_key",
			o.spell("pk.mode")))
	}
	if o.deletes == "true" && o.keyMode == "record_value" && !o.behavior.deletesByValue {
		errs = append(errs, connect.Invalid("delete.enabled", "a tombstone has no value to take the key from: write pk.mode=record_key"))
	}
	return errors.Join(errs...)
}

// writes reports whether a field of a value passes the lists of fields.
func (o *Options) writes(topic, field string) bool {
	matches := func(item string) bool {
		scope, name, _ := strings.Cut(item, ":")
		return item == field || scope == topic && name == field
	}
	applies := func(item string) bool { return !strings.Contains(item, ":") || strings.HasPrefix(item, topic+":") }
	return !slices.ContainsFunc(o.excluded, matches) && (slices.ContainsFunc(o.included, matches) || !slices.ContainsFunc(o.included, applies))
}
