package protocol

// Headers by which a producer controls the delivery of a record to share groups. Their values are
// text.
const (
	// PriorityHeader has a number from 0 to PriorityMax. Higher ones are delivered first.
	PriorityHeader = "troupe-priority"
	// DelayHeader has the milliseconds after the record's timestamp before which it is not delivered.
	DelayHeader = "troupe-delay-ms"
	// DeliverAtHeader has that time, in milliseconds since 1970 or as in RFC 3339.
	DeliverAtHeader = "troupe-deliver-at"
	// TTLHeader has the milliseconds after the record's timestamp at which it expires.
	TTLHeader = "troupe-ttl-ms"
	// RedrivenForHeader has TOPIC/GROUP in a record that a redrive has returned. Other groups skip
	// it. It counts only in that topic and in a transaction, because programs copy headers.
	RedrivenForHeader = "troupe-redriven-for"
)

// The highest priority, and that of a record without one. Both are those of RabbitMQ's quorum
// queues.
const (
	PriorityMax     = 31
	DefaultPriority = 4
)

// Headers of a share group's dead letter (KIP-1191). Their values are text.
const (
	DeadHeaderPrefix     = "__dlq.errors."
	DeadTopicHeader      = DeadHeaderPrefix + "topic"
	DeadPartitionHeader  = DeadHeaderPrefix + "partition"
	DeadOffsetHeader     = DeadHeaderPrefix + "offset"
	DeadGroupHeader      = DeadHeaderPrefix + "group"
	DeadDeliveriesHeader = DeadHeaderPrefix + "delivery.count"
	DeadMessageHeader    = DeadHeaderPrefix + "message"
	// DeadOmittedHeader is Troupe's own. It has why the record could not be copied into its letter.
	DeadOmittedHeader = DeadHeaderPrefix + "omitted"
	// DeadErrorHeader is Troupe's own. It has the last error of a Go handler.
	DeadErrorHeader = DeadHeaderPrefix + "error"
	// DeadTopicIDHeader is Troupe's own. It has the id of the record's topic, as a UUID.
	DeadTopicIDHeader = DeadHeaderPrefix + "topic.id"
)

// The values of DeadMessageHeader. The first two are Kafka's.
const (
	DeadRejected       = "Offset rejected by client."
	DeadExhausted      = "Offset delivery count exceeded the threshold."
	DeadExpired        = "Offset expired."
	DeadCancelled      = "Offset cancelled."
	DeadPurged         = "Offset purged."
	DeadUnreadableTime = "Offset has a delivery time that cannot be read."
	DeadDistantTime    = "Offset is delayed for longer than share.delay.max.ms."
	DeadRetention      = "Offset reached the end of the topic's retention."
)
