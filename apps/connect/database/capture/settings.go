package capture

import (
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/tables/tablesync"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// Settings returns those that [NewOptions] reads. qualifier is the part of a table's name before
// the dot: SCHEMA or DATABASE. A source adds its own snapshot.mode and time.precision.mode.
func Settings(qualifier string) []connect.Setting {
	all := slices.Concat(nameSettings(), filterSettings(), snapshotSettings(), eventSettings())
	for i := range all {
		all[i].Doc = strings.ReplaceAll(all[i].Doc, "SCHEMA.", qualifier+".")
	}
	return append(all, connect.Ignored("max.batch.size", "max.queue.size", "max.queue.size.in.bytes",
		"poll.interval.ms", "query.fetch.size", "snapshot.fetch.size", "snapshot.max.threads", "snapshot.delay.ms",
		"streaming.delay.ms", "database.query.timeout.ms", "errors.max.retries",
		"retriable.restart.connector.wait.ms", "custom.metric.tags", "topic.cache.size")...)
}

// Choice returns a setting whose default is the first of its choices.
func Choice(name, doc string, choices ...string) connect.Setting {
	return connect.Setting{Name: name, Default: choices[0], Choices: choices, Doc: doc}
}

// Toggle returns a boolean setting.
func Toggle(name, usual, doc string) connect.Setting {
	return connect.Setting{Name: name, Kind: connect.Boolean, Default: usual, Doc: doc}
}

func nameSettings() []connect.Setting {
	return []connect.Setting{
		{Name: "topic.prefix", Doc: "The beginning of the topics' names, and the name of the offset. It is required."},
		{Name: "database.server.name", Doc: "The former name of topic.prefix."},
		Choice("topic.collisions", "What happens if two tables get the same topic name.", "fail"),
		{Name: "topic.delimiter", Default: ".", Doc: "The text between the parts of a topic's name."},
		{Name: "topic.transaction", Default: "transaction", Doc: "The end of the name of the topic for BEGIN and END."},
		{Name: "topic.heartbeat.prefix", Aliases: []string{"heartbeat.topics.prefix"}, Default: "__debezium-heartbeat",
			Doc: "The beginning of the name of their topic."},
		{Name: "topic.heartbeat.name", Doc: "The whole name of the topic for heartbeats."},
		Choice("schema.name.adjustment.mode", "Whether the names of schemas are made valid for Avro.", "none", "avro", "avro_unicode"),
		Choice("field.name.adjustment.mode", "Whether the names of fields are made valid for Avro.", "none", "avro", "avro_unicode"),
	}
}

func filterSettings() []connect.Setting {
	return []connect.Setting{
		{Name: "table.include.list", Aliases: []string{"table.whitelist"}, Doc: "Expressions for each SCHEMA.TABLE to capture."},
		{Name: "table.exclude.list", Aliases: []string{"table.blacklist"}, Doc: "Expressions for each SCHEMA.TABLE to leave out."},
		{Name: "column.include.list", Aliases: []string{"column.whitelist"}, Doc: "Expressions for each SCHEMA.TABLE.COLUMN to capture."},
		{Name: "column.exclude.list", Aliases: []string{"column.blacklist"}, Doc: "Expressions for each SCHEMA.TABLE.COLUMN to leave out."},
		{Name: "column.mask.*", Doc: "with.N.chars or hash.v2.ALGORITHM.with.salt.SALT: expressions for each SCHEMA.TABLE.COLUMN to mask or hash."},
		Toggle("strict.masks", "true", "Whether a mask that would let a value through, such as a number or a key, is an error."),
		{Name: "column.truncate.*", Doc: "to.N.chars: expressions for each SCHEMA.TABLE.COLUMN to shorten."},
		{Name: "skipped.operations", Kind: connect.List, Default: "none", Choices: []string{"c", "u", "d", "t", "none"},
			Doc: "The operations to leave out."},
		Toggle("skip.messages.without.change", "false", "Whether updates that change no captured column are left out. It needs the whole old row."),
	}
}

func snapshotSettings() []connect.Setting {
	return []connect.Setting{
		tablesync.Setting(),
		{Name: tablesync.FormatSetting, Default: tablesync.Events,
			Choices: []string{tablesync.Events, tablesync.Blocks, tablesync.Texts},
			Doc:     "The records of a sync: Debezium's events, or quicker blocks of rows that only a sync's sink reads."},
		{Name: pauseSetting, Kind: connect.Integer, Default: "15000", Max: 3_600_000,
			Doc: "The longest wait for further migrations before a synced table is read again."},
		Toggle(alteredSetting, "true",
			"Whether a table is read again after a migration has changed its rows. By default, an outbox is not."),
		Toggle(defaultsSetting, "true", "Whether a new column with a constant default counts as such a migration."),
		{Name: "snapshot.include.collection.list", Doc: "Expressions for each SCHEMA.TABLE that snapshot.mode applies to."},
		{Name: overridesSetting, Kind: connect.List, Doc: "Each SCHEMA.TABLE whose snapshot is the result of a query."},
		{Name: overridesSetting + ".*", Doc: "The query for a SCHEMA.TABLE."},
		{Name: "signal.data.collection", Kind: connect.List, Doc: "The SCHEMA.TABLE whose inserts are signals."},
		{Name: "signal.enabled.channels", Kind: connect.List, Default: "source", Doc: "Where signals come from. Only source is supported."},
		{Name: "incremental.snapshot.chunk.size", Kind: connect.Integer, Default: "1024", Doc: "The rows in a chunk of an incremental snapshot."},
	}
}

func eventSettings() []connect.Setting {
	return []connect.Setting{
		{Name: "message.key.columns", Doc: "Other keys than the primary ones, as SCHEMA.TABLE:COLUMN,COLUMN;..."},
		{Name: "tombstones.on.delete", Kind: connect.Boolean, Default: "true", Doc: "Whether a tombstone follows each delete."},
		{Name: "column.propagate.source.type", Doc: "Expressions for each SCHEMA.TABLE.COLUMN whose schema names its type."},
		{Name: "datatype.propagate.source.type", Doc: "The same by SCHEMA.TABLE.TYPE."},
		Choice("decimal.handling.mode", "The form of decimal numbers.", "precise", "double", "string"),
		Choice("binary.handling.mode", "The form of binary values.", "bytes", "base64", "base64-url-safe", "hex"),
		{Name: exactSetting, Kind: connect.Boolean,
			Doc: "Whether headers carry the values that Debezium's format would change, such as zero dates. " +
				"Without the setting, such a value stops the task."},
		{Name: "optional.columns", Kind: connect.Boolean,
			Doc: "Whether all fields of a row are optional. The default is true with value.converter.schema.registry.url."},
		Toggle("extended.headers.enabled", "true", "Whether events have headers that name their connector."),
		Toggle("provide.transaction.metadata", "false", "Whether events are numbered, and each transaction has a BEGIN and an END record."),
		{Name: "heartbeat.interval.ms", Kind: connect.Integer, Default: "0", Doc: "The time between heartbeat records; 0 for none."},
		{Name: "heartbeat.action.query", Doc: "A statement to run at the same interval."},
	}
}
