package capture

import (
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql/values"
	core "github.com/troupe-broker/troupe/apps/connect/database/capture"
	"github.com/troupe-broker/troupe/sdk/connect"
)

const (
	mySQLClass   = "io.debezium.connector.mysql.MySqlConnector"
	mariaDBClass = "io.debezium.connector.mariadb.MariaDbConnector"
)

// behavior lists the changes that a Java class makes to change capture, besides its settings and
// defaults. The zero value is our own behavior.
type behavior struct {
	// flavor is the connector's name in events. If it is empty, the server decides.
	flavor string
	// awaitsTables lets the lists name tables and columns that do not exist yet.
	awaitsTables bool
	// acceptsServersID lets database.server.id be the server's own.
	acceptsServersID bool
	// acceptsNullableKeys makes a unique index the key even if its columns can be null.
	acceptsNullableKeys bool
	// survivesHeartbeatError reports a refused heartbeat.action.query and goes on.
	survivesHeartbeatError bool
	// keepsFirstMark leaves the first row of a snapshot marked "first" if it also ends its table.
	keepsFirstMark bool
	// retypesBooleans turns the number of a TINYINT into a boolean once a migration calls it BOOLEAN.
	retypesBooleans bool
}

func behaviorOf(c connect.Config) behavior {
	if c.JavaClass() == "" {
		return behavior{}
	}
	return behavior{
		flavor:                 flavorName(c.JavaClass() == mariaDBClass),
		awaitsTables:           true,
		retypesBooleans:        true,
		acceptsServersID:       true,
		acceptsNullableKeys:    true,
		survivesHeartbeatError: true,
		keepsFirstMark:         true,
	}
}

func flavorName(isMariaDB bool) string {
	if isMariaDB {
		return "mariadb"
	}
	return "mysql"
}

// debezium describes one of Debezium's connectors. It also has the names of its releases 1 and 2.
func debezium(class string) connect.JavaClass {
	common := slices.DeleteFunc(core.DebeziumSettings(), func(s connect.Setting) bool {
		return connect.FindSetting(values.Settings(), s.Name) != nil
	})
	// These would let Debezium lose changes, or are not read by these classes.
	harmless := connect.Ignored("event.processing.failure.handling.mode", "event.converting.failure.handling.mode",
		"event.deserialization.failure.handling.mode", "inconsistent.schema.handling.mode", "gtid.ignore.on.recovery",
		"gtid.new.channel.position", "snapshot.new.tables", "connector.adapter", "unavailable.value.placeholder",
		"schema.include.list", "schema.exclude.list", "schema.whitelist", "schema.blacklist", "table.ignore.builtin")
	return connect.JavaClass{
		Name: class,
		Defaults: map[string]string{
			"include.schema.changes": "true",
			"optional.columns":       "false",
			values.UnsignedSetting:   "long",
		},
		Settings: slices.Concat(common, harmless, connect.Refused(core.NeedsJava, "post.processors"), []connect.Setting{
			takeoverSetting(),
			{Name: "topic.naming.strategy", Default: "io.debezium.schema.DefaultTopicNamingStrategy",
				Refusal: core.NeedsJava},
			{Name: "sourceinfo.struct.maker", Default: strings.TrimSuffix(class, "Connector") + "SourceInfoStructMaker",
				Refusal: core.NeedsJava},
		}),
		IsComplete:  true,
		Differences: differences,
		Inherit:     inherit,
		Topics:      listTopics,
	}
}

func differences(c connect.Config) []string {
	all := []string{"the tables' definitions are kept in the offsets, and no schema history topic is written"}
	if !c.Has("skipped.operations") {
		all = append(all, "truncates are sent, unless you set skipped.operations=t")
	}
	if !c.Has("snapshot.altered.tables") {
		all = append(all, "a table is read again after DDL has changed its rows, unless you set snapshot.altered.tables=false")
	}
	if !c.Has("exact.value.headers") {
		all = append(all, "a value that its field cannot hold, such as a zero date, stops the task until you set exact.value.headers")
	}
	if c.Bool("include.schema.changes") {
		all = append(all, "the schema change topic has only DDL of the captured databases")
	}
	if c.Bool("provide.transaction.metadata") {
		all = append(all, "a transaction without captured changes has no BEGIN and END records")
	}
	if c.Text("signal.data.collection") != "" {
		all = append(all, "incremental snapshots write no watermarks, and one in progress starts again")
	}
	return all
}
