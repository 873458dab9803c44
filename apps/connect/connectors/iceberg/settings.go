package iceberg

import (
	"slices"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/catalog"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablesync"
	"github.com/troupe-broker/troupe/sdk/connect"
)

const (
	tablesSetting      = "iceberg.tables"
	dynamicSetting     = "iceberg.tables.dynamic-enabled"
	routeSetting       = "iceberg.tables.route-field"
	moveSetting        = "route.moves.rows"
	createSetting      = "iceberg.tables.auto-create-enabled"
	evolveSetting      = "iceberg.tables.evolve-schema-enabled"
	optionalSetting    = "iceberg.tables.schema-force-optional"
	ignoreCaseSetting  = "iceberg.tables.schema-case-insensitive"
	nullDefaultSetting = "iceberg.tables.replace-null-with-default"
	upsertSetting      = "iceberg.tables.upsert-mode-enabled"
	operationSetting   = "iceberg.tables.cdc-field"
	intervalSetting    = "iceberg.control.commit.interval-ms"
	namespaceSetting   = "namespace"
	eventsSetting      = "change.events"
	truncateSetting    = "truncate.enabled"
	metadataSetting    = "metadata.columns"
	bufferSetting      = "buffer.bytes"
	maintainSetting    = "maintenance.enabled"

	controlCheckSetting = "control.topic.check"
	renameCheckSetting  = "rename.check"

	createPrefix = "iceberg.tables.auto-create-props."
	writePrefix  = "iceberg.tables.write-props."
	// A table's own setting is tablePrefix, its name, a dot and one of the endings. Its default is
	// defaultPrefix and the ending.
	tablePrefix, defaultPrefix = "iceberg.table.", "iceberg.tables.default-"

	keysEnding, partitionEnding = "id-columns", "partition-by"
	branchEnding, routeEnding   = "commit-branch", "route-regex"

	upsertAdvice = "it has no effect: set " + upsertSetting + " and " + defaultPrefix + keysEnding
)

func settings() []connect.Setting {
	flag := func(name, usual, doc string) connect.Setting {
		return connect.Setting{Name: name, Kind: connect.Boolean, Default: usual, Doc: doc}
	}
	return slices.Concat([]connect.Setting{
		{Name: tablesSetting, Kind: connect.List, Doc: "The tables, as NAMESPACE.NAME. The default is one for each topic."},
		{Name: namespaceSetting, Doc: "The namespace of tables whose names have none."},
		{Name: routeSetting, Doc: "The field whose value chooses a record's tables."},
		flag(dynamicSetting, "false", "Takes the value of the route field as the table's name."),
		flag(moveSetting, "", "Keeps a key only in the tables of its latest route. The default reports shared keys."),
		flag(createSetting, "true", "Creates missing tables."),
		flag(evolveSetting, "true", "Adds columns, widens their types, and makes them optional."),
		flag(optionalSetting, "true", "Makes all new columns optional, except for the key."),
		flag(ignoreCaseSetting, "true", "Matches fields and columns in either case."),
		flag(nullDefaultSetting, "false", "Writes the default of a field's schema in the place of null."),
		flag(upsertSetting, "", "Keeps one row for each key. The default does so for change events and ID columns."),
		{Name: operationSetting, Doc: "The field with I, U or D, for an insert, update or delete."},
		flag(eventsSetting, "true", "Applies change events, instead of storing them as rows."),
		flag(truncateSetting, "", "Applies truncate events. The default stops if the table can have other rows."),
		{Name: defaultPrefix + keysEnding, Aliases: []string{"iceberg.tables.id-columns"},
			Doc: "The columns that identify a row."},
		{Name: defaultPrefix + partitionEnding, Doc: "The partitioning of new tables, such as day(ts),bucket(id,8)."},
		{Name: defaultPrefix + branchEnding, Default: "main", Doc: "The branch that gets the commits."},
		{Name: defaultPrefix + typesEnding, Doc: "The types of columns, such as price:decimal(12,2),stock:map."},
		{Name: tablePrefix + "*",
			Doc: "TABLE.id-columns, partition-by, commit-branch, route-regex, column-types and renamed-columns."},
		{Name: createPrefix + "*", Doc: "Properties of new tables."},
		{Name: writePrefix + "*", Doc: "Write properties that take precedence over those of the tables."},
		{Name: metadataSetting, Kind: connect.List, Default: "partition,offset,timestamp",
			Choices: []string{"topic", "partition", "offset", "timestamp", "key"},
			Doc:     "Adds columns such as _kafka_offset. The default applies only to new tables without a key."},
		{Name: intervalSetting, Aliases: []string{"commit.interval.ms"}, Kind: connect.Integer, Min: 1,
			Doc: "The time between commits. The default is a minute, or 10 seconds for a directory."},
		{Name: bufferSetting, Kind: connect.Integer, Default: "67108864", Min: 1 << 20,
			Doc: "The memory of a task for rows and keys that are not committed."},
		flag(controlCheckSetting, "true", "Continues after Apache's sink only if that has completed its last commit."),
		{Name: renameCheckSetting, Kind: connect.Boolean, Default: "true",
			Doc: "Refuses to append records that the table has from a connector of another name."},
		{Name: stringsSetting, Default: "logical", Choices: []string{"logical", "physical"},
			Doc: "With physical, the string columns of existing tables get times as their numbers."},
		flag(maintainSetting, "true", "Merges small files, expires snapshots, and deletes the sink's unused files."),
		tablesync.Setting(),
	}, catalog.Settings())
}
