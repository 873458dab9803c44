package overview

import (
	"cmp"
	"maps"
	"math"
	"slices"

	"github.com/troupe-broker/troupe/apps/console/history"
	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/admin"
	"github.com/troupe-broker/troupe/sdk/vitals"
)

// nodeLinesMax is the most nodes that have a line of their own.
const nodeLinesMax = 8

// graphRows puts graphs side by side in pairs. It leaves out those without a line, unless the
// measurements have only just begun.
func graphRows(graphs ...web.Graph) (rows []web.Block) {
	graphs = slices.DeleteFunc(graphs, func(g web.Graph) bool { return len(g.Series) == 0 && len(g.Times) >= 2 })
	for pair := range slices.Chunk(graphs, 2) {
		var row web.Row
		for _, g := range pair {
			row = append(row, g)
		}
		rows = append(rows, row)
	}
	return rows
}

// trafficGraph shows bytes, or else records: the bytes of Kafka need the right to see its logs.
func trafficGraph(h *admin.History) web.Graph {
	if h.BytesIn == nil && h.RecordsIn != nil {
		return history.RecordsGraph(h)
	}
	return history.BytesGraph(h)
}

func latencyGraph(h *admin.History) web.Graph {
	g := history.Graph("Produce latency", web.UnitSeconds, h, web.Series{Name: "Produce p50", Values: h.ProduceP50},
		web.Series{Name: "Produce p99", Values: h.ProduceP99}, web.Series{Name: "Disk sync p99", Values: h.SyncP99})
	g.Summary = quantiles(h.ProduceP50, h.ProduceP99, "no writes")
	return g
}

func quantiles(p50, p99 admin.Line, none string) string {
	if math.IsNaN(p99.Last()) || math.IsNaN(p50.Last()) {
		return none
	}
	return "p50 " + history.Seconds(p50.Last()) + ", p99 " + history.Seconds(p99.Last())
}

// lagGraph has a line for each of the groups that are or were furthest behind.
func lagGraph(h *admin.ClusterHistory) web.Graph {
	peaks := map[string]float64{}
	for name, group := range h.Groups {
		for _, v := range group.LagSeconds {
			if v >= peaks[name] {
				peaks[name] = v
			}
		}
	}
	names := slices.SortedFunc(maps.Keys(peaks), func(a, b string) int { return cmp.Or(cmp.Compare(peaks[b], peaks[a]), cmp.Compare(a, b)) })
	names = names[:min(len(names), vitals.LaggingGroups)]
	slices.Sort(names) // so that a group keeps its colour
	var lines []web.Series
	for _, name := range names {
		lines = append(lines, web.Series{Name: text.Escape(text.Clip(name, 60)), Values: h.Groups[name].LagSeconds})
	}
	if lines == nil {
		lines = []web.Series{{Name: "Oldest unread record", Values: h.LagSeconds}}
	}
	g := history.Graph("Consumer lag", web.UnitSeconds, &h.History, lines...)
	if seconds, records := h.LagSeconds.Last(), h.Lag.Last(); !math.IsNaN(seconds + records) {
		g.Summary = history.Seconds(seconds) + ", " + text.Plural(int64(records), "record")
	}
	return g
}

func sizeGraph(h *admin.ClusterHistory) web.Graph {
	lines := []web.Series{{Name: "All nodes", Values: h.LogBytes}}
	if len(h.Nodes) <= nodeLinesMax {
		lines = nil
		for _, id := range slices.Sorted(maps.Keys(h.Nodes)) {
			lines = append(lines, web.Series{Name: nodeName(id), Values: h.Nodes[id].LogBytes})
		}
	}
	g := history.Graph("Log size", web.UnitBytes, &h.History, lines...)
	if total := h.LogBytes.Last(); !math.IsNaN(total) {
		g.Summary = text.Bytes(total)
		if len(h.Nodes) > 1 {
			g.Summary += " on " + text.Plural(len(h.Nodes), "node")
		}
	}
	return g
}
