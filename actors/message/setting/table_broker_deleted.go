package setting

// The settings for deleted topics that can be undeleted.
const (
	DeletedTopicRetention  = "deleted.topic.retention.ms"
	DeletedTopicPartitions = "deleted.topic.max.partitions"
)

var brokerDeleted = []Setting{
	{Name: DeletedTopicRetention, Type: Long, Default: "86400000", MinSet: true, Dynamic: ClusterWide, TroupeOnly: true,
		Doc: "How long a deleted topic keeps its records, and can be undeleted. " +
			"With 0, a deletion is final. See docs/operate/undelete.md."},
	{Name: DeletedTopicPartitions, Type: Int, Default: "5000", Min: 1, MinSet: true, Dynamic: ClusterWide,
		TroupeOnly: true,
		Doc: "Most partitions that deleted topics may have together. Beyond that, tiny and short-lived " +
			"ones are purged first, then the oldest, but never those of the latest request."},
}
