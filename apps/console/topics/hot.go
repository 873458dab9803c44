package topics

import (
	"context"
	"slices"

	"github.com/troupe-broker/troupe/apps/console/lag"
	"github.com/troupe-broker/troupe/apps/console/mask"
	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/admin"
)

// loadTraffic returns what is written to each partition; nil if the nodes do not report it.
func (t topic) loadTraffic(r *web.Request) *admin.PartitionTraffic {
	partitions := make([]admin.Partition, len(t.Logs))
	for i := range t.Logs {
		partitions[i] = t.Logs[i].Partition
	}
	traffic, _ := lag.Begin(r, func(ctx context.Context) (*admin.PartitionTraffic, error) {
		return r.Admin().PartitionTraffic(ctx, partitions)
	})()
	return traffic
}

// writtenCell returns the bytes that a partition gets in a second.
func writtenCell(traffic *admin.PartitionTraffic, l *admin.Log) web.Cell {
	if traffic == nil {
		return web.None()
	}
	rate := traffic.Written(l.Partition)
	c := web.Measure(float64(rate), text.Bytes(rate)+"/s")
	if slices.ContainsFunc(traffic.Hot, func(h admin.HotPartition) bool { return h.Partition.Partition == l.Partition.Partition }) {
		return c.In(web.Warning).WithNote("hot")
	}
	return c
}

// hotTable lists the hot partitions with their keys.
func hotTable(r *web.Request, hot []admin.HotPartition) *web.Table {
	type column = web.Column[admin.HotPartition]
	table := web.NewTable(r, "hot", hot,
		column{Name: "Partition", Cell: func(h admin.HotPartition) web.Cell { return web.ID(h.Partition.Partition) }},
		column{Name: "Bytes in", Numeric: true, Cell: func(h admin.HotPartition) web.Cell {
			return web.Measure(float64(h.Written), text.Bytes(h.Written)+"/s").WithNote("others: " + text.Bytes(h.Others) + "/s")
		}},
		column{Name: "Hottest keys", Unsorted: true, Cell: func(h admin.HotPartition) web.Cell {
			if len(r.User.Masks) > 0 {
				return web.Muted(mask.Placeholder)
			}
			return web.Text(h.KeysInWords())
		}},
	).Titled("Hot partitions")
	table.Lead = "They get far more writes than the others. One node and one consumer do all the work of a partition."
	return table
}
