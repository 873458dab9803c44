package setting

import (
	"slices"
	"strings"
)

// KafkaOnly reports whether a broker setting exists only in Kafka, in any version since 3.0, or in
// one of its plugins. A copied server.properties may contain it.
func KafkaOnly(name string) bool {
	if _, found := slices.BinarySearch(kafkaOnly, name); found {
		return true
	}
	for _, p := range kafkaOnlyPrefixes {
		if strings.HasPrefix(name, p) {
			return true
		}
	}
	return false
}

var kafkaOnlyPrefixes = []string{"config.providers.", "confluent.", "kafka.metrics.", "listener.name.", "metrics.",
	"password.encoder.", "principal.", "remote.log.", "rsm.config.", "rlmm.config.", "sasl.", "security.",
	"ssl.", "zookeeper."}

// kafkaOnly is in ascending order.
var kafkaOnly = []string{
	"add.partitions.to.txn.retry.backoff.max.ms",
	"add.partitions.to.txn.retry.backoff.ms",
	"alter.log.dirs.replication.quota.window.num",
	"alter.log.dirs.replication.quota.window.size.seconds",
	"auto.include.jmx.reporter",
	"broker.id.generation.enable",
	"config.providers",
	"control.plane.listener.name",
	"controlled.shutdown.max.retries",
	"controlled.shutdown.retry.backoff.ms",
	"controller.performance.always.log.threshold.ms",
	"controller.performance.sample.period.ms",
	"controller.quorum.append.linger.ms",
	"controller.quorum.auto.join.enable",
	"controller.quorum.election.backoff.max.ms",
	"controller.quorum.fetch.max.bytes",
	"controller.quorum.fetch.snapshot.max.bytes",
	"controller.quorum.retry.backoff.ms",
	"controller.quota.window.num",
	"controller.quota.window.size.seconds",
	"controller.socket.timeout.ms",
	"delegation.token.expiry.check.interval.ms",
	"delegation.token.master.key",
	"delete.records.purgatory.purge.interval.requests",
	"eligible.leader.replicas.enable",
	"fetch.purgatory.purge.interval.requests",
	"group.consumer.assignor.offload.enable",
	"group.consumer.max.assignment.interval.ms",
	"group.consumer.min.assignment.interval.ms",
	"group.coordinator.append.linger.ms",
	"group.coordinator.background.threads",
	"group.coordinator.cached.buffer.max.bytes",
	"group.coordinator.new.enable",
	"group.coordinator.threads",
	"group.share.assignor.offload.enable",
	"group.share.assignors",
	"group.share.dlq.manager.class.name",
	"group.share.enable",
	"group.share.initialize.retry.interval.ms",
	"group.share.max.assignment.interval.ms",
	"group.share.max.groups",
	"group.share.min.assignment.interval.ms",
	"group.share.persister.class.name",
	"group.streams.assignor.offload.enable",
	"group.streams.assignors",
	"group.streams.max.assignment.interval.ms",
	"group.streams.min.assignment.interval.ms",
	"group.streams.rack.aware.assignment.tags",
	"group.streams.topology.description.plugin.class",
	"inter.broker.protocol.version",
	"internal.metadata.delete.delay.millis",
	"internal.metadata.log.segment.bytes",
	"internal.metadata.max.batch.size.in.bytes",
	"leader.imbalance.per.broker.percentage",
	"log.message.downconversion.enable",
	"log.message.format.version",
	"log.message.timestamp.difference.max.ms",
	"log.remote.copy.lag.bytes",
	"log.remote.copy.lag.ms",
	"max.decompressed.message.bytes",
	"metadata.log.segment.min.bytes",
	"metadata.log.segment.ms",
	"metadata.max.idle.interval.ms",
	"offsets.commit.required.acks",
	"offsets.load.buffer.size",
	"offsets.topic.compression.codec",
	"producer.purgatory.purge.interval.requests",
	"remote.list.offsets.request.timeout.ms",
	"replication.quota.window.num",
	"replication.quota.window.size.seconds",
	"reserved.broker.max.id",
	"server.max.startup.time.ms",
	"share.coordinator.append.linger.ms",
	"share.coordinator.cached.buffer.max.bytes",
	"share.coordinator.cold.partition.snapshot.interval.ms",
	"share.coordinator.load.buffer.size",
	"share.coordinator.snapshot.update.records.per.snapshot",
	"share.coordinator.state.topic.compression.codec",
	"share.coordinator.state.topic.prune.interval.ms",
	"share.coordinator.state.topic.segment.bytes",
	"share.coordinator.threads",
	"share.coordinator.write.timeout.ms",
	"share.fetch.purgatory.purge.interval.requests",
	"socket.connection.setup.timeout.max.ms",
	"socket.connection.setup.timeout.ms",
	"transaction.state.log.load.buffer.size",
}
