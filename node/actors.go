package node

import (
	"cmp"
	"time"

	"github.com/troupe-broker/troupe/actors/broker"
	"github.com/troupe-broker/troupe/actors/broker/access"
	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/controller"
	"github.com/troupe-broker/troupe/actors/coordinator"
	"github.com/troupe-broker/troupe/actors/coordinator/brain"
	"github.com/troupe-broker/troupe/actors/coordinator/group"
	"github.com/troupe-broker/troupe/actors/coordinator/streamstate"
	"github.com/troupe-broker/troupe/actors/coordinator/txn"
	"github.com/troupe-broker/troupe/actors/disk"
	"github.com/troupe-broker/troupe/actors/jetstream"
	"github.com/troupe-broker/troupe/actors/jetstream/author"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/restart"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/actors/message/usage"
	"github.com/troupe-broker/troupe/actors/partition"
	"github.com/troupe-broker/troupe/actors/registry"
	"github.com/troupe-broker/troupe/actors/registry/subjects"
	"github.com/troupe-broker/troupe/actors/registry/validation"
	"github.com/troupe-broker/troupe/actors/share"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/internal/memory/shares"
	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/persistence/bufpool"
	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

var _ disk.Metadata = (*image.Image)(nil)

// Parts configure a node's actors, on the real stage and on the simulated one.
type Parts struct {
	Config *Config
	// Spans records the spans of traced requests; nil if there is no tracing.
	Spans message.SpanRecorder
	// Parallel is how many files are synced at a time. 0 is the disk's default; the simulator needs
	// 1.
	Parallel int
	// RoundBytes limits the rounds of the journal. 0 is the disk's default; the simulator needs less.
	RoundBytes int64
	// BulkBytes is that of disk.Options. The simulator needs less than the default.
	BulkBytes int64
	// Tails is that of disk.Options; by default they get a share of MemoryBytes.
	Tails vfs.TailOptions
	// NoZerosAhead is that of journal.Options. The simulator tries both.
	NoZerosAhead bool
	// AlwaysPacks has the journal compress on any disk. The simulator tries both.
	AlwaysPacks bool
	// MemoryBytes is the memory limit, of which the actors get their shares.
	MemoryBytes int64
	// Cores is the number of processors that the node may use; 0 in the simulator.
	Cores int
	// Usage counts the state that clients create. If it is nil, Raise makes the ledgers.
	Usage *usage.Node
	// Restart bounds the work after a crash. The simulator needs less than the defaults.
	Restart restart.Limits
	// IndexBlock is the number of messages in a block of a stream's index. 0 is the default; the
	// simulator needs less.
	IndexBlock int
	// PartSequences is the range of a part of a NATS consumer's stored progress, in the same way.
	PartSequences uint64
	// BeforeStream is called before a stream is made on a node of a cluster that has no listener for
	// NATS clients. If it is nil, such a node has no streams.
	BeforeStream func()
	// ImageChanged is that of broker.Options.
	ImageChanged func()
	// Parser parses schemas for all actors. If it is nil, there is no registry actor: the simulator
	// has one only in worlds with schemas.
	Parser subjects.Parser
	// Validator checks the messages of streams against schemas. It may be nil if Parser is.
	Validator *validation.Validator
	// Store is the object store of tiered topics; nil if there is none. The stage then needs
	// more workers: see [Offloads].
	Store logview.Store
	// Directory is the id of the data directory.
	Directory message.TopicID
	// Contacts are nodes of the metadata quorum, for a node outside of it.
	Contacts []message.NodeID
	// Cluster is the id of the cluster. If it is empty, a new cluster draws its own.
	Cluster string
	// Level is the feature level that the node reports. 0 is the newest; the simulator tries others.
	Level message.Level
	// Version is the version that the node reports. The simulator's is fixed, because a seed must give
	// the same run in every build.
	Version string
}

// Raise spawns a node's actors, in the order of their dependencies. stage.Close stops them in the
// opposite order.
//
// The real node and the simulator both call it. These actors are spawned nowhere else.
func Raise(s stage.Stage, p Parts) {
	l := p.Config.Layers()
	n := s.Node()
	if p.Usage == nil {
		p.Usage = usage.New(l, p.MemoryBytes)
	}
	s.Spawn(message.DiskAt(n), disk.New(p.diskOptions(l)))
	s.Spawn(message.ControllerAt(n), func() stage.Actor {
		return controller.New(controller.Options{
			Directory:     p.Directory,
			Contacts:      p.Contacts,
			Cluster:       p.Cluster,
			Release:       p.release(l),
			Static:        p.Config.Values,
			SnapshotBytes: l.Number("metadata.log.max.record.bytes.between.snapshots"),
		})
	})
	if l.Text("nats.listener") != "" {
		s.Spawn(message.StreamsAt(n), jetstream.NewStreams(p.Usage.Streams))
	}
	if p.Parser != nil {
		rules := subjects.Rules{Parser: p.Parser, BytesMax: l.Share(shares.Schemas, p.MemoryBytes)}
		s.Spawn(message.RegistryAt(n), registry.New(registry.Options{Static: p.Config.Values, Rules: rules}))
	}
	if p.Store != nil {
		p.raiseTier(s, l)
	}
	s.Spawn(message.SharesAt(n), share.NewRouter(p.Config.Values, p.Usage.QueueIndexes))
	replica, groups, transactions := p.partitionOptions(l), groupSettings(l), txnSettings(l)
	groups.MembersBytesMax = max(p.Usage.Groups.Limit().Bytes, membersBytesMin)
	if l.Bool(setting.Safeguards) && !l.IsSet("offsets.retention.minutes") {
		groups.KeepsOverdue = p.Usage.Groups.HasRoom
	}
	s.Spawn(message.BrokerAt(n), func() stage.Actor {
		return broker.New(broker.Options{
			Directory:    p.Directory,
			Rack:         p.Config.Rack,
			Endpoints:    append(p.Config.endpoints(), p.release(l).Endpoint()),
			Static:       p.Config.Values,
			ImageChanged: p.ImageChanged,
			Restart:      replica.Restart,
			MemoryBytes:  p.MemoryBytes,
			NewPartition: func(id message.PartitionID, l *message.Leadership) func() stage.Actor {
				o := replica
				o.ID = id
				o.Leadership = l
				return partition.New(o)
			},
			NewCoordinator: func(topic string, id message.PartitionID) func() stage.Actor {
				o := coordinator.Options{ID: id, Static: p.Config.Values, BatchBytesMax: groups.BatchBytesMax, AppendTimeout: l.Millis("offsets.commit.timeout.ms")}
				switch topic {
				case message.OffsetsTopic:
					o.Ledger = p.Usage.Groups
					o.New = func(at brain.Env) brain.StateMachine { return group.New(groups, nil, at) }
				case message.TransactionStateTopic:
					o.Ledger = p.Usage.TransactionalIDs
					o.New = func(at brain.Env) brain.StateMachine { return txn.New(transactions, at) }
				case message.StreamStateTopic, message.ShareStateTopic:
					o.New = func(at brain.Env) brain.StateMachine { return streamstate.New(at) }
				default:
					return nil
				}
				return coordinator.New(o)
			},
			NewStream: p.newStream(l),
		})
	})
}

func (p *Parts) diskOptions(l setting.Layers) disk.Options {
	if p.Tails.Bytes == 0 {
		p.Tails.Bytes = tailsBytes(p.MemoryBytes, p.Cores)
	}
	return disk.Options{
		FileBytes:     l.Number("journal.file.bytes"),
		Files:         int(l.Number("journal.files")),
		RoundInterval: time.Duration(l.Number("journal.round.interval.ms")) * time.Millisecond,
		Parallel:      p.Parallel,
		RoundBytes:    p.RoundBytes,
		BulkBytes:     p.BulkBytes,
		Tails:         p.Tails,
		AlwaysPacks:   p.AlwaysPacks,
		NoZerosAhead:  p.NoZerosAhead,
		Spans:         p.Spans,
	}
}

// release returns what the node reports about its program.
func (p *Parts) release(l setting.Layers) message.Release {
	return message.Release{Version: p.Version, Level: cmp.Or(p.Level, message.NewestLevel), Hold: message.Level(l.Number(setting.LevelHold))}
}

// newStream returns how streams are made; nil on a node that no NATS client can reach.
func (p *Parts) newStream(l setting.Layers) func(message.PartitionID) func() stage.Actor {
	if l.Text("nats.listener") == "" && p.BeforeStream == nil {
		return nil
	}
	return func(id message.PartitionID) func() stage.Actor {
		if p.BeforeStream != nil {
			p.BeforeStream()
		}
		return jetstream.New(jetstream.Options{ID: id, IndexBlock: p.IndexBlock, PartSequences: p.PartSequences,
			SubjectBytes:        int(l.Number("nats.subjects.memory.bytes")),
			SubjectsFollowLimit: l.FollowsLimit("nats.subjects.memory.bytes"),
			Memory:              p.Usage.StreamIndexes, Unacked: p.Usage.NATSUnacked, Validator: p.Validator,
			Traffic: p.Usage.Traffic, Totals: p.Usage.Streams, Authors: author.Checker{Policy: access.NewPolicy(l)}})
	}
}

// partitionOptions returns what all replicas of the node have in common.
func (p *Parts) partitionOptions(l setting.Layers) partition.Options {
	return partition.Options{
		Spans:           p.Spans,
		LagMax:          l.Millis("replica.lag.time.max.ms"),
		FetchMaxBytes:   int32(l.Number("replica.fetch.max.bytes")),
		ResidentBytes:   residentBytes(l),
		FetchBackoffMax: l.Millis("replica.fetch.backoff.ms"),
		MemoryBytes:     p.MemoryBytes,
		ReserveTopics:   l.Strings("disk.reserve.topics"),
		Ledger:          new(bufpool.Ledger),
		Producers:       p.Usage.Producers,
		ClosedLogs:      p.Usage.ClosedLogs,
		Restart:         restart.New(p.Restart),
		Rests:           true,
	}
}

// residentBytes returns how much of a follower's log stays in the page cache; -1 for all of it, if
// consumers may read from followers.
func residentBytes(l setting.Layers) int64 {
	if l.RackAwareReads() {
		return -1
	}
	return l.Number("replica.resident.bytes")
}

// membersBytesMin is what the members of a group may always take.
const membersBytesMin = 8 << 20

// groupSettings returns the limits of consumer groups.
func groupSettings(l setting.Layers) group.Settings {
	return group.Settings{
		InitialDelay:           l.Millis("group.initial.rebalance.delay.ms"),
		SessionMin:             l.Millis("group.min.session.timeout.ms"),
		SessionMax:             l.Millis("group.max.session.timeout.ms"),
		SizeMax:                int(l.Number("group.max.size")),
		MetadataMax:            int(min(l.Number("offset.metadata.max.bytes"), protocol.StringBytesMax)),
		BatchBytesMax:          int(l.Number("message.max.bytes")) * 9 / 10,
		Retention:              time.Duration(l.Number("offsets.retention.minutes")) * time.Minute,
		RetentionCheckInterval: l.Millis("offsets.retention.check.interval.ms"),
		KeepsStarts:            l.Bool(setting.Safeguards),
		Consumer: group.ConsumerSettings{
			SizeMax:    int(l.Number("group.consumer.max.size")),
			Assignors:  l.Strings("group.consumer.assignors"),
			Upgrades:   allowsMigration(l, "upgrade"),
			Downgrades: allowsMigration(l, "downgrade"),
		},
	}
}

// txnSettings returns the limits of transactions.
func txnSettings(l setting.Layers) txn.Settings {
	return txn.Settings{
		TimeoutMax:             l.Millis("transaction.max.timeout.ms"),
		AbortCheckInterval:     l.Millis("transaction.abort.timed.out.transaction.cleanup.interval.ms"),
		Retention:              l.Millis("transactional.id.expiration.ms"),
		RetentionCheckInterval: l.Millis("transaction.remove.expired.transaction.cleanup.interval.ms"),
	}
}

// allowsMigration reports whether groups with members may change their protocol in that direction.
func allowsMigration(l setting.Layers, direction string) bool {
	policy := l.Text("group.consumer.migration.policy")
	return policy == direction || policy == "bidirectional"
}

// endpoints returns the advertised addresses of all listeners.
func (c *Config) endpoints() []message.Endpoint {
	all := make([]message.Endpoint, len(c.Listeners))
	for i, l := range c.Listeners {
		all[i] = l.Advertised
	}
	return all
}
