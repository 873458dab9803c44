// Package capture is the source that reads PostgreSQL's changes through pgoutput, and writes them
// in Debezium's format. It has no stable API.
//
// One rule makes it exactly once: at every offset, the topics hold the rows that have been read as
// they were at the offset's place in the log. Rows are read in a snapshot whose place in the log is
// known. The stream first runs up to that place, without the changes of rows that are still unread.
// The first snapshot, one that resumes, and that of a new table all work in this way.
package capture

import (
	"github.com/troupe-broker/troupe/internal/connect/cdc"
	"github.com/troupe-broker/troupe/internal/connect/postgres"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// Connector returns the source.
func Connector() *connect.Connector {
	return &connect.Connector{
		Class:       "io.debezium.connector.postgresql.PostgresConnector",
		Settings:    append(settings(), foreignSettings()...),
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
		choice("schema.name.adjustment.mode", "Whether the names of schemas are made valid for Avro.", "none", "avro"),
		{Name: "heartbeat.interval.ms", Kind: connect.Integer, Default: "0", Doc: "The time between heartbeat records; 0 for none."},
		{Name: "topic.heartbeat.prefix", Aliases: []string{"heartbeat.topics.prefix"}, Default: "__debezium-heartbeat",
			Doc: "The beginning of the name of their topic."},
		{Name: "heartbeat.action.query", Doc: "A statement to run at the same interval."},
	}
}

// foreignSettings returns those of Debezium that have one supported value, or no effect.
func foreignSettings() (all []connect.Setting) {
	for _, s := range [][2]string{
		{"plugin.name", "pgoutput"}, {"slot.drop.on.stop", "false"}, {"slot.failover", "false"}, {"provide.transaction.metadata", "false"},
		{"field.name.adjustment.mode", "none"}, {"topic.delimiter", "."},
		{"topic.naming.strategy", "io.debezium.schema.SchemaTopicNamingStrategy"}, {"skip.messages.without.change", "false"},
		{"event.processing.failure.handling.mode", "fail"}, {"extended.headers.enabled", "true"}, {"table.ignore.builtin", "true"},
	} {
		all = append(all, choice(s[0], "Only this value is supported.", s[1]))
	}
	for _, name := range []string{"max.batch.size", "max.queue.size", "max.queue.size.in.bytes", "poll.interval.ms", "query.fetch.size",
		"snapshot.fetch.size", "snapshot.max.threads", "snapshot.delay.ms", "snapshot.lock.timeout.ms", "snapshot.locking.mode",
		"snapshot.isolation.mode", "streaming.delay.ms", "status.update.interval.ms", "slot.max.retries", "slot.retry.delay.ms",
		"database.tcpKeepAlive", "database.query.timeout.ms", "database.server.id", "errors.max.retries", "schema.refresh.mode",
		"retriable.restart.connector.wait.ms", "include.unknown.datatypes", "include.schema.changes", "schema.history.internal.*",
		"database.history.*", "incremental.snapshot.chunk.size", "custom.metric.tags", "topic.cache.size"} {
		all = append(all, connect.Setting{Name: name, IsIgnored: true})
	}
	return all
}
