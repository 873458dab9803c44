package capture

import (
	"math"
	"slices"

	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql"
	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql/values"
	core "github.com/troupe-broker/troupe/apps/connect/database/capture"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// Connector returns the source.
func Connector() *connect.Connector {
	return &connect.Connector{
		Class:   mySQLClass,
		Aliases: []string{"MySqlConnector", "MariaDbConnector"},
		Java:    []connect.JavaClass{debezium(mySQLClass), debezium(mariaDBClass)},
		Settings: slices.Concat(settings(), core.Settings("DATABASE"), values.Settings(), ignoredSettings(),
			mysql.Settings()),
		OpenSource:  open,
		Check:       check,
		CheckOffset: checkOffset,
		Inspect:     inspect,
	}
}

const onlyCapturedDDL = "schema.history.internal.store.only.captured.tables.ddl"

func settings() []connect.Setting {
	return []connect.Setting{
		{Name: "database.server.id", Kind: connect.Integer, Min: 1, Max: math.MaxUint32,
			Doc: "The ID under which the binlog is read. By default it follows from the connector's name."},
		{Name: "database.include.list", Aliases: []string{"database.whitelist"},
			Doc: "Expressions for the databases to capture."},
		{Name: "database.exclude.list", Aliases: []string{"database.blacklist"},
			Doc: "Expressions for the databases to leave out."},
		core.Choice("snapshot.mode", "When existing rows are read.", "initial", "always", "initial_only", "when_needed",
			"no_data", "schema_only", "never", "recovery", "schema_only_recovery"),
		core.Toggle("snapshot.added.tables", "true", "Whether a table that you add to the lists gets a snapshot."),
		core.Choice("snapshot.locking.mode", "With none, a snapshot takes no locks. The others lock briefly.", "minimal",
			"none", "extended", "minimal_percona", "minimal_percona_no_table_locks"),
		core.Toggle("include.schema.changes", "false", "Whether DDL is written to the topic named topic.prefix."),
		{Name: onlyCapturedDDL, Kind: connect.Boolean, Default: "false",
			Aliases: []string{"database.history.store.only.captured.tables.ddl",
				"database.history.store.only.monitored.tables.ddl"},
			Doc: "Whether that topic has only the DDL of captured tables."},
		core.Toggle("include.query", "false", "Whether events have the statement that caused them."),
		core.Toggle("include.query.with.masks", "false", "Whether include.query may be set beside masks, which it bypasses."),
		{Name: "gtid.source.includes", Doc: "Expressions for the servers in GTIDs whose rows are captured."},
		{Name: "gtid.source.excludes", Doc: "Expressions for the servers in GTIDs whose rows are left out."},
		core.Toggle("gtid.source.filter.dml.events", "true", "Whether those lists apply to rows, besides failovers."),
		{Name: "connect.keep.alive.interval.ms", Kind: connect.Integer, Default: "60000", Min: 1,
			Doc: "The silence after which a connection counts as dead."},
	}
}

// ignoredSettings returns those of Debezium that have no effect. The offsets have the history.
func ignoredSettings() []connect.Setting {
	return connect.Ignored("schema.history.*", "database.history", "database.history.*", "binlog.buffer.size",
		"binlog.net.*", "connect.keep.alive", "use.nongraceful.disconnect", "min.row.count.to.stream.results",
		"database.server.id.offset", "ddl.parser.*", "snapshot.lock.timeout.ms")
}
