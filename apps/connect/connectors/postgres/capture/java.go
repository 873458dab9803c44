package capture

import (
	"fmt"
	"slices"

	core "github.com/troupe-broker/troupe/apps/connect/database/capture"
	"github.com/troupe-broker/troupe/sdk/connect"
)

const debeziumClass = "io.debezium.connector.postgresql.PostgresConnector"

// behavior lists the changes that a Java class makes to change capture, besides its settings and
// defaults. The zero value is our own behavior.
type behavior struct {
	// acceptsForeignReader lets validation pass while another program reads the slot, as Debezium
	// does before a takeover.
	acceptsForeignReader bool
	// extendsPublication adds missing tables to a filtered publication that is not ours.
	extendsPublication bool
	// publishesAllInserts makes all_tables create [publication.allInserts].
	publishesAllInserts bool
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
		acceptsForeignReader:   true,
		extendsPublication:     true,
		publishesAllInserts:    true,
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
			"stream.new.tables":           "true",
			"logical.messages":            "true",
		},
		Settings: slices.Concat(core.DebeziumSettings(), harmlessInDebezium(), refusedOfDebezium(), []connect.Setting{
			core.Choice("plugin.name", "The plugin of Debezium's slot. A new slot always uses pgoutput.",
				"decoderbufs", "pgoutput", "wal2json", "wal2json_rds", "wal2json_streaming", "wal2json_rds_streaming"),
			core.Choice("snapshot.mode", "When existing rows are read. exported is the same as initial.",
				"initial", "always", "initial_only", "no_data", "never", "when_needed", "exported"),
			{Name: "include.unknown.datatypes", Kind: connect.Boolean, Default: "false", Doc: "Whether columns of unknown types are sent, as bytes."},
			core.Choice("truncate.handling.mode", "The former way to capture truncates.", "skip", "include"),
			{Name: "slot.failover", Kind: connect.Boolean, Default: "false", Doc: "Whether the slot must be a failover slot, from PostgreSQL 17 on."},
		}),
		IsComplete:  true,
		Differences: differences,
		Offsets:     inheritOffsets,
		Topics:      listTopics,
	}
}

// harmlessInDebezium returns settings that its PostgreSQL connector does not read, or that let it
// lose data which this connector keeps.
func harmlessInDebezium() []connect.Setting {
	return connect.Ignored("slot.drop.on.stop", "slot.drop_on_stop", "event.processing.failure.handling.mode",
		"event.converting.failure.handling.mode", "table.ignore.builtin", "database.include.list",
		"database.exclude.list", "database.whitelist", "database.blacklist", "database.encrypt", "database.history",
		"schema.history.*", "lsn.flush.timeout.*", "offset.mismatch.strategy", "database.ApplicationName")
}

// refusedOfDebezium returns settings that change data or protect it, and are not implemented.
func refusedOfDebezium() []connect.Setting {
	const useSSLMode = "use database.sslmode=verify-full with database.sslrootcert instead"
	return slices.Concat(
		connect.Refused(core.NeedsJava, "database.connection.factory.class", "database.sslfactory",
			"database.socketFactory",
			"database.sslhostnameverifier", "database.authenticationPluginClassName"),
		connect.Refused("reselect.unavailable.values=always replaces ReselectColumnsPostProcessor; for others, "+connect.AdviceJavaWorker,
			"post.processors"),
		connect.Refused(core.Unsupported, "database.initial.statements", "database.options", "slot.stream.params",
			"database.requireAuth", "driver.*"),
		connect.Refused("give database.sslkey a PEM file without a password", "database.sslpassword"),
		[]connect.Setting{
			{Name: "database.ssl", Default: "false", Refusal: useSSLMode},
			{Name: "database.channelBinding", Default: "prefer", Refusal: useSSLMode},
			{Name: "database.gssEncMode", Default: "disable", Refusal: useSSLMode},
			{Name: "database.targetServerType", Default: "primary", Refusal: core.Unsupported},
			{Name: "topic.naming.strategy", Default: "io.debezium.schema.SchemaTopicNamingStrategy", Refusal: core.NeedsJava},
			{Name: "sourceinfo.struct.maker", Default: "io.debezium.connector.postgresql.PostgresSourceInfoStructMaker", Refusal: core.NeedsJava},
			{Name: "xmin.fetch.interval.ms", Default: "0", Refusal: core.Unsupported},
			{Name: "flush.lsn.source", Default: "true", Refusal: core.Unsupported},
			core.Choice("lsn.flush.mode", "The connector always moves its slot.", "connector", "connector_and_driver"),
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
	add(!c.Has("skipped.operations") && !c.Has("truncate.handling.mode"), "truncates are sent, where Debezium skips them")
	add(c.Bool("provide.transaction.metadata"), "a transaction without captured changes has no BEGIN and END records")
	add(c.Text("signal.data.collection") != "", "incremental snapshots write no watermarks to the signal table, and one in progress starts again")
	add(c.Bool("openlineage.integration.enabled"), "no OpenLineage events are sent")
	return all
}

// inheritOffsets returns the offset of the connector's prefix as it is, since [parsePosition] reads
// Debezium's form too.
func inheritOffsets(c connect.Config, java []connect.Offset) ([]connect.Offset, error) {
	at := slices.IndexFunc(java, func(o connect.Offset) bool {
		return o.Partition.Text("server") == core.TopicPrefix(c) && o.Position != nil
	})
	if at < 0 {
		return nil, nil
	}
	if plugin := c.Text("plugin.name"); plugin != "pgoutput" {
		return nil, fmt.Errorf("a slot of %s cannot be continued: first move Debezium to plugin.name=pgoutput with a new slot", plugin)
	}
	return []connect.Offset{java[at]}, checkOffset(java[at])
}
