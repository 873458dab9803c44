package overview

import (
	"slices"

	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/admin"
)

// measureMoves returns the moves in progress. cluster may be nil.
func measureMoves(r *web.Request, cluster *admin.Cluster) []admin.MoveProgress {
	if cluster == nil {
		return nil
	}
	// After an error the moves have no bytes.
	moves, _ := r.Admin().MeasureMoves(r.Context(), cluster.StoredPartitions())
	return moves
}

func movesTable(r *web.Request, moves []admin.MoveProgress) *web.Table {
	type column = web.Column[admin.MoveProgress]
	table := web.NewTable(r, "moves", moves,
		column{Name: "Partition", Cell: func(m admin.MoveProgress) web.Cell {
			return partitionCell(m.Partition)
		}},
		column{Name: "From", Minor: true, Cell: func(m admin.MoveProgress) web.Cell {
			return nodeLinks(m.Removing...)
		}},
		column{Name: "To", Cell: func(m admin.MoveProgress) web.Cell { return nodeLinks(m.Adding...) }},
		column{Name: "Size", Numeric: true, Minor: true, Cell: func(m admin.MoveProgress) web.Cell {
			if m.Bytes == 0 {
				return web.None()
			}
			return web.Bytes(m.Bytes)
		}},
		column{Name: "Copied", Numeric: true, Cell: copiedCell},
	).Titled("Moves in progress")
	if slices.ContainsFunc(moves, func(m admin.MoveProgress) bool { return m.Bytes > 0 }) {
		var left int64
		for _, m := range moves {
			left += m.Bytes - m.Copied
		}
		table.Lead = "Left to copy: " + text.Bytes(left) + "."
	}
	return table
}

func copiedCell(m admin.MoveProgress) web.Cell {
	if m.Bytes == 0 {
		return web.None()
	}
	share := float64(m.Copied) / float64(m.Bytes)
	return web.Measure(share, percent(share)).WithBar(share, 1)
}
