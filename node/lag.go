package node

import "github.com/prometheus/client_golang/prometheus"

var lagDesc = prometheus.NewDesc("troupe_group_lag",
	"Committed records that a group has not read yet, by topic. "+
		"The group's coordinator reports it for topics with a committed offset. "+
		"It is a lower bound beside troupe_group_unknown_lag_partitions.",
	[]string{"group", "topic"}, nil)

var unknownLagDesc = prometheus.NewDesc("troupe_group_unknown_lag_partitions",
	"Partitions in which a group's lag is unknown, for lack of a commit or a leader. Absent if there are none.",
	[]string{"group", "topic"}, nil)

var progressDesc = prometheus.NewDesc("troupe_group_progress",
	"1 for the verdict of 'troupe doctor' on a group's worst partition of a topic, such as advancing, paused, stuck or losing-records.",
	[]string{"group", "topic", "progress"}, nil)

// collectLags collects how far groups are behind, and whether they advance.
func (n *Node) collectLags(to chan<- prometheus.Metric) {
	for of, lag := range n.reporter.history.CurrentLags() {
		records, unknown := float64(lag.Records), float64(lag.UnknownPartitions)
		if lag.IsMeasured {
			to <- prometheus.MustNewConstMetric(lagDesc, prometheus.GaugeValue, records, of.Group, of.Topic)
		}
		if unknown > 0 {
			to <- prometheus.MustNewConstMetric(unknownLagDesc, prometheus.GaugeValue, unknown, of.Group, of.Topic)
		}
	}
	for of, state := range n.reporter.history.CurrentProgress() {
		to <- prometheus.MustNewConstMetric(progressDesc, prometheus.GaugeValue, 1, of.Group, of.Topic, string(state))
	}
}
