package shares

// Clients has the shares of the programs that are clients of the log, in the order of the manual.
var Clients []*Share

func ofClients(s Share) *Share {
	Clients = append(Clients, &s)
	return &s
}

// The shares of workers, commands and programs with the SDK.
var (
	Readers = ofClients(Share{Name: "readers", Divisor: 8,
		Holds: "fetched records after decompression", WhenFull: "fetches become smaller, and consumers take turns"})
	TaskBuffers = ofClients(Share{Name: "task_buffers", Divisor: 4, Setting: "buffer.bytes",
		Holds: "records that a worker's tasks have not written yet", WhenFull: "all tasks write smaller batches"})
	ProduceBuffer = ofClients(Share{Name: "produce_buffer", Divisor: 8, Min: 16 * mib, Max: 64 * mib,
		Setting: "buffer.memory",
		Holds:   "records that a client of the SDK has not sent yet", WhenFull: "`Produce` waits"})
	StreamApp = ofClients(Share{Name: "stream_app", Divisor: 2, Min: 8 * mib, Max: 256 * mib, Setting: "Config.Memory",
		Holds: "the stores and records of a stream application", WhenFull: "state goes to disk"})
	BackupCopies = ofClients(Share{Name: "backup_copies", Divisor: 2, Min: 40 * mib, Max: 320 * mib,
		Setting: "--parallel",
		Holds:   "a backup or restore, with 40 MiB for each partition", WhenFull: "fewer are copied at once"})
)

// The shares of the proxy, the console and mirrors.
var (
	ProxyRequests = ofClients(Share{Name: "proxy_requests", Divisor: 3, Max: 256 * mib,
		Holds: "the proxy's requests and responses", WhenFull: "a request waits, and then gets 503"})
	ProxyFetches = ofClients(Share{Name: "proxy_fetches", Divisor: 3, Min: 32 * mib, Max: 256 * mib,
		Holds: "the proxy's fetches, with 32 MiB for each", WhenFull: "a request waits, and then gets 503"})
	ConsoleFetches = ofClients(Share{Name: "console_fetches", Divisor: 4, Min: 24 * mib, Max: 96 * mib,
		Holds: "the console's fetches, with 24 MiB for each", WhenFull: "pages and searches take turns"})
	ConsoleBatch = ofClients(Share{Name: "console_batch", Divisor: 3, Min: 12 * mib, Max: 128 * mib,
		Holds: "the one batch above 12 MiB that the console reads", WhenFull: "a larger one is reported, and skipped"})
	MirrorFetches = ofClients(Share{Name: "mirror_fetches", Divisor: 8, Min: 16 * mib, Max: 72 * mib,
		Holds: "the compressed batches that a mirror copies", WhenFull: "a distant source is copied more slowly"})
)

// The smallest containers in which these programs withstand ordinary use.
const (
	WorkerNeeds   = 128 * mib
	ProxyNeeds    = 256 * mib
	ConsoleNeeds  = 256 * mib
	OperatorNeeds = 128 * mib
)
