package node

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"

	"github.com/troupe-broker/troupe/transport/http"
)

// Metric describes one metric of /metrics.
type Metric struct {
	Name   string
	Type   string // counter, gauge, histogram or summary
	Labels []string
	Help   string
}

// Metrics returns all metrics that a broker may show, by name. Those of the process come after the
// broker's own.
func Metrics() []Metric {
	n := &Node{config: &Config{}, counters: http.NewCounters(nil)}
	all := append(n.collectors(), backlogCollector{n}, collectors.NewGoCollector(),
		collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	descriptions := make(chan *prometheus.Desc)
	go func() {
		defer close(descriptions)
		for _, c := range all {
			c.Describe(descriptions)
		}
		new(http.Usage).Describe(descriptions)
	}()
	var metrics []Metric
	for d := range descriptions {
		metrics = append(metrics, parseDesc(d))
	}
	own := func(m Metric) int {
		if strings.HasPrefix(m.Name, "troupe_") {
			return 0
		}
		return 1
	}
	slices.SortFunc(metrics, func(a, b Metric) int { return cmp.Or(own(a)-own(b), strings.Compare(a.Name, b.Name)) })
	return metrics
}

var descText = regexp.MustCompile(`^Desc\{fqName: "(.*?)", help: "(.*)", unit: ".*", constLabels: \{(.*)\}, variableLabels: \{(.*)\}\}$`)

// parseDesc parses the text of a description, because the library gives no other access.
func parseDesc(d *prometheus.Desc) Metric {
	parts := descText.FindStringSubmatch(d.String())
	if parts == nil {
		return Metric{Name: d.String()}
	}
	m := Metric{Name: parts[1], Help: strings.ReplaceAll(parts[2], `\"`, `"`), Type: "gauge"}
	for _, label := range strings.FieldsFunc(parts[3]+","+parts[4], func(r rune) bool { return r == ',' }) {
		name, _, _ := strings.Cut(label, "=")
		m.Labels = append(m.Labels, name)
	}
	switch {
	case strings.HasSuffix(m.Name, "_total"):
		m.Type = "counter"
	case slices.Contains(histograms, m.Name):
		m.Type = "histogram"
	case m.Name == "go_gc_duration_seconds":
		m.Type = "summary"
	}
	return m
}

// histograms are the metrics of that type, which a description does not contain.
var histograms = []string{"troupe_disk_round_seconds", "troupe_disk_sync_seconds", "troupe_kafka_request_seconds"}
