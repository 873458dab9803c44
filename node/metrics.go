package node

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/disk"
	"github.com/troupe-broker/troupe/actors/disk/plan"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
)

// diskCollector collects the statistics that the disk actor publishes.
type diskCollector struct {
	node      message.NodeID
	published stage.Sender
}

var (
	commitsDesc       = prometheus.NewDesc("troupe_disk_commits_total", "Appends that were made durable.", nil, nil)
	roundDesc         = prometheus.NewDesc("troupe_disk_round_seconds", "Duration of group commits.", nil, nil)
	syncDesc          = prometheus.NewDesc("troupe_disk_sync_seconds", "Duration of the syncs in a group commit. The label way is direct (log files) or journal.", []string{"way"}, nil)
	syncBytesDesc     = prometheus.NewDesc("troupe_disk_synced_bytes_total", "Bytes made durable. The label way is direct (log files) or journal.", []string{"way"}, nil)
	syncFilesDesc     = prometheus.NewDesc("troupe_disk_synced_files_total", "Log files that were synced directly.", nil, nil)
	failuresDesc      = prometheus.NewDesc("troupe_disk_failures_total", "Failed syncs, counted once for each affected partition.", nil, nil)
	journalErrDesc    = prometheus.NewDesc("troupe_journal_errors_total", "Failed writes and syncs of the journal.", nil, nil)
	checkpointsDesc   = prometheus.NewDesc("troupe_journal_checkpoints_total", "Checkpoints of the journal.", nil, nil)
	journalUsedDesc   = prometheus.NewDesc("troupe_journal_used_bytes", "Bytes of the journal that a recovery may need.", nil, nil)
	compactPassesDesc = prometheus.NewDesc("troupe_compaction_passes_total", "Completed compactions.", nil, nil)
	compactFailedDesc = prometheus.NewDesc("troupe_compaction_failures_total", "Failed compactions, except those that found the disk full.", nil, nil)
	compactReadDesc   = prometheus.NewDesc("troupe_compaction_read_bytes_total", "Bytes that compaction has read.", nil, nil)
	compactWriteDesc  = prometheus.NewDesc("troupe_compaction_written_bytes_total", "Bytes that compaction has written.", nil, nil)
	compactFreedDesc  = prometheus.NewDesc("troupe_compaction_freed_bytes_total", "Bytes by which compaction has reduced logs.", nil, nil)
	compactLastDesc   = prometheus.NewDesc("troupe_compaction_last_timestamp_seconds", "End of the last completed compaction. Absent before the first.", nil, nil)
	compactTookDesc   = prometheus.NewDesc("troupe_compaction_last_seconds", "Duration of the last compaction.", nil, nil)
	dirtiestDesc      = prometheus.NewDesc("troupe_compaction_dirty_ratio_max", "Largest share of a compacted log that is new since its last compaction.", nil, nil)
	uncleanableDesc   = prometheus.NewDesc("troupe_compaction_uncleanable_partitions", "Partitions whose log cannot be compacted and is skipped. The node's log has the reason.", nil, nil)
	saturatedDesc     = prometheus.NewDesc("troupe_disk_saturated_seconds_total", "Time for which appends have waited for a disk at its limit. The label budget is bytes or operations.", []string{"budget"}, nil)
	topicShareDesc    = prometheus.NewDesc("troupe_disk_topic_share_ratio", "Share of the used-up budget, for the three topics that use most. Absent unless the disk is at its limit.", []string{"budget", "topic"}, nil)
	journalSizeDesc   = prometheus.NewDesc("troupe_journal_size_bytes", "Size of the journal's files.", nil, nil)
)

// Describe implements prometheus.Collector.
func (d diskCollector) Describe(to chan<- *prometheus.Desc) {
	for _, desc := range []*prometheus.Desc{commitsDesc, roundDesc, syncDesc, syncBytesDesc, syncFilesDesc, failuresDesc, journalErrDesc, checkpointsDesc, journalUsedDesc, journalSizeDesc,
		compactPassesDesc, compactFailedDesc, compactReadDesc, compactWriteDesc, compactFreedDesc,
		compactLastDesc, compactTookDesc, dirtiestDesc, uncleanableDesc, saturatedDesc, topicShareDesc} {
		to <- desc
	}
}

// Collect implements prometheus.Collector.
func (d diskCollector) Collect(to chan<- prometheus.Metric) {
	s, ok := d.published.Published(message.DiskAt(d.node)).(*disk.Stats)
	if !ok {
		return
	}
	counter := func(desc *prometheus.Desc, n uint64, labels ...string) {
		to <- prometheus.MustNewConstMetric(desc, prometheus.CounterValue, float64(n), labels...)
	}
	counter(commitsDesc, s.Commits)
	counter(syncBytesDesc, s.Direct.Bytes, "direct")
	counter(syncBytesDesc, s.Journal.Bytes, "journal")
	counter(syncFilesDesc, s.Direct.Files)
	counter(failuresDesc, s.SyncFailures)
	counter(journalErrDesc, s.JournalErrors)
	counter(checkpointsDesc, s.Checkpoints)
	to <- prometheus.MustNewConstMetric(journalUsedDesc, prometheus.GaugeValue, float64(s.JournalUsed))
	to <- prometheus.MustNewConstMetric(journalSizeDesc, prometheus.GaugeValue, float64(s.JournalSize))
	d.compactions(&s.Compactions, to)
	d.budgets(&s.Usage, to)
	to <- histogram(roundDesc, s.RoundLatency)
	to <- histogram(syncDesc, s.Direct.Latency, "direct")
	to <- histogram(syncDesc, s.Journal.Latency, "journal")
}

// budgets collects which of the disk's budgets is used up.
func (d diskCollector) budgets(u *plan.Usage, to chan<- prometheus.Metric) {
	for limit, name := range budgetNames {
		seconds := u.Saturated[limit].Seconds()
		to <- prometheus.MustNewConstMetric(saturatedDesc, prometheus.CounterValue, seconds, string(name))
	}
	img, _ := d.published.Published(message.BrokerAt(d.node)).(*image.Image)
	if s := diskSaturation(u.Last, img, time.Now()); s != nil {
		for _, t := range s.Topics {
			to <- prometheus.MustNewConstMetric(topicShareDesc, prometheus.GaugeValue, t.Share,
				string(s.Budget), t.Topic)
		}
	}
}

// compactions collects the statistics of compaction.
func (d diskCollector) compactions(s *disk.Compactions, to chan<- prometheus.Metric) {
	for _, one := range []struct {
		desc *prometheus.Desc
		n    uint64
	}{{compactPassesDesc, s.Passes}, {compactFailedDesc, s.Failed}, {compactReadDesc, s.Read}, {compactWriteDesc, s.Written}, {compactFreedDesc, s.Freed}} {
		to <- prometheus.MustNewConstMetric(one.desc, prometheus.CounterValue, float64(one.n))
	}
	gauge := func(desc *prometheus.Desc, v float64) {
		to <- prometheus.MustNewConstMetric(desc, prometheus.GaugeValue, v)
	}
	gauge(dirtiestDesc, s.Dirtiest)
	gauge(uncleanableDesc, float64(s.Uncleanable))
	if !s.Last.IsZero() {
		gauge(compactLastDesc, float64(s.Last.UnixMilli())/1000)
		gauge(compactTookDesc, s.Took.Seconds())
	}
}

func histogram(desc *prometheus.Desc, l disk.Histogram, labels ...string) prometheus.Metric {
	buckets := make(map[float64]uint64, len(l.Buckets))
	sum := uint64(0)
	for i, n := range l.Buckets {
		sum += n
		if i < len(l.Buckets)-1 {
			buckets[l.UpperBound(i).Seconds()] = sum
		}
	}
	return prometheus.MustNewConstHistogram(desc, sum, l.Sum.Seconds(), buckets, labels...)
}
