package capture

import (
	"slices"

	"github.com/troupe-broker/troupe/apps/connect/connectors/postgres"
	core "github.com/troupe-broker/troupe/apps/connect/database/capture"
	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// Connector returns the source.
func Connector() *connect.Connector {
	return &connect.Connector{
		Class:   debeziumClass,
		Aliases: []string{"PostgresConnector"},
		Java:    []connect.JavaClass{debezium()},
		Settings: slices.Concat(settings(), core.Settings(qualifier), snapshotSettings(), eventSettings(),
			foreignSettings()),
		OpenSource:  open,
		Check:       check,
		CheckOffset: checkOffset,
		Inspect:     inspect,
		Remove:      remove,
	}
}

func settings() []connect.Setting {
	return []connect.Setting{
		{Name: "database.hostname", IsRequired: true, Doc: "The server's name or address."},
		{Name: "database.port", Kind: connect.Integer, Default: "5432", Min: 1, Max: 65535, Doc: "The server's port."},
		{Name: "database.user", IsRequired: true, Doc: "A user with the attribute REPLICATION."},
		{Name: "database.password", Kind: connect.Password, Doc: "The user's password."},
		{Name: "database.dbname", IsRequired: true, Doc: "The database."},
		{Name: "database.sslmode", Default: "prefer", Choices: postgres.SSLModes(), Doc: "Whether TLS is used and verified."},
		{Name: "database.sslrootcert", Doc: "A PEM file with the authorities to trust."},
		{Name: "database.sslcert", Doc: "A PEM file with the client's certificate."},
		{Name: "database.sslkey", Doc: "A PEM file with the client's key."},
		{Name: "slot.name", Default: "debezium", Doc: "The replication slot. Each connector needs its own."},
		{Name: "slot.confirm.delay.ms", Kind: connect.Integer, Default: "0",
			Doc: "How long the slot keeps committed changes, for a failover or a restore of the brokers."},
		{Name: "publication.name", Default: "dbz_publication", Doc: "The publication."},
		core.Choice("publication.autocreate.mode", "How a missing publication is made.",
			"filtered", "all_tables", "no_tables", "disabled"),
		{Name: "publish.via.partition.root", Kind: connect.Boolean, Doc: "Whether partitions appear under the name of their table."},
		core.Choice("snapshot.mode", "When existing rows are read.", "initial", "always", "initial_only", "no_data",
			"never", "when_needed"),
		{Name: "schema.include.list", Aliases: []string{"schema.whitelist"}, Doc: "Expressions for the schemas to capture."},
		{Name: "schema.exclude.list", Aliases: []string{"schema.blacklist"}, Doc: "Expressions for the schemas to leave out."},
		core.Choice("time.precision.mode", "The form of dates and times without a zone.",
			"adaptive", "adaptive_time_microseconds", "connect", "microseconds", "nanoseconds", "isostring"),
		core.Choice("interval.handling.mode", "The form of intervals.", "numeric", "string"),
		core.Choice("hstore.handling.mode", "The form of hstore.", "json", "map"),
		{Name: "money.fraction.digits", Kind: connect.Integer, Default: "2", Max: 18, Doc: "The scale of money."},
		{Name: "unavailable.value.placeholder", Aliases: []string{"toasted.value.placeholder"}, Default: cdc.Unavailable,
			Doc: "What stands for an unchanged long value: a text, or hex: and its bytes."},
		{Name: "reselect.unavailable.values", Default: "true", Choices: []string{"true", "false", "always"},
			Doc: "Reads unchanged long values again after a changed key, and for a compacted topic. With always, for every update."},
	}
}

func snapshotSettings() []connect.Setting {
	const onWithOutbox = "An outbox turns it on by default."
	return []connect.Setting{
		core.Toggle(generatedSetting, "true", "Whether snapshots and changes have generated columns."),
		core.Toggle(gapsSetting, "true",
			"Whether a table is read whenever its topic may lack changes, in every snapshot.mode. "+
				"By default, an outbox is not."),
		{Name: renamedSetting, Doc: "Expressions for each SCHEMA.TABLE to capture although it was excluded under another name."},
		{Name: allowedSetting,
			Doc: "Expressions for each SCHEMA.TABLE.COLUMN to sync although it resembles an excluded or masked column."},
		core.Toggle("stream.new.tables", "false",
			"Whether new tables are streamed from their creation on, where the publication allows it. "+onWithOutbox),
		core.Toggle("publication.all.inserts", "false",
			"Whether a superuser's first start also publishes the inserts of all tables, for stream.new.tables. "+onWithOutbox),
	}
}

func eventSettings() []connect.Setting {
	return []connect.Setting{
		{Name: autosetSetting, Kind: connect.List, Doc: "Replica identities to set at the start, as SCHEMA.TABLE:FULL."},
		core.Toggle("fill.unsent.columns", "false", "Whether NOT NULL columns that a delete lacks get a default, so that it has an insert's schema."),
		core.Choice("message.key.source", "The index that a record's key comes from.", "replica_identity", "primary_key"),
		core.Choice("other.types.mode", "The form of PostGIS, pgvector and unknown types.", "text", "debezium"),
		core.Toggle("logical.messages", "false", "Whether the messages of pg_logical_emit_message are captured."),
		{Name: "message.prefix.include.list", Doc: "Expressions for the prefixes of the messages to capture."},
		{Name: "message.prefix.exclude.list", Doc: "Expressions for the prefixes of the messages to leave out."},
	}
}

// foreignSettings returns those of Debezium that have one supported value, or no effect.
func foreignSettings() (all []connect.Setting) {
	for _, s := range [][2]string{
		{"plugin.name", "pgoutput"}, {"slot.drop.on.stop", "false"}, {"slot.failover", "false"},
		{"topic.naming.strategy", "io.debezium.schema.SchemaTopicNamingStrategy"},
		{"event.processing.failure.handling.mode", "fail"}, {"table.ignore.builtin", "true"},
	} {
		all = append(all, core.Choice(s[0], "Only this value is supported.", s[1]))
	}
	return append(all, connect.Ignored("snapshot.lock.timeout.ms", "snapshot.locking.mode", "snapshot.isolation.mode",
		"status.update.interval.ms", "slot.max.retries", "slot.retry.delay.ms", "database.tcpKeepAlive",
		"database.server.id", "schema.refresh.mode", "include.unknown.datatypes", "include.schema.changes",
		"schema.history.internal.*", "database.history.*")...)
}
