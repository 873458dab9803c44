// Package workload holds the simulator's clients. They exchange real Kafka frames. They lose
// connections, time out and retry as real clients do, and record in a check.History what they have
// sent, the responses they got, and what they have read.
//
// A client knows only the protocol and the interface World.
package workload

import (
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/sim/check"
)

// World is the world as its clients see it.
type World interface {
	RegistryWorld
	// Now returns the time since the world began.
	Now() time.Duration
	// Millis returns the clients' clock in milliseconds since 1970.
	Millis() int64
	// After calls do once after d.
	After(d time.Duration, do func())
	// Rand returns the random stream of a name.
	Rand(name string) *rand.Rand
	// Nodes returns the number of nodes, whose ids begin at 1.
	Nodes() int
	// FaultsOver reports whether all faults are over. Slow clients then hurry.
	FaultsOver() bool
	// LostDisksKnown reports whether the cluster knows of every lost disk.
	LostDisksKnown() bool
	// Dial connects to a node. It never fails at once: h is notified instead.
	Dial(client string, node message.NodeID, h Handler) Conn
	// DialSecured is Dial for a listener at which clients must log in.
	DialSecured(client string, node message.NodeID, h Handler) Conn
	// Metadata returns the index of the metadata that a node has, and the number of the node's
	// start. Both are 0 while it is down.
	Metadata(node message.NodeID) (index int64, incarnation uint64)
	// DialNATS connects a NATS client.
	DialNATS() NATSConn
	// ReplacedLeader reports whether a node still has a lease and leads a topic's first partition,
	// although another node knows a later leader epoch.
	ReplacedLeader(topic string) bool
	// ReplacedWhilePaused is ReplacedLeader for a node that is paused.
	ReplacedWhilePaused(topic string) bool
	// Bucket returns the object store without its faults.
	Bucket() logview.Store
	// Note writes a line to the trace, if there is one.
	Note(format string, args ...any)
}

// Conn is the client's handle of a connection.
type Conn interface {
	// Send sends one request without its length prefix.
	Send(frame []byte)
	// Close closes the connection. The handler is not called any more.
	Close()
}

// Handler gets the events of a connection.
type Handler interface {
	// Received takes one response without its length prefix. The handler owns the bytes.
	Received(frame []byte)
	// Closed is called when the other side has ended the connection.
	Closed()
}

// Client is a simulated client.
type Client interface {
	// Name returns the client's name, which is unique in its world.
	Name() string
	// Start starts the client's work.
	Start()
	// Heal is called when the faults are over. The client must then finish its work.
	Heal()
	// Waiting returns what the client is still waiting for; empty when it has finished.
	Waiting() string
	// Stop ends the client and closes its connections.
	Stop()
}

// Spec describes a client. It is plain data, so that it can be stored and shrunk.
type Spec struct {
	Name  string
	Kind  Kind
	Topic int    // index of the scenario's topic
	Lanes []int  `json:",omitempty"` // its partitions; the nodes of a Registrant or a Drainer
	Group string `json:",omitempty"` // its consumer group, its chain, or its context
	// Bootstrap is the node at which a steady client begins (habits.go); 0: it is not steady.
	Bootstrap message.NodeID `json:",omitempty"`

	Modern    bool `json:",omitempty"` // KIP-848 for groups; version 2 for transactions (KIP-890)
	Committed bool `json:",omitempty"` // read_committed, for a consumer
	// Software is the client software name that it sends. The broker holds heartbeats by it. Empty:
	// none is sent.
	Software string `json:",omitempty"`
	Static   bool   `json:",omitempty"` // has a group instance id

	Acks       int16 `json:",omitempty"`
	Idempotent bool  `json:",omitempty"`
	InFlight   int   `json:",omitempty"` // batches of a partition
	Records    int   `json:",omitempty"` // in a batch, at most
	Bytes      int   `json:",omitempty"` // in a record's value, at most
	Codec      uint8 `json:",omitempty"`
	Careless   bool  `json:",omitempty"` // its library writes wrong batches
	// Stutter sends some requests twice, as a client that retries too early does.
	Stutter bool `json:",omitempty"`

	PaceMillis     int  `json:",omitempty"` // average rest between requests
	PatienceMillis int  `json:",omitempty"` // request timeout
	WaitMillis     int  `json:",omitempty"` // longest wait of a fetch; an operator's first rest
	MinBytes       int  `json:",omitempty"`
	MaxBytes       int  `json:",omitempty"`
	Session        bool `json:",omitempty"`
	// Copies is the replication factor and min.insync.replicas of the topics that an admin creates;
	// 0 means 1.
	Copies int `json:",omitempty"`
	// OnlyConfigs: an admin does nothing but change configs and check them.
	OnlyConfigs bool `json:",omitempty"`
	// Queue: the stream is a work queue; that of a Mirrorer has interest retention.
	Queue bool `json:",omitempty"`
	// RepeatsAcks: a Streamer acknowledges after each of its requests, until that is confirmed.
	RepeatsAcks bool `json:",omitempty"`
	// Tiered: the topics that it creates are tiered.
	Tiered bool `json:",omitempty"`
	// Cold: a consumer often goes back to an earlier offset.
	Cold bool `json:",omitempty"`
	// AheadMillis is how far in the future a producer's timestamps are.
	AheadMillis int `json:",omitempty"`
	// Mishaps is the number of a Worker's steps of which one goes wrong; 0: none does.
	Mishaps int `json:",omitempty"`
	// Prefetches: a Worker fetches while it has jobs. ExactLimit: it asks for no more than Records.
	Prefetches, ExactLimit bool `json:",omitempty"`
	// Resumes: like the Go worker, a Worker takes its jobs along to their next leader, reports
	// errors, and returns jobs when it stops. Flawless: no handler of its own fails.
	Resumes, Flawless bool `json:",omitempty"`
	// DeployMillis is the average time between two orderly stops of a Worker; 0: it has none.
	DeployMillis int `json:",omitempty"`
	// Poison is the most poison jobs that a JobProducer writes.
	Poison int `json:",omitempty"`
	// Actions lists what a QueueOperator draws from, or the one request of a Greedy client.
	Actions []string `json:",omitempty"`
	Version int16
	// MovesDeleted has an Undeleter move the replicas of its topic while that is deleted.
	MovesDeleted bool `json:",omitempty"`
	// KeepsIDs has an Undeleter produce by topic id, also by the id of an earlier name.
	KeepsIDs bool `json:",omitempty"`
	// Throttled has the followers of an Undeleter's topics catch up at the throttled rate.
	Throttled bool `json:",omitempty"`
	// FullDisks is set for an Undeleter if disks run short, so that its topic may be purged early.
	FullDisks bool `json:",omitempty"`
	// Blocks has a Guard block and unblock the guests too.
	Blocks bool `json:",omitempty"`
	// Connections is how many a Greedy client has, and QuotaBytes its producer_byte_rate; 0: none.
	Connections, QuotaBytes int `json:",omitempty"`
}

// Kind names a kind of client. The values are part of stored scenarios.
type Kind string

// The kinds of clients.
const (
	Producer     Kind = "producer"
	Consumer     Kind = "consumer"
	Admin        Kind = "admin"
	Hostile      Kind = "hostile"
	Stubborn     Kind = "stubborn"
	Member       Kind = "member"
	Operator     Kind = "operator" // administers a cluster
	MarkerWriter Kind = "marking"  // transactions without a coordinator
	Source       Kind = "source"   // writes the first topic of a chain
	Copier       Kind = "link"     // copies records in a chain
	GroupCopier  Kind = "joiner"   // copies as a member of a group
	Reader       Kind = "reader"   // reads both topics of a chain
	Streamer     Kind = "streamer" // a NATS client
	Bucket       Kind = "bucket"   // a NATS client with a key-value bucket
	Deleter      Kind = "deleter"  // a NATS client that deletes messages of a stream with limits
	Mirrorer     Kind = "mirrorer" // a NATS client with a mirror and a source
	Sharer       Kind = "sharer"   // a Kafka producer and a NATS client with one stream
	Editor       Kind = "editor"   // changes a Kafka client's topic as a NATS client
	Guard        Kind = "guard"    // changes access rules and passwords
	Guest        Kind = "guest"    // a client with limited rights
	Tenant       Kind = "tenant"   // fills a budget

	Greedy    Kind = "greedy"    // takes as much of a node's memory as it can get
	Describer Kind = "describer" // asks for settings

	Registrant   Kind = "registrant"    // a client of the schema registry
	SchemaCopier Kind = "schema-copier" // writes _schemas past the registry

	ValidatedProducer Kind = "validated-producer" // registers schemas and writes records with them

	TierSwitcher Kind = "tier-switcher" // switches the tiering of a topic on and off
	Cutter       Kind = "cutter"        // takes the cuts of backups through a chain
	Holder       Kind = "holder"        // has a leader keep its log, as a backup does
	// Restorer backs up a tiered partition, and restores it under another name.
	Restorer Kind = "restorer"

	Undeleter Kind = "undeleter" // deletes its topic within transactions, and brings it back
	Latecomer Kind = "latecomer" // a group's member that adds partitions and creates its topic again

	Creator Kind = "creator" // creates its topic during the faults, and writes to it
	Drainer Kind = "drainer" // drains a node of a cluster in racks

	JobProducer Kind = "job-producer" // writes the records of a queue
	Worker      Kind = "worker"       // a member of a share group
	QueueAdmin  Kind = "queue-admin"  // sets the settings of share groups

	QueueOperator Kind = "queue-operator" // changes a share group and its topic while workers run
)

// New returns a client. topics are those of the scenario.
func New(w World, h *check.History, s Spec, topics []*check.Topic) Client {
	if s.Bootstrap != 0 {
		w = &steadyWorld{World: w, spec: s}
	}
	switch s.Kind {
	case ConfigChanger, RetentionCut, TopicDeleter, RecordsDeleter:
		return &change{connection: newConnection(w, h, s.Name), spec: s, topic: topics[s.Topic]}
	case Producer:
		return newProducer(w, h, s, topics[s.Topic])
	case Creator:
		return &creator{producer: newProducer(w, h, s, topics[s.Topic])}
	case Drainer:
		return newDrainer(w, h, s)
	case Consumer:
		return newConsumer(w, h, s, topics[s.Topic])
	case Admin:
		return newAdmin(w, h, s, topics)
	case Member:
		if s.Modern {
			return newConsumerMember(w, h, s, topics[s.Topic])
		}
		return newClassicMember(w, h, s, topics[s.Topic])
	case Operator:
		return newOperator(w, h, s, topics)
	case MarkerWriter:
		return newMarkerWriter(w, h, s, topics[s.Topic])
	case Source:
		return newSource(w, h, s)
	case Copier:
		return newCopier(w, h, s)
	case GroupCopier:
		if s.Modern {
			return newConsumerGroupCopier(w, h, s)
		}
		return newClassicGroupCopier(w, h, s)
	case Reader:
		return newChainReader(w, h, s)
	case Streamer, Deleter, Mirrorer, Sharer, Editor, Bucket:
		return newNATSUser(w, h, s)
	case Registrant, ValidatedProducer, SchemaCopier:
		return newSchemaUser(w, h, s)
	case TierSwitcher:
		return newTierSwitcher(w, h, s, topics[s.Topic])
	case Undeleter:
		return newUndeleter(w, h, s)
	case Latecomer:
		return newLatecomer(w, h, s)
	case Cutter:
		return newCutter(w, h, s)
	case Holder:
		return &holder{connection: newConnection(w, h, s.Name), spec: s, source: topics[s.Topic]}
	case Restorer:
		return &restorer{connection: newConnection(w, h, s.Name), spec: s, source: topics[s.Topic], bucket: w.Bucket()}
	case JobProducer, Worker, QueueAdmin, QueueOperator:
		return newQueueClient(w, h, s)
	case Guard:
		return newGuard(w, h, s, topics[s.Topic:])
	case Guest:
		return newGuest(w, h, s, topics[s.Topic:])
	case Tenant:
		return newTenant(w, h, s)
	case Stubborn:
		return newStubborn(w, h, s, topics[s.Topic])
	case Hostile:
		return newHostile(w, s)
	case Greedy:
		return newGreedy(w, h, s, topics[s.Topic])
	case Describer:
		return &describer{connection: newConnection(w, h, s.Name), spec: s, topic: topics[s.Topic]}
	}
	panic(fmt.Sprintf("workload: there is no client kind %q", s.Kind))
}

func newNATSUser(w World, h *check.History, s Spec) Client {
	switch s.Kind {
	case Streamer:
		return newStreamClient(w, h, s)
	case Deleter:
		return &deleterClient{natsClient: newNATSClient(w, h, s)}
	case Mirrorer:
		return &mirrorClient{natsClient: newNATSClient(w, h, s)}
	case Sharer:
		return newSharer(w, h, s)
	case Editor:
		return newEditorClient(w, h, s)
	}
	return &bucketClient{natsClient: newNATSClient(w, h, s)}
}

func newSchemaUser(w World, h *check.History, s Spec) Client {
	switch s.Kind {
	case Registrant:
		return &registrant{connection: newConnection(w, h, s.Name), spec: s}
	case ValidatedProducer:
		return &validatedProducer{registrant: registrant{connection: newConnection(w, h, s.Name), spec: s}, leader: firstNode}
	}
	return &schemaCopier{connection: newConnection(w, h, s.Name), spec: s}
}

func newQueueClient(w World, h *check.History, s Spec) Client {
	switch s.Kind {
	case JobProducer:
		return newJobProducer(w, h, s)
	case Worker:
		return newWorker(w, h, s)
	case QueueOperator:
		return newQueueOperator(w, h, s)
	}
	return &queueAdmin{connection: newConnection(w, h, s.Name), spec: s, queue: h.Queue}
}
