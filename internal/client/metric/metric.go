// Package metric writes samples in the text format of Prometheus.
package metric

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
)

// Family describes a metric.
type Family struct{ name, kind, help string }

// Counter returns a metric that only grows.
func Counter(name, help string) Family { return Family{name, "counter", help} }

// Gauge returns a metric that can fall.
func Gauge(name, help string) Family { return Family{name, "gauge", help} }

// Samples has the values of each metric by their labels.
type Samples map[Family]map[string]int64

// escape makes a name a label's value.
var escape = strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`)

// Declare lists metrics even if they get no sample.
func (s Samples) Declare(families ...Family) {
	for _, f := range families {
		if s[f] == nil {
			s[f] = map[string]int64{}
		}
	}
}

// Add adds a value to the sample with these labels, which are names and values in turn. The format
// allows each sample once.
func (s Samples) Add(f Family, value int64, labels ...string) {
	var pairs []string
	for i := 0; i < len(labels); i += 2 {
		pairs = append(pairs, fmt.Sprintf(`%s="%s"`, labels[i], escape.Replace(labels[i+1])))
	}
	s.Declare(f)
	s[f][strings.Join(pairs, ",")] += value
}

// addCounters adds the counters of other.
func (s Samples) addCounters(other Samples) {
	for f, values := range other {
		if f.kind != "counter" {
			continue
		}
		s.Declare(f)
		for labels, value := range values {
			s[f][labels] += value
		}
	}
}

// Print writes all metrics in the order of their names.
func (s Samples) Print(to io.Writer) {
	for _, f := range slices.SortedFunc(maps.Keys(s), func(a, b Family) int { return strings.Compare(a.name, b.name) }) {
		fmt.Fprintf(to, "# HELP %s %s\n# TYPE %s %s\n", f.name, f.help, f.name, f.kind)
		for _, labels := range slices.Sorted(maps.Keys(s[f])) {
			fmt.Fprintf(to, "%s{%s} %d\n", f.name, labels, s[f][labels])
		}
	}
}
