package dbsink

import (
	"maps"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/database/jdbc"
	"github.com/troupe-broker/troupe/sdk/connect"
)

const (
	confluentClass = "io.confluent.connect.jdbc.JdbcSinkConnector"
	debeziumClass  = "io.debezium.connector.jdbc.JdbcSinkConnector"
	aivenClass     = "io.aiven.connect.jdbc.JdbcSinkConnector"
)

// behavior lists the changes that a Java class makes to the sink, besides its settings and
// defaults. The zero value is our own behavior.
type behavior struct {
	// splitsNamesAtDots names tables by [dottedNames], unless the format names the source.
	splitsNamesAtDots bool
	// flattensTopics turns the dots of a bare ${topic} into underscores, so they name no schema.
	flattensTopics bool
	// foldsByDefault turns names into lower case unless a setting asks for quotes.
	foldsByDefault bool
	// ignoresSQLQuotes reads only quote.identifiers, of the three settings for quotes.
	ignoresSQLQuotes bool
	// usesSourceColumns names a column as the source does, if its schema has that parameter.
	usesSourceColumns bool
	// ignoresTimeZone writes times in UTC, whatever db.timezone is.
	ignoresTimeZone bool
	// deletesByValue accepts delete.enabled with pk.mode=record_value.
	deletesByValue bool
	// spellsKeySettings makes messages name primary.key.mode and primary.key.fields.
	spellsKeySettings bool
	// skipsSchemaChanges skips the events of a schema change topic.
	skipsSchemaChanges bool
	// refusesCloudEvents takes a CloudEvent as a bad record instead of a row.
	refusesCloudEvents bool
	// hasShortStrings creates MySQL's columns for strings as varchar(256).
	hasShortStrings bool
	// writesBooleansAsBits gives MySQL's columns of text 1 and 0 instead of true and false.
	writesBooleansAsBits bool
	// passesStringType obeys stringtype=unspecified in a URL, as PostgreSQL's driver does.
	passesStringType bool
	// followsShiftedDates is set if Java's class applies db.timezone to dates, so that a table from
	// its time can have other keys.
	followsShiftedDates bool
}

func behaviorOf(c connect.Config) behavior {
	switch {
	case c.JavaClass() == debeziumClass:
		return behavior{
			flattensTopics:       true,
			foldsByDefault:       true,
			ignoresSQLQuotes:     true,
			usesSourceColumns:    true,
			ignoresTimeZone:      true,
			deletesByValue:       true,
			spellsKeySettings:    true,
			skipsSchemaChanges:   true,
			refusesCloudEvents:   true,
			writesBooleansAsBits: true,
			passesStringType:     true,
		}
	case strings.TrimSpace(c.Text("connector.class")) == debeziumClass:
		// This name chooses the tables with our behavior too, as for a connector of release 0.3.0.
		return behavior{flattensTopics: true, foldsByDefault: true}
	case c.JavaClass() != "":
		return behavior{
			splitsNamesAtDots:    true,
			hasShortStrings:      c.JavaClass() == aivenClass,
			writesBooleansAsBits: true,
			passesStringType:     true,
			followsShiftedDates:  true,
		}
	}
	return behavior{}
}

// spell gives the settings in a message the names of the class. A second name beside the user's
// would be refused.
func (o *Options) spell(message string) string {
	if o.behavior.spellsKeySettings {
		return strings.ReplaceAll(message, "pk.", "primary.key.")
	}
	return message
}

func javaClasses(driverSettings []connect.Setting) []connect.JavaClass {
	confluent := jdbc.ConfluentSettings()
	for _, s := range driverSettings {
		if !slices.ContainsFunc(confluent, func(known connect.Setting) bool { return known.Name == s.Name }) {
			confluent = append(confluent, s)
		}
	}
	debeziumNames := connect.Ignored("collection.name.format", "primary.key.mode", "primary.key.fields", "database.time_zone", "use.time.zone")
	return []connect.JavaClass{{
		Name: confluentClass,
		Defaults: javaDefaults(map[string]string{
			"column.types":                    ConnectTypes,
			"quote.sql.identifiers":           "always",
			"date.calendar.system":            "LEGACY",
			"string.output.value.column.name": "record_value",
			"reject.refused.rows":             "true",
		}),
		Settings:    slices.Concat(confluent, debeziumNames, connect.Ignored("mssql.use.merge.holdlock")),
		IsComplete:  true,
		Differences: differences,
	}, {
		Name: aivenClass,
		Defaults: javaDefaults(map[string]string{
			"column.types":         ConnectTypes,
			"date.calendar.system": "LEGACY",
		}),
		Settings: slices.Concat(debeziumNames, []connect.Setting{
			{Name: "sql.quote.identifiers", Kind: connect.Boolean, Default: "true", Doc: "With false, names are turned into lower case."},
			{Name: "table.name.normalize", Kind: connect.Boolean, Doc: "Replaces everything but letters and digits in table names by _."},
			{Name: "topics.to.tables.mapping", Kind: connect.List, Doc: "TOPIC:TABLE for every topic, instead of table.name.format."},
		}),
		IsComplete:  true,
		Differences: differences,
	}, {
		Name:        debeziumClass,
		Defaults:    javaDefaults(map[string]string{"column.types": DebeziumTypes, "quote.identifiers": "false"}),
		Settings:    debeziumSettings(),
		IsComplete:  true,
		Differences: differences,
	}}
}

// javaDefaults adds the defaults that all three classes have. They are no consent to a loss.
func javaDefaults(own map[string]string) map[string]string {
	maps.Copy(own, map[string]string{"insert.mode": "insert", "pk.mode": "none", "delete.enabled": "false",
		"truncate.enabled": "false", "widen.columns": "false"})
	return own
}

func debeziumSettings() []connect.Setting {
	const strategy = "a naming strategy is Java code: " + connect.AdviceJavaWorker
	return slices.Concat([]connect.Setting{
		{Name: "collection.naming.strategy", Default: "io.debezium.sink.naming.DefaultCollectionNamingStrategy", Refusal: strategy},
		{Name: "table.naming.strategy", Default: "io.debezium.connector.jdbc.naming.DefaultTableNamingStrategy", Refusal: strategy},
		{Name: "column.naming.strategy", Default: "io.debezium.connector.jdbc.naming.DefaultColumnNamingStrategy", Refusal: strategy},
		{Name: "cloud.events.schema.name.pattern", Default: `.*CloudEvents\.Envelope$`, Refusal: cloudEventsRefusal},
		{Name: "use.time.zone", Aliases: []string{"database.time_zone", "hibernate.jdbc.time_zone"}, Default: "UTC",
			Refusal: "only UTC is supported under this class: " + connect.AdviceJavaWorker},
	},
		connect.Refused("put the driver's properties into connection.url, and the schema into collection.name.format",
			"hibernate.connection.*", "hibernate.default_schema"),
		connect.Ignored("hibernate.*", "dialect.postgres.postgis.schema", "dialect.sqlserver.identity.insert", "dialect.starrocks.catalog.name",
			"collection.table.format", "keyed.message.batch.mode", "enable.sces", "custom.metric.tags"))
}

const cloudEventsRefusal = "CloudEvents are not supported: " + connect.AdviceJavaWorker

func differences(c connect.Config) []string {
	all := []string{"the sink keeps its offsets in the table " + c.Text("offsets.table.name") + ", which it creates"}
	if c.Bool("offsets.table.optional") {
		all[0] += "; without the rights for that it writes at least once, as Java's does"
	}
	all = append(all, possibleStops(c)...)
	if c.Text("insert.mode") == "upsert" && !strings.Contains(c.Text("connection.url"), ":postgres") {
		all = append(all, "an upsert that meets another key's row in a unique index is refused instead of overwriting it")
	}
	foreign := []string{"field.include.list", "field.exclude.list", "schema.evolution"}
	if c.JavaClass() == debeziumClass {
		foreign = []string{"fields.whitelist", "auto.create", "auto.evolve"}
		if strings.Contains(c.Text("connection.url"), ":postgres") {
			all = append(all, "new columns for geometries are jsonb or point instead of PostGIS types")
		}
	} else if c.Has("delete.enabled") && !c.Bool("delete.enabled") {
		all = append(all, "tombstones are skipped and counted, whereas they fail Java's task")
	}
	for _, name := range foreign {
		if c.Has(name) {
			all = append(all, name+" takes effect, whereas Java's class ignores it")
		}
	}
	if c.Bool("truncate.enabled") {
		all = append(all, "a truncate in a topic with several partitions fails the task, because it could delete newer rows")
	}
	return all
}

// possibleStops names the settings without which the task can stop where Java's goes on.
func possibleStops(c connect.Config) (all []string) {
	for _, stop := range [][2]string{
		{"delete.enabled", "a delete or a tombstone"},
		{"truncate.enabled", "a truncate"},
		{"insert.mode", "an update event"},
		{"round.values", "a value that its column would round"},
		{"trust.values", "a value that the database would convert"},
		{"trust.tables", "a table with cascades, rules or row-level security"},
	} {
		if !c.Has(stop[0]) {
			all = append(all, "without "+stop[0]+", the task stops at "+stop[1])
		}
	}
	return all
}
