package http

import (
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"

	"github.com/troupe-broker/troupe/actors/message/usage"
)

// Usage gathers the series of each topic, user and quota. Like Partitions, it bypasses a registry.
type Usage struct {
	traffic  *usage.Traffic
	sizes    func() []TopicSize
	nameOf   func(principal string) string
	scrapers scrapers
}

// TopicSize is the stored bytes of the partitions of a topic that a node leads.
type TopicSize struct {
	Topic string
	Bytes int64
}

// NewUsage returns the gatherer for a ledger. nameOf returns a readable name, or an empty one.
func NewUsage(traffic *usage.Traffic, sizes func() []TopicSize, nameOf func(principal string) string) *Usage {
	return &Usage{traffic: traffic, sizes: sizes, nameOf: nameOf,
		scrapers: scrapers{began: time.Now(), last: map[Scraper]scrape{}}}
}

// usageMetric describes a metric. Its labels are sorted.
type usageMetric struct {
	name, help string
	kind       dto.MetricType
	labels     []string
}

// flowMetrics have the bytes and the records, by label.
var flowMetrics = map[string][2]struct{ name, help string }{
	"topic": {
		{"troupe_topic_bytes_total", "Bytes that Kafka, queue and NATS clients have written to a topic (in) or read " +
			"from it (out), without replication: record batches as sent, and the payloads of NATS messages. " +
			"What backups read is under the topic (backups)."},
		{"troupe_topic_records_total", "Records in troupe_topic_bytes_total."}},
	"user": {
		{"troupe_user_bytes_total", "Bytes that a user has written (in) or read (out): record batches as sent, and " +
			"the headers and payloads of NATS messages."},
		{"troupe_user_records_total", "Records and messages in troupe_user_bytes_total."}},
}

var (
	storedMetric = usageMetric{"troupe_topic_stored_bytes", "Size of one copy of a topic, on disk and in the object " +
		"store, also while it is idle. A node counts the partitions that it leads, so the values add up over nodes. " +
		"Absent for an empty topic.", dto.MetricType_GAUGE, []string{"topic"}}
	throttledMetric = usageMetric{"troupe_throttled_seconds_total", "Time for which clients were delayed by a quota " +
		"or by remote.fetch.paced.bytes.per.second. client_id is empty unless the quota is set for client IDs. " +
		"Absent before the first delay.", dto.MetricType_COUNTER, []string{"client_id", "quota", "user"}}
	topicThrottledMetric = usageMetric{"troupe_topic_throttled_seconds_total", "The part of " +
		"troupe_throttled_seconds_total for which Kafka clients of a topic were delayed. The topics of one request " +
		"share its delay by their bytes.", dto.MetricType_COUNTER, []string{"topic"}}
	userInfoMetric = usageMetric{"troupe_user_info", "1, with the readable name of a user that has other series and " +
		"whose token has one. Absent unless the HTTP port requires a login.",
		dto.MetricType_GAUGE, []string{"name", "user"}}

	directionLabel = "direction"
	directionPairs = [2]*dto.LabelPair{
		usage.In: {Name: &directionLabel, Value: new("in")}, usage.Out: {Name: &directionLabel, Value: new("out")}}
)

// Describe sends the descriptions, for the manual.
func (*Usage) Describe(to chan<- *prometheus.Desc) {
	for label, metrics := range flowMetrics {
		for _, m := range metrics {
			to <- prometheus.NewDesc(m.name, m.help, []string{label, directionLabel}, nil)
		}
	}
	for _, m := range []usageMetric{storedMetric, throttledMetric, topicThrottledMetric, userInfoMetric} {
		to <- prometheus.NewDesc(m.name, m.help, m.labels, nil)
	}
}

// Gather implements prometheus.Gatherer.
func (u *Usage) Gather() ([]*dto.MetricFamily, error) { return u.gather(math.MaxInt64), nil }

// GatherFor returns zero for each counter that has begun since the scraper's last scrape.
func (u *Usage) GatherFor(s Scraper) ([]*dto.MetricFamily, error) {
	return u.gather(u.scrapers.record(s, scrape{time.Now(), u.traffic.Serial()})), nil
}

// gather returns zero for the entries with a serial above seen.
func (u *Usage) gather(seen int64) []*dto.MetricFamily {
	users, quotas := u.traffic.Users.All(), u.traffic.Throttles.Quotas.All()
	quotaLabels := func(name string) []string {
		setting, user, client := usage.ThrottleLabels(name)
		return []string{client, setting, user}
	}
	families := slices.Concat(gatherFlows("topic", u.traffic.Topics.All(), seen), gatherFlows("user", users, seen))
	families = append(families, gatherSizes(u.sizes()), u.gatherNames(users, quotas),
		gatherDelays(&throttledMetric, quotas, seen, quotaLabels),
		gatherDelays(&topicThrottledMetric, u.traffic.Throttles.Topics.All(), seen,
			func(topic string) []string { return []string{topic} }))
	return slices.DeleteFunc(families, func(f *dto.MetricFamily) bool { return len(f.Metric) == 0 })
}

func (m *usageMetric) family() *dto.MetricFamily {
	return &dto.MetricFamily{Name: &m.name, Help: &m.help, Type: &m.kind}
}

func (m *usageMetric) pairs(values ...string) (pairs []*dto.LabelPair) {
	for i := range values {
		pairs = append(pairs, &dto.LabelPair{Name: &m.labels[i], Value: &values[i]})
	}
	return pairs
}

func gatherSizes(sizes []TopicSize) *dto.MetricFamily {
	rows := make([]struct {
		topic  dto.LabelPair
		labels [1]*dto.LabelPair
		value  float64
		gauge  dto.Gauge
		series dto.Metric
	}, len(sizes))
	family := storedMetric.family()
	family.Metric = make([]*dto.Metric, len(sizes))
	for i := range rows {
		r := &rows[i]
		r.topic.Name = &topicLabel
		r.topic.Value = &sizes[i].Topic
		r.labels[0] = &r.topic
		r.value = float64(sizes[i].Bytes)
		r.gauge.Value = &r.value
		r.series.Label = r.labels[:]
		r.series.Gauge = &r.gauge
		family.Metric[i] = &r.series
	}
	return family
}

func gatherDelays(m *usageMetric, all map[string]*usage.Entry[usage.Delays], seen int64,
	labels func(name string) []string) *dto.MetricFamily {
	family := m.family()
	for _, name := range slices.Sorted(maps.Keys(all)) {
		counter := &dto.Counter{Value: new(0.0)}
		if e := all[name]; e.Serial <= seen {
			*counter.Value = e.Counts.Total().Seconds()
		}
		family.Metric = append(family.Metric, &dto.Metric{Label: m.pairs(labels(name)...), Counter: counter})
	}
	return family
}

func (u *Usage) gatherNames(flows map[string]*usage.Entry[usage.Flow],
	quotas map[string]*usage.Entry[usage.Delays]) *dto.MetricFamily {
	users := slices.Collect(maps.Keys(flows))
	for labels := range quotas {
		_, user, _ := usage.ThrottleLabels(labels)
		users = append(users, user)
	}
	slices.Sort(users)
	family, value := userInfoMetric.family(), &dto.Gauge{Value: new(1.0)}
	for _, user := range slices.Compact(users) {
		if name := u.nameOf("User:" + user); name != "" {
			labels := userInfoMetric.pairs(strings.ToValidUTF8(name, "?"), user)
			family.Metric = append(family.Metric, &dto.Metric{Label: labels, Gauge: value})
		}
	}
	return family
}

// flowSeries has the series of one flow, by metric and direction.
type flowSeries struct {
	name     dto.LabelPair
	labels   [2][2]*dto.LabelPair
	values   [2][2]float64
	counters [2][2]dto.Counter
	series   [2][2]dto.Metric
}

func gatherFlows(label string, all map[string]*usage.Entry[usage.Flow], seen int64) (families []*dto.MetricFamily) {
	for _, m := range flowMetrics[label] {
		families = append(families, &dto.MetricFamily{Name: &m.name, Help: &m.help, Type: dto.MetricType_COUNTER.Enum(),
			Metric: make([]*dto.Metric, 0, 2*len(all))})
	}
	names, rows := slices.Sorted(maps.Keys(all)), make([]flowSeries, len(all))
	for i := range rows {
		r, flow := &rows[i], &usage.Flow{}
		if e := all[names[i]]; e.Serial <= seen {
			flow = &e.Counts
		}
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
