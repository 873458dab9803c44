package node

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"runtime"
	"slices"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/actors/message/usage"
	"github.com/troupe-broker/troupe/actors/registry/validation"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/internal/format/schemas/parse"
	"github.com/troupe-broker/troupe/internal/memory"
	"github.com/troupe-broker/troupe/internal/memory/shares"
	"github.com/troupe-broker/troupe/persistence/record"
	"github.com/troupe-broker/troupe/persistence/vfs"
	"github.com/troupe-broker/troupe/transport/audit"
	"github.com/troupe-broker/troupe/transport/http"
	"github.com/troupe-broker/troupe/transport/kafka"
	"github.com/troupe-broker/troupe/transport/mesh"
	"github.com/troupe-broker/troupe/transport/nats"
)

// Node is a running broker.
type Node struct {
	// ctx ends a start that is under way. Its cause is why the node stops.
	ctx    context.Context
	config *Config
	// machine is empty unless the node runs inside of a test.
	machine Machine
	log     *slog.Logger
	// output buffers the lines of log and audit.
	output *LogOutput
	// sharesOutput is set if the caller of Start has supplied output.
	sharesOutput bool
	// audit is the part of the log about logins, refusals and changes.
	audit *audit.Log
	lock  io.Closer
	// files is the data directory; nil before it is open.
	files vfs.FS
	// space has the reserve and the last measurement of the disk; nil before there is a stage.
	space *vfs.Space
	// failure is why the node has failed; nil if it has not.
	failure atomic.Pointer[string]
	// disk is files if the machine has a disk of its own.
	disk *mountedDisk
	// setAside counts the records that replicas have set aside.
	setAside setAsideCount
	// peers connects the node to others; nil if it is alone.
	peers peerNetwork
	// mesh is peers, unless the machine has a network of its own; nil if the node is alone.
	mesh  *mesh.Mesh
	stage *stage.Real
	// store is nil without remote.storage.url.
	store *nodeStore
	// actorsReady is closed when the actors are spawned, or never will be. Messages from other
	// nodes wait for it.
	actorsReady chan struct{}
	// actorsSpawned is set if they were spawned.
	actorsSpawned bool
	traces        *http.Traces
	clientMetrics clientMetrics

	// failed is closed when the disk actor has failed: see Failed.
	failed  chan struct{}
	closing atomic.Bool
	// closed is closed when Close begins.
	closed chan struct{}
	// imageChanges has an element after the published image has changed.
	imageChanges chan struct{}

	// published is the stage once there is one, for goroutines that may be earlier.
	published atomic.Pointer[stage.Real]

	counters *http.Counters
	// reporter has the vitals and the history; nil before there are counters.
	reporter *reporter
	// usage counts the state that clients create.
	usage   *usage.Node
	memory  memoryShares
	metrics *prometheus.Registry
	// gatherers are the sources of /metrics.
	gatherers http.Gatherers
	// caughtUp is set once every replica of this node has been in sync since the start.
	caughtUp  atomic.Bool
	voidLease voidLease
	// floorReason is set by waitForFloor.
	floorReason atomic.Pointer[string]
	listeners   []*kafka.Listener
	// nats is the listener for NATS clients; nil if it is switched off.
	nats    *nats.Listener
	standby standby
	// schemas parses for the registry and for the validation of records; nil before there is a stage.
	schemas *parse.Cache
	// validator checks records against schemas, and counts those that it refuses in schemaRefusals.
	validator      *validation.Validator
	schemaRefusals schemaRefusals
	// schemaPort is the port of the schema registry; nil if it is switched off.
	schemaPort *registryPort
	// http is nil if it is switched off.
	http *http.Server
	// console is nil if there is none.
	console *ConsolePort
	// mirrors is nil without Config.Mirrors.
	mirrors Mirrors
	// started is set once all ports serve.
	started atomic.Bool
}

// readyTimeout is how long a start may take before it fails. Replaying a full journal takes most of
// it.
const readyTimeout = 2 * time.Minute

// Start takes the data directory, spawns the actors, opens the listeners, and returns when the node
// serves. Log lines go to logs for as long as the node runs.
func Start(c *Config, logs io.Writer) (*Node, error) {
	return StartContext(context.Background(), c, logs)
}

// StartContext is Start, but it ends early and leaves nothing running when the context is done. The
// error then wraps context.Canceled or context.DeadlineExceeded. After the start the context has no
// effect: see Close.
func StartContext(ctx context.Context, c *Config, logs io.Writer) (*Node, error) {
	return Machine{}.Start(ctx, c, logs)
}

func (n *Node) start() error {
	for _, note := range n.config.Notes {
		n.log.Warn(note)
	}
	l := n.config.Layers()
	if !n.machine.inTest() {
		n.limitMemory(l.Number("memory.limit.bytes"))
		raiseTimerSlack()
	}
	n.usage = usage.New(l, memory.Limit())
	n.memory.follow(func(limit int64) {
		record.LimitMemory(shares.Decoders.Of(limit))
		n.usage.Resize(l, limit)
	})
	n.memory.add(n.clientStateUses)
	if all := n.renewables(); len(all) > 0 {
		go n.renewCredentials(all)
	}
	files, format, err := n.openDataDirectory()
	if err != nil {
		return err
	}
	if err := n.awaitKeys(); err != nil {
		return err
	}
	if err := n.openStore(l); err != nil {
		return err
	}
	cluster, err := n.resolveCluster(files, format)
	if err != nil {
		return err
	}
	n.logStart(cluster.Cluster)
	n.traces, err = http.NewTraces(n.traceOptions(l))
	if err != nil {
		return err
	}
	if err := n.openClientMetrics(l); err != nil {
		return err
	}
	if err := n.openMesh(cluster); err != nil {
		return err
	}
	n.openStage(files, l)
	n.openMirrors()
	// The listeners come first: an address that is in use is found before anything is written, and
	// clients that connect early wait.
	if err := n.openListeners(cluster); err != nil {
		return err
	}
	if n.mesh == nil {
		if err := n.bootstrapQuorum(cluster, files); err != nil {
			return err
		}
	}
	n.spawnActors(cluster)
	if err := n.awaitReady(cluster); err != nil {
		return err
	}
	if err := n.awaitFounders(cluster); err != nil {
		return err
	}
	if err := n.saveClusterID(files, cluster.Format); err != nil {
		return err
	}
	if err := n.claimStore(); err != nil {
		return err
	}
	return n.beginServing()
}

// openStage creates the stage, and what its actors share.
func (n *Node) openStage(files vfs.FS, l setting.Layers) {
	o := stage.Options{Node: n.config.ID, FS: vfs.Cached(files, openFilesMax(l.Number("files.open.max"))), Log: n.log, Seed: seed()}
	if n.peers != nil {
		o.Transport = n.peers
	}
	if n.mesh != nil {
		o.Links = n.mesh.Link
	}
	o.Workers = actorWorkers(runtime.GOMAXPROCS(0))
	o.Offloads = Offloads(n.config, runtime.GOMAXPROCS(0), n.store != nil)
	n.stage = stage.NewReal(o)
	n.space = KeepSpace(n.stage, o.FS, n.config, n.failReadOnly)
	go n.measureSpace()
	n.published.Store(n.stage)
	n.schemas = newSchemaCache()
	n.validator = NewValidator(n.config, n.schemas, n.schemaRefusals.count)
	n.validator.IsOverdue = n.isValidationOverdue
	if p, ok := n.peers.(*networkPort); ok {
		p.join(n.stage)
	}
}

// beginServing lets the ports serve that have waited for the broker, and reports readiness.
func (n *Node) beginServing() error {
	if n.nats != nil {
		if err := n.nats.Open(); err != nil {
			return err
		}
	}
	n.serveRegistry()
	n.reporter.start()
	n.started.Store(true)
	if n.config.Balancer != nil && n.mesh != nil {
		go n.superviseBalancer()
	}
	if n.mirrors != nil {
		go n.runMirrors()
	}
	if n.http != nil {
		n.http.Ready(n.readiness)
	}
	return nil
}

func (n *Node) traceOptions(l setting.Layers) http.TraceOptions {
	_, given := n.config.Values.Get("otel.sample.ratio")
	return http.TraceOptions{Endpoint: l.Text("otel.endpoint"), Ratio: l.Fraction("otel.sample.ratio"), RatioGiven: given, Node: n.config.ID, Version: Version(), Log: n.log, Env: os.Getenv}
}

func (n *Node) spawnActors(s *clusterInfo) {
	parts := Parts{Config: n.config, Cluster: s.Cluster, Contacts: s.Founders, Directory: s.Directory, Version: Version(),
		ImageChanged: n.noteImageChange, MemoryBytes: memory.Limit(), Usage: n.usage,
		Cores: runtime.GOMAXPROCS(0)}
	if n.peers != nil {
		parts.Config = n.advertisedConfig()
	}
	if n.traces != nil {
		parts.Spans = n.traces.Within
	}
	if n.store != nil {
		parts.Store = n.store.limited
	}
	parts.Parser = n.schemas
	parts.Validator = n.validator
	parts.BeforeStream = n.natsStandby(s)
	Raise(n.stage, parts)
	n.actorsSpawned = true
	close(n.actorsReady)
	n.watchDisk()
	n.watchStalls()
	go n.watchMemory()
	if !n.machine.inTest() {
		go n.watchDirectory()
	}
}

func (n *Node) openDataDirectory() (vfs.FS, Format, error) {
	if err := n.lockDataDirectory(); err != nil {
		return nil, Format{}, err
	}
	files := n.files
	if err := n.openHTTP(); err != nil {
		return nil, Format{}, err
	}
	if err := refuseFullDisk(files); err != nil {
		return nil, Format{}, directoryError(n.config.Data, err)
	}
	if err := n.resolveNodeID(files); err != nil {
		return nil, Format{}, directoryError(n.config.Data, err)
	}
	founders := n.machine.founders()
	id := n.machine.directoryID(n.config.ID)
	if founders == nil && n.config.Cluster.Listen == "" { // the node is alone
		founders = &proposal{n.config.draftClusterID(), []message.NodeID{n.config.ID}, []message.TopicID{id}}
	}
	f, err := claimFor(files, n.config.ID, founders, id)
	if err != nil {
		return nil, f, directoryError(n.config.Data, err)
	}
	return files, f, nil
}

// lockDataDirectory opens and locks the data directory, that of the machine's disk if it has one.
func (n *Node) lockDataDirectory() (err error) {
	if n.machine.Disk == nil {
		n.files, n.lock, err = OpenDirectory(n.config.Data)
		return err
	}
	n.disk = n.machine.Disk.mount()
	n.files = n.disk
	n.lock, err = Lock(n.files)
	return err
}

// advertisedConfig returns the configuration with an address of this node for each listener.
//
// A node that is alone may tell a client to continue with the address that it used. In a cluster
// that address may be another node's.
func (n *Node) advertisedConfig() *Config {
	c := *n.config
	c.Listeners = slices.Clone(c.Listeners)
	for i := range c.Listeners {
		l := &c.Listeners[i]
		if l.Advertised.Port == 0 {
			l.Advertised.Port = int32(n.listeners[i].Addr().(*net.TCPAddr).Port)
		}
		for _, address := range []string{l.Address, c.Cluster.Advertise, c.Cluster.Listen} {
			if host, _, _ := splitHostPort(address); l.Advertised.Host == "" && !unspecified(host) {
				l.Advertised.Host = host
			}
		}
	}
	return &c
}

// saveClusterID adds the cluster's id to the format file of a directory that is older than this
// entry, so that other nodes can join this one. The id is known only once the metadata has been
// read.
func (n *Node) saveClusterID(files vfs.FS, f Format) error {
	img, _ := n.stage.Published(message.BrokerAt(n.config.ID)).(*image.Image)
	if f.Cluster != "" || img == nil {
		return nil
	}
	f.Cluster = img.Cluster
	return f.write(files)
}

// openHTTP opens the HTTP listener as soon as the data directory is locked.
//
// A start may wait long for other nodes, and orchestrators restart a process that does not answer
// /healthz. The broker's metrics are added once there are any.
func (n *Node) openHTTP() (err error) {
	n.metrics = prometheus.NewRegistry()
	n.registry().MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	if n.config.HTTP != "" {
		n.gatherers.Add(n.registry())
		n.http, err = http.Listen(n.config.HTTP, &n.gatherers, n.config.Profile, n.httpSecurity(), n.log)
	}
	if n.http != nil {
		n.openConsole()
	}
	return err
}

// openListeners opens the listeners for clients.
func (n *Node) openListeners(cluster *clusterInfo) error {
	quotas := kafka.NewClientQuotas()
	if err := n.openNATS(cluster, quotas); err != nil {
		return err
	}
	l := n.config.Layers()
	limits, sockets := n.config.limits(), clientSocketsMax(openFilesMax(l.Number("files.open.max")))
	limits.Connections = kafka.NewConnectionQuotas(sockets)
	if err := n.openRegistry(quotas, limits.Connections, sockets); err != nil {
		return err
	}
	n.counters = http.NewCounters(func(key int16) string { return kmsg.NameForKey(key) })
	n.reporter = newReporter(n)
	n.registry().MustRegister(n.collectors()...)
	n.gatherers.Add(n.usageMetrics())
	if l.Bool("http.partition.metrics") {
		n.gatherers.Add(http.Partitions{Node: n.config.ID, Views: n.stage})
	}
	if n.nats != nil {
		n.nats.ShareDescriptors(limits.Connections)
		n.memory.add(n.natsUses)
		n.memory.follow(n.nats.LimitMemory)
	}
	limits.QueuedBytes = l.Share(shares.Requests, memory.Limit())
	shared := kafka.Options{
		Quotas:   quotas,
		Sessions: kafka.NewSessions(int(l.Number("max.incremental.fetch.session.cache.slots"))),
		Memory:   kafka.NewMemory(limits.QueuedBytes, l.Share(shares.RemoteResponses, memory.Limit())),
	}
	n.memory.follow(func(limit int64) {
		shared.Memory.SetLimit(l, limit)
		shared.Sessions.LimitMemory(shares.FetchSessions.Of(limit))
	})
	n.memory.add(shared.Memory.Uses)
	n.memory.add(shared.Sessions.Uses)
	shared.ConfiguredUsers = n.config.configuredUsers
	shared.PlainUsers = n.config.plainUsers
	shared.ShareSessions = kafka.NewShareSessions(l)
	shared.ShareSessions.LimitMemory(shares.BatchIndexes.Of(memory.Limit()))
	shared.RemotePace = kafka.NewRemotePace(l.Number("remote.fetch.paced.bytes.per.second"))
	for _, one := range n.config.openListeners() {
		if one.keys != nil {
			go n.readKeys(one.keys)
		}
	}
	for i, one := range n.config.Listeners {
		limits.LoginBytes = int(numberOf(l.OfListener(one.Name, "sasl.server.max.receive.size")))
		listener, err := kafka.Listen(one.Address, n.stage, n.listenerOptions(i, shared), limits)
		if err != nil {
			return err
		}
		n.listeners = append(n.listeners, listener)
	}
	return nil
}

// registry returns the metrics that /metrics shows, except for the series of each partition.
func (n *Node) registry() *prometheus.Registry { return n.metrics }

// collectors returns the collectors of the broker's own metrics.
func (n *Node) collectors() []prometheus.Collector {
	return []prometheus.Collector{n.counters, http.ClusterCollector{Node: n.config.ID, Views: n.stage},
		expiredCollector{n}, logCollector{n.output},
		diskCollector{n.config.ID, n.stage}, meshCollector{n.mesh}, natsCollector{n.nats}, healthCollector{n},
		certificateCollector{n.config},
		spaceCollector{n}, linkCollector{n}, http.RackCollector{Traffic: n.rackTraffic},
		registryCollector{n}, storeCollector{n}, &n.schemaRefusals, n.clientMetrics}
}

// listenerOptions returns the options of one listener. shared are those that all listeners have in
// common.
func (n *Node) listenerOptions(i int, shared kafka.Options) kafka.Options {
	o := shared
	o.Node = n.config.ID
	o.Index = uint16(i)
	one := &n.config.Listeners[i]
	o.Listener = one.Name
	o.SASL = one.sasl
	if one.tls != nil {
		o.TLS = &kafka.TLS{Config: one.tls.Config, Principal: one.tls.principal, Refused: one.tls.noteRefusal}
		// As in Kafka, connections.max.reauth.ms holds only for SASL.
		o.TLS.Watch = one.tls.clients.Watcher(n.log, one.Name, 0)
	}
	o.Static = n.config.Values
	o.Metrics = n.counters
	o.Traffic = &n.reporter.traffic
	o.Vitals = &n.reporter.queries
	o.Log = n.log
	o.Audit = n.audit
	o.Validator = n.validator
	o.Mirrors = n.mirrors
	o.ClientMetrics = n.clientMetrics.receiver
	if n.store != nil {
		o.BackupTiers = backupTiers{n}
	}
	if n.traces != nil {
		o.Tracer = n.traces
	}
	return o
}

// limits returns the limits for clients. Kafka's negative or huge numbers stand for no limit.
func (c *Config) limits() kafka.Limits {
	l := c.Layers()
	idle := l.Millis("connections.max.idle.ms")
	if idle < 0 {
		idle = 1<<63 - 1
	}
	return kafka.Limits{
		RequestBytes: int(l.Number("socket.request.max.bytes")),
		Idle:         idle,
	}
}

// startCheckInterval is the time between two checks for another process with the same node id. With
// every checksPerMetadataQuery-th check the start also checks that the metadata can be read.
const (
	startCheckInterval     = 100 * time.Millisecond
	checksPerMetadataQuery = 10
)

// awaitReady returns when the broker is registered and its partitions serve, or when that has
// become impossible. It waits without a limit while the cluster is below the floor.
//
// A start can take ten seconds on a small disk. A client that has connected meanwhile would keep
// its batches for this node, so after a second it is sent on to the other nodes, if any is reached.
func (n *Node) awaitReady(cluster *clusterInfo) error {
	began := make(chan any, 1)
	await := func() {
		n.stage.Ask(message.BrokerAt(n.config.ID), &message.AwaitServing{}, readyTimeout, func(a any) { began <- a })
	}
	await()
	defer n.waitForFloor("")
	looks := time.NewTicker(startCheckInterval)
	defer looks.Stop()
	for look := 1; ; look++ {
		select {
		case answer := <-began:
			s, ok := answer.(*message.Serving)
			if !ok {
				return fmt.Errorf("the broker was not ready within %s: %s", readyTimeout,
					cmp.Or(n.config.Cluster.TLS.describeRefusal(), "its log lines say what it is waiting for"))
			}
			if s.Code != message.AwaitsFloor {
				return problemError(s.Problem)
			}
			n.waitForFloor(s.Message)
			await()
		case <-n.failed:
			return errors.New(*n.failure.Load())
		case <-n.ctx.Done():
			return startCanceled(n.ctx)
		case <-looks.C:
			if n.mesh != nil && n.mesh.DuplicateNode() != "" {
				return duplicateNodeError(n.config.ID, n.mesh.DuplicateNode())
			}
			if look%checksPerMetadataQuery != 0 {
				continue
			}
			if cluster.founderCount == 0 && n.peers != nil && len(n.peers.Peers()) > 0 {
				n.turnAway(true)
			}
			if _, down := ask(n.stage, message.ControllerAt(n.config.ID), &message.DescribeQuorum{}, time.Second).(*stage.Down); down {
				return errMetadataUnreadable
			}
		}
	}
}

// waitForFloor notes why the node waits below the floor of feature levels; empty: it does not. That
// may last for hours, so clients that know its address are sent on to the other nodes.
func (n *Node) waitForFloor(reason string) {
	n.floorReason.Store(&reason)
	n.turnAway(reason != "")
}

func (n *Node) turnAway(isOn bool) {
	for _, l := range n.listeners {
		l.TurnAway(isOn)
	}
}

// startCanceled returns the error of a start that the context has ended.
func startCanceled(ctx context.Context) error {
	return fmt.Errorf("the start was ended: %w: %w", ctx.Err(), context.Cause(ctx))
}

func problemError(p message.Problem) error {
	if p.Code == message.OK {
		return nil
	}
	return errors.New(p.Message)
}

// Ready returns the line by which scripts learn that the node serves: "ready kafka=ADDR http=ADDR
// pid=N". With these ports, nats=ADDR and registry=ADDR come before the pid. With a console,
// console=URL follows it.
func (n *Node) Ready() string {
	operators := "off"
	if n.http != nil {
		operators = n.http.Address()
	}
	clients := ""
	if n.nats != nil {
		clients = " nats=" + n.NATS()
	}
	if n.schemaPort != nil {
		clients += " registry=" + n.Registry()
	}
	console := ""
	if n.console != nil {
		console = " console=" + n.consoleURL()
	}
	return fmt.Sprintf("ready kafka=%s http=%s%s pid=%d%s", n.Kafka(), operators, clients, os.Getpid(), console)
}

// Kafka returns the address of the first listener.
func (n *Node) Kafka() string { return n.listeners[0].Addr().String() }

// NATS returns the address of the listener for NATS clients. There must be one: see nats.listener.
func (n *Node) NATS() string { return n.nats.Addr() }

// seed returns a random number for each start.
func seed() uint64 {
	var b [8]byte
	_, _ = rand.Read(b[:]) // it never fails (crypto/rand)
	return binary.LittleEndian.Uint64(b[:])
}
