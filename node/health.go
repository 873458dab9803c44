package node

import (
	"slices"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
)

// healthCollector collects the metrics on which operators alert.
type healthCollector struct{ node *Node }

var (
	underReplicatedDesc = prometheus.NewDesc("troupe_under_replicated_partitions", "Partitions led by this node that have replicas outside the ISR.", nil, nil)
	underMinISRDesc     = prometheus.NewDesc("troupe_under_min_isr_partitions", "Partitions led by this node that have fewer in-sync replicas than min.insync.replicas. They refuse writes with acks=all.", nil, nil)
	leaderlessDesc      = prometheus.NewDesc("troupe_leaderless_partitions", "Partitions of the cluster without a leader. Every node reports all of them: use the maximum, not the sum.", nil, nil)
	repairingDesc       = prometheus.NewDesc("troupe_rack_repair_partitions", "Partitions led by this node of which the rack repair is moving a replica.", nil, nil)
	ledDesc             = prometheus.NewDesc("troupe_led_partitions", "Partitions that this node leads.", nil, nil)
	controllerDesc      = prometheus.NewDesc("troupe_active_controller", "1 if this node is the active controller, else 0. The sum over all nodes is 1 in a healthy cluster.", nil, nil)
	levelDesc           = prometheus.NewDesc("troupe_feature_level", "Feature level in force in the cluster. It rises after an upgrade.", nil, nil)
	readyDesc           = prometheus.NewDesc("troupe_ready", "1 if this node accepts writes, else 0. /readyz returns the reason.", nil, nil)
	diskBytesDesc       = prometheus.NewDesc("troupe_disk_size_bytes", "Size of the file system with the data directory.", nil, nil)
	diskFreeDesc        = prometheus.NewDesc("troupe_disk_free_bytes", "Free bytes on the file system with the data directory.", nil, nil)
	diskFullDesc        = prometheus.NewDesc("troupe_disk_full", "1 if the file system with the data directory has no room for writes, else 0.", nil, nil)
)

// Describe implements prometheus.Collector.
func (h healthCollector) Describe(to chan<- *prometheus.Desc) {
	for _, desc := range []*prometheus.Desc{underReplicatedDesc, underMinISRDesc, leaderlessDesc, repairingDesc, ledDesc, controllerDesc, levelDesc,
		readyDesc, diskBytesDesc, diskFreeDesc, diskFullDesc, lagDesc, unknownLagDesc, progressDesc, setAsideDesc} {
		to <- desc
	}
	for _, desc := range slices.Concat(queueDescs, mirrorDescs, budgetDescs, clientStateDescs, memoryDescs) {
		to <- desc
	}
	to <- probationDesc
	to <- diskStallDesc
}

// Collect implements prometheus.Collector.
func (h healthCollector) Collect(to chan<- prometheus.Metric) {
	gauge := func(desc *prometheus.Desc, v float64) {
		to <- prometheus.MustNewConstMetric(desc, prometheus.GaugeValue, v)
	}
	truth := func(desc *prometheus.Desc, yes bool) {
		v := 0.0
		if yes {
			v = 1
		}
		gauge(desc, v)
	}
	n := h.node
	if space := n.space.State(); space.Total > 0 {
		gauge(diskBytesDesc, float64(space.Total))
		gauge(diskFreeDesc, float64(space.Free))
		truth(diskFullDesc, space.Full)
	}
	gauge(setAsideDesc, float64(n.setAside.read(n.files)))
	truth(readyDesc, n.http != nil && n.http.Readiness().Unready == "")
	img, ok := n.stage.Published(message.BrokerAt(n.config.ID)).(*image.Image)
	if !ok {
		return
	}
	s := countPartitions(img, n.config.ID, n.config.Values)
	gauge(underReplicatedDesc, float64(s.underReplicated))
	gauge(underMinISRDesc, float64(s.underMinISR))
	gauge(leaderlessDesc, float64(s.leaderless))
	gauge(repairingDesc, float64(s.repairing))
	gauge(ledDesc, float64(s.led))
	isController := img.Leader == n.config.ID && !img.Outdated(n.stage.Now())
	truth(controllerDesc, isController)
	gauge(levelDesc, float64(img.Level()))
	n.collectSickness(to)
	collectClientState(n.usage, to)
	n.memory.collect(to)
	n.collectLags(to)
	n.collectQueues(to)
	if isController {
		n.collectMirrors(img, to)
		n.collectBudgets(img, to)
	}
}
