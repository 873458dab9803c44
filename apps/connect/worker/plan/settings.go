package plan

import (
	"slices"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// KeyOrderSetting decides whether a sink gets a key's records in one order across partitions.
const KeyOrderSetting = "key.order"

// TasksMax bounds tasks.max.
const TasksMax = 256

// Bounds of the topics that a connector creates.
const (
	partitionsMax = 1 << 20
	replicasMax   = 1000
)

// Settings returns those of the framework for a connector, followed by its own.
func Settings(c *connect.Connector) []connect.Setting {
	if IsSink(c) {
		overrides := defineOverrides("consumer", ignoredOverrides.consumer)
		return slices.Concat(commonSettings(), sinkSettings(), overrides, c.Settings)
	}
	overrides := defineOverrides("producer", ignoredOverrides.producer)
	return slices.Concat(commonSettings(), sourceSettings(), overrides, c.Settings)
}

func commonSettings() []connect.Setting {
	return []connect.Setting{
		{Name: "name", IsRequired: true, Doc: "The name of the connector."},
		{Name: "connector.class", IsRequired: true, Doc: "The kind of connector."},
		{Name: "behavior", Choices: []string{"java", "troupe"},
			Doc: "Whose defaults and formats apply. Without it, Java's class names mean Java's, unless the name dates from 0.3.0."},
		{Name: "tasks.max", Kind: connect.Integer, Default: "1", Min: 1, Max: TasksMax, Doc: "The most tasks among which the work is divided."},
		{Name: "key.converter", Doc: "The converter of keys. The default is the worker's."},
		{Name: "key.converter.*", Doc: "Settings of the converter of keys."},
		{Name: "value.converter", Doc: "The converter of values. The default is the worker's."},
		{Name: "value.converter.*", Doc: "Settings of the converter of values."},
		{Name: "header.converter", Choices: []string{"org.apache.kafka.connect.storage.SimpleHeaderConverter",
			"org.apache.kafka.connect.storage.StringConverter", "org.apache.kafka.connect.converters.ByteArrayConverter"},
			Doc: "Headers stay the bytes that they are."},
		{Name: "transforms", Kind: connect.List, Doc: "Names of transforms, in their order."},
		{Name: "transforms.*", Doc: "NAME.type is the class of a transform, and NAME.predicate and NAME.negate make it conditional."},
		{Name: "predicates", Kind: connect.List, Doc: "Names of predicates."},
		{Name: "predicates.*", Doc: "NAME.type is the class of a predicate."},
		{Name: "errors.tolerance", Default: "none", Choices: []string{"none", "all"},
			Doc: "With all, a bad record is logged, counted and skipped. With none it fails the task. An outage never skips one."},
		{Name: connect.AcceptLossSetting,
			Doc: "Expressions for TABLE or TABLE.COLUMN, whose values may be dropped or approximated."},
		{Name: "errors.log.enable", IsIgnored: true},
		{Name: "errors.log.include.messages", IsIgnored: true},
		{Name: "errors.retry.timeout", IsIgnored: true},
		{Name: "errors.retry.delay.max.ms", IsIgnored: true},
		{Name: "tasks.max.enforce", IsIgnored: true},
		{Name: "config.action.reload", IsIgnored: true},
		{Name: "config.providers", IsIgnored: true},
	}
}

func sourceSettings() []connect.Setting {
	return []connect.Setting{
		{Name: "exactly.once.support", Default: "requested", Choices: []string{"requested", "required"},
			Doc: "With required, a connector that can repeat records is refused."},
		{Name: "transaction.boundary", Default: "poll", Choices: []string{"poll", "interval"},
			Doc: "Either way a transaction has whole batches, and ends within a fraction of a second."},
		{Name: "transaction.boundary.interval.ms", IsIgnored: true},
		{Name: "key.partitioning", Default: "value", Choices: []string{"value", "bytes"},
			Doc: "A struct's partition follows from its JSON without a schema, or as in Java from its bytes, which change with the schema."},
		{Name: "topic.creation.enable", IsIgnored: true},
		{Name: "topic.creation.default.partitions", Kind: connect.Integer, Default: "-1", Min: -1, Max: partitionsMax,
			Doc: "Partitions of the topics that the connector creates; -1 is the broker's default."},
		{Name: "topic.creation.default.replication.factor", Kind: connect.Integer, Default: "-1", Min: -1, Max: replicasMax,
			Doc: "Replicas of the topics that the connector creates; -1 is the broker's default."},
		{Name: "topic.creation.default.*", Doc: "Settings of the topics that the connector creates."},
		{Name: "topic.creation.groups", Kind: connect.List, Doc: "Groups of topics that are created with settings of their own."},
		{Name: "topic.creation.*", Doc: "GROUP.include and GROUP.exclude select topics. Other names are as in the default group."},
		{Name: "producer.override.compression.type", Choices: []string{"none", "gzip", "snappy", "lz4", "zstd"},
			Doc: "The compression of batches. The default is the worker's."},
	}
}

func sinkSettings() []connect.Setting {
	return []connect.Setting{
		{Name: "topics", Kind: connect.List, Doc: "The topics to read."},
		{Name: "topics.regex", Doc: "An expression for the whole names of the topics to read."},
		{Name: KeyOrderSetting, Kind: connect.Boolean,
			Doc: "Gives each topic to one task, which merges its partitions. The default does so for upserts and deletes."},
		{Name: "errors.deadletterqueue.topic.name", Doc: "The topic for the records that errors.tolerance=all skips."},
		{Name: "errors.deadletterqueue.topic.replication.factor", Kind: connect.Integer, Default: "-1", Min: -1, Max: replicasMax,
			Doc: "Replicas of that topic, if it is created; -1 is the broker's default."},
		{Name: "errors.deadletterqueue.context.headers.enable", Kind: connect.Boolean, Default: "false",
			Doc: "Adds headers with the offset and the error to each dead letter. Its topic is always named."},
		{Name: "consumer.override.auto.offset.reset", Default: "earliest", Choices: []string{"earliest", "latest"},
			Doc: "Where a task without any offset begins. Partitions that appear later are read from their start."},
		{Name: "consumer.override.group.id", Doc: "The consumer group with the sink's offsets. The default is connect-NAME."},
		{Name: "consumer.override.isolation.level", Default: "read_committed", Choices: []string{"read_committed"},
			Doc: "Sinks read only committed records."},
	}
}
