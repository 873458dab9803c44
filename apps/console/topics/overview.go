package topics

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/apps/console/explained"
	"github.com/troupe-broker/troupe/apps/console/history"
	"github.com/troupe-broker/troupe/apps/console/lag"
	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/admin"
)

func overviewPage(r *web.Request) (*web.Page, error) {
	name, client := r.Value("name"), history.Client(r)
	loadHistory := lag.Begin(r, func(ctx context.Context) (*admin.History, error) { return client.TopicHistory(ctx, name) })
	loadTrends := lag.Begin(r, client.Trends)
	loadSchemas := lag.Begin(r, func(ctx context.Context) ([]web.Fact, error) { return schemaFacts(ctx, r.User, name) })
	explain := lag.Begin(r, func(ctx context.Context) (*admin.Explanation, error) {
		return client.ExplainTopic(ctx, name, admin.ExplainOptions{Flags: r.User.KafkaFlags})
	})
	t, err := loadTopic(r, name, admin.SurveyOptions{Offsets: true, Sizes: true, Tiers: true, Groups: true})
	if err != nil {
		return nil, err
	}
	page := t.page()
	page.Actions = slices.Concat(t.contentButton(kmsg.ACLOperationWrite, "Produce", "produce", web.Info),
		t.contentButton(kmsg.ACLOperationDelete, "Delete records", "delete-records", web.Bad),
		t.button(kmsg.ACLOperationDelete, "Delete topic", "delete-topic", web.Bad))
	if e, err := explain(); err == nil && e.Stuck {
		page.Add(explained.Blocks(e)...)
	}
	if err := t.survey.LoadSettings(r.Context(), t.survey.Topics, append(policySettings(), "min.insync.replicas")...); err != nil {
		page.Add(web.Problem("The settings are missing", err))
	}
	page.Add(t.stats())
	if h, err := loadHistory(); err == nil {
		page.Add(web.Row{history.RecordsGraph(h), history.BytesGraph(h)})
	} else if !errors.Is(err, admin.ErrNotReported) && !web.IsForbidden(err) {
		page.Add(web.Problem("The graphs are missing", err))
	}
	trends, _ := loadTrends()   // without them the groups have no trend
	schemas, _ := loadSchemas() // the registry may be off or forbidden
	page.Add(t.groupTable(r, trends), append(t.skew(), web.Facts{Title: "Details", Items: append(t.facts(), schemas...)}))
	return page, nil
}

// offsetsNote marks a number of records. Commit markers and compacted records have offsets too.
const offsetsNote = "at most: counted by offsets"

func (t topic) stats() web.Stats {
	stats := web.Stats{lag.Stat("Records", records(t.Topic), offsetsNote)}
	if disk := total(t.Topic, func(l *admin.Log) int64 { return l.DiskSize }, web.Bytes); disk.Text != web.None().Text {
		stats = append(stats, lag.Stat("Size", size(t.Topic), disk.Text+" with replicas"))
		if tiers := t.Tiers(); tiers != nil {
			stats[len(stats)-1].Label = "On disk"
			stats = append(stats, lag.Stat("Remote size", remoteSize(t.Topic), text.Bytes(tiers.Waiting)+" to upload"))
		}
	}
	stats = append(stats, web.Stat{Label: "Partitions", Value: text.Count(len(t.Logs)), URL: t.url("partitions")},
		lag.Stat("Replicas", replicas(t.Topic), ""))
	if least, isKnown := t.Settings["min.insync.replicas"]; isKnown {
		stats[len(stats)-1].Note = "min.insync.replicas is " + least
		stats = append(stats, web.Stat{Label: "Retention", Value: policy(t.Topic).Text, URL: t.url("topic-settings")})
	}
	return stats
}

func (t topic) facts() []web.Fact {
	led := map[int32]int{}
	for i := range t.Logs {
		led[t.Logs[i].Leader]++
	}
	var leaders []web.Cell
	for _, node := range t.survey.Nodes {
		if led[node] > 0 {
			leaders = append(leaders, web.Name(fmt.Sprintf("node %d (%s)", node, text.Count(led[node])), web.NodeURL(node)))
		}
	}
	facts := []web.Fact{{Label: "Leaders", Value: web.Cells(leaders...)}}
	if t.Settings != nil {
		facts = append(facts, web.Fact{Label: "Cleanup policy", Value: web.Text(t.Settings["cleanup.policy"])})
	}
	return facts
}

// schemaFacts returns the latest schemas of the subjects that are named after a topic.
func schemaFacts(ctx context.Context, user *web.User, topic string) (facts []web.Fact, err error) {
	registry, err := user.Registry()
	if err != nil {
		return nil, err
	}
	for _, part := range []string{"key", "value"} {
		subject := topic + "-" + part
		if s, err := registry.API.SchemaByVersion(ctx, subject, -1); err == nil {
			cell := web.Name(subject, web.SubjectURL(subject)).WithNote(fmt.Sprintf("%s, version %d", s.Type, s.Version))
			facts = append(facts, web.Fact{Label: "Schema of the " + part, Value: cell})
		}
	}
	return facts, nil
}

// groupTable returns the groups with their lag in the topic, the largest first.
func (t topic) groupTable(r *web.Request, trends *admin.Trends) *web.Table {
	groups := slices.Clone(t.survey.Groups)
	slices.SortStableFunc(groups, func(a, b *admin.Group) int { return int(min(max(b.Lag-a.Lag, -1), 1)) })
	table := web.NewTable(r, "groups", groups, []web.Column[*admin.Group]{
		{Name: "Group", Cell: func(g *admin.Group) web.Cell { return web.Name(g.Name, web.GroupURL(g.Name)) }},
		{Name: "State", Cell: lag.State},
		{Name: "Members", Numeric: true, Minor: true, Cell: lag.Members},
		{Name: "Lag", Numeric: true, Cell: lag.Records},
		{Name: "Time lag", Numeric: true, Minor: true, Unsorted: true, Cell: lag.Age},
		{Name: "Trend of the group", Numeric: true, Minor: true, Cell: func(g *admin.Group) web.Cell {
			return lag.Trend(trends, g)
		}},
	}...).Titled("Groups that read it")
	table.Empty = "No group that you may see reads this topic."
	table.IsPartial = lag.MissingGroups(t.survey) != nil
	lag.Measure(r, t.survey, lag.Shown(table, groups)...)
	lag.Judge(r, t.survey, lag.Shown(table, groups)...)
	return table
}
