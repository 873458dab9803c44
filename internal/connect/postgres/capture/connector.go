// Package capture is the source that reads PostgreSQL's changes through pgoutput, and writes them
// in Debezium's format. It has no stable API.
//
// One rule makes it exactly once: at every offset, the topics hold the rows that have been read as
// they were at the offset's place in the log. Rows are read in a snapshot whose place in the log is
// known. The stream first runs up to that place, without the changes of rows that are still unread.
// The first snapshot, one that resumes, and that of a new table all work in this way.
package capture

import (
	"slices"

	"github.com/troupe-broker/troupe/internal/connect/cdc"
	"github.com/troupe-broker/troupe/internal/connect/postgres"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// Connector returns the source.
func Connector() *connect.Connector {
	return &connect.Connector{
		Class:       debeziumClass,
		Aliases:     []string{"PostgresConnector"},
		Java:        []connect.JavaClass{debezium()},
		Settings:    slices.Concat(settings(), snapshotSettings(), eventSettings(), foreignSettings()),
		OpenSource:  open,
		Check:       check,
		CheckOffset: checkOffset,
		Inspect:     inspect,
		Remove:      remove,
	}
}

// choice returns a setting whose default is the first of its choices.
func choice(name, doc string, choices ...string) connect.Setting {
	return connect.Setting{Name: name, Default: choices[0], Choices: choices, Doc: doc}
}

func toggle(name, usual, doc string) connect.Setting {
	return connect.Setting{Name: name, Kind: connect.Boolean, Default: usual, Doc: doc}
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
		{Name: "topic.prefix", Doc: "The beginning of the topics' names, and the name of the offset. It is required."},
		{Name: "database.server.name", Doc: "The former name of topic.prefix."},
		{Name: "slot.name", Default: "debezium", Doc: "The replication slot. Each connector needs its own."},
		{Name: "slot.confirm.delay.ms", Kind: connect.Integer, Default: "0",
			Doc: "How long the slot keeps committed changes, for a failover or a restore of the brokers."},
		{Name: "publication.name", Default: "dbz_publication", Doc: "The publication."},
		choice("publication.autocreate.mode", "How a missing publication is made. all_tables is the same as filtered.",
			"filtered", "all_tables", "no_tables", "disabled"),
		{Name: "publish.via.partition.root", Kind: connect.Boolean, Doc: "Whether partitions appear under the name of their table."},
		choice("snapshot.mode", "When existing rows are read.", "initial", "always", "initial_only", "no_data", "never", "when_needed"),
		{Name: "schema.include.list", Aliases: []string{"schema.whitelist"}, Doc: "Expressions for the schemas to capture."},
		{Name: "schema.exclude.list", Aliases: []string{"schema.blacklist"}, Doc: "Expressions for the schemas to leave out."},
		{Name: "table.include.list", Aliases: []string{"table.whitelist"}, Doc: "Expressions for each SCHEMA.TABLE to capture."},
		{Name: "table.exclude.list", Aliases: []string{"table.blacklist"}, Doc: "Expressions for each SCHEMA.TABLE to leave out."},
		{Name: "column.include.list", Aliases: []string{"column.whitelist"}, Doc: "Expressions for each SCHEMA.TABLE.COLUMN to capture."},
		{Name: "column.exclude.list", Aliases: []string{"column.blacklist"}, Doc: "Expressions for each SCHEMA.TABLE.COLUMN to leave out."},
		{Name: "column.propagate.source.type", Doc: "Expressions for each SCHEMA.TABLE.COLUMN whose schema names its type."},
		{Name: "datatype.propagate.source.type", Doc: "The same by SCHEMA.TABLE.TYPE."},
		{Name: "message.key.columns", Doc: "Other keys than the primary ones, as SCHEMA.TABLE:COLUMN,COLUMN;..."},
		{Name: "skipped.operations", Kind: connect.List, Default: "t", Choices: []string{"c", "u", "d", "t", "none"},
			Doc: "The operations to leave out."},
		{Name: "tombstones.on.delete", Kind: connect.Boolean, Default: "true", Doc: "Whether a tombstone follows each delete."},
		choice("decimal.handling.mode", "The form of numeric and money.", "precise", "double", "string"),
		choice("time.precision.mode", "The form of dates and times without a zone.",
			"adaptive", "adaptive_time_microseconds", "connect", "microseconds", "nanoseconds", "isostring"),
		choice("interval.handling.mode", "The form of intervals.", "numeric", "string"),
		choice("binary.handling.mode", "The form of bytea.", "bytes", "base64", "base64-url-safe", "hex"),
		choice("hstore.handling.mode", "The form of hstore.", "json", "map"),
		{Name: "money.fraction.digits", Kind: connect.Integer, Default: "2", Max: 18, Doc: "The scale of money."},
		{Name: "unavailable.value.placeholder", Aliases: []string{"toasted.value.placeholder"}, Default: cdc.Unavailable,
			Doc: "What stands for an unchanged long value: a text, or hex: and its bytes."},
		{Name: "reselect.unavailable.values", Default: "true", Choices: []string{"true", "false", "always"},
			Doc: "Reads unchanged long values again after a changed key, and for a compacted topic. With always, for every update."},
		{Name: "exact.value.headers", Kind: connect.Boolean, Default: "false",
			Doc: "Whether headers also have the values that Debezium's format rounds, such as intervals with months."},
		{Name: "snapshot.added.defaults", Kind: connect.Boolean, Default: "false",
			Doc: "Whether a table is read again if it gets a column with a constant default."},
		{Name: "optional.columns", Kind: connect.Boolean,
			Doc: "Whether all fields of a row are optional. The default is true with value.converter.schema.registry.url."},
		choice("schema.name.adjustment.mode", "Whether the names of schemas are made valid for Avro.", "none", "avro", "avro_unicode"),
		{Name: "heartbeat.interval.ms", Kind: connect.Integer, Default: "0", Doc: "The time between heartbeat records; 0 for none."},
		{Name: "topic.heartbeat.prefix", Aliases: []string{"heartbeat.topics.prefix"}, Default: "__debezium-heartbeat",
			Doc: "The beginning of the name of their topic."},
		{Name: "heartbeat.action.query", Doc: "A statement to run at the same interval."},
	}
}

func snapshotSettings() []connect.Setting {
	return []connect.Setting{
		{Name: "snapshot.include.collection.list", Doc: "Expressions for each SCHEMA.TABLE that snapshot.mode applies to."},
		{Name: overridesSetting, Kind: connect.List, Doc: "Each SCHEMA.TABLE whose snapshot is the result of a query."},
		{Name: overridesSetting + ".*", Doc: "The query for a SCHEMA.TABLE."},
		toggle("snapshot.generated.columns", "false", "Whether the rows of a snapshot have generated columns, which changes lack."),
		toggle("snapshot.altered.tables", "true", "Whether a table is read again after a migration has changed its rows."),
		toggle("stream.new.tables", "false", "Whether new tables are streamed from their creation on, with a publication for all tables."),
		{Name: "signal.data.collection", Kind: connect.List, Doc: "The SCHEMA.TABLE whose inserts are signals."},
		{Name: "signal.enabled.channels", Kind: connect.List, Default: "source", Doc: "Where signals come from. Only source is supported."},
		{Name: "incremental.snapshot.chunk.size", Kind: connect.Integer, Default: "1024", Doc: "The rows in a chunk of an incremental snapshot."},
	}
}

func eventSettings() []connect.Setting {
	return []connect.Setting{
		{Name: "column.mask.*", Doc: "with.N.chars or hash.v2.ALGORITHM.with.salt.SALT: expressions for each SCHEMA.TABLE.COLUMN to mask or hash."},
		{Name: "column.truncate.*", Doc: "to.N.chars: expressions for each SCHEMA.TABLE.COLUMN to shorten."},
		{Name: autosetSetting, Kind: connect.List, Doc: "Replica identities to set at the start, as SCHEMA.TABLE:FULL."},
		toggle("fill.unsent.columns", "false", "Whether NOT NULL columns that a delete lacks get a default, so that it has an insert's schema."),
		choice("message.key.source", "The index that a record's key comes from.", "replica_identity", "primary_key"),
		choice("other.types.mode", "The form of PostGIS, pgvector and unknown types.", "text", "debezium"),
		choice("field.name.adjustment.mode", "Whether the names of fields are made valid for Avro.", "none", "avro", "avro_unicode"),
		toggle("skip.messages.without.change", "false", "Whether updates that change no captured column are left out, with REPLICA IDENTITY FULL."),
		toggle("extended.headers.enabled", "true", "Whether events have headers that name their connector."),
		toggle("provide.transaction.metadata", "false", "Whether events are numbered, and each transaction has a BEGIN and an END record."),
		toggle("logical.messages", "false", "Whether the messages of pg_logical_emit_message are captured."),
		{Name: "message.prefix.include.list", Doc: "Expressions for the prefixes of the messages to capture."},
		{Name: "message.prefix.exclude.list", Doc: "Expressions for the prefixes of the messages to leave out."},
		{Name: "topic.delimiter", Default: ".", Doc: "The text between the parts of a topic's name."},
		{Name: "topic.transaction", Default: "transaction", Doc: "The end of the name of the topic for BEGIN and END."},
		{Name: "topic.heartbeat.name", Doc: "The whole name of the topic for heartbeats."},
	}
}

// foreignSettings returns those of Debezium that have one supported value, or no effect.
func foreignSettings() (all []connect.Setting) {
	for _, s := range [][2]string{
		{"plugin.name", "pgoutput"}, {"slot.drop.on.stop", "false"}, {"slot.failover", "false"},
		{"topic.naming.strategy", "io.debezium.schema.SchemaTopicNamingStrategy"},
		{"event.processing.failure.handling.mode", "fail"}, {"table.ignore.builtin", "true"},
	} {
		all = append(all, choice(s[0], "Only this value is supported.", s[1]))
	}
	for _, name := range []string{"max.batch.size", "max.queue.size", "max.queue.size.in.bytes", "poll.interval.ms", "query.fetch.size",
		"snapshot.fetch.size", "snapshot.max.threads", "snapshot.delay.ms", "snapshot.lock.timeout.ms", "snapshot.locking.mode",
		"snapshot.isolation.mode", "streaming.delay.ms", "status.update.interval.ms", "slot.max.retries", "slot.retry.delay.ms",
		"database.tcpKeepAlive", "database.query.timeout.ms", "database.server.id", "errors.max.retries", "schema.refresh.mode",
		"retriable.restart.connector.wait.ms", "include.unknown.datatypes", "include.schema.changes", "schema.history.internal.*",
		"database.history.*", "custom.metric.tags", "topic.cache.size"} {
		all = append(all, connect.Setting{Name: name, IsIgnored: true})
	}
	return all
}
