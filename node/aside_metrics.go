package node

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/troupe-broker/troupe/persistence/aside"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

var setAsideDesc = prometheus.NewDesc("troupe_set_aside_records",
	"Offsets in the files of committed records that replicas of this node have set aside. It falls when an operator deletes the files.", nil, nil)

// collectSetAside reads the names of the files, so the metric survives a restart.
func collectSetAside(files vfs.FS, to chan<- prometheus.Metric) {
	all, err := aside.List(files)
	if err != nil {
		return
	}
	sum := int64(0)
	for _, f := range all {
		sum += f.Next - f.First
	}
	to <- prometheus.MustNewConstMetric(setAsideDesc, prometheus.GaugeValue, float64(sum))
}
