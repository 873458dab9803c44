package node

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/troupe-broker/troupe/internal/protocol"
)

var (
	queueRecordsDesc = prometheus.NewDesc("troupe_queue_records",
		"Records that a share group has not finished. The state is ready, delayed, blocked, in_flight, or dead until its letter is written. "+
			"The group's coordinator reports all metrics of queues.", []string{"group", "topic", "state"}, nil)
	queueOldestDesc = prometheus.NewDesc("troupe_queue_oldest_seconds",
		"Time for which the first record that is ready or in flight has been due, in the worst partition.", []string{"group", "topic"}, nil)
	queueMembersDesc = prometheus.NewDesc("troupe_queue_members", "Members of a share group.", []string{"group"}, nil)
	queueDeadDesc    = prometheus.NewDesc("troupe_queue_dead_total",
		"Records that a share group has given up. The reason is rejected, exhausted (at the delivery limit), "+
			"expired, cancelled (or purged), unschedulable (its time cannot be read or kept) "+
			"or evicted (by retention).",
		[]string{"group", "topic", "reason"}, nil)
	queueDeletedDesc = prometheus.NewDesc("troupe_queue_deleted_total",
		"Records that were deleted without a dead letter before a share group had finished them.",
		[]string{"group", "topic"}, nil)
	queueMalformedDesc = prometheus.NewDesc("troupe_queue_malformed_headers_total",
		"Headers for priority, delay or time to live that could not be read, "+
			"and delays that share.delay.max.ms=0 ignores.", []string{"group", "topic"}, nil)
	queueFullDesc = prometheus.NewDesc("troupe_queue_full_indexes",
		"Partitions in which later records wait, since the index has reached group.share.index.max.bytes.", []string{"group", "topic"}, nil)
	queueUnmeasuredDesc = prometheus.NewDesc("troupe_queue_unmeasured_partitions",
		"Partitions that the metrics of queues lack: their leaders have not answered, or the node has more than 1,000 pairs of a group and a topic, "+
			"or 10,000 partitions in them.", nil, nil)
	queueBacklogDesc = prometheus.NewDesc("troupe_queue_backlog",
		"Work for a share group's workers, to scale them by: records in flight, and ready ones unless it is paused.",
		[]string{"group", "topic"}, nil)
	queuePausedDesc = prometheus.NewDesc("troupe_queue_paused", "1 if a share group is paused.", []string{"group"}, nil)
	queueHeldDesc   = prometheus.NewDesc("troupe_queue_held_bytes",
		"Bytes of one replica that only a share group's unfinished records keep from retention.",
		[]string{"group", "topic"}, nil)

	queueDescs = []*prometheus.Desc{queueRecordsDesc, queueOldestDesc, queueMembersDesc, queueDeadDesc, queueDeletedDesc, queueMalformedDesc,
		queueFullDesc, queueUnmeasuredDesc, queueBacklogDesc, queuePausedDesc, queueHeldDesc}
)

// collectQueues collects the records of the share groups that this node coordinates.
func (n *Node) collectQueues(to chan<- prometheus.Metric) {
	all := n.reporter.history.CurrentQueues()
	if all == nil {
		return
	}
	to <- prometheus.MustNewConstMetric(queueUnmeasuredDesc, prometheus.GaugeValue, float64(all.Unmeasured))
	for group, members := range all.Members {
		to <- prometheus.MustNewConstMetric(queueMembersDesc, prometheus.GaugeValue, float64(members), group)
		paused := 0.0
		if all.Paused[group] {
			paused = 1
		}
		to <- prometheus.MustNewConstMetric(queuePausedDesc, prometheus.GaugeValue, paused, group)
	}
	for of, q := range all.Topics {
		add := func(desc *prometheus.Desc, kind prometheus.ValueType, value float64, more ...string) {
			to <- prometheus.MustNewConstMetric(desc, kind, value, append([]string{of.Group, of.Topic}, more...)...)
		}
		for state, count := range map[protocol.RecordState]int64{protocol.RecordReady: q.Ready, protocol.RecordDelayed: q.Delayed,
			protocol.RecordBlocked: q.Blocked, protocol.RecordInFlight: q.InFlight, protocol.RecordDead: q.DeadPending} {
			add(queueRecordsDesc, prometheus.GaugeValue, float64(count), string(state))
		}
		backlog := q.InFlight
		if !all.Paused[of.Group] {
			backlog += q.Ready
		}
		add(queueBacklogDesc, prometheus.GaugeValue, float64(backlog))
		add(queueHeldDesc, prometheus.GaugeValue, float64(q.HeldBytes))
		add(queueOldestDesc, prometheus.GaugeValue, q.Oldest.Seconds())
		add(queueFullDesc, prometheus.GaugeValue, float64(q.FullIndexes))
		if q.IsPartial { // a counter that falls and returns would count as new events
			continue
		}
		for reason, count := range map[string]int64{"rejected": q.Totals.Rejected, "exhausted": q.Totals.Exhausted,
			"expired": q.Totals.Expired, "cancelled": q.Totals.Cancelled, "unschedulable": q.Totals.Unschedulable,
			"evicted": q.Totals.Evicted} {
			add(queueDeadDesc, prometheus.CounterValue, float64(count), reason)
		}
		add(queueDeletedDesc, prometheus.CounterValue, float64(q.Totals.Deleted))
		add(queueMalformedDesc, prometheus.CounterValue, float64(q.Totals.Malformed))
	}
}
