package node

import (
	"fmt"
	"math"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker"
	"github.com/troupe-broker/troupe/actors/broker/access"
	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/disk"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/node/history"
	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/sdk/vitals"
	"github.com/troupe-broker/troupe/transport/kafka"
)

const (
	// damagedNamesMax is how many damaged partitions a report names.
	damagedNamesMax = 10
	// syncQueryTimeout is how long a report waits for the disk actor.
	syncQueryTimeout = 500 * time.Millisecond
)

// reporter answers clients that ask for the node's vitals and history.
type reporter struct {
	node    *Node
	started time.Time
	traffic kafka.Traffic
	queries kafka.Vitals
	history *history.History
	// ports is nil until the node has started.
	ports      atomic.Pointer[[]vitals.Port]
	fileSystem fileSystemGauge
}

// newReporter needs the node's stage and counters.
func newReporter(n *Node) *reporter {
	r := &reporter{node: n, started: time.Now()}
	r.queries.Answer = r.answer
	r.traffic.Ledger = n.usage.Traffic
	measured := func(img *image.Image, led map[message.PartitionID]int64) { ReportBudgetSizes(n.stage, img, led) }
	r.history = history.New(history.Sources{Stage: n.stage, Files: n.files, Counters: n.counters, Traffic: &r.traffic, CPU: processorTime,
		Static: n.config.Values, Space: n.space, Groups: n.usage.Groups, Poll: n.trafficPoller(),
		ClosedLogs: n.usage.ClosedLogs, Measured: measured})
	return r
}

// start begins to measure, once all ports are open.
func (r *reporter) start() {
	r.ports.Store(new(r.node.openPorts()))
	go r.history.Run(r.node.closed)
}

func (r *reporter) answer(q vitals.Query, visible kafka.Visible) (reply vitals.Reply) {
	r.history.Answer(q, visible, &reply)
	if q.Report {
		reply.Report = r.report(visible)
	}
	reply.Clock = time.Now()
	return reply
}

func (r *reporter) report(visible kafka.Visible) *vitals.Report {
	n := r.node
	report := &vitals.Report{Started: r.started, Version: Version(), HasAuthorizer: access.NewPolicy(n.config.Layers()) != nil,
		Disk: r.disk(visible), Certificates: n.config.certificates(), Process: readProcess()}
	report.HidesTopics = report.HasAuthorizer && r.hidesTopics(visible)
	report.Process.Connections = n.counters.OpenConnections()
	report.CertificateProblems = n.config.certificateProblems()
	report.Probations = n.probations()
	r.history.AddRecent(report)
	if n.rackTraffic() != nil {
		report.Racks = r.history.RackTraffic()
	}
	report.Expired = r.expiredRecords(visible)
	r.addStore(report, visible)
	report.ClientState = reportClientState(n.usage, visible)
	report.Memory = n.memory.report(visible)
	report.Network = n.networkReport()
	ports := r.ports.Load()
	switch {
	case ports == nil:
		report.Unready = n.startReadiness().Unready
		return report
	case n.closing.Load():
		report.Unready = "stopping"
	case n.hasFailed():
		report.Unready = *n.failure.Load()
	default:
		readiness := n.readiness()
		report.Unready = readiness.Unready
		report.ReadyNote = readiness.Note
	}
	report.Ports = *ports
	if n.nats != nil {
		report.Process.Connections += n.nats.Counts().Connections
	}
	return report
}

func (r *reporter) disk(visible kafka.Visible) vitals.Disk {
	n := r.node
	space, counts := n.space.State(), r.fileSystem.read(n.config.Data)
	d := vitals.Disk{Path: absolutePath(n.config.Data), Size: space.Total, Free: space.Free, Full: space.Full,
		Reserve: space.Reserve, Ballast: space.Ballast, Filling: r.history.Filling(),
		Inodes: counts.inodes, FreeInodes: counts.freeInodes, RootReserve: counts.rootReserve}
	if d.Filling.Topic != "" && !visible(kmsg.ACLResourceTypeTopic, d.Filling.Topic) {
		d.Filling.Topic = ""
		d.Filling.TopicBytes = 0
	}
	at := message.DiskAt(n.config.ID)
	if s, ok := n.stage.Published(at).(*disk.Stats); ok {
		d.FailedSyncs = int64(s.SyncFailures + s.JournalErrors)
		d.Failed = s.ActorFailed
		d.Uncleanable = s.Compactions.Uncleanable
		d.Saturation = diskSaturation(s.Usage.Last, n.currentImage(), time.Now())
	}
	if s := d.Saturation; s != nil {
		isHidden := func(t vitals.TopicShare) bool { return !visible(kmsg.ACLResourceTypeTopic, t.Topic) }
		s.Topics = slices.DeleteFunc(s.Topics, isHidden)
	}
	if !d.Failed {
		if round, ok := ask(n.stage, at, &message.DescribeSync{}, syncQueryTimeout).(*message.SyncDescribed); ok {
			d.Syncing = round.Running
		}
	}
	d.Syncing = max(d.Syncing, n.diskStall())
	if d.Syncing < syncQueryTimeout { // a stalled disk can hold up the broker too
		d.FailedReplicas, _ = ask(n.stage, message.BrokerAt(n.config.ID), &broker.CountFailed{}, syncQueryTimeout).(int)
	}
	d.SetAsideRecords = n.setAside.read(n.files)
	r.addDamage(&d, visible)
	return d
}

// hidesTopics reports whether there is a topic that the client may not describe.
func (r *reporter) hidesTopics(visible kafka.Visible) bool {
	for t := range r.node.currentImage().Topics() {
		if !visible(kmsg.ACLResourceTypeTopic, t.Name) {
			return true
		}
	}
	return false
}

// addDamage adds the damaged ranges of the open logs.
func (r *reporter) addDamage(d *vitals.Disk, visible kafka.Visible) {
	n := r.node
	for t := range n.currentImage().StoredTopics() {
		for i := range int32(len(t.Partitions)) {
			view, ok := n.stage.Published(message.PartitionAt(n.config.ID, t.PartitionID(i))).(logview.View)
			if !ok || view.Bounds().Damaged == 0 {
				continue
			}
			d.DamagedRanges += view.Bounds().Damaged
			if len(d.Damaged) < damagedNamesMax && visible(kmsg.ACLResourceTypeTopic, t.Name) {
				d.Damaged = append(d.Damaged, fmt.Sprintf("%s/%d", t.Name, i))
			}
		}
	}
}

// processMetrics reads what the operating system knows of the process.
var processMetrics = sync.OnceValue(func() prometheus.Gatherer {
	registry := prometheus.NewRegistry()
	registry.MustRegister(collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	return registry
})

func readProcess() vitals.Process {
	families, _ := processMetrics().Gather() // it returns what it could read
	values := map[string]float64{}
	for _, f := range families {
		values[f.GetName()] = f.GetMetric()[0].GetGauge().GetValue()
	}
	return vitals.Process{Cores: runtime.NumCPU(), Memory: int64(values["process_resident_memory_bytes"]),
		Descriptors: int(values["process_open_fds"]), DescriptorsMax: int(min(values["process_max_fds"], math.MaxInt32))}
}
