package capture

import (
	"fmt"
	"slices"

	"github.com/troupe-broker/troupe/sdk/connect"
)

const debeziumClass = "io.debezium.connector.postgresql.PostgresConnector"

// behavior lists the changes that a Java class makes to change capture, besides its settings and
// defaults. The zero value is our own behavior.
type behavior struct {
	// acceptsFaultyTables leaves the faults of tables and keys to the status, so validation passes.
	acceptsFaultyTables bool
	// acceptsForeignReader lets validation pass while another program reads the slot, as Debezium does
	// before a takeover.
	acceptsForeignReader bool
	// extendsPublication adds missing tables to a filtered publication that is not ours.
	extendsPublication bool
	// followsSlot moves an inherited position up to the one that the slot has confirmed.
	followsSlot bool
	// survivesHeartbeatError reports a refused heartbeat.action.query and goes on.
	survivesHeartbeatError bool

	// guessesDefaults takes a field's default from [column.debeziumDefault].
	guessesDefaults bool
	// namesDomains gives a column's source type the name of its domain.
	namesDomains bool
	// matchesSerials makes datatype.propagate.source.type see a serial by that name.
	matchesSerials bool
	// keepsKeySchemas propagates no source types to the schemas of keys.
	keepsKeySchemas bool

	// snapshotsInListOrder reads tables in the order of table.include.list, and then by name.
	snapshotsInListOrder bool
	// keepsFirstMark leaves the first row of a snapshot marked "first" if it also ends its table.
	keepsFirstMark bool
}

func behaviorOf(c connect.Config) behavior {
	if c.JavaClass() == "" {
		return behavior{}
	}
	return behavior{
		acceptsFaultyTables:    true,
		acceptsForeignReader:   true,
		extendsPublication:     true,
		followsSlot:            true,
		survivesHeartbeatError: true,
		guessesDefaults:        true,
		namesDomains:           true,
		matchesSerials:         true,
		keepsKeySchemas:        true,
		snapshotsInListOrder:   true,
		keepsFirstMark:         true,
	}
}

// debezium describes Debezium's connector. It also has the names of its releases 1 and 2.
func debezium() connect.JavaClass {
	return connect.JavaClass{
		Name: debeziumClass,
		Defaults: map[string]string{
			"publication.autocreate.mode": "all_tables",
			"optional.columns":            "false",
			"fill.unsent.columns":         "true",
			"message.key.source":          "primary_key",
			"other.types.mode":            "debezium",
			"snapshot.generated.columns":  "true",
			"snapshot.altered.tables":     "false",
			"stream.new.tables":           "true",
			"logical.messages":            "true",
		},
		Settings: slices.Concat(harmlessInDebezium(), refusedOfDebezium(), []connect.Setting{
			choice("plugin.name", "The plugin of Debezium's slot. A new slot always uses pgoutput.",
				"decoderbufs", "pgoutput", "wal2json", "wal2json_rds", "wal2json_streaming", "wal2json_rds_streaming"),
			choice("snapshot.mode", "When existing rows are read. exported is the same as initial.",
				"initial", "always", "initial_only", "no_data", "never", "when_needed", "exported"),
			{Name: "include.unknown.datatypes", Kind: connect.Boolean, Default: "false", Doc: "Whether columns of unknown types are sent, as bytes."},
			{Name: "sanitize.field.names", Kind: connect.Boolean, Default: "false", Doc: "The former name of field.name.adjustment.mode=avro."},
			choice("truncate.handling.mode", "The former way to capture truncates.", "skip", "include"),
			{Name: "slot.failover", Kind: connect.Boolean, Default: "false", Doc: "Whether the slot must be a failover slot, from PostgreSQL 17 on."},
		}),
		IsComplete:  true,
		Differences: differences,
		Offsets:     inheritOffsets,
	}
}

// harmlessInDebezium returns settings that tune Java, that its PostgreSQL connector does not read,
// or that let it lose data which this connector keeps.
func harmlessInDebezium() []connect.Setting {
	return connect.Ignored("slot.drop.on.stop", "slot.drop_on_stop", "event.processing.failure.handling.mode", "event.converting.failure.handling.mode",
		"table.ignore.builtin", "database.include.list", "database.exclude.list", "database.whitelist", "database.blacklist", "database.encrypt",
		"database.history", "schema.history.*", "poll.dispatch.interval.ms", "queue.provider.type", "snapshot.max.threads.multiplier",
		"legacy.snapshot.max.threads", "snapshot.tables.order.by.row.count", "snapshot.mode.*", "snapshot.custom.class",
		"snapshot.locking.mode.custom.name", "snapshot.query.mode.custom.name", "incremental.snapshot.allow.schema.changes",
		"incremental.snapshot.watermarking.strategy", "read.only", "signal.poll.interval.ms", "signal.emit.*", "signal.kafka.*", "signal.consumer.*",
		"signal.file", "notification.*", "connection.validation.timeout.ms", "executor.shutdown.timeout.ms", "openlineage.*",
		"custom.sanitize.pattern", "guardrail.collections.max", "statistics.metrics.enabled", "memory.management.*", "lsn.flush.timeout.*",
		"offset.mismatch.strategy", "internal.*", "database.connection.timeout.ms", "database.connectTimeout", "database.socketTimeout",
		"database.loginTimeout", "database.ApplicationName")
}

// refusedOfDebezium returns settings that change data or protect it, and are not implemented.
func refusedOfDebezium() []connect.Setting {
	const unsupported, needsJava = "it is not supported: " + connect.AdviceJavaWorker, "it needs Java code: " + connect.AdviceJavaWorker
	const useSSLMode = "use database.sslmode=verify-full with database.sslrootcert instead"
	return slices.Concat(
		connect.Refused(needsJava, "converters", "database.connection.factory.class", "database.sslfactory", "database.socketFactory",
			"database.sslhostnameverifier", "database.authenticationPluginClassName"),
		connect.Refused("reselect.unavailable.values=always replaces ReselectColumnsPostProcessor; for others, "+connect.AdviceJavaWorker,
			"post.processors"),
		connect.Refused(unsupported, "database.initial.statements", "database.options", "slot.stream.params", "database.requireAuth", "driver.*"),
		connect.Refused("give database.sslkey a PEM file without a password", "database.sslpassword"),
		[]connect.Setting{
			{Name: "database.ssl", Default: "false", Refusal: useSSLMode},
			{Name: "database.channelBinding", Default: "prefer", Refusal: useSSLMode},
			{Name: "database.gssEncMode", Default: "disable", Refusal: useSSLMode},
			{Name: "database.targetServerType", Default: "primary", Refusal: unsupported},
			{Name: "topic.naming.strategy", Default: "io.debezium.schema.SchemaTopicNamingStrategy", Refusal: needsJava},
			{Name: "sourceinfo.struct.maker", Default: "io.debezium.connector.postgresql.PostgresSourceInfoStructMaker", Refusal: needsJava},
			{Name: "transaction.metadata.factory", Default: "io.debezium.pipeline.txmetadata.DefaultTransactionMetadataFactory", Refusal: needsJava},
			{Name: "snapshot.query.mode", Default: "select_all", Refusal: needsJava},
			{Name: "source.struct.version", Default: "v2", Refusal: unsupported},
			{Name: "transaction.topic", Refusal: "use topic.transaction, which has the part of the name after topic.prefix"},
			{Name: "include.schema.comments", Default: "false", Refusal: unsupported},
			{Name: "xmin.fetch.interval.ms", Default: "0", Refusal: unsupported},
			{Name: "guardrail.collections.limit.action", Default: "warn", Refusal: unsupported},
			{Name: "flush.lsn.source", Default: "true", Refusal: unsupported},
			choice("lsn.flush.mode", "The connector always moves its slot.", "connector", "connector_and_driver"),
			{Name: "notification.enabled.channels", Kind: connect.List, Choices: []string{"log", "jmx"}, Doc: "Progress is in the task's status."},
		})
}

func differences(c connect.Config) (all []string) {
	add := func(applies bool, difference string) {
		if applies {
			all = append(all, difference)
		}
	}
	add(c.Text("plugin.name") != "pgoutput", "pgoutput is used instead of "+c.Text("plugin.name")+", whose slot cannot be continued")
	add(c.Text("reselect.unavailable.values") != "false",
		"unchanged TOAST values are read from the table after a key change and for compacted topics, where Debezium writes a placeholder")
	add(true, "a table that you add to the lists later gets a snapshot")
	add(c.Bool("provide.transaction.metadata"), "a transaction without captured changes has no BEGIN and END records")
	add(c.Text("signal.data.collection") != "", "incremental snapshots write no watermarks to the signal table, and one in progress starts again")
	add(c.Bool("openlineage.integration.enabled"), "no OpenLineage events are sent")
	return all
}

// inheritOffsets returns the offset of the connector's prefix as it is, since [parsePosition] reads
// Debezium's form too.
func inheritOffsets(c connect.Config, java []connect.Offset) ([]connect.Offset, error) {
	at := slices.IndexFunc(java, func(o connect.Offset) bool { return o.Partition.Text("server") == topicPrefix(c) && o.Position != nil })
	if at < 0 {
		return nil, nil
	}
	if plugin := c.Text("plugin.name"); plugin != "pgoutput" {
		return nil, fmt.Errorf("a slot of %s cannot be continued: first move Debezium to plugin.name=pgoutput with a new slot", plugin)
	}
	return []connect.Offset{java[at]}, checkOffset(java[at])
}
