package connectors

import (
	"context"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/worker/rest/client"
	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/internal/format/text"
)

func listPage(ctx context.Context, r *web.Request, mayChange bool) (*web.Page, error) {
	all, err := r.User.Connect.List(ctx)
	if err != nil {
		return nil, err
	}
	counts, definitions := map[string]int{}, map[string][]client.Definition{}
	for i, c := range all {
		state, class := stateOf(c.Status), c.Info.Config["connector.class"]
		counts[state]++
		if _, isKnown := definitions[class]; state == failed && !isKnown {
			definitions[class], _ = r.User.Connect.Definitions(ctx, class) // without them, names decide
		}
		hideSecrets(&all[i], definitions[class])
		maskErrors(r.User, &all[i].Status)
	}
	failures := web.Stat{Label: "Failed", Value: text.Count(counts[failed])}
	if counts[failed] > 0 {
		failures.Tone = web.Bad
	}
	type column = web.Column[client.Connector]
	table := web.NewTable(r, "connectors", all,
		column{Name: "Connector", Cell: func(c client.Connector) web.Cell {
			return web.Name(c.Status.Name, connectorURL(c.Status.Name))
		}},
		column{Name: "State", Searched: true, Cell: func(c client.Connector) web.Cell {
			return stateBadge(stateOf(c.Status))
		}},
		column{Name: "Type", Minor: true, Searched: true, Cell: typeCell},
		column{Name: "Tasks running", Numeric: true, Minor: true, Cell: func(c client.Connector) web.Cell {
			return web.Text(tasksText(c.Status)).SortedAs(int64(len(c.Status.Tasks)))
		}},
		column{Name: "Lag", Numeric: true, Cell: func(c client.Connector) web.Cell { return lagCell(c.Status) }},
		column{Name: "Last error", Minor: true, Searched: true, Cell: lastError},
	)
	table.Empty = "There are no connectors."
	var actions []web.Link
	if mayChange {
		actions = []web.Link{{Text: "Create connector", URL: web.URL("connector-create"), Tone: web.Info}}
	}
	return &web.Page{Title: "Connectors", Refresh: refresh, Actions: actions, Blocks: []web.Block{web.Stats{
		{Label: "Connectors", Value: text.Count(len(all))},
		{Label: "Running", Value: text.Count(counts[running])},
		{Label: "Paused or stopped", Value: text.Count(counts[paused] + counts[stopped])},
		failures,
	}, table}}, nil
}

func typeCell(c client.Connector) web.Cell {
	class := c.Info.Config["connector.class"]
	short := strings.TrimSuffix(class[strings.LastIndexByte(class, '.')+1:], "Connector")
	short = strings.TrimSuffix(strings.TrimSuffix(short, "Sink"), "Source")
	return web.Text(c.Status.Type).WithNote(text.Clip(short, 60))
}

func lastError(c client.Connector) web.Cell {
	all := problems(c.Status)
	if len(all) == 0 {
		return web.None()
	}
	line, _, _ := strings.Cut(all[0].message, "\n")
	if all[0].isOver {
		return web.Muted(text.Clip(line, 160)).WithNote(all[0].age())
	}
	return web.Text(text.Clip(line, 160)).In(web.Bad).WithNote(all[0].age())
}
