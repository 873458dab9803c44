package node

import (
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/aside"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

// spaceInterval is the time between two measurements of the disk, which find other programs' files.
const spaceInterval = time.Second

// KeepSpace gives a stage's files their reserve and ballast. The real node and the simulator call
// it before Raise. onReadOnly may be nil.
func KeepSpace(s stage.Stage, files vfs.FS, c *Config, onReadOnly func()) *vfs.Space {
	return vfs.KeepSpace(files, vfs.SpaceOptions{
		Reserve:    c.Layers().Number("disk.reserve.bytes"),
		RecordDirs: []string{"topics/", aside.Dir + "/"},
		Now:        s.Now,
		OnFull:     func() { s.Send(message.BrokerAt(s.Node()), &message.ReserveReached{}) },
		OnShort:    func() { s.Send(message.BrokerAt(s.Node()), &message.SpaceShort{}) },
		OnReadOnly: onReadOnly,
	})
}

// measureSpace keeps the measurement current until the node closes. Metrics, vitals and readiness
// read it, and so never wait for the disk.
func (n *Node) measureSpace() {
	ticks := time.NewTicker(spaceInterval)
	defer ticks.Stop()
	for {
		select {
		case <-n.closed:
			return
		case <-ticks.C:
			n.space.Measure()
		}
	}
}

// anotherIsWhole reports whether another node has all its replicas in sync, and can take writes as
// far as the metadata shows.
func anotherIsWhole(img *image.Image, self message.NodeID, static setting.Values) bool {
	return slices.ContainsFunc(slices.Collect(img.Brokers()), func(b *image.Broker) bool {
		if b.ID == self || b.Fenced {
			return false
		}
		s := countPartitions(img, b.ID, static)
		return s.catchingUp == 0 && (s.led == 0 || s.underMinISR < s.led)
	})
}

// spaceCollector collects the metrics of the reserve, and of what fills the disk.
type spaceCollector struct{ node *Node }

var (
	reserveDesc = prometheus.NewDesc("troupe_disk_reserve_bytes",
		"Free space at which this node refuses records (disk.reserve.bytes).", nil, nil)
	ballastDesc = prometheus.NewDesc("troupe_disk_ballast_bytes",
		"Allocated space that is left for metadata and offset commits if another program fills the disk.", nil, nil)
	topicGrowthDesc = prometheus.NewDesc("troupe_disk_topic_growth_bytes",
		"Growth of the topic that has grown most on this node in the last 15 to 30 minutes.", []string{"topic"}, nil)
	otherGrowthDesc = prometheus.NewDesc("troupe_disk_other_growth_bytes",
		"Growth of all files on the file system other than this node's topics, in the same time.", nil, nil)
	deletedBytesDesc = prometheus.NewDesc("troupe_disk_deleted_topics_bytes",
		"Size of this node's logs of deleted topics, which a purge would free.", nil, nil)
)

// Describe implements prometheus.Collector.
func (spaceCollector) Describe(to chan<- *prometheus.Desc) {
	all := []*prometheus.Desc{reserveDesc, ballastDesc, topicGrowthDesc, otherGrowthDesc, deletedBytesDesc}
	for _, desc := range all {
		to <- desc
	}
}

// Collect implements prometheus.Collector.
func (c spaceCollector) Collect(to chan<- prometheus.Metric) {
	gauge := func(desc *prometheus.Desc, bytes int64, labels ...string) {
		to <- prometheus.MustNewConstMetric(desc, prometheus.GaugeValue, float64(bytes), labels...)
	}
	s, filling := c.node.space.State(), c.node.reporter.history.Filling()
	gauge(reserveDesc, s.Reserve)
	gauge(ballastDesc, s.Ballast)
	gauge(otherGrowthDesc, filling.OtherBytes)
	gauge(deletedBytesDesc, c.node.reporter.history.DeletedBytes())
	if filling.Topic != "" {
		gauge(topicGrowthDesc, filling.TopicBytes, filling.Topic)
	}
}
