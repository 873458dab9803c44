package proxy

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"strconv"
	"sync"
	"time"

	"github.com/troupe-broker/troupe/apps/callers"
	"github.com/troupe-broker/troupe/internal/client/metric"
	"github.com/troupe-broker/troupe/internal/renewal"
)

// readinessAge is how long the result of a check of the brokers counts.
const readinessAge = time.Second

var (
	requestsTotal = metric.Counter("troupe_proxy_requests_total", "Requests by operation and HTTP status.")
	requestTime   = metric.Counter("troupe_proxy_request_microseconds_total", "Time spent on requests.")
	writtenTotal  = metric.Counter("troupe_proxy_records_written_total", "Records that brokers have acknowledged.")
	fetchedTotal  = metric.Counter("troupe_proxy_records_fetched_total", "Records that fetches have returned.")
	openClients   = metric.Gauge("troupe_proxy_clients", "Logins with open connections to the brokers.")
)

// monitor serves metrics and readiness. They need no login, so they name no user, topic or broker.
type monitor struct {
	brokers  *callers.Brokers
	clients  func() int
	stopping context.Context

	countsMu sync.Mutex
	counts   metric.Samples

	checkMu sync.Mutex
	checked time.Time
	outage  error
}

func (m *monitor) count(operation string, status int, x *exchange, took time.Duration) {
	m.countsMu.Lock()
	defer m.countsMu.Unlock()
	m.counts.Add(requestsTotal, 1, "operation", operation, "status", strconv.Itoa(status))
	m.counts.Add(requestTime, took.Microseconds(), "operation", operation)
	m.counts.Add(writtenTotal, int64(x.written))
	m.counts.Add(fetchedTotal, int64(x.fetched))
}

func (m *monitor) serveMetrics(w http.ResponseWriter, _ *http.Request) {
	var body bytes.Buffer
	gauges := metric.Samples{}
	gauges.Add(openClients, int64(m.clients()))
	gauges.Print(&body)
	m.countsMu.Lock()
	m.counts.Print(&body)
	m.countsMu.Unlock()
	renewal.WriteMetrics(&body)
	respond(w, http.StatusOK, "text/plain; version=0.0.4; charset=utf-8", body.Bytes())
}

func (m *monitor) serveReadiness(w http.ResponseWriter, _ *http.Request) {
	switch {
	case m.stopping.Err() != nil:
		http.Error(w, "not ready: stopping", http.StatusServiceUnavailable)
	case m.checkBrokers() != nil:
		http.Error(w, "not ready: no broker answers; see the proxy's log", http.StatusServiceUnavailable)
	default:
		fmt.Fprintln(w, "ready")
	}
}

func (m *monitor) checkBrokers() error {
	m.checkMu.Lock()
	defer m.checkMu.Unlock()
	if time.Since(m.checked) > readinessAge {
		err := m.brokers.Ping(m.stopping)
		if err != nil && m.outage == nil {
			slog.Warn("the proxy is not ready", "err", err)
		}
		m.outage = err
		m.checked = time.Now()
	}
	return m.outage
}
