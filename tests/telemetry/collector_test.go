//go:build integration

package telemetry

import (
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	otlp "go.opentelemetry.io/proto/otlp/metrics/v1"
	"google.golang.org/protobuf/proto"

	"github.com/troupe-broker/troupe/tests/wait"
)

// patience bounds every wait.
const patience = 90 * time.Second

// push has the attributes of one resource, and the names of its metrics.
type push struct {
	attributes map[string]string
	names      []string
}

// collector is an OTLP/HTTP receiver.
type collector struct {
	url    string
	mu     sync.Mutex
	pushes []push
}

func newCollector(t *testing.T) *collector {
	c := &collector{}
	s := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		if err != nil {
			return // the broker was killed
		}
		var data otlp.MetricsData // it has the encoding of ExportMetricsServiceRequest
		if err := proto.Unmarshal(body, &data); err != nil || r.URL.Path != "/v1/metrics" {
			t.Errorf("%s: %v", r.URL.Path, err)
		}
		for _, resource := range data.ResourceMetrics {
			c.add(resource)
		}
	}))
	t.Cleanup(s.Close)
	c.url = s.URL
	return c
}

func (c *collector) add(r *otlp.ResourceMetrics) {
	p := push{attributes: map[string]string{}}
	for _, a := range r.Resource.GetAttributes() {
		p.attributes[a.Key] = a.Value.GetStringValue()
	}
	for _, scope := range r.ScopeMetrics {
		for _, m := range scope.Metrics {
			p.names = append(p.names, m.Name)
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.pushes = append(c.pushes, p)
}

// await returns the first push that has a metric with a prefix.
func (c *collector) await(t *testing.T, prefix string) (found push) {
	t.Helper()
	wait.Until(t, patience, "a push with "+prefix, func() bool {
		c.mu.Lock()
		defer c.mu.Unlock()
		for _, found = range c.pushes {
			if slices.ContainsFunc(found.names, func(name string) bool { return strings.HasPrefix(name, prefix) }) {
				return true
			}
		}
		return false
	})
	return found
}
