package world

import (
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"strconv"
	"time"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/controller"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/usage"
	"github.com/troupe-broker/troupe/actors/registry/subjects"
	"github.com/troupe-broker/troupe/actors/registry/validation"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/internal/format/schemas/parse"
	"github.com/troupe-broker/troupe/internal/memory/shares"
	"github.com/troupe-broker/troupe/node"
	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/vfs"
	"github.com/troupe-broker/troupe/sim/network"
	"github.com/troupe-broker/troupe/transport/kafka"
	"github.com/troupe-broker/troupe/transport/kafka/auth"
)

// indexBlock is small, so that the indexes of streams use files.
const indexBlock = 16

// partSequences is small, so that the progress of NATS consumers is stored in parts.
const partSequences = 2

// roundBytes is small, so that a backlog of commits takes several rounds.
const roundBytes = 8 << 10

// bulkBytes is small, so that partitions change between the journal and direct syncs.
const bulkBytes = 4 << 10

// Node is one broker of a world: a disk, which survives crashes, and the running incarnation, if
// any.
type Node struct {
	ID message.NodeID
	// Disk is the current disk. A crash replaces it.
	Disk *vfs.MemoryFS
	// Stage is the running incarnation's stage; nil while the node is down.
	Stage *stage.Simulated
	// Incarnation numbers the starts from 1 on.
	Incarnation uint64
	// Level is the feature level that the node reports at a start; 0: the newest.
	Level message.Level
	// Rack is the broker.rack of the next start.
	Rack string
	// Store is the node's way to the object store; nil if there is none.
	Store logview.Store
	// Backups finds the backups in that store.
	Backups kafka.BackupTiers
	// Mirrors are those of the next start; nil if there are none. The caller runs and stops them.
	Mirrors node.Mirrors
	// Memory is what the Kafka clients of the last incarnation share; nil if that is not counted.
	Memory *kafka.Memory
	// Stall makes the disk slow, or lets it hang.
	Stall Stall

	cluster     *cluster
	world       *World
	config      *node.Config
	serving     bool
	paused      bool
	clockAhead  time.Duration
	slowdown    float64
	options     vfs.MemoryOptions // of its disks
	driveNumber byte              // number of the disk in the node
	lastDrive   byte              // the highest number of a disk so far
	// founded: the node has formed the cluster, or may not do so any more.
	founded bool
	// writeBlocksIn is the incarnation whose blocked write is being watched; nil if there is none.
	writeBlocksIn *stage.Simulated
}

// filesOpenMax is the default of files.open.max. It is small, so that files are closed and opened
// again during operations.
const filesOpenMax = 24

// journalFiles is the default of journal.files. It is small, so that the journal fills up.
const journalFiles = "4"

// Add adds a node that is down. settings are broker settings; Add sets the node's id and addresses.
// disk must use a random stream of the world. Without a latency of its own the disk is a fast one.
func (w *World) Add(id message.NodeID, settings map[string]string, disk vfs.MemoryOptions) (*Node, error) {
	given := maps.Clone(settings)
	if given == nil {
		given = map[string]string{}
	}
	if given["journal.files"] == "" {
		given["journal.files"] = journalFiles
	}
	if given["deleted.topic.retention.ms"] == "" {
		given["deleted.topic.retention.ms"] = "0"
	}
	given["node.id"] = strconv.Itoa(int(id))
	// The same on every machine.
	given["listeners"], given["log.dirs"] = "PLAINTEXT://127.0.0.1:9092", "/data"
	config, err := node.NewConfig(given)
	if err != nil {
		return nil, err
	}
	disk.Now = w.Time.Now
	n := &Node{ID: id, Rack: config.Rack, world: w, cluster: w.clusterOf(id), config: config}
	n.options = n.withStall(withLatency(disk))
	n.Disk = vfs.Memory(n.options)
	w.nodes = append(w.nodes, n)
	return n, nil
}

// Nodes returns the world's nodes in the order in which they were added.
func (w *World) Nodes() []*Node { return w.nodes }

// Number returns the value of a broker setting.
func (n *Node) Number(name string) int64 { return n.config.Layers().Number(name) }

// Config returns the node's configuration.
func (n *Node) Config() *node.Config { return n.config }

// Mesh returns that of the node's cluster.
func (n *Node) Mesh() *network.Mesh { return n.cluster.mesh }

// Up reports whether the node runs, paused or not.
func (n *Node) Up() bool { return n.Stage != nil }

// Serving reports whether the running incarnation has started every partition.
func (n *Node) Serving() bool { return n.Stage != nil && n.serving }

// servingTimeout is how long a node may take until it serves. A real node has the same limit.
const servingTimeout = 2 * time.Minute

// Start claims the data directory, spawns the actors and accepts clients. After an error, which
// concerns the directory, the node is still down.
func (n *Node) Start() error {
	if n.Up() {
		return nil
	}
	if err := n.claim(); err != nil {
		return fmt.Errorf("node %d: %w", n.ID, err)
	}
	n.Incarnation++
	n.config.Rack = n.Rack
	files := n.files()
	s := n.newStage(files)
	s.SetDelay(n.Disk.TakeDelay)
	s.SetClock(n.clockAhead)
	s.Slow(n.slowdown)
	n.Stage = s
	n.serving = false
	if n.config.Layers().Text("nats.listener") != "" {
		n.world.NATS.Open(s)
	}
	node.KeepSpace(s, files, n.config, nil)
	parser := n.parser()
	validator := node.NewValidator(n.config, parser, func(validation.Outcome, int) {})
	node.Raise(s, node.Parts{Config: n.config, Parallel: 1, RoundBytes: roundBytes, BulkBytes: bulkBytes,
		NoZerosAhead: n.world.opts.NoZerosAhead, IndexBlock: indexBlock, Tails: n.world.opts.tails(),
		AlwaysPacks:   n.world.opts.Seed%2 == 0,
		PartSequences: partSequences, Contacts: n.cluster.contacts(), Directory: n.Directory(), MemoryBytes: memoryLimit(n.world.opts.Seed),
		Parser: parser, Validator: validator, Store: n.Store, Level: n.Level, Version: "simulated",
		Usage: n.usage(), ImageChanged: n.imageChanged(), Restart: n.world.opts.Restart})
	if o := n.world.opts; o.RequestBytes > 0 {
		n.Memory = kafka.NewScaledMemory(o.RequestBytes, o.DescriptionBytes)
	}
	n.world.Net.Open(s, n.connectionOptions(validator), login, n.connectionLimits())
	n.awaitServing(s)
	if n.world.opts.Budgets {
		n.measureBudgets(s)
	}
	return nil
}

func (n *Node) imageChanged() func() {
	if n.Mirrors == nil {
		return nil
	}
	return n.Mirrors.ImageChanged
}

// memoryLimit returns the nodes' memory limit. In one world of four it is so small that a few
// copied batches use up their shares.
func memoryLimit(seed uint64) int64 {
	if isShortOfMemory(seed) {
		return 256 << 10
	}
	return 1 << 30
}

func isShortOfMemory(seed uint64) bool { return seed%4 == 3 }

// usage returns the node's ledgers. If it is short of memory, a few IDs fill a stream's table.
func (n *Node) usage() *usage.Node {
	seed := n.world.opts.Seed
	u := usage.New(n.config.Layers(), memoryLimit(seed))
	if isShortOfMemory(seed) {
		u.StreamIndexes = shares.NewPool(shares.StreamIndexes, 1<<10<<(seed/4%4))
	}
	return u
}

// parser returns a parser of schemas; nil in a world without them.
func (n *Node) parser() subjects.Parser {
	if !n.world.opts.Schemas {
		return nil
	}
	return parse.NewCache(1 << 20)
}

// claim takes the disk. A founder forms the cluster at its first start, on its first disk only.
func (n *Node) claim() error {
	if _, err := node.Claim(n.Disk, n.ID, n.Directory()); err != nil || n.founded {
		return err
	}
	n.founded = true
	if voters := n.cluster.initialVoters(n); voters != nil {
		return controller.Bootstrap(n.Disk, voters)
	}
	return nil
}

// Directory returns the id of the data directory, which differs between disks.
func (n *Node) Directory() message.TopicID { return directory(n.ID, n.driveNumber) }

func directory(id message.NodeID, drive byte) message.TopicID {
	return message.TopicID{0: 'd', 1: byte(id), 3: drive}
}

// newStage returns the next incarnation's stage, connected to the other nodes if there are any.
func (n *Node) newStage(files vfs.FS) *stage.Simulated {
	o := stage.Options{Node: n.ID, FS: files, Log: n.log(), Offloads: node.Offloads(n.config, 0, n.Store != nil)}
	if n.cluster.size == 1 {
		return stage.NewSimulated(n.world.Time, o, n.Incarnation)
	}
	port := n.cluster.mesh.Transport(n.ID)
	o.Transport = port
	o.Links = port.Link
	s := stage.NewSimulated(n.world.Time, o, n.Incarnation)
	port.Join(s)
	return s
}

func (n *Node) files() vfs.FS {
	most := filesOpenMax
	if v := n.config.Layers().Number("files.open.max"); v > 0 {
		most = int(v)
	}
	return vfs.Cached(n.Disk, most)
}

func (n *Node) log() *slog.Logger {
	if n.world.opts.Log == nil {
		return nil
	}
	return n.world.opts.Log.With("node", n.ID, "incarnation", n.Incarnation)
}

func (n *Node) connectionOptions(validator *validation.Validator) kafka.Options {
	l := n.config.Layers()
	log := n.log()
	if log == nil {
		log = slog.New(slog.DiscardHandler)
	}
	return kafka.Options{Node: n.ID, Listener: n.config.Listeners[0].Name, Static: n.config.Values, Log: log, Validator: validator,
		Memory:      n.Memory,
		BackupTiers: n.Backups, Mirrors: n.Mirrors, Quotas: kafka.NewClientQuotas(), RemotePace: kafka.NewRemotePace(16 << 20),
		ShareSessions: kafka.NewShareSessions(l), Sessions: kafka.NewSessions(int(l.Number("max.incremental.fetch.session.cache.slots")))}
}

// login is how clients log in at the secured listener.
var login = &auth.Settings{Mechanisms: []auth.Mechanism{auth.SCRAM(message.SCRAMSHA256, "", "")}, FailureDelay: 100 * time.Millisecond}

func (n *Node) connectionLimits() kafka.Limits {
	return kafka.Limits{RequestBytes: int(n.config.Layers().Number("socket.request.max.bytes"))}
}

// awaitServing asks until the node serves, since the broker actor may fail and restart meanwhile.
func (n *Node) awaitServing(s *stage.Simulated) {
	s.Ask(message.BrokerAt(n.ID), &message.AwaitServing{}, servingTimeout, func(answer any) {
		if n.Stage != s {
			return
		}
		said, ok := answer.(*message.Serving)
		n.serving = ok && said.Code == message.OK
		if !n.serving {
			n.world.After(100*time.Millisecond, func() {
				if n.Stage == s {
					n.awaitServing(s)
				}
			})
		}
	})
}

// PowerOff cuts the power. The incarnation ends in the middle of its work, the disk loses all or
// some of what was not synced, and clients get no notice.
func (n *Node) PowerOff() {
	n.takeDown(true)
	n.Disk = n.Disk.Crash(n.world.Rand(fmt.Sprintf("power of %d", n.ID)))
}

// Kill ends the process. Everything that it wrote is in the page cache, and clients notice.
func (n *Node) Kill() {
	n.takeDown(false)
	n.Disk = n.Disk.Kill()
}

func (n *Node) takeDown(silent bool) {
	n.world.Net.Close(n.ID, silent)
	n.world.NATS.Close(n.ID, silent)
	n.cluster.mesh.Leave(n.ID, silent)
	if n.Stage != nil {
		n.Stage.Crash()
	}
	n.Stage = nil
	n.serving = false
	n.paused = false
}

// Drive is a disk with its contents, in a node or taken out.
type Drive struct {
	disk   *vfs.MemoryFS
	number byte
}

// Drive returns the disk in the node.
func (n *Node) Drive() Drive { return Drive{n.Disk, n.driveNumber} }

// Wipe replaces the disk with an empty one. The node must be down.
func (n *Node) Wipe() {
	n.lastDrive++
	n.Mount(Drive{vfs.Memory(n.options), n.lastDrive})
}

// Mount replaces the disk with one that the node had before. The node must be down.
func (n *Node) Mount(d Drive) {
	n.Disk = d.disk
	n.driveNumber = d.number
	n.founded = true
}

// withLatency gives a disk the latency of a fast one, unless it has its own.
func withLatency(disk vfs.MemoryOptions) vfs.MemoryOptions {
	if disk.Latency == nil {
		disk.Latency = fastLatency
	}
	return disk
}

func fastLatency(op vfs.Op, _ string, n int) time.Duration {
	switch op {
	case vfs.OpSync, vfs.OpSyncDir:
		return 300 * time.Microsecond
	case vfs.OpRead, vfs.OpWrite:
		return time.Microsecond + time.Duration(n)*time.Nanosecond
	case vfs.OpClose:
		return 0
	}
	return 5 * time.Microsecond
}

// Paused reports whether the process is stopped until Resume.
func (n *Node) Paused() bool { return n.paused }

// Pause stops the process until Resume or its end.
func (n *Node) Pause() {
	if n.Up() && !n.paused {
		n.paused = true
		n.Stage.Pause()
		n.cluster.mesh.SetPaused(n.ID, true)
		n.world.NATS.SetPaused(n.ID, true)
	}
}

// Resume lets a paused process continue.
func (n *Node) Resume() {
	if n.Up() && n.paused {
		n.paused = false
		n.Stage.Resume()
		n.cluster.mesh.SetPaused(n.ID, false)
		n.world.NATS.SetPaused(n.ID, false)
	}
}

// SetClock sets how far the node's clock is ahead of the world's. A restart does not change that.
func (n *Node) SetClock(ahead time.Duration) {
	n.clockAhead = ahead
	if n.Up() {
		n.Stage.SetClock(ahead)
	}
}

// Slow multiplies the time of the node's background work, above all of syncs.
func (n *Node) Slow(factor float64) {
	n.slowdown = factor
	if n.Up() {
		n.Stage.Slow(factor)
	}
}

// Image returns the metadata image that the node publishes; nil if there is none.
func (n *Node) Image() *image.Image {
	if !n.Up() {
		return nil
	}
	img, _ := n.Stage.Published(message.BrokerAt(n.ID)).(*image.Image)
	return img
}

// View returns the view that a partition's replica publishes; nil if there is none.
func (n *Node) View(p message.PartitionID) logview.View {
	if !n.Up() {
		return nil
	}
	v, _ := n.Stage.Published(message.PartitionAt(n.ID, p)).(logview.View)
	return v
}

// BeginShutdown shuts the node down as SIGTERM does: clients first, then the broker actor, the
// replicas and the controller, and the disk last, after everything it was given. done is called
// when the node is down, with the disk's error if there is one. It is also called if a fault ends
// the node first. After timeout the node is killed.
func (n *Node) BeginShutdown(timeout time.Duration, done func(error)) {
	if !n.Up() {
		done(nil)
		return
	}
	n.Resume()
	s := n.Stage
	over := false
	end := func(err error) {
		if over {
			return
		}
		over = true
		if n.Stage == s {
			n.Kill()
		}
		done(err)
	}
	n.world.After(timeout, func() { end(fmt.Errorf("node %d did not shut down within %v", n.ID, timeout)) })
	n.world.Net.Close(n.ID, false)
	s.Stop(message.BrokerAt(n.ID))
	closeDisk := func() {
		s.Ask(message.DiskAt(n.ID), &message.CloseDisk{}, timeout, func(answer any) {
			if flushed, ok := answer.(*message.DiskClosed); ok {
				end(flushed.Err)
			}
		})
	}
	// As in node.Rest, the broker actor saves the watermarks before the replicas end.
	s.Ask(message.BrokerAt(n.ID), &message.AwaitServing{}, timeout, func(any) { n.stopReplicas(s, timeout, closeDisk) })
}

// stopReplicas calls done when every replica and the controller have ended. A request that arrives
// after the stop is answered with Down.
func (n *Node) stopReplicas(s *stage.Simulated, timeout time.Duration, done func()) {
	left := 1
	ended := func(any) {
		if left--; left == 0 {
			done()
		}
	}
	for _, at := range s.Actors() {
		if at.Kind == message.KindPartition || at.Kind == message.KindController {
			left++
			s.Stop(at)
			s.Ask(at, &message.DescribeProducers{}, timeout, ended)
		}
	}
	ended(nil)
}

// Shutdown is BeginShutdown for callers outside the world's events. It steps the world until the
// node is down.
func (n *Node) Shutdown(timeout time.Duration) error {
	var result error
	down := false
	s := n.Stage
	n.BeginShutdown(timeout, func(err error) { result, down = err, true })
	n.world.RunUntil(func() bool { return down || n.Stage != s }, 2*timeout, n.world.Time.Steps()+1_000_000)
	if !down {
		return errors.New("the shutdown did not finish")
	}
	return result
}
