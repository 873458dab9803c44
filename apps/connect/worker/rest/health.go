package rest

import (
	"context"
	"net/http"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/tables/tablestatus"
	"github.com/troupe-broker/troupe/apps/connect/worker/rest/client"
	"github.com/troupe-broker/troupe/internal/client/bounded"
	"github.com/troupe-broker/troupe/internal/client/metric"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/internal/memory/shares"
	"github.com/troupe-broker/troupe/internal/renewal"
	"github.com/troupe-broker/troupe/sdk/connect/worker"
)

// apiVersion is the release of Kafka Connect whose API is served. Tools choose requests by it.
const apiVersion = "4.3.1"

func (s *Server) describe(r *request) (response, error) {
	if s.clusterID.Load() == nil {
		ctx, cancel := context.WithTimeout(r.ctx, brokerTimeout)
		defer cancel()
		id, err := s.worker.ClusterID(ctx)
		if err != nil {
			return response{}, refusal(http.StatusServiceUnavailable, "The brokers do not answer: %v", err)
		}
		s.clusterID.Store(&id)
	}
	return ok(client.Server{Version: apiVersion, Commit: client.CommitPrefix + s.options.Version, ClusterID: *s.clusterID.Load()})
}

func (s *Server) health(*request) (response, error) {
	type health struct {
		Status  string `json:"status"`
		Message string `json:"message"`
	}
	if err := s.worker.Health(); err != nil {
		return response{http.StatusInternalServerError, health{"unhealthy", "Worker cannot run tasks: " + err.Error()}}, nil
	}
	return ok(health{"healthy", "Worker has completed startup and is ready to handle requests."})
}

func (s *Server) statuses() (all []worker.Status) {
	for _, name := range s.worker.Names() {
		if status, err := s.worker.Status(name); err == nil {
			all = append(all, status)
		}
	}
	return all
}

func (s *Server) metrics(r *request) (response, error) {
	healthy := metric.Gauge("troupe_connect_healthy", "1 if this worker can run tasks.")
	connectors := metric.Gauge("troupe_connect_connector_state", "1 for the state of a connector.")
	lag := metric.Gauge("troupe_connect_lag", "Offsets that a sink has not made durable.")
	tasks := metric.Gauge("troupe_connect_task_state", "1 for the state and the worker of a task.")
	records := metric.Counter("troupe_connect_records_total", "Records that a task has copied.")
	skipped := metric.Counter("troupe_connect_skipped_records_total", "Bad records that a task has left out.")
	failures := metric.Counter("troupe_connect_task_failures_total", "Failures after which a task has started again.")
	details := metric.Gauge("troupe_connect_task_detail", "1 for each detail in the status of a task, such as lost.")
	losses := metric.Gauge("troupe_connect_task_loss", "1 for each detail that means that a target may differ from its source.")
	retained := metric.Gauge("troupe_connect_retained_wal_bytes", "The log that a connector's replication slot retains.")
	samples := metric.Samples{}
	samples.Declare(connectors, lag, tasks, records, skipped, failures, details, losses, retained)
	samples.Add(healthy, 0)
	if s.worker.Health() == nil {
		samples.Add(healthy, 1)
	}
	for _, status := range s.statuses() {
		samples.Add(connectors, 1, "connector", status.Name, "type", status.Type, "state", status.State)
		if status.Lag != nil {
			samples.Add(lag, *status.Lag, "connector", status.Name)
		}
		if bytes, isKnown := text.ParseBytes(status.Facts[tablestatus.RetainedWAL]); isKnown {
			samples.Add(retained, bytes, "connector", status.Name)
		}
		tables := tablestatus.Tables{}
		var synced tablestatus.Syncs
		for _, t := range status.Tasks {
			labels := []string{"connector", status.Name, "task", strconv.Itoa(t.ID)}
			samples.Add(tasks, 1, append(labels, "state", t.State, "worker", t.Worker)...)
			samples.Add(records, t.Records, labels...)
			samples.Add(skipped, t.Skipped, labels...)
			samples.Add(failures, t.Failures, labels...)
			for name := range tables.Add(synced.Add(t.Details)) {
				samples.Add(details, 1, append(labels, "detail", name)...)
				if tablestatus.SeverityOf(name) == tablestatus.Loss {
					samples.Add(losses, 1, append(labels, "detail", name)...)
				}
			}
		}
		addTables(samples, status.Name, tables)
		addSyncedTables(samples, status.Name, synced)
	}
	addMemory(samples, bounded.Use())
	var content strings.Builder
	samples.Print(&content)
	renewal.WriteMetrics(&content)
	r.header.Set("Content-Type", "text/plain; version=0.0.4; charset=utf-8")
	return ok(plainText(content.String()))
}

// addMemory adds the memory of the records that this worker has fetched.
func addMemory(samples metric.Samples, use shares.Use) {
	holders := metric.Gauge("troupe_connect_readers_connector_bytes", "The connectors that hold most records.")
	samples.Declare(holders)
	for _, h := range use.Holders {
		samples.Add(holders, h.Bytes, "connector", h.Name)
	}
	samples.Add(metric.Gauge("troupe_connect_readers_bytes", "Fetched records that this worker holds."), use.Bytes)
	samples.Add(metric.Gauge("troupe_connect_readers_max_bytes", "The share of memory for them."), use.BytesMax)
	samples.Add(metric.Counter("troupe_connect_readers_waits_total", "Fetches that have waited for memory."), use.Waits)
}
