package http

import (
	"maps"
	"slices"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"

	"github.com/troupe-broker/troupe/actors/message/usage"
)

// Usage gathers the series of each topic and user. Like Partitions, it bypasses a registry.
type Usage struct{ Traffic *usage.Traffic }

// flowMetrics have the bytes and the records, by label.
var flowMetrics = map[string][2]struct{ name, help string }{
	"topic": {
		{"troupe_topic_bytes_total", "Bytes that Kafka, queue and NATS clients have written to a topic (in) or read " +
			"from it (out), without replication: record batches as sent, and the payloads of NATS messages."},
		{"troupe_topic_records_total", "Records in troupe_topic_bytes_total."}},
	"user": {
		{"troupe_user_bytes_total", "Bytes that a user has written (in) or read (out): record batches as sent, and " +
			"the headers and payloads of NATS messages."},
		{"troupe_user_records_total", "Records and messages in troupe_user_bytes_total."}},
}

var (
	directionLabel = "direction"
	directionPairs = [2]*dto.LabelPair{
		usage.In: {Name: &directionLabel, Value: new("in")}, usage.Out: {Name: &directionLabel, Value: new("out")}}
)

// Describe sends the descriptions, for the manual.
func (Usage) Describe(to chan<- *prometheus.Desc) {
	for label, metrics := range flowMetrics {
		for _, m := range metrics {
			to <- prometheus.NewDesc(m.name, m.help, []string{label, directionLabel}, nil)
		}
	}
}

// Gather implements prometheus.Gatherer.
func (u Usage) Gather() ([]*dto.MetricFamily, error) {
	return append(gatherFlows("topic", &u.Traffic.Topics), gatherFlows("user", &u.Traffic.Users)...), nil
}

// flowSeries has the series of one flow, by metric and direction.
type flowSeries struct {
	name     dto.LabelPair
	labels   [2][2]*dto.LabelPair
	values   [2][2]float64
	counters [2][2]dto.Counter
	series   [2][2]dto.Metric
}

func gatherFlows(label string, flows *usage.Flows) (families []*dto.MetricFamily) {
	all := flows.All()
	if len(all) == 0 {
		return nil
	}
	for _, m := range flowMetrics[label] {
		families = append(families, &dto.MetricFamily{Name: &m.name, Help: &m.help, Type: dto.MetricType_COUNTER.Enum(),
			Metric: make([]*dto.Metric, 0, 2*len(all))})
	}
	names, rows := slices.Sorted(maps.Keys(all)), make([]flowSeries, len(all))
	for i := range rows {
		r, flow := &rows[i], all[names[i]]
		r.name.Name = &label
		r.name.Value = &names[i]
		for d := range directionPairs {
			r.labels[d] = [2]*dto.LabelPair{directionPairs[d], &r.name}
			for m, count := range [2]int64{flow.Bytes[d].Load(), flow.Records[d].Load()} {
				r.values[m][d] = float64(count)
				r.counters[m][d].Value = &r.values[m][d]
				r.series[m][d].Label = r.labels[d][:]
				r.series[m][d].Counter = &r.counters[m][d]
				families[m].Metric = append(families[m].Metric, &r.series[m][d])
			}
		}
	}
	return families
}

// RackCollector collects the bytes that cross racks, or may.
type RackCollector struct {
	// Traffic returns nil if the node has no broker.rack.
	Traffic func() *usage.Traffic
}

var (
	crossRackDesc = prometheus.NewDesc("troupe_cross_rack_bytes_total", "Bytes sent to other racks. The cause is "+
		"replication, or fetch by consumers whose client.rack differs. Absent without broker.rack.",
		[]string{"cause"}, nil)
	unknownRackDesc = prometheus.NewDesc("troupe_unknown_rack_bytes_total", "Bytes of Kafka clients that name no "+
		"rack, of which two thirds cross with three racks. The cause is produce, fetch or queue. "+
		"Absent without broker.rack.", []string{"cause"}, nil)
	rackSeries = [...]struct {
		desc  *prometheus.Desc
		cause string
	}{
		usage.Replication: {crossRackDesc, "replication"}, usage.FetchFromOtherRack: {crossRackDesc, "fetch"},
		usage.FetchWithoutRack: {unknownRackDesc, "fetch"}, usage.QueueFetch: {unknownRackDesc, "queue"},
		usage.Produce: {unknownRackDesc, "produce"},
	}
)

// Describe implements prometheus.Collector.
func (RackCollector) Describe(to chan<- *prometheus.Desc) {
	to <- crossRackDesc
	to <- unknownRackDesc
}

// Collect implements prometheus.Collector.
func (c RackCollector) Collect(to chan<- prometheus.Metric) {
	traffic := c.Traffic()
	if traffic == nil {
		return
	}
	for cause, s := range rackSeries {
		bytes := float64(traffic.Racks[cause].Load())
		to <- prometheus.MustNewConstMetric(s.desc, prometheus.CounterValue, bytes, s.cause)
	}
}
