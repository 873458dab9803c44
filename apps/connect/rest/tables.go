package rest

import (
	"time"

	"github.com/troupe-broker/troupe/apps/connect/tablestatus"
	"github.com/troupe-broker/troupe/internal/client/metric"
)

// addTables adds the metrics of a connector's tables. The size of a task's status bounds them.
func addTables(samples metric.Samples, connector string, tables tablestatus.Tables) {
	committed := metric.Gauge("troupe_connect_table_commit_timestamp_seconds", "The time of a table's last commit.")
	waiting := metric.Gauge("troupe_connect_table_waiting_records", "Records that were read since the last commit.")
	behind := metric.Gauge("troupe_connect_table_behind_seconds", "The age of the first waiting record, or of an outage.")
	for name, t := range tables {
		labels := []string{"connector", connector, "table", name}
		samples.Add(waiting, t.Waiting, labels...)
		samples.Add(behind, int64(t.Behind(time.Now()).Seconds()), labels...)
		if !t.Committed.IsZero() {
			samples.Add(committed, t.Committed.Unix(), labels...)
		}
	}
}
