package node

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/internal/protocol"
)

func newMirrorDesc(name, help string, more ...string) *prometheus.Desc {
	return prometheus.NewDesc(name, help, append([]string{"mirror"}, more...), nil)
}

var (
	mirrorStateDesc = newMirrorDesc("troupe_mirror_state",
		"1 for the state of a mirror, else 0: copying, paused, promoted or failed over. The active controller reports all metrics of mirrors.", "state")
	mirrorSourceUpDesc = newMirrorDesc("troupe_mirror_source_up",
		"1 if the source answers, else 0. Absent once the mirror has ended, as are its lag and rate.")
	mirrorLagRecordsDesc = newMirrorDesc("troupe_mirror_lag_records",
		"Offsets of the source that cannot be read here yet. It is the last known one while the source is down.")
	mirrorLagSecondsDesc = newMirrorDesc("troupe_mirror_lag_seconds", "Time since the copy last had all records of the source, in the worst topic.")
	mirrorLeftDesc       = newMirrorDesc("troupe_mirror_time_left_seconds",
		"Time until the lag is gone, at the rate of the last ten seconds. Absent while it does not shrink.")
	mirrorRateDesc    = newMirrorDesc("troupe_mirror_bytes_per_second", "Bytes a second that all nodes have copied in the last ten seconds.")
	mirrorStoppedDesc = newMirrorDesc("troupe_mirror_stopped_topics",
		"Topics that are not copied until an operator acts. 'troupe mirror status' has the remedy.")
	mirrorGapsDesc = newMirrorDesc("troupe_mirror_gaps",
		"Topics, settings, users and rights that this cluster lacks to take over. 'troupe mirror status' lists them.")
	mirrorLateDesc = newMirrorDesc("troupe_mirror_late_records",
		"Records that were written to the source after their topics were promoted. This cluster lacks them.")
	mirrorTopicLagDesc = newMirrorDesc("troupe_mirror_topic_lag_records", "The lag of a copy in offsets. It needs http.partition.metrics.", "topic")
	mirrorTopicAgeDesc = newMirrorDesc("troupe_mirror_topic_lag_seconds", "The lag of a copy in time. It needs http.partition.metrics.", "topic")

	mirrorDescs = []*prometheus.Desc{mirrorStateDesc, mirrorSourceUpDesc, mirrorLagRecordsDesc, mirrorLagSecondsDesc, mirrorLeftDesc, mirrorRateDesc,
		mirrorStoppedDesc, mirrorGapsDesc, mirrorLateDesc, mirrorTopicLagDesc, mirrorTopicAgeDesc}
)

// collectMirrors collects the last status of each mirror. Only the active controller calls it.
func (n *Node) collectMirrors(img *image.Image, to chan<- prometheus.Metric) {
	if n.mirrors == nil {
		return
	}
	for _, s := range n.mirrors.Status("") {
		collectMirror(s, img.Layers(n.config.ID, n.config.Values).Bool("http.partition.metrics"), to)
	}
}

// collectMirror leaves out what is not measured yet, since 0 would mean that all is well.
func collectMirror(s protocol.MirrorStatus, withTopics bool, to chan<- prometheus.Metric) {
	gauge := func(desc *prometheus.Desc, value float64, more ...string) {
		to <- prometheus.MustNewConstMetric(desc, prometheus.GaugeValue, value, append([]string{s.Name}, more...)...)
	}
	truth := map[bool]float64{true: 1}
	for _, state := range []protocol.MirrorState{protocol.MirrorCopying, protocol.MirrorPaused, protocol.MirrorPromoted, protocol.MirrorFailedOver} {
		gauge(mirrorStateDesc, truth[s.State == state], string(state))
	}
	if s.At.IsZero() {
		return
	}
	gauge(mirrorStoppedDesc, float64(s.Count(protocol.MirrorStopped)))
	gauge(mirrorGapsDesc, float64(len(protocol.KnownGaps(s.Gaps))))
	gauge(mirrorLateDesc, float64(s.LateRecords()))
	if s.HasEnded() {
		return
	}
	gauge(mirrorSourceUpDesc, truth[s.SourceError == ""])
	gauge(mirrorLagRecordsDesc, float64(s.LagRecords))
	gauge(mirrorLagSecondsDesc, s.LagSeconds)
	gauge(mirrorRateDesc, float64(s.BytesPerSecond))
	if s.SecondsLeft >= 0 {
		gauge(mirrorLeftDesc, s.SecondsLeft)
	}
	for _, t := range s.Topics {
		if withTopics && t.IsCopy && t.State != protocol.MirrorPromoted {
			gauge(mirrorTopicLagDesc, float64(t.LagRecords), t.Name)
			gauge(mirrorTopicAgeDesc, t.LagSeconds, t.Name)
		}
	}
}
