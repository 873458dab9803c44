package overview

import (
	"strings"

	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/vitals"
)

// memoryTable shows how full each share of a node's memory is, and who fills it.
func memoryTable(r *web.Request, m *vitals.Memory) *web.Table {
	type column = web.Column[vitals.MemoryShare]
	return web.NewTable(r, "memory", m.Shares,
		column{Name: "Share", Cell: func(s vitals.MemoryShare) web.Cell { return web.Text(s.Name).WithNote(s.Holds) }},
		column{Name: "In use", Cell: func(s vitals.MemoryShare) web.Cell {
			used := text.Bytes(s.Bytes) + " of " + text.Bytes(s.BytesMax)
			if s.FullFor > 0 {
				return web.Badge("Full", web.Warning).WithNote(used)
			}
			return web.Text(used)
		}},
		column{Name: "Held by", Minor: true, Cell: func(s vitals.MemoryShare) web.Cell {
			var holders []string
			for _, h := range s.Holders {
				holders = append(holders, h.Kind+" "+h.Name+": "+text.Bytes(h.Bytes))
			}
			return web.Muted(strings.Join(holders, ", "))
		}},
	).Titled("Memory, with a limit of " + text.Bytes(m.Limit))
}
