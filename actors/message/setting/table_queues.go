package setting

// Settings of dead-letter topics (KIP-1191).
const (
	// DeadLetterTopic is the group's setting that names its dead-letter topic.
	DeadLetterTopic = "errors.deadletterqueue.topic.name"
	// DeadLetterTarget is the topic's setting that lets groups write dead letters to it.
	DeadLetterTarget = "errors.deadletterqueue.group.enable"
	// DeadLetterPrefix is the broker's setting with which the names of those topics begin.
	DeadLetterPrefix = "errors.deadletterqueue.topic.name.prefix"
	// DeadLetterAutoCreate is the broker's setting that creates them.
	DeadLetterAutoCreate = "errors.deadletterqueue.auto.create.topics.enable"
)

// brokerQueues has the defaults and limits for the delivery of records to share groups.
var brokerQueues = []Setting{
	{Name: "group.share.record.lock.duration.ms", Type: Int, Default: "30000", Min: 1000, MinSet: true, Max: 3600000, MaxSet: true,
		Doc: "Time that a member of a share group can hold a record before another member gets it."},
	{Name: "group.share.min.record.lock.duration.ms", Type: Int, Default: "15000", Min: 1000, MinSet: true, Max: 30000, MaxSet: true,
		Doc: "Minimum of the group setting share.record.lock.duration.ms."},
	{Name: "group.share.max.record.lock.duration.ms", Type: Int, Default: "60000", Min: 30000, MinSet: true,
		Max: lockMillisMax, MaxSet: true, Dynamic: ClusterWide,
		Doc: "Maximum of the group setting share.record.lock.duration.ms. Unless it is set, " +
			"a group with a dead-letter topic or a queue setting of Troupe's own can have 24 hours."},
	{Name: "group.share.delivery.count.limit", Type: Int, Default: "5", Min: 2, MinSet: true, Max: 10, MaxSet: true,
		Doc: "Maximum number of deliveries of a record in a share group."},
	{Name: "group.share.min.delivery.count.limit", Type: Int, Default: "2", Min: 2, MinSet: true, Max: 5, MaxSet: true,
		Doc: "Minimum of the group setting share.delivery.count.limit."},
	{Name: "group.share.max.delivery.count.limit", Type: Int, Default: "10", Min: 5, MinSet: true,
		Max: deliveriesMax, MaxSet: true, Dynamic: ClusterWide,
		Doc: "Maximum of the group setting share.delivery.count.limit. Unless it is set, " +
			"a group with a dead-letter topic or a queue setting of Troupe's own can have 100."},
	{Name: "group.share.partition.max.record.locks", Type: Int, Default: "2000", Min: 100, MinSet: true, Max: 10000, MaxSet: true,
		Doc: "Maximum number of records of a partition that a share group has locked at once."},
	{Name: "group.share.min.partition.max.record.locks", Type: Int, Default: "100", Min: 100, MinSet: true, Max: 2000, MaxSet: true,
		Doc: "Minimum of the group setting share.partition.max.record.locks."},
	{Name: "group.share.max.partition.max.record.locks", Type: Int, Default: "4000", Min: 2000, MinSet: true, Max: 10000, MaxSet: true,
		Doc: "Maximum of the group setting share.partition.max.record.locks."},
	{Name: "group.share.max.share.sessions", Type: Int, Default: "2000", Min: 1, MinSet: true,
		Doc: "Maximum number of share sessions of a node. Each member has one at every node that it fetches from."},
	{Name: "group.share.index.max.bytes", Type: Long, Default: "134217728", Min: 1 << 20, MinSet: true, TroupeOnly: true,
		Doc: "Memory for the priorities, times and keys of one share group's backlog in one partition. " +
			"Later records wait until it has room. Unless it is set, all groups together also stay within " +
			"an eighth of memory.limit.bytes."},
	{Name: DeadLetterPrefix, Type: String, Default: "dlq.", Dynamic: ClusterWide,
		Doc: "Text with which the name of a share group's dead-letter topic must begin. Empty allows any name."},
	{Name: DeadLetterAutoCreate, Type: Boolean, Default: "false", Dynamic: ClusterWide,
		Doc: "Whether a share group's dead-letter topic is created for its first dead letter. Unless it is set, " +
			"that is done only for a group that names none."},
	{Name: "share.coordinator.state.topic.num.partitions", Type: Int, Default: "50", Min: 1, MinSet: true,
		Doc: "Number of partitions of __share_group_state when it is created."},
	{Name: "share.coordinator.state.topic.replication.factor", Type: Short, Default: "3", Min: 1, MinSet: true,
		Doc: "Number of replicas of __share_group_state. With fewer brokers it has fewer, and gets more when nodes join."},
	{Name: "share.coordinator.state.topic.min.isr", Type: Short, Default: "2", Min: 1, MinSet: true,
		Doc: "min.insync.replicas of __share_group_state, if there are enough brokers."},
}

// topicQueues has the settings of a dead-letter topic.
var topicQueues = []Setting{
	{Name: DeadLetterTarget, Type: Boolean, Default: "false", Doc: "Whether share groups can write their dead letters to the topic."},
}

// groupQueues has a share group's settings for the delivery of records.
var groupQueues = []Setting{
	{Name: "share.record.lock.duration.ms", Type: Int, Default: "30000", Min: 1000, MinSet: true,
		Synonyms: []Synonym{{Name: "group.share.record.lock.duration.ms"}},
		Doc:      "Time that a member can hold a record before another member gets it."},
	{Name: "share.delivery.count.limit", Type: Int, Default: "5", Min: 2, MinSet: true, Synonyms: []Synonym{{Name: "group.share.delivery.count.limit"}},
		Doc: "Maximum number of deliveries of a record."},
	{Name: "share.partition.max.record.locks", Type: Int, Default: "2000", Min: 100, MinSet: true,
		Synonyms: []Synonym{{Name: "group.share.partition.max.record.locks"}},
		Doc:      "Maximum number of records of a partition that the group has locked at once."},
	{Name: "share.auto.offset.reset", Type: String, Default: "latest", Validator: validateOffsetReset,
		Doc: "Position at which a new share group starts: earliest, latest, or a duration before now, for example by_duration:PT1H."},
	{Name: "share.isolation.level", Type: String, Default: "read_uncommitted", Valid: []string{"read_committed", "read_uncommitted"},
		Doc: "Whether the share group reads records of open and aborted transactions. " +
			"With safeguards.enable the default is read_committed."},
	{Name: "share.renew.acknowledge.enable", Type: Boolean, Default: "true",
		Doc: "Whether members can extend the time that they hold a record."},
	{Name: "share.record.lock.keepalive.max.ms", Type: Long, Default: "0", Min: 0, MinSet: true, TroupeOnly: true,
		Doc: "Longest time for which the broker extends the locks of a member that is alive. 0 extends none."},
	{Name: "share.paused", Type: Boolean, Default: "false", TroupeOnly: true,
		Doc: "Whether members get no further records. They can still acknowledge those that they have."},
	{Name: finishedTopic, Type: String, TroupeOnly: true,
		Doc: "ID of the topic in which a deleted queue had finished jobs. The deletion sets it, so that " +
			"they do not run again without a reset."},
	{Name: "share.retention.hold.enable", Type: Boolean, Default: "false", TroupeOnly: true,
		Doc: "Whether the group's unfinished records stay in their topic beyond its retention.ms. Unless it is " +
			"set, safeguards.enable keeps them beyond the built-in retention while the group is in use."},
	{Name: "share.record.ttl.from", Type: String, Default: "timestamp", Valid: []string{"timestamp", "due"},
		TroupeOnly: true, Doc: "Whether a record's TTL counts from its timestamp, or from the end of its delay."},
	{Name: "share.priority.enable", Type: Boolean, Default: "false", TroupeOnly: true,
		Doc: "Whether records with a higher header troupe-priority, from 0 to 31, are delivered first. Records without it have 4."},
	{Name: DelayMax, Type: Long, Default: "0", Min: -1, MinSet: true, TroupeOnly: true,
		Doc: "Longest delay by the headers troupe-delay-ms and troupe-deliver-at. A longer one makes a dead letter. " +
			"0 ignores the headers, and -1 allows any delay. The default is -1 for " +
			"a group with a dead-letter topic or a queue setting of Troupe's own."},
	{Name: "share.record.ttl.ms", Type: Long, Default: "0", Min: -1, MinSet: true, TroupeOnly: true,
		Doc: "Time after its timestamp at which a waiting record expires. The header troupe-ttl-ms can shorten it. With 0 or -1 no record expires."},
	{Name: "share.retry.backoff.ms", Type: Long, Default: "0", Min: 0, MinSet: true, TroupeOnly: true,
		Doc: "Time that a record waits after its first failed delivery. It doubles with each further one. 0 delivers the record again at once."},
	{Name: "share.retry.backoff.max.ms", Type: Long, Default: "0", Min: 0, MinSet: true, TroupeOnly: true,
		Doc: "Longest time that a record waits after a failed delivery. 0 sets no limit."},
	{Name: "share.key.order.enable", Type: Boolean, Default: "false", TroupeOnly: true,
		Doc: "Whether a record waits until all earlier records with its key are finished."},
	{Name: DeadLetterTopic, Type: String, Default: "",
		Doc: "Topic for the records that are rejected, reach the delivery limit or expire. Empty only counts them. " +
			"With safeguards.enable the default is dlq.GROUP."},
	{Name: "errors.deadletterqueue.copy.record.enable", Type: Boolean, Default: "false",
		Doc: "Whether a dead letter has the key, the value and the headers of its record, and not only its position. " +
			"With safeguards.enable the default is true, if all readers of the letter may read the record."},
}
