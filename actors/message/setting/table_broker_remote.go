package setting

// RemoteURL is the setting that gives a cluster an object store.
const RemoteURL = "remote.storage.url"

// brokerRemote has the settings of tiered storage.
var brokerRemote = []Setting{
	{Name: RemoteURL, Type: String, Default: "", TroupeOnly: true,
		Doc: "The object store of tiered topics, the same on all nodes: s3://BUCKET/PREFIX, " +
			"azblob://CONTAINER/PREFIX, gs://BUCKET/PREFIX or file:///PATH. Keys come from environment variables."},
	{Name: "remote.storage.endpoint", Type: String, Default: "", TroupeOnly: true,
		Doc: "The URL of the store's server. If empty, it comes from a variable such as AWS_ENDPOINT_URL, " +
			"or else is that of Amazon, Azure or Google."},
	{Name: "remote.storage.region", Type: String, Default: "", TroupeOnly: true,
		Doc: "The region of an S3 bucket. If empty, it is AWS_REGION, or else the one that the server reports."},
	{Name: "remote.storage.take.over.from", Type: String, Default: "", TroupeOnly: true,
		Doc: "The id of a lost cluster that holds the object store. Nodes then start and only read it, until troupe restore takes it over."},
	{Name: "remote.storage.cache.bytes", Type: Long, Default: "134217728", Min: 1 << 20, MinSet: true, TroupeOnly: true,
		Doc: "Memory for records that were read from the object store. " +
			"Unless it is set, a node with little memory takes less."},
	{Name: "remote.storage.object.bytes", Type: Int, Default: "33554432", Min: 1, MinSet: true, Max: 128 << 20, MaxSet: true,
		Dynamic: ClusterWide, TroupeOnly: true,
		Doc: "Bytes of records in one object. A partition uploads as soon as it has that many new ones. " +
			"Unless it is set, a node with little memory writes smaller objects."},
	{Name: "remote.storage.upload.interval.ms", Type: Long, Default: "600000", Min: 1, MinSet: true, Dynamic: ClusterWide, TroupeOnly: true,
		Doc: "Time after which a partition uploads new records that do not fill an object."},
	{Name: "remote.storage.collect.interval.ms", Type: Long, Default: "3600000", Min: 1, MinSet: true, Dynamic: ClusterWide, TroupeOnly: true,
		Doc: "Interval at which objects are deleted that no partition and no backup refers to."},
	{Name: "remote.log.manager.copy.max.bytes.per.second", Type: Long, Default: "9223372036854775807", Min: 1, MinSet: true,
		Dynamic: ClusterWide, Doc: "Limit on the rate at which a node uploads records."},
	{Name: "remote.log.manager.fetch.max.bytes.per.second", Type: Long, Default: "9223372036854775807", Min: 1, MinSet: true,
		Dynamic: ClusterWide, Doc: "Limit on the rate at which a node downloads records."},
	{Name: "remote.fetch.max.wait.ms", Type: Int, Default: "500", Min: 1, MinSet: true, Dynamic: ClusterWide,
		Doc: "Longest time that a fetch waits for the object store. The download goes on, and serves the next fetch."},
	{Name: "remote.fetch.paced.bytes.per.second", Type: Long, Default: "0", Min: 0, MinSet: true, TroupeOnly: true,
		Doc: "Rate that more than four connections share for records from the object store, while the node has producers. 0 is 64 MiB for each core."},
	{Name: "follower.fetch.last.tiered.offset.enable", Type: Boolean, Default: "true", Dynamic: ClusterWide,
		Doc: "Whether a new replica of a tiered partition starts where the object store ends. Kafka's default is false."},
}
