package node

import (
	"fmt"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/controller/probation"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/sdk/vitals"
)

var (
	probationDesc = prometheus.NewDesc("troupe_node_probation",
		"1 for each node on probation: disk_hangs, disk_slow, link_unstable, link_cut or follower_slow. "+
			"Every node reports all.",
		[]string{"node", "reason"}, nil)
	diskStallDesc = prometheus.NewDesc("troupe_disk_stall_seconds",
		"Age of the oldest unfinished read, write or sync in the data directory, in steps of 0.25.", nil, nil)
)

// probations returns those of all nodes.
func (n *Node) probations() (all []vitals.Probation) {
	img := n.currentImage()
	if img == nil {
		return nil
	}
	for _, id := range img.NodesOnProbation() {
		p := img.Broker(id).Probation
		all = append(all, vitals.Probation{Node: int32(id), Reason: vitals.ProbationReason(p.Reason.String()),
			Since: time.UnixMilli(p.Millis), Relapses: int(p.Count - 1),
			Length: probation.Length(p, img.Layers(n.config.ID, n.config.Values))})
	}
	return all
}

func (n *Node) collectSickness(to chan<- prometheus.Metric) {
	to <- prometheus.MustNewConstMetric(diskStallDesc, prometheus.GaugeValue, n.diskStall().Seconds())
	for _, p := range n.probations() {
		node := fmt.Sprint(p.Node)
		to <- prometheus.MustNewConstMetric(probationDesc, prometheus.GaugeValue, 1, node, string(p.Reason))
	}
}

// probationNote returns the remark of /readyz; empty unless the node is on probation.
func probationNote(b *image.Broker) string {
	if b.Probation.Reason == message.NoProbation {
		return ""
	}
	return fmt.Sprintf("this node is on probation (%s): it leads only what no other node can", b.Probation.Reason)
}
