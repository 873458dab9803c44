package shares

const mib = 1 << 20

// Node has the shares of a node, in the order of the manual.
var Node []*Share

func ofNode(s Share) *Share {
	Node = append(Node, &s)
	return &s
}

// These shares stay in a node.
var (
	Producers = ofNode(Share{Name: "producers", Divisor: 4, Setting: "producer.state.max.bytes",
		Holds: "idempotent producers", WhenFull: "new producers are slowed down"})
	Groups = ofNode(Share{Name: "groups", Divisor: 8, Setting: "group.state.max.bytes",
		Holds: "groups with their offsets", WhenFull: "new groups are refused"})
	TransactionalIDs = ofNode(Share{Name: "transactional_ids", Divisor: 16, Setting: "transaction.state.max.bytes",
		Holds: "transactional IDs", WhenFull: "new IDs are refused"})
	Compaction = ofNode(Share{Name: "compaction", Divisor: 8, Min: 16 * mib, Max: 128 * mib,
		Setting: "log.cleaner.dedupe.buffer.size",
		Holds:   "the keys of logs that are being compacted", WhenFull: "compaction takes more passes"})
	RemoteCache = ofNode(Share{Name: "remote_cache", Divisor: 8, Min: 16 * mib, Max: 128 * mib,
		Setting: "remote.storage.cache.bytes",
		Holds:   "records that were read from the object store", WhenFull: "the oldest are dropped"})
	StreamIndexes = ofNode(Share{Name: "stream_indexes", Divisor: 4,
		Holds:    "the subjects, message IDs, schedules, TTLs and indexes of JetStream streams",
		WhenFull: "indexes move to files, and new message IDs, schedules and TTLs may get error 10167 (429)"})
	QueueIndexes = ofNode(Share{Name: "queue_indexes", Divisor: 8,
		Holds: "the priorities, times and keys of queued records", WhenFull: "later records wait"})
	BatchIndexes = ofNode(Share{Name: "batch_indexes", Divisor: 32, Max: 64 * mib,
		Holds: "indexes of the batches that queues deliver in parts", WhenFull: "workers get whole batches"})
	FetchSessions = ofNode(Share{Name: "fetch_sessions", Divisor: 8,
		Holds:    "the partitions that consumers fetch, at 1 KiB for each consumer and partition",
		WhenFull: "further consumers get no fetch session, and see new records up to 500 ms later"})
	Schemas = ofNode(Share{Name: "schemas", Divisor: 6, Max: 512 * mib, Setting: "registry.max.bytes",
		Holds: "the registry's schemas", WhenFull: "new schemas get error 42205"})
	ParsedSchemas = ofNode(Share{Name: "parsed_schemas", Divisor: 16, Max: 256 * mib,
		Holds: "parsed schemas", WhenFull: "schemas are parsed again"})
	Tails = ofNode(Share{Name: "tails", Divisor: 32,
		Holds:    "small batches that wait to be written to their logs, at most 64 MiB a core",
		WhenFull: "they are written sooner"})
)

// These shares pass through a node for Kafka clients and other nodes.
var (
	Requests = ofNode(Share{Name: "requests", Divisor: 4, Setting: "queued.max.request.bytes", InTransit: true,
		Holds: "requests of Kafka clients", WhenFull: "requests wait in their sockets"})
	Rewrites = ofNode(Share{Name: "rewrites", Divisor: 8, InTransit: true,
		Holds: "batches that the node compresses anew, or converts for old clients", WhenFull: "the request waits"})
	Decoders = ofNode(Share{Name: "decoders", Divisor: 8, InTransit: true,
		Holds: "decompression, and as much for records that are held whole", WhenFull: "the request waits"})
	Responses = ofNode(Share{Name: "responses", Divisor: 16, Max: 256 * mib, InTransit: true,
		Holds: "records that are copied into responses", WhenFull: "responses are written in smaller pieces"})
	Descriptions = ofNode(Share{Name: "descriptions", Divisor: 8, Min: 16 * mib, InTransit: true,
		Holds:    "large responses with metadata, settings, groups or offsets",
		WhenFull: "the request waits, and clients that do not read are disconnected"})
	RemoteResponses = ofNode(Share{Name: "remote_responses", Divisor: 8, Min: 16 * mib, Max: 128 * mib,
		Setting: "remote.storage.cache.bytes", InTransit: true,
		Holds:    "records from the object store that clients have not received",
		WhenFull: "the partition waits for a later fetch"})
	Uploads = ofNode(Share{Name: "uploads", Divisor: 8, Min: 12 * mib, Max: 96 * mib, InTransit: true,
		Holds:    "three objects that are written to the object store, unless `remote.storage.object.bytes` is set",
		WhenFull: "objects are smaller"})
	SentAhead = ofNode(Share{Name: "sent_ahead", Divisor: 16, InTransit: true,
		Holds: "records that leaders send ahead to this node", WhenFull: "replicas copy more slowly"})
	Followers = ofNode(Share{Name: "followers", Divisor: 8, InTransit: true,
		Holds: "copied records that wait for the disk", WhenFull: "replicas copy more slowly"})
	LinkWindow = ofNode(Share{Name: "link_window", Divisor: 32, Max: 64 * mib, InTransit: true,
		Holds: "the kernel's buffers of a link to another node", WhenFull: "replicas copy more slowly"})
)

// These shares pass through a node for NATS and registry clients.
var (
	NATSIncoming = ofNode(Share{Name: "nats_incoming", Divisor: 8, InTransit: true,
		Holds: "messages above 64 KiB that NATS clients are sending", WhenFull: "messages wait in their sockets"})
	NATSUnsynced = ofNode(Share{Name: "nats_unsynced", Divisor: 8, Max: 256 * mib, InTransit: true,
		Holds:    "published messages that wait for the disk",
		WhenFull: "error 10167 (429); publishers without a reply subject pause"})
	NATSUnread = ofNode(Share{Name: "nats_unread", Divisor: 4, Min: 32 * mib, InTransit: true,
		Holds:    "messages that NATS clients and leaf nodes have not read",
		WhenFull: "streams pause, and the slowest readers are disconnected"})
	NATSUnacked = ofNode(Share{Name: "nats_unacked", Divisor: 4, InTransit: true,
		Holds:    "JetStream's lists of messages that are unacknowledged, or due to a watcher",
		WhenFull: "consumers get fewer messages at a time, and new watchers may get error 10167 (429)"})
	RegistryBodies = ofNode(Share{Name: "registry_bodies", Divisor: 16, Min: 24 * mib, Max: 1024 * mib, InTransit: true,
		Holds:    "the schema registry's requests above 16 KiB, and as much for its responses",
		WhenFull: "a request waits, and a response is replaced by 429 or 503"})
)
