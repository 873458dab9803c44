package connectors

import (
	"cmp"
	"context"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/tables/tablestatus"
	"github.com/troupe-broker/troupe/apps/connect/worker/rest/client"
	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/internal/format/text"
)

// problemsMax is how many errors a page shows.
const problemsMax = 5

// statusOf returns that of the connector which the address names.
func statusOf(ctx context.Context, r *web.Request) (s client.Status, err error) {
	name := r.Value("name")
	if name != "" {
		s, err = r.User.Connect.Status(ctx, name)
	}
	if err == nil && (name == "" || s.Name != name) { // a server may have cleaned the path
		err = &client.Error{Code: http.StatusNotFound, Message: "there is no such connector"}
	}
	return s, err
}

func connectorPage(ctx context.Context, r *web.Request, mayChange bool) (*web.Page, error) {
	s, err := statusOf(ctx, r)
	if err != nil {
		return nil, err
	}
	info, err := r.User.Connect.Info(ctx, s.Name)
	if err != nil {
		return nil, err
	}
	definitions, definitionsErr := r.User.Connect.Definitions(ctx, info.Config["connector.class"])
	c := client.Connector{Status: s, Info: info}
	hideSecrets(&c, definitions)
	maskErrors(r.User, &c.Status)

	page := &web.Page{Title: s.Name, Parents: []web.Link{{Text: "Connectors", URL: web.URL("connectors")}}, Refresh: refresh,
		Badges: []web.Cell{stateBadge(stateOf(s))}}
	if mayChange {
		page.Actions = actionLinks(s)
	}
	all := problems(c.Status)
	for _, p := range all[:min(len(all), problemsMax)] {
		page.Add(p.notice())
	}
	page.Add(facts(ctx, r, c))
	tables := tablestatus.Tables{}
	var synced tablestatus.Syncs
	for i, t := range s.Tasks {
		s.Tasks[i].Details = tables.Add(synced.Add(t.Details))
	}
	if len(synced.Tables) > 0 {
		page.Add(syncTable(r, synced))
	}
	if len(tables) > 0 {
		page.Add(progressTable(r, tables))
	}
	page.Add(taskTable(r, s.Tasks))
	if definitionsErr != nil {
		page.Add(web.Notice{Tone: web.Warning, Title: "The settings are not shown", Detail: clip(definitionsErr.Error()),
			Text: "The worker does not report which settings of this class are secrets."})
	} else {
		page.Add(settingsTable(r, c.Info.Config))
	}
	return page, nil
}

func (p problem) notice() web.Notice {
	if p.isTable {
		return web.Notice{Tone: web.Bad, Title: "Not all tables are synced", Detail: clip(p.message)}
	}
	if p.isLoss {
		return web.Notice{Tone: web.Bad, Title: "The target may differ from the source", Detail: clip(p.message)}
	}
	if p.isOutage {
		return web.Notice{Tone: web.Warning, Title: p.of + " is waiting out an outage", Detail: clip(p.message)}
	}
	if p.isOver {
		return web.Notice{Tone: web.Info, Title: strings.TrimSpace(p.of + " had an error " + p.age()), Detail: clip(p.message)}
	}
	return web.Notice{Tone: web.Bad, Title: p.of + " has failed", Detail: clip(p.message)}
}

func facts(ctx context.Context, r *web.Request, c client.Connector) web.Facts {
	s := c.Status
	items := []web.Fact{{Label: "Type", Value: typeCell(c)}, {Label: "Tasks running", Value: web.Text(tasksText(s))}}
	if s.Type == "sink" {
		group := cmp.Or(c.Info.Config["consumer.override.group.id"], "connect-"+s.Name)
		items = append(items, web.Fact{Label: "Lag", Value: lagCell(s)},
			web.Fact{Label: "Group", Value: web.Name(group, web.GroupURL(group))})
	}
	items = append(items, web.Fact{Label: "Topics", Value: topicsCell(ctx, r, s.Name)})
	if topic := c.Info.Config["errors.deadletterqueue.topic.name"]; topic != "" {
		items = append(items, web.Fact{Label: "Dead letters", Value: web.Name(topic, web.RecordsURL(topic))})
	}
	for _, name := range slices.Sorted(maps.Keys(s.Facts)) {
		items = append(items, web.Fact{Label: name, Value: web.Text(clip(s.Facts[name]))})
	}
	return web.Facts{Items: items}
}

func topicsCell(ctx context.Context, r *web.Request, name string) web.Cell {
	const shownMax = 100
	topics, err := r.User.Connect.Topics(ctx, name)
	if err != nil { // Java's worker may track none
		return web.Muted("unknown").WithNote(text.Clip(err.Error(), 200))
	}
	slices.Sort(topics)
	var cells []web.Cell
	for _, topic := range topics[:min(len(topics), shownMax)] {
		cells = append(cells, web.Name(topic, web.TopicURL(topic)))
	}
	if len(topics) > shownMax {
		cells = append(cells, web.Muted("and "+text.Count(len(topics)-shownMax)+" more"))
	}
	return web.Cells(cells...)
}

func taskTable(r *web.Request, tasks []client.TaskStatus) *web.Table {
	type column = web.Column[client.TaskStatus]
	columns := []column{
		{Name: "Task", Cell: func(t client.TaskStatus) web.Cell { return web.ID(t.ID) }},
		{Name: "State", Searched: true, Cell: func(t client.TaskStatus) web.Cell {
			if t.IsFinished && t.State == running {
				return web.Badge("Finished", web.Good)
			}
			return stateBadge(t.State)
		}},
		{Name: "Worker", Minor: true, Searched: true, Cell: func(t client.TaskStatus) web.Cell {
			return web.Name(t.Worker, "")
		}},
	}
	// Java's worker counts nothing.
	if slices.ContainsFunc(tasks, func(t client.TaskStatus) bool { return t.Records+t.Skipped+t.Failures > 0 || len(t.Details) > 0 }) {
		columns = append(columns,
			column{Name: "Records", Numeric: true, Cell: func(t client.TaskStatus) web.Cell {
				return web.Count(t.Records)
			}},
			column{Name: "Skipped", Numeric: true, Minor: true, Cell: func(t client.TaskStatus) web.Cell {
				return web.Count(t.Skipped)
			}},
			column{Name: "Failures", Numeric: true, Minor: true, Cell: func(t client.TaskStatus) web.Cell {
				return web.Count(t.Failures)
			}},
			column{Name: "Details", Minor: true, Cell: detailsCell})
	}
	return web.NewTable(r, "tasks", tasks, columns...).Titled("Tasks")
}

func detailsCell(t client.TaskStatus) web.Cell {
	var cells []web.Cell
	for _, name := range slices.Sorted(maps.Keys(t.Details)) {
		cells = append(cells, web.Text(text.Clip(name+": "+t.Details[name], 300)))
	}
	return web.Cells(cells...)
}

func settingsTable(r *web.Request, settings map[string]string) *web.Table {
	return web.NewTable(r, "settings", slices.Sorted(maps.Keys(settings)),
		web.Column[string]{Name: "Setting", Cell: func(name string) web.Cell { return web.Name(name, "") }},
		web.Column[string]{Name: "Value", Searched: true, Cell: func(name string) web.Cell {
			return web.Name(clip(settings[name]), "")
		}},
	).Titled("Settings")
}
