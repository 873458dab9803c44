package http

import (
	"cmp"
	"errors"
	"slices"
	"strconv"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/persistence/logview"
)

// Partitions gathers the series of each partition whose replica on this node has published a view.
// There may be hundreds of thousands. So they are laid out in few allocations, and bypass a
// registry, which would check each of them.
type Partitions struct {
	Node  message.NodeID
	Views Views
}

// partitionMetrics are the series of a partition, sorted by name.
var partitionMetrics = [...]struct {
	name, help string
	value      func(v logview.View, b *logview.Bounds) int64
}{
	{"troupe_partition_damaged_ranges", "Damaged ranges of this replica's log that have not been repaired from another replica yet.",
		func(_ logview.View, b *logview.Bounds) int64 { return int64(b.Damaged) }},
	{"troupe_partition_high_watermark", "Offset after the last committed record.",
		func(_ logview.View, b *logview.Bounds) int64 { return b.HighWatermark }},
	{"troupe_partition_log_bytes", "Size of the partition's segments. Like the other series of partitions, it is " +
		"absent while the log is idle and closed.",
		func(v logview.View, _ *logview.Bounds) int64 { return v.Bytes() }},
	{"troupe_partition_log_end_offset", "Offset after the last record.",
		func(_ logview.View, b *logview.Bounds) int64 { return b.LogEnd }},
	{"troupe_partition_log_start_offset", "First offset that can be read.",
		func(_ logview.View, b *logview.Bounds) int64 { return b.Start() }},
	{"troupe_partition_unreadable_batches", "Batches found in the log whose records cannot be read. Searches by time, compaction and retention skip them.",
		func(v logview.View, _ *logview.Bounds) int64 { return unreadable(v) }},
}

// unreadable returns a count that only logs on disk have.
func unreadable(v logview.View) int64 {
	if log, ok := v.(logview.InspectableView); ok {
		return int64(log.Unreadable())
	}
	return 0
}

// partitionSeries has the series of one partition, which share its labels.
type partitionSeries struct {
	labels     [2]dto.LabelPair
	labelPairs [2]*dto.LabelPair
	partition  string
	values     [len(partitionMetrics)]float64
	gauges     [len(partitionMetrics)]dto.Gauge
	series     [len(partitionMetrics)]dto.Metric
}

// Gather implements prometheus.Gatherer.
func (p Partitions) Gather() ([]*dto.MetricFamily, error) {
	img, ok := p.Views.Published(message.BrokerAt(p.Node)).(*image.Image)
	if !ok {
		return nil, nil
	}
	var rows [][]partitionSeries // by topic
	count := 0
	for t := range img.Topics() {
		if shown := p.topicSeries(t); len(shown) > 0 {
			rows = append(rows, shown)
			count += len(shown)
		}
	}
	if count == 0 {
		return nil, nil
	}
	families := make([]*dto.MetricFamily, len(partitionMetrics))
	for i := range partitionMetrics {
		f := &dto.MetricFamily{Name: &partitionMetrics[i].name, Help: &partitionMetrics[i].help, Type: dto.MetricType_GAUGE.Enum(), Metric: make([]*dto.Metric, 0, count)}
		for _, topic := range rows {
			for r := range topic {
				f.Metric = append(f.Metric, &topic[r].series[i])
			}
		}
		families[i] = f
	}
	return families, nil
}

var topicLabel, partitionLabel = "topic", "partition"

// topicSeries returns the series of a topic's partitions that have a view.
func (p Partitions) topicSeries(t *image.Topic) []partitionSeries {
	var rows []partitionSeries
	for i := range t.Partitions {
		view, ok := p.Views.Published(message.PartitionAt(p.Node, t.PartitionID(int32(i)))).(logview.View)
		if !ok {
			continue
		}
		if rows == nil { // series point into it, so it must not grow
			rows = make([]partitionSeries, 0, len(t.Partitions)-i)
		}
		rows = append(rows, partitionSeries{partition: strconv.Itoa(i)})
		r, b := &rows[len(rows)-1], view.Bounds()
		r.labels[0].Name = &partitionLabel
		r.labels[0].Value = &r.partition
		r.labels[1].Name = &topicLabel
		r.labels[1].Value = &t.Name
		r.labelPairs = [2]*dto.LabelPair{&r.labels[0], &r.labels[1]}
		for s := range partitionMetrics {
			r.values[s] = float64(partitionMetrics[s].value(view, &b))
			r.gauges[s].Value = &r.values[s]
			r.series[s].Label = r.labelPairs[:]
			r.series[s].Gauge = &r.gauges[s]
		}
	}
	return rows
}

// Gatherers gathers from several gatherers. No two of them may have a metric name in common; this
// is not checked.
type Gatherers struct {
	all atomic.Pointer[[]prometheus.Gatherer]
}

// Add adds a gatherer. Only one goroutine at a time may call it.
func (g *Gatherers) Add(one prometheus.Gatherer) {
	var all []prometheus.Gatherer
	if before := g.all.Load(); before != nil {
		all = slices.Clone(*before)
	}
	all = append(all, one)
	g.all.Store(&all)
}

// Gather implements prometheus.Gatherer.
func (g *Gatherers) Gather() ([]*dto.MetricFamily, error) {
	return g.gather(prometheus.Gatherer.Gather)
}

// GatherFor returns the values for a scraper.
func (g *Gatherers) GatherFor(s Scraper) ([]*dto.MetricFamily, error) {
	return g.gather(func(source prometheus.Gatherer) ([]*dto.MetricFamily, error) { return gatherFor(s, source) })
}

func (g *Gatherers) gather(
	from func(prometheus.Gatherer) ([]*dto.MetricFamily, error)) (families []*dto.MetricFamily, err error) {
	for _, source := range *g.all.Load() {
		more, failed := from(source)
		families, err = append(families, more...), errors.Join(err, failed)
	}
	slices.SortFunc(families, func(a, b *dto.MetricFamily) int { return cmp.Compare(a.GetName(), b.GetName()) })
	return families, err
}
