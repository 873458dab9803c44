package rest

import (
	"time"

	"github.com/troupe-broker/troupe/apps/connect/tables/tablestatus"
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

// addSyncedTables adds the metrics of a connector with table.sync.
func addSyncedTables(samples metric.Samples, connector string, synced tablestatus.Syncs) {
	if len(synced.Tables) == 0 {
		return
	}
	tables := metric.Gauge("troupe_connect_sync_tables", "The number of synced tables in a phase.")
	phases := metric.Gauge("troupe_connect_sync_table_phase", "1 for the phase of a synced table.")
	behind := metric.Gauge("troupe_connect_sync_table_behind_seconds", "For how long a copy may have lacked changes.")
	counts := synced.Counts()
	for _, phase := range tablestatus.Phases() {
		samples.Add(tables, int64(counts[phase]), "connector", connector, "phase", string(phase))
	}
	for name, t := range synced.Tables {
		samples.Add(phases, 1, "connector", connector, "table", name, "phase", string(t.Phase))
		if t.IsMeasured() {
			samples.Add(behind, int64(t.Behind(time.Now()).Seconds()), "connector", connector, "table", name)
		}
	}
}
