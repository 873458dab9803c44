package setting

var brokerTopicLimits = []Setting{
	{Name: LimitReplicas, Type: Short, Default: "1", Min: 1, MinSet: true, Dynamic: ClusterWide, TroupeOnly: true,
		Doc: "Lowest replication factor that a topic may be given. See docs/operate/topic-limits.md."},
	{Name: LimitInSync, Type: Short, Default: "1", Min: 1, MinSet: true, Dynamic: ClusterWide, TroupeOnly: true,
		Doc: "Lowest min.insync.replicas that a topic may be given or inherit. A topic needs as many replicas."},
	{Name: LimitPartitions, Type: Int, Default: "-1", Validator: validateUnlimitedOrPositive,
		Dynamic: ClusterWide, TroupeOnly: true,
		Doc: "Most partitions that a topic may be given; -1 means no limit."},
	{Name: LimitNames, Type: String, Default: "", Validator: validateNamePattern,
		Dynamic: ClusterWide, TroupeOnly: true,
		Doc: "Regular expression (RE2) that the whole name of a new topic must match; empty allows every name."},
}

var topicGrowth = []Setting{
	{Name: PartitionsFixed, Type: Boolean, Default: "false", TroupeOnly: true,
		Doc: "Whether requests to add partitions are refused, so that each key keeps its partition. " +
			"An explicit false also allows them for a compacted topic or a NATS stream. See docs/develop/topics.md."},
}
