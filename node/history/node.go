package history

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/disk"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/sdk/vitals"
	"github.com/troupe-broker/troupe/transport/http"
	"github.com/troupe-broker/troupe/transport/kafka"
)

// syncsSpan is the time of vitals.Disk.Syncs.
const syncsSpan = 5 * time.Minute

// nodeTotals are the counters of a node.
type nodeTotals struct {
	traffic  kafka.TrafficTotals
	produces http.Latency
	syncs    disk.Histogram
	cpu      time.Duration
}

// readNodeTotals reads all but the traffic.
func readNodeTotals(s *Sources) nodeTotals {
	t := nodeTotals{produces: s.Counters.Latency(int16(kmsg.Produce)), cpu: s.CPU()}
	if stats, ok := s.Stage.Published(message.DiskAt(s.Stage.Node())).(*disk.Stats); ok {
		t.syncs.Sum = stats.Direct.Latency.Sum + stats.Journal.Latency.Sum
		for i := range t.syncs.Buckets {
			t.syncs.Buckets[i] = stats.Direct.Latency.Buckets[i] + stats.Journal.Latency.Buckets[i]
		}
	}
	return t
}

// nodeSeries is the history of the node as a whole.
type nodeSeries struct {
	readings readings[nodeTotals]
	// earlier has the syncs at each coarse step of the last syncsSpan, the oldest first.
	earlier                []disk.Histogram
	traffic, latency, disk vitals.Series
}

func (n *nodeSeries) record(now time.Time, totals nodeTotals) {
	r := &n.readings
	if r.add(reading[nodeTotals]{now, totals}) || len(n.earlier) == 0 {
		n.earlier = append(n.earlier, r.coarse.totals.syncs)
		n.earlier = slices.Delete(n.earlier, 0, max(len(n.earlier)-int(syncsSpan/time.Second/vitals.CoarseStep), 0))
	}
	r.record(&n.traffic, &r.recent[1], func(from, to *reading[nodeTotals]) vitals.Values {
		return trafficRates(from.totals.traffic, to.totals.traffic, to.at.Sub(from.at))
	})
	// Quantiles of a single step would rest on too few requests.
	r.record(&n.latency, r.oldest(), func(from, to *reading[nodeTotals]) (v vitals.Values) {
		produces, syncs := producesBetween(&from.totals.produces, &to.totals.produces), syncsBetween(&from.totals.syncs, &to.totals.syncs)
		for i, d := range [...]time.Duration{produces.quantile(0.5), produces.quantile(0.99), syncs.quantile(0.5), syncs.quantile(0.99)} {
			v[i] = float32(d.Seconds())
		}
		return v
	})
}

func (n *nodeSeries) recordDisk(now time.Time, size, free, logBytes int64) {
	n.disk.Set(stepOf(now), vitals.Values{float32(size - free), float32(free), float32(logBytes)})
}

func producesBetween(from, to *http.Latency) durations {
	d := durations{make([]int64, len(to.Counts)), http.LatencyBound, to.Sum - from.Sum}
	for i := range d.counts {
		d.counts[i] = max(to.Counts[i]-from.Counts[i], 0)
	}
	return d
}

func syncsBetween(from, to *disk.Histogram) durations {
	d := durations{make([]int64, len(to.Buckets)), disk.Histogram{}.UpperBound, to.Sum - from.Sum}
	for i := range d.counts {
		d.counts[i] = max(int64(to.Buckets[i]-from.Buckets[i]), 0)
	}
	return d
}

func (d durations) asSyncs() vitals.Syncs {
	n := d.count()
	if n == 0 {
		return vitals.Syncs{}
	}
	return vitals.Syncs{Count: n, Mean: d.sum / time.Duration(n), P50: d.quantile(0.5), P99: d.quantile(0.99)}
}

// AddRecent sets the parts of a report that need earlier measurements: syncs, the growth of the
// disk's use, and the processor's.
func (h *History) AddRecent(report *vitals.Report) {
	h.mu.Lock()
	defer h.mu.Unlock()
	totals, now := readNodeTotals(&h.sources), time.Now()
	n, d := &h.node, &report.Disk
	recent := n.readings.oldest()
	d.RecentSyncs = syncsBetween(&recent.totals.syncs, &totals.syncs).asSyncs()
	d.Syncs = d.RecentSyncs
	if len(n.earlier) > 0 {
		d.Syncs = syncsBetween(&n.earlier[0], &totals.syncs).asSyncs()
	}
	report.Process.CPU = (totals.cpu - recent.totals.cpu).Seconds() / max(now.Sub(recent.at), step).Seconds()

	at, used := stepOf(now), n.disk.Fine
	if len(used) == 0 {
		return
	}
	from := max(used[0].At, at-vitals.FineSpan)
	if first := max(n.disk.Coarse[0].At, at-vitals.CoarseSpan); first < from {
		from = first
		used = n.disk.Coarse
	}
	if at > from {
		d.GrowthSpan = time.Duration(at-from) * time.Second
		d.Growth = float64(n.disk.Fine.At(at)[0]-used.At(from)[0]) / float64(at-from)
	}
}
