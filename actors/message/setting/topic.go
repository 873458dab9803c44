package setting

import (
	"slices"
	"time"
)

// Topic is the effective configuration of one topic: its own overrides and the broker's defaults,
// parsed. The fields are Kafka's topic configs.
type Topic struct {
	CleanupCompact, CleanupDelete  bool
	RetentionMillis                int64 // -1: unlimited
	RetentionBytes                 int64 // -1: unlimited
	RetentionPausedUntil           int64 // Unix milliseconds; 0: no pause
	SegmentBytes                   int64
	SegmentMillis                  int64
	MaxMessageBytes                int32
	MinInsyncReplicas              int32
	MinInsyncRacks                 int32
	LogAppendTime                  bool // message.timestamp.type
	TimestampBeforeMaxMillis       int64
	TimestampAfterMaxMillis        int64
	Compression                    string // producer, uncompressed, gzip, snappy, lz4, zstd
	GzipLevel, Lz4Level, ZstdLevel int
	UncleanElection                bool
	FlushMessages                  int64
	FlushMillis                    int64
	IndexIntervalBytes             int32
	FileDeleteDelayMillis          int64
	DeleteRetentionMillis          int64
	MinCleanableDirtyRatio         float64
	MinCompactionLagMillis         int64
	MaxCompactionLagMillis         int64
	// Fsync is Troupe's own durability=fsync, the default: acknowledged means synced. False is
	// durability=replicated, Kafka's rule: acknowledged means in the page cache of every in-sync
	// replica.
	Fsync bool
	// LeaderThrottled and FollowerThrottled list the replicas that replicate at a throttled rate.
	LeaderThrottled, FollowerThrottled ThrottledReplicas
	// ProducerExpiry is the broker's producer.id.expiration.ms.
	ProducerExpiry time.Duration
	// VerifyTransactions is the broker's transaction.partition.verification.enable: before a
	// transaction begins in a partition, its coordinator is asked whether it is open (KIP-890).
	VerifyTransactions bool
	// NATSSubjects, NATSPrefix and NATSStream are how NATS clients see the topic. It is a stream if
	// one of the first and the last is set.
	NATSSubjects, NATSPrefix, NATSStream string
	// Schemas is what the topic validates of its records.
	Schemas SchemaValidation
	// Remote is how the topic uses the object store.
	Remote Remote
	// CleanerBackoff is the broker's log.cleaner.backoff.ms; negative if log.cleaner.enable is off.
	CleanerBackoff time.Duration
	// TakesDeadLetters: share groups may write their dead letters to the topic.
	TakesDeadLetters bool
	// AgesByArrival: a record's age counts from the later of its timestamp and its arrival.
	AgesByArrival bool
	// HeldByGroups: nobody has chosen RetentionMillis, so it spares what consumer groups still need.
	HeldByGroups bool
	// PromotedTo is the cluster that takes the topic's records now; empty if this one does.
	PromotedTo string
	// FullBudget is the prefix of a budget that refuses the topic's records; empty if none does. It
	// comes from no setting, and only replicas get it.
	FullBudget string
}

// TopicFrom resolves a topic's overrides and a broker's layers. The values must have been checked.
func TopicFrom(own map[string]string, l Layers) Topic {
	values := topicValues{own, l}
	text := values.text
	num := func(name string) int64 { return number(text(name)) }
	policy := Elements(text("cleanup.policy"))
	backoff := l.Millis("log.cleaner.backoff.ms")
	if !l.Bool("log.cleaner.enable") {
		backoff = -1
	}
	hasSafeguards := l.Bool(Safeguards)
	return Topic{
		CleanupCompact:           slices.Contains(policy, "compact"),
		CleanupDelete:            slices.Contains(policy, "delete"),
		RetentionMillis:          num("retention.ms"),
		RetentionBytes:           num("retention.bytes"),
		RetentionPausedUntil:     timeMillis(text("retention.paused.until")),
		SegmentBytes:             num("segment.bytes"),
		SegmentMillis:            num("segment.ms"),
		MaxMessageBytes:          int32(num("max.message.bytes")),
		MinInsyncReplicas:        int32(num("min.insync.replicas")),
		MinInsyncRacks:           int32(num(MinInsyncRacks)),
		LogAppendTime:            text("message.timestamp.type") == "LogAppendTime",
		TimestampBeforeMaxMillis: num("message.timestamp.before.max.ms"),
		TimestampAfterMaxMillis:  num("message.timestamp.after.max.ms"),
		Compression:              text("compression.type"),
		GzipLevel:                int(num("compression.gzip.level")),
		Lz4Level:                 int(num("compression.lz4.level")),
		ZstdLevel:                int(num("compression.zstd.level")),
		UncleanElection:          isTrue(text("unclean.leader.election.enable")),
		FlushMessages:            num("flush.messages"),
		FlushMillis:              num("flush.ms"),
		IndexIntervalBytes:       int32(num("index.interval.bytes")),
		FileDeleteDelayMillis:    num("file.delete.delay.ms"),
		DeleteRetentionMillis:    num("delete.retention.ms"),
		MinCleanableDirtyRatio:   fraction(text("min.cleanable.dirty.ratio")),
		MinCompactionLagMillis:   num("min.compaction.lag.ms"),
		MaxCompactionLagMillis:   num("max.compaction.lag.ms"),
		Fsync:                    text("durability") != "replicated",
		LeaderThrottled:          ThrottledReplicas(text("leader.replication.throttled.replicas")),
		FollowerThrottled:        ThrottledReplicas(text("follower.replication.throttled.replicas")),
		NATSSubjects:             text("nats.subjects"),
		NATSPrefix:               text("nats.prefix"),
		NATSStream:               text("nats.stream"),
		ProducerExpiry:           l.Millis("producer.id.expiration.ms"),
		VerifyTransactions:       l.Bool("transaction.partition.verification.enable"),
		CleanerBackoff:           backoff,
		Schemas:                  schemaValidationFrom(own),
		Remote:                   values.remote(),
		TakesDeadLetters:         isTrue(text(DeadLetterTarget)),
		AgesByArrival:            hasSafeguards,
		HeldByGroups:             hasSafeguards && !values.isChosen("retention.ms"),
		PromotedTo:               own[PromotedTo],
	}
}

// IsStream reports whether NATS clients see the topic as a stream.
func (t *Topic) IsStream() bool { return t.NATSSubjects != "" || t.NATSStream != "" }
