package node

import "github.com/prometheus/client_golang/prometheus"

var lagDesc = prometheus.NewDesc("troupe_group_lag",
	"Committed records that a group has not read yet, by topic. The group's coordinator reports it for partitions with a committed offset of the group.", []string{"group", "topic"}, nil)

// collectLags collects how far groups are behind.
func (n *Node) collectLags(to chan<- prometheus.Metric) {
	for of, records := range n.reporter.history.CurrentLags() {
		to <- prometheus.MustNewConstMetric(lagDesc, prometheus.GaugeValue, float64(records), of.Group, of.Topic)
	}
}
