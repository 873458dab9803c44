package protocol

// Settings of share groups that Troupe's tools read or set.
const (
	QueuePaused         = "share.paused"
	QueueKeepAlive      = "share.record.lock.keepalive.max.ms"
	QueueHoldsRetention = "share.retention.hold.enable"
	QueueTTLFrom        = "share.record.ttl.from"
	// QueueFinishedTopic has the ID of the topic in which a deleted queue had finished jobs.
	QueueFinishedTopic = "share.finished.topic.id"
)

// QueueSettings returns the group settings of a new queue. With their backoff, a job outlasts an
// outage of eight minutes.
func QueueSettings(deadLetterTopic string) map[string]string {
	return map[string]string{
		"errors.deadletterqueue.topic.name":         deadLetterTopic,
		"errors.deadletterqueue.copy.record.enable": "true",

		"share.auto.offset.reset":    "earliest",
		"share.isolation.level":      "read_committed",
		"share.delivery.count.limit": "10",
		"share.retry.backoff.ms":     "1000",
		"share.retry.backoff.max.ms": "300000",
		"share.priority.enable":      "true",
		"share.delay.max.ms":         "31622400000", // 366 days
		QueueKeepAlive:               "1800000",
		QueueHoldsRetention:          "true",
		QueueTTLFrom:                 "due",
	}
}
