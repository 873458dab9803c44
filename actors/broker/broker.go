// Package broker is a node's place in the cluster.
//
// It registers the node with the controller and sends heartbeats, publishes the metadata image that
// connections and partitions read, starts and stops the partitions that the image gives this node,
// and assigns producer ids. A node that is alone sends no heartbeats.
//
// It decides nothing about the cluster and touches no log. The work for an image is proportional to
// what changed: the changes come with the image.
package broker

import (
	"time"

	"github.com/troupe-broker/troupe/actors/broker/budget"
	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/restart"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/actors/stage"
)

// Options configure a broker.
type Options struct {
	// Incarnation is a new UUID for every start of the process. If it is zero, the actor draws one
	// when it starts.
	Incarnation message.TopicID
	// Directory is the id of the data directory; a new disk has another. It is zero if the
	// directory is older than these ids.
	Directory message.TopicID
	// Rack is the value of broker.rack; empty if there is none.
	Rack string
	// Endpoints are the advertised listeners, and the endpoint of the node's message.Release.
	Endpoints []message.Endpoint
	// Static is the configuration that the node was started with.
	Static setting.Values
	// MemoryBytes is the node's memory limit, of which compaction gets a share.
	MemoryBytes int64
	// NewPartition returns the constructor of one of this node's replicas.
	NewPartition func(id message.PartitionID, l *message.Leadership) func() stage.Actor
	// NewCoordinator returns the constructor of the coordinator beside a replica of an internal
	// topic, or nil for a topic without coordinators. If the function itself is nil, there are no
	// coordinators.
	NewCoordinator func(topic string, id message.PartitionID) func() stage.Actor
	// NewStream returns the constructor of the actor that shows a partition to NATS clients. It is
	// nil if this node has no listener for them.
	NewStream func(id message.PartitionID) func() stage.Actor
	// ImageChanged is called after each new image is published, and must not block. It may be nil.
	ImageChanged func()
	// Restart has the ledgers that this actor shares with the replicas; nil: it shares none.
	Restart *restart.Node
}

const (
	registerTimeout    = 10 * time.Second
	registerRetryDelay = 100 * time.Millisecond
	allocateTimeout    = 10 * time.Second
	cleanupCost        = time.Millisecond
)

// Broker is a node's broker actor.
//
//	RegisterBroker ─▶ controller ─▶ ImageChanged ─▶ publish
//	  ─▶ Spawn, Leadership, DeleteReplica ─▶ ImageApplied
type Broker struct {
	opts Options

	// image is the newest metadata image; nil before the first one.
	image *image.Image
	// brokerEpoch is the epoch of this node's registration; 0 until that is committed.
	brokerEpoch int64
	// topics are those of which this node has replicas, as the replicas know them.
	topics map[message.TopicID]*localTopic
	// stoppingReplicas have been asked to stop and have not terminated yet. A replica that is
	// assigned to this node again is not started before that.
	stoppingReplicas map[message.TopicID][]int32
	// layers resolve the broker settings in force.
	layers setting.Layers
	// defaultTopicConfig is the config of topics without overrides.
	defaultTopicConfig setting.Topic
	producerIDs        producerIDPool
	// registering is the registration request in flight; 0 if there is none.
	registering stage.RequestID
	// partitionsStarted is set once every partition of this node has been started.
	partitionsStarted bool
	// startWaiters are answered when partitionsStarted is set.
	startWaiters []stage.Caller
	heartbeat    heartbeat
	watermarks   watermarks
	superseded   superseded
	lostLogs     lostLogs
	diskProbe    diskProbe
	peerProbe    peerProbe
	// leaderless counts the partitions that reportLeaderless has found last.
	leaderless int
	// registrationError is why the controller refused the last registration; empty if it did not.
	registrationError string
	// fenced is set while the image has this node fenced: it leads nothing.
	fenced bool
	// fencingChanged is set while the partitions have yet to be sent a change of fenced.
	fencingChanged bool
	isrProposals   isrProposals
	// failed are the replicas that have failed for good. They stay down until the process ends.
	failed map[message.PartitionID]bool
	// coordinators run on this node, in the order of their start.
	coordinators []message.PartitionID
	// streams run on this node beside replicas of topics that NATS clients see.
	streams map[message.PartitionID]bool
	// peers are the other registered nodes.
	peers map[message.NodeID]*peerState
	// quotas limit throttled replication (KIP-73).
	quotas [message.QuotaTypes]budget.TokenBucket
	// balanceQuota limits the replicas in balanced, which a balance is moving here.
	balanceQuota budget.TokenBucket
	balanced     map[string]bool
	repairQuota  repairQuota
	fullDisk     fullDisk
	purger       purger
	snapshots    snapshotRounds
	firstFetches firstFetches
	groupHolds   groupHolds
}

// localTopic is a topic with replicas on this node, as it was last applied to them.
type localTopic struct {
	topic  *image.Topic
	config setting.Topic
	// replicas has an element for each partition of topic. Those of other nodes are awake.
	replicas []wakefulness
}

// retryRegister is a message to self: register again.
type retryRegister struct{}

// New returns a broker that has not registered yet.
func New(o Options) *Broker {
	if o.Restart == nil {
		o.Restart = restart.New(restart.Limits{})
	}
	return &Broker{opts: o, layers: setting.Layers{Static: o.Static}, topics: map[message.TopicID]*localTopic{},
		stoppingReplicas: map[message.TopicID][]int32{},
		snapshots:        snapshotRounds{ledgers: o.Restart},
		isrProposals:     isrProposals{inFlight: map[stage.RequestID][]isrProposal{}}, peers: map[message.NodeID]*peerState{},
		failed: map[message.PartitionID]bool{}, streams: map[message.PartitionID]bool{}}
}

// Receive handles one message.
func (b *Broker) Receive(c stage.Context) {
	switch m := c.Message().(type) {
	case *stage.Started, *watermarksRead, *retryFindLostLogs, *message.LostLogsFound, *retryRegister,
		*message.RegisterAgain, *message.BrokerRegistered, *message.AwaitServing:
		b.receiveStart(c)
	case *watermarksDue:
		b.watermarks.check(c, b.image, b.awakeReplicas)
	case *watermarksSaved:
		b.watermarks.saved(c, m)
	case *message.LowerWatermark:
		b.watermarks.lower(c, m)
	case *message.ImageChanged:
		b.imageChanged(c, m)
		b.peerProbe.watchProbations(c, b.image, b.layers)
	case *message.AssignProducerID:
		b.assignProducerID(c)
	case *message.ProducerIDBlock:
		b.producerIDsAllocated(c, m)
	case *message.WatchFirstFetches:
		b.firstFetches.watch(c, m)
	case *message.FirstFetches:
		b.firstFetches.report(c, m)
	case *heartbeatDue:
		b.firstFetches.expire(c.Now())
		b.heartbeatDue(c)
	case *message.BrokerHeartbeatResponse:
		b.handleHeartbeatResponse(c, m)
	case *message.PrepareShutdown:
		b.prepareShutdown(c)
	case *message.DiskStalled, *message.ProbeDisk, *probeTick, *probeEnded:
		b.diskProbe.receive(c, b.image, b.layers, !b.partitionsStarted || b.opts.Restart.Recovery.IsRunning(c.Now()))
	case *message.FollowerLate, *message.Ping, *message.Pong, *pingTick:
		b.peerProbe.receive(c, b.image, b.layers)
	case *stage.Terminated:
		b.handleTerminated(c, m)
	case *checkPeer:
		b.checkPeer(c, m.node)
	case *sweepDue:
		b.sweep(c, m)
	case *supersededRead:
		b.imageChanged(c, b.superseded.read(c, m))
	case *message.LogSetAside:
		b.superseded.release(c, m.Partition)
	case *supersededRemoved:
		m.log(c)
	case *straysFound:
		b.setStraysAside(c, m)
	case *cleanupResult:
		b.leftoversRemoved(c, m)
	case *stage.TimedOut, *stage.Down:
		b.requestFailed(c)
	case *stage.Stopping:
		b.watermarks.saveLast(c, b.image, b.awakeReplicas)
	default:
		b.receiveForReplicas(c)
	}
}

// receiveStart handles the steps from the start of the actor to its registration.
func (b *Broker) receiveStart(c stage.Context) {
	switch m := c.Message().(type) {
	case *stage.Started:
		b.start(c)
	case *watermarksRead:
		b.watermarks.install(c, m)
		b.lostLogs.durable = durableLogs(m.known)
		b.lostLogs.find(c)
		b.register(c)
	case *retryFindLostLogs:
		b.lostLogs.find(c)
	case *message.LostLogsFound:
		b.lostLogs.answered(c, m)
		b.register(c)
	case *retryRegister, *message.RegisterAgain:
		b.register(c)
	case *message.BrokerRegistered:
		b.registered(c, m)
	case *message.AwaitServing:
		b.awaitServing(c)
	}
}

// receiveForReplicas handles the requests of this node's replicas, and what they lead to.
func (b *Broker) receiveForReplicas(c stage.Context) {
	switch m := c.Message().(type) {
	case *message.ReplicaDormant:
		b.replicaDormant(c)
	case *CountFailed:
		c.Answer(c.Caller(), len(b.failed))
	case *message.WakeReplica:
		b.wakeReplica(c)
	case *message.AlterPartition:
		b.forwardAlterPartition(c, m)
	case *message.AcquireQuota:
		b.acquireQuota(c, m)
	case *message.ReserveReached:
		if b.partitionsStarted {
			b.fullDisk.begin(c)
		}
	case *message.SpaceShort:
		if b.partitionsStarted {
			b.purger.check(c, b.image)
			b.fullDisk.sweepOnce(c)
		}
	case *message.ReadGroupHold:
		b.groupHolds.read(c, b.image, b.sweepInterval(), m)
	case *message.GroupHoldsListed, *message.CoordinatorInactive:
		b.groupHolds.answered(c)
	case *purgeChosen, *purgePaused, *message.TopicsDeleted:
		b.purger.receive(c, b.image)
	case *fullDiskDue:
		b.fullDisk.advance(c, b.image, m)
	case *roomMeasured:
		b.repairQuota.room = m
	case *message.ReturnQuota:
		b.returnQuota(c, m)
	case *message.PartitionsAltered:
		b.partitionsAltered(c, m.Codes)
	case *message.SnapshotsDue:
		b.snapshots.watch(c)
	case *snapshotRoundDue:
		b.snapshots.beginRound(c)
	case *message.SnapshotSaved:
		b.snapshots.answered(c)
	case *retryResign:
		b.resignLeadership(c, m.partition)
	default:
		c.Unhandled()
	}
}

func (b *Broker) start(c stage.Context) {
	if b.opts.Incarnation.IsZero() {
		for i := range b.opts.Incarnation {
			b.opts.Incarnation[i] = byte(c.Rand().Uint32())
		}
	}
	b.watermarks.read(c)
	b.snapshots.watch(c) // an earlier instance may have failed during a round
}

func (b *Broker) register(c stage.Context) {
	if !b.lostLogs.checked {
		return
	}
	b.registering = c.Ask(message.ControllerAt(c.Self().Node), &message.RegisterBroker{
		Node: c.Self().Node, Incarnation: b.opts.Incarnation, DirectoryID: b.opts.Directory, Rack: b.opts.Rack, Endpoints: b.opts.Endpoints,
		Lost: b.lostLogs.partitions(),
	}, registerTimeout)
}

func (b *Broker) registered(c stage.Context, m *message.BrokerRegistered) {
	b.registering = 0
	if m.Code != message.OK {
		b.registrationRefused(c, m)
		return
	}
	b.brokerEpoch = m.BrokerEpoch
	b.registrationError = ""
	b.allocateProducerIDs(c)
	b.sendHeartbeat(c)
}

// registrationRefused logs why this node cannot serve, answers those that wait for its start, and
// registers again later: an operator may have removed the cause by then.
func (b *Broker) registrationRefused(c stage.Context, m *message.BrokerRegistered) {
	if b.registrationError != m.Message {
		b.registrationError = m.Message
		if m.Code == message.AwaitsFloor {
			c.Log().Warn("this node waits, and serves no client", "err", m.Message)
		} else {
			c.Log().Error("registration refused by the controller", "code", m.Code, "err", m.Message)
		}
	}
	for _, w := range b.startWaiters {
		c.Answer(w, &message.Serving{Problem: m.Problem})
	}
	b.startWaiters = nil
	c.After(registerRetryDelay, &retryRegister{})
}

// requestFailed handles a request that timed out or was lost.
func (b *Broker) requestFailed(c stage.Context) {
	if b.snapshots.answered(c) || b.groupHolds.answered(c) {
		return
	}
	switch c.Answers() {
	case b.registering:
		b.registering = 0
		c.After(registerRetryDelay, &retryRegister{})
	case b.purger.request:
		b.purger.receive(c, b.image)
	case b.lostLogs.request:
		b.lostLogs.find(c)
	case b.producerIDs.request:
		b.producerIDsAllocated(c, &message.ProducerIDBlock{Code: message.CoordinatorNotAvailable})
	case b.heartbeat.request:
		b.handleHeartbeatResponse(c, &message.BrokerHeartbeatResponse{Code: message.NotController})
	default:
		b.partitionsAltered(c, nil)
	}
}

// awaitServing answers as soon as this node's partitions are started.
func (b *Broker) awaitServing(c stage.Context) {
	if b.partitionsStarted {
		c.Answer(c.Caller(), &message.Serving{})
		return
	}
	b.startWaiters = append(b.startWaiters, c.Caller())
}

var _ message.Parker = (*Broker)(nil)

// Parked returns how many requests wait here: for the start of this node's partitions, for an
// answer to AlterPartition, for saved watermarks, for coordinators or for a controlled shutdown.
func (b *Broker) Parked() int {
	return len(b.startWaiters) + b.isrProposals.parked() + len(b.watermarks.waiting) +
		len(b.heartbeat.shutdownCallers) + len(b.groupHolds.readers)
}
