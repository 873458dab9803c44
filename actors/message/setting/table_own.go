package setting

// topicOwn has the topic settings that only Troupe has.
var topicOwn = []Setting{
	{Name: "durability", Type: String, Default: "fsync", Valid: []string{"fsync", "replicated"}, Synonyms: []Synonym{{Name: "log.durability"}}, TroupeOnly: true,
		Doc:       "fsync: a record is acknowledged when it is synced to disk on the replicas that acks names. replicated: when it is in their page caches, as in Kafka.",
		SimValues: []string{"replicated"}},
	{Name: MinInsyncRacks, Type: Int, Default: "1", Min: 1, MinSet: true, Synonyms: []Synonym{{Name: MinInsyncRacks}}, TroupeOnly: true,
		Doc: "Minimum number of racks with an in-sync replica. With fewer, writes with acks=all are refused. " +
			"A partition with fewer replicas needs a rack for each. A node without broker.rack is in none. " +
			"Unless it is set, a partition in three racks that needs two in-sync replicas needs two racks. " +
			"See docs/operate/racks.md."},
	{Name: "deletion.protection", Type: Boolean, Default: "false", TroupeOnly: true,
		Doc: "Whether requests to delete the topic, delete its records or purge its stream are refused. " +
			"Retention and compaction still apply. See docs/develop/topics.md."},
	{Name: "retention.paused.until", Type: String, Default: "", Validator: validateTime, TroupeOnly: true,
		Doc: "Time before which neither retention.ms nor a stream's max_age deletes records, such as " +
			"2027-01-31T18:00:00Z. Compaction keeps tombstones until then. " +
			"A restore or an undelete of old records sets it. See docs/operate/backup.md."},
	{Name: "origin.topics", Type: List, Default: "", TroupeOnly: true,
		Doc: "Topics whose records were copied into this one. The console applies their masking rules here too. " +
			"A restore under another name sets it. See docs/operate/console-reference.md."},
	{Name: "nats.subjects", Type: List, Default: "", Validator: validateSubjects, TroupeOnly: true,
		Doc: "Subjects that NATS clients publish to this topic, for example orders.>. With them, the topic is a JetStream stream. A comma within a subject is written \\x2C. See docs/develop/nats.md."},
	{Name: "nats.prefix", Type: String, Default: "", Validator: validatePrefix, TroupeOnly: true,
		Doc: "Prefix that turns a record key into a NATS subject, including the final dot. Empty uses the common " +
			"prefix of nats.subjects, and a single dot means no prefix. The broker pins it when new subjects " +
			"would change it. Changing it changes the subjects of existing records."},
	{Name: NATSHistory, Type: List, Default: "", TroupeOnly: true,
		Doc: "Subjects and subject mappings from the stream's earlier settings, sources or backups. The broker " +
			"maintains it, so that ACLs that deny subjects also cover old messages. See docs/operate/security.md."},
	{Name: "nats.stream", Type: String, Default: "", Validator: validateStream, TroupeOnly: true,
		Doc: "Configuration of the JetStream stream, as JSON. JetStream clients set it."},
}

// brokerOwn has the broker settings that only Troupe has.
var brokerOwn = []Setting{
	{Name: "log.durability", Type: String, Default: "fsync", Valid: []string{"fsync", "replicated"}, Dynamic: ClusterWide, TroupeOnly: true,
		Doc: "The default for the topic setting durability."},
	{Name: "disk.reserve.bytes", Type: Long, Default: "-1", Min: -1, MinSet: true, TroupeOnly: true,
		Doc: "Free disk space at which records are refused with a retriable error. It is kept for replication, " +
			"offset commits, metadata, retention and compaction. -1 stands for a 16th of the disk, at most 2 " +
			"GiB. Other values are clamped to between 1 MiB and half of the disk."},
	{Name: "disk.reserve.topics", Type: List, Default: "", TroupeOnly: true,
		Doc: "Topics that take records below disk.reserve.bytes, as __consumer_offsets does. List only small " +
			"topics that consumers need to go on, such as the offsets of connectors."},
	{Name: "journal.file.bytes", Type: Long, Default: "67108864", Min: 1 << 16, MinSet: true, Max: 1 << 32, MaxSet: true, TroupeOnly: true,
		Doc:       "Size of a journal file. The journal makes small appends of many partitions durable with one sync.",
		SimValues: []string{"65536", "1048576"}},
	{Name: "journal.round.interval.ms", Type: Int, Default: "0", Min: 0, MinSet: true, Max: 100, MaxSet: true,
		TroupeOnly: true,
		Doc: "Minimum time between journal syncs under a steady load of small writes. That saves CPU time, and " +
			"adds up to this time to an acknowledgement. The node leaves it out if it slows producers down. " +
			"With 0, a sync always begins at once.",
		SimValues: []string{"0", "50"}},
	{Name: "journal.files", Type: Int, Default: "0", Min: 0, MinSet: true, Max: 1024, MaxSet: true, TroupeOnly: true,
		Doc:       "Number of journal files, at least 2. They are written in rotation, and created when they are needed. 0 stands for 4 to 16 files, by the size of the disk.",
		SimValues: []string{"2", "3"}},
	{Name: "nats.listener", Type: String, Default: "", TroupeOnly: true,
		Doc: "Address for NATS clients, for example 127.0.0.1:4222. Empty switches it off."},
	{Name: "nats.cluster.listen", Type: String, Default: "", TroupeOnly: true,
		Doc: "Address for NATS routes from other nodes, HOST:PORT. Empty means a free port at the host of " +
			"cluster.listen."},
	{Name: "nats.websocket.listener", Type: String, Default: "", TroupeOnly: true,
		Doc: "Address for NATS clients that use WebSocket, as in browsers, HOST:PORT. It needs nats.listener. Empty switches it off."},
	{Name: "nats.websocket.origins", Type: List, Default: "", TroupeOnly: true,
		Doc: "Websites whose pages may connect to nats.websocket.listener, for example https://shop.example. * allows all. Empty allows only pages of the same host and port."},
	{Name: "nats.subjects.memory.bytes", Type: Int, Default: "67108864", Min: 1, MinSet: true, TroupeOnly: true,
		Doc: "Memory that each stream uses for the state of its subjects, about 30 bytes and the key for each. " +
			"Above it, the states are written to files beside the log. New subjects take more memory while " +
			"that happens, or while the disk is full. Unless it is set, all streams together also stay within " +
			"a quarter of memory.limit.bytes."},
	{Name: "nats.leaf.listener", Type: String, Default: "", TroupeOnly: true,
		Doc: "Address at which other NATS servers connect as leaf nodes, HOST:PORT. It needs nats.listener. Empty switches it off."},
	{Name: "nats.security.protocol", Type: String, Null: true, Valid: SecurityProtocols, TroupeOnly: true,
		Doc: "How nats.listener and nats.websocket.listener encrypt connections and authenticate clients, with " +
			"the settings of a Kafka listener that is named NATS. With SASL, clients connect with a user and a " +
			"password. By default it follows the first Kafka listener that needs a password or a certificate, " +
			"preferring one with TLS. If none authenticates, it follows the first listener."},
	{Name: "nats.private.inboxes", Type: Boolean, Default: "false", TroupeOnly: true,
		Doc: "Whether a NATS client may subscribe only to inboxes that begin with _INBOX. and its user name, unless it may read all topics. It needs authorizer.class.name. Records are protected without it; it also hides the responses that clients send to each other."},
	{Name: "registry.listener", Type: String, Default: "", TroupeOnly: true,
		Doc: "Address of the schema registry, for example localhost:8081. Empty switches it off. " +
			"See docs/develop/schemas.md."},
	{Name: "registry.security.protocol", Type: String, Null: true, Valid: SecurityProtocols, TroupeOnly: true,
		Doc: "How registry.listener encrypts connections and authenticates clients, with the settings of a Kafka " +
			"listener that is named REGISTRY. With SASL, clients send a password (basic authentication) or a " +
			"bearer token. By default it follows the first Kafka listener with authentication, preferring one " +
			"with TLS. If none authenticates, it follows the first listener."},
	{Name: "registry.max.bytes", Type: Long, Default: "536870912", Min: 1, MinSet: true, TroupeOnly: true,
		Doc: "Memory that the schemas may take on each node. At this limit, the registry accepts no changes " +
			"except deletions. Unless it is set, it is at most a sixth of memory.limit.bytes."},
	{Name: "mirror.secret.dirs", Type: List, Default: "/etc/troupe/mirror-secrets", TroupeOnly: true,
		Doc: "Directories whose files a mirror may use to log in to its source. Anyone who may create mirrors " +
			"can send them to mirror.secret.hosts. See docs/operate/from-hosted-kafka.md."},
	{Name: "mirror.secret.variables", Type: List, Default: "MIRROR_SECRET_*", TroupeOnly: true,
		Doc: "Environment variables that a mirror may use to log in to its source. * matches any characters."},
	{Name: "mirror.secret.hosts", Type: List, Default: "*", TroupeOnly: true,
		Doc: "Brokers and token issuers to which a mirror may send a secret from this node's files or variables, " +
			"as HOST or HOST:PORT. * matches any characters."},
	{Name: MirrorLoginEncryption, Type: Boolean, Default: "true", Dynamic: ClusterWide, TroupeOnly: true,
		Doc: "Whether a mirror's login is encrypted in the metadata."},
	{Name: "mirror.login.key", Type: Password, Default: "", TroupeOnly: true,
		Doc: "Secret that encrypts the logins of mirrors, the same on all nodes. If it is empty, cluster.secret " +
			"is used. A node without a cluster keeps its own in the file mirror.key."},
	{Name: "mirror.login.old.key", Type: Password, Default: "", TroupeOnly: true,
		Doc: "Former value of mirror.login.key or cluster.secret, for the logins that were encrypted with it."},
	{Name: "mirror.aws.identities", Type: List, Default: "default", TroupeOnly: true,
		Doc: "AWS identities of this node that a mirror may use for an IAM login: default, profile:NAME, " +
			"or the ARN of a role. * matches any characters. Empty allows none."},
	{Name: "mirror.aws.hosts", Type: List, Default: "", TroupeOnly: true,
		Doc: "Brokers at which a mirror may log in with mirror.aws.identities, as HOST or HOST:PORT. " +
			"* matches any characters. Empty means the brokers of Amazon MSK, over TLS."},
	{Name: "http.security.protocol", Type: String, Null: true, Valid: SecurityProtocols, TroupeOnly: true,
		Doc: "How http.listener encrypts connections and authenticates clients, with the settings of a Kafka " +
			"listener that is named HTTP. With SASL, requests need a login and Describe on the cluster. By " +
			"default, an address beyond localhost follows the first Kafka listener with authentication, " +
			"preferring one with TLS; otherwise it is PLAINTEXT. /healthz and /readyz need neither a login nor " +
			"TLS, and the console has its own login."},
	{Name: "http.listener", Type: String, Default: "localhost:9644", TroupeOnly: true,
		Doc: "Address of the console, /metrics, /healthz and /readyz. An empty host means every address. An empty value switches them off."},
	{Name: "console.enabled", Type: Boolean, Default: "true", TroupeOnly: true,
		Doc: "Whether the web console is served at http.listener."},
	{Name: "console.cluster.name", Type: String, Default: "", TroupeOnly: true,
		Doc: "Name of the cluster, such as production, which the console shows on every page and confirmation."},
	{Name: "console.read.only", Type: Boolean, Default: "false", TroupeOnly: true,
		Doc: "Whether this node's console refuses every change, whatever permissions the user has."},
	{Name: "console.connect.url", Type: List, Default: "", TroupeOnly: true,
		Doc: "REST URLs of one Connect cluster (troupe connect or Kafka Connect) to show in the console. The " +
			"console forwards each user's password only if all URLs use https or localhost."},
	{Name: "console.connect.ca", Type: String, Default: "", TroupeOnly: true,
		Doc: "PEM file with the CA certificates to trust for console.connect.url. Empty uses the system's trust " +
			"store."},
	{Name: "console.hosts", Type: List, Default: "", TroupeOnly: true,
		Doc: "Host names that browsers on other machines or behind a proxy may use for the console. If it is " +
			"empty, remote access needs a login and TLS. If no listener has logins, everybody who reaches " +
			"http.listener can then do everything."},
	{Name: "http.profile", Type: Boolean, Default: "false", TroupeOnly: true,
		Doc: "Whether /debug/pprof is served at http.listener, with Go's CPU and memory profiles."},
	{Name: "http.partition.metrics", Type: Boolean, Default: "true", TroupeOnly: true,
		Doc: "Whether /metrics has series for each partition. With tens of thousands of partitions, they are nearly all of the response."},
	{Name: "http.usage.metrics.max", Type: Int, Default: "2000", Min: 0, MinSet: true, TroupeOnly: true,
		Doc: "Number of topics, and of users, whose bytes and records a node counts by name. Further ones share " +
			"the name (other)."},
	{Name: "otel.endpoint", Type: String, Default: "", TroupeOnly: true,
		Doc: "URL to which OpenTelemetry traces are sent over OTLP/HTTP, for example http://localhost:4318. Empty records no traces."},
	{Name: "otel.sample.ratio", Type: Double, Default: "0.01", Min: 0, MinSet: true, Max: 1, MaxSet: true, TroupeOnly: true,
		Doc: "Share of requests that are traced. A request whose client already started a trace continues it."},
	{Name: LogLevel, Type: String, Default: "info", Valid: []string{"debug", "info", "warn", "error"},
		Dynamic: ClusterWide, TroupeOnly: true,
		Doc: "Minimum severity of the lines in the broker's own log. A change while it runs never hides lines " +
			"of the audit log."},
	{Name: "log.format", Type: String, Default: "text", Valid: []string{"text", "json"}, TroupeOnly: true,
		Doc: "Format of the broker's own log."},
	{Name: "files.open.max", Type: Int, Default: "0", Min: 0, MinSet: true, TroupeOnly: true,
		Doc:       "Maximum number of files in the data directory that are kept open. 0 means half of the process's limit.",
		SimValues: []string{"4", "16"}},
	{Name: "memory.limit.bytes", Type: Long, Default: "0", Min: 0, MinSet: true, TroupeOnly: true,
		Doc: "Soft memory limit of the process. Near it, Go's garbage collector works harder. 0 means half of the memory of the machine or its cgroup."},
}

// MirrorLoginEncryption is the setting by which the metadata has no login of a mirror in clear.
const MirrorLoginEncryption = "mirror.login.encryption.enable"
