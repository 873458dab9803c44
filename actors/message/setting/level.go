package setting

import "strings"

// LevelHold is the setting that keeps the cluster's feature level from rising.
const LevelHold = "feature.level.hold"

// levels has the feature level (message.Level) of each setting that can be stored in the metadata
// and that the first release did not have. Read-only settings of brokers stay on their node, and
// need none.
var levels = map[string]int{
	RegistryState:   3,
	NATSHistory:     3,
	"nats.prefix":   2,
	"nats.stream":   2,
	"nats.subjects": 2,

	"remote.storage.object.bytes":                   3,
	"remote.storage.upload.interval.ms":             3,
	"remote.storage.collect.interval.ms":            3,
	"remote.log.manager.copy.max.bytes.per.second":  3,
	"remote.log.manager.fetch.max.bytes.per.second": 3,
	"remote.fetch.max.wait.ms":                      3,
	"follower.fetch.last.tiered.offset.enable":      3,

	"schema.key.validation":                    3,
	"schema.value.validation":                  3,
	"confluent.key.schema.validation":          3,
	"confluent.value.schema.validation":        3,
	"confluent.key.subject.name.strategy":      3,
	"confluent.value.subject.name.strategy":    3,
	"confluent.schema.validation.context.name": 3,
	"redpanda.key.schema.id.validation":        3,
	"redpanda.value.schema.id.validation":      3,
	"redpanda.key.subject.name.strategy":       3,
	"redpanda.value.subject.name.strategy":     3,

	AutoBalance:                    3,
	BalanceReplicas:                3,
	BalanceRate:                    3,
	"auto.balance.interval.ms":     3,
	"balance.max.bytes.per.second": 3,

	LastBackup: 3,

	ProbationEnable: 5,
	ProbationMillis: 5,

	MinInsyncRacks: 4,
	PreferredRacks: 4,
	RackRepair:     4,

	"share.priority.enable":      4,
	"share.delay.max.ms":         4,
	"share.record.ttl.ms":        4,
	"share.retry.backoff.ms":     4,
	"share.retry.backoff.max.ms": 4,
	"share.key.order.enable":     4,

	DeadLetterTopic:      4,
	DeadLetterTarget:     4,
	DeadLetterPrefix:     4,
	DeadLetterAutoCreate: 4,
	"errors.deadletterqueue.copy.record.enable": 4,

	"deletion.protection": 5,
	"origin.topics":       5,

	"share.paused":                       5,
	"share.record.lock.keepalive.max.ms": 5,
	"share.record.ttl.from":              5,
	"share.retention.hold.enable":        5,

	"group.share.max.record.lock.duration.ms": 5,
	"group.share.max.delivery.count.limit":    5,

	DeletedTopicRetention:  6,
	DeletedTopicPartitions: 6,
	DeletedUserDisconnect:  6,

	LimitReplicas:   6,
	LimitInSync:     6,
	LimitPartitions: 6,
	LimitNames:      6,
	PartitionsFixed: 6,

	Edition:          6,
	delayTooLong:     6,
	delayUnreadable:  6,
	headerFormats:    6,
	priorityOutside:  6,
	retentionLetters: 6,

	LogLevel: 7,

	ChangedPasswordDisconnect: 7,
	MirrorLoginEncryption:     7,

	finishedTopic: 7,

	"retention.paused.until": 7,
	DeletedTopicAutoCreate:   7,

	"max.decompressed.message.bytes": 7,
	"remote.copy.lag.bytes":          7,
	"remote.copy.lag.ms":             7,

	"consumer.assignor.offload.enable":   7,
	"share.assignor.offload.enable":      7,
	"streams.acceptable.recovery.lag":    7,
	"streams.assignor.name":              7,
	"streams.assignor.offload.enable":    7,
	"streams.num.warmup.replicas":        7,
	"streams.rack.aware.assignment.tags": 7,
	"streams.task.offset.interval.ms":    7,
}

// Level returns the feature level that a node needs to obey a setting in the metadata.
func Level(name string) int {
	if IsAuthor(name) {
		return max(5, levels[strings.TrimPrefix(name, AuthorPrefix)])
	}
	return max(1, levels[name])
}

// ValueLevel is Level for a setting with a value, which can be newer than the setting.
func ValueLevel(name, value string) int {
	if name == DelayMax && number(strings.TrimSpace(value)) < 0 {
		return 6
	}
	if IsAuthor(name) && strings.Contains(value, `"groups":`) { // older nodes miss their denies
		return 7
	}
	return Level(name)
}
