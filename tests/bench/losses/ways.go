package main

// A client is a library whose driver is in the folder drivers.
type client struct{ name, title string }

var (
	java       = client{"java", "Java"}
	librdkafka = client{"librdkafka", "librdkafka"}
	sarama     = client{"sarama", "Sarama"}
	franz      = client{"franz-go", "franz-go"}
	kafkaJS    = client{"kafkajs", "KafkaJS"}
	kafkaGo    = client{"kafka-go", "kafka-go"}

	allClients   = []client{java, librdkafka, sarama, franz, kafkaJS, kafkaGo}
	usualClients = []client{java, librdkafka, sarama, franz, kafkaJS}
	shareClients = []client{java, librdkafka, franz}
)

// A way is a sequence of ordinary events in which a default client can lose a record, or get a
// wrong one. Its steps are the same for each client and each broker.
type way struct {
	name, title string
	// count is the format of a result, with the number of affected records and of all records.
	count   string
	clients []client
	// ages is set if the way runs on the cluster whose clock jumps ahead.
	ages bool
	run  func(*trial) result
}

const (
	skips   = "skips %d of %d"
	loses   = "loses %d of %d"
	aborted = "gets %d of %d aborted records"
)

// ways are in the order of the table.
var ways = []way{
	{name: "failover", title: "The leader crashes while its followers stall",
		count: loses, clients: usualClients, run: failover},
	{name: "acks-zero", title: "The same, with a client whose default is `acks=0`",
		count: loses, clients: []client{kafkaGo}, run: failover},
	{name: "damage", title: "The leader's disk changes stored records",
		count: "gets %d of %d changed records", clients: usualClients, run: damage},
	{name: "old-timestamps", title: "Records arrive with timestamps of last month",
		count: loses, clients: usualClients, run: oldTimestamps},
	{name: "omitted-setting", title: "A legacy `AlterConfigs` changes another setting of a topic without expiry",
		count: loses, clients: []client{librdkafka, sarama, kafkaJS}, ages: true, run: omittedSetting},
	{name: "deleted-topic", title: "A topic without expiry is deleted, and its producer creates it again",
		count: loses, clients: []client{java, librdkafka, sarama, kafkaJS}, ages: true, run: deletedTopic},
	{name: "deleted-keys", title: "A compacted topic gets another partition, and then keys are deleted",
		count: "misses %d of %d deletes", clients: usualClients, run: deletedKeys},
	{name: "new-group", title: "Records arrive before a group's first start",
		count: skips, clients: usualClients, run: firstStart("consume")},
	{name: "quiet-partition", title: "Records arrive in a quiet partition while the consumer restarts",
		count: skips, clients: usualClients, run: quietPartition},
	{name: "added-partition", title: "Records arrive in an added partition before the consumer notices it",
		count: skips, clients: usualClients, run: addedPartition},
	{name: "pattern", title: "Records arrive in a new topic before a pattern subscription notices it",
		count: skips, clients: []client{java, librdkafka, franz}, run: matchingTopic},
	{name: "recreated-topic", title: "A topic is deleted and created again under a group",
		count: skips, clients: usualClients, run: recreatedUnderGroup},
	{name: "recreated-assigned", title: "The same, under a consumer that assigns its partition itself",
		count: skips, clients: []client{java, librdkafka, sarama, franz}, run: recreatedUnderAssignment},
	{name: "early-commit", title: "A consumer crashes while it handles a record",
		count: skips, clients: usualClients, run: earlyCommit},
	{name: "aborted", title: "A transaction is aborted",
		count: aborted, clients: usualClients, run: abortedRecords("consume")},
	{name: "expired-offsets", title: "A group rests for eight days, on a topic without expiry",
		count: skips, clients: usualClients, ages: true, run: rest("consume", "retention.ms=-1")},
	{name: "resting-group", title: "A group rests for eight days, on a topic with the default retention",
		count: skips, clients: usualClients, ages: true, run: rest("consume")},
	{name: "lagging-group", title: "A running group falls eight days behind, with the default retention",
		count: skips, clients: usualClients, ages: true, run: laggingGroup},
	{name: "chosen-retention", title: "A retention that was set on the topic overtakes a group",
		count: skips, clients: usualClients, run: chosenRetention},
	{name: "new-share-group", title: "Jobs arrive before a share group's first start",
		count: skips, clients: shareClients, run: firstStart("work")},
	{name: "failed-jobs", title: "The jobs of a share group fail five times",
		count: loses, clients: shareClients, run: failedJobs},
	{name: "waiting-jobs", title: "The jobs of a share group wait for eight days",
		count: loses, clients: shareClients, ages: true, run: rest("work")},
	{name: "aborted-jobs", title: "A transaction with jobs of a share group is aborted",
		count: aborted, clients: shareClients, run: abortedRecords("work")},
}
