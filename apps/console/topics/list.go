package topics

import (
	"encoding/json"
	"slices"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/apps/console/history"
	"github.com/troupe-broker/troupe/apps/console/lag"
	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/admin"
)

func isInternal(t *admin.Topic) bool { return t.Internal || web.IsInternalTopic(t.Name) }

func listPage(r *web.Request) (*web.Page, error) {
	loadTrends := lag.Begin(r, history.Client(r).Trends)
	s, err := r.Admin().Survey(r.Context(), admin.SurveyOptions{Offsets: true, Sizes: true, Tiers: true, Groups: true})
	if err != nil {
		return nil, err
	}
	rows, toggle := s.Topics, web.Link{Text: "Hide internal topics", URL: r.Here("internal", "")}
	if r.Value("internal") == "" {
		rows = slices.DeleteFunc(slices.Clone(rows), isInternal)
		toggle = web.Link{Text: "Show internal topics", URL: r.Here("internal", "on")}
	}
	trends, _ := loadTrends() // without them the list has no rates
	slowest := slowestReaders(s.Groups)
	columns := listColumns(trends, slowest)
	if slices.ContainsFunc(rows, isTiered) {
		columns = withTiers(columns, remoteSize)
	}
	table := web.NewTable(r, "topics", rows, columns...)
	table.Empty = "There are no topics yet, or none that you may see."
	if slices.ContainsFunc(s.Topics, isInternal) {
		table.Actions = []web.Link{toggle}
	}
	shown := lag.Shown(table, rows)
	var readers []*admin.Group
	for _, t := range shown {
		if g := slowest[t.Name]; g != nil {
			readers = append(readers, g)
		}
	}
	lag.Measure(r, s, readers...)
	page := &web.Page{Title: "Topics", Refresh: lag.Refresh, Blocks: lag.Problems(r.User, s),
		Actions: []web.Link{{Text: "Create topic", URL: web.URL("create-topic"), Tone: web.Info}}}
	if kept, _ := r.Admin().DeletedTopicRetention(r.Context()); kept > 0 { // the link is optional
		page.Actions = append(page.Actions, web.Link{Text: "Deleted topics", URL: deletedURL()})
	}
	if err := s.LoadSettings(r.Context(), shown, policySettings()...); err != nil {
		page.Add(web.Problem("The settings are missing", err))
	}
	page.Add(listStats(s, rows), table)
	return page, nil
}

// slowestReaders returns for each topic the group with the largest lag in it.
func slowestReaders(groups []*admin.Group) map[string]*admin.Group {
	slowest := map[string]*admin.Group{}
	for _, g := range groups {
		for _, part := range lag.ByTopic(g) {
			if name := part.Partitions[0].Topic; slowest[name] == nil || part.Lag > slowest[name].Lag {
				slowest[name] = part
			}
		}
	}
	return slowest
}

func listStats(s *admin.Survey, topics []*admin.Topic) web.Stats {
	isAbsent := func(node int32) bool { return s.Silent[node] != nil || !slices.Contains(s.Nodes, node) }
	var partitions, troubled int
	var count, bytes, remote int64
	var hasSizes, lacksRecords, lacksSizes bool
	for _, t := range topics {
		partitions += len(t.Logs)
		for i := range t.Logs {
			l := &t.Logs[i]
			count += max(l.Records(), 0)
			bytes += max(l.DiskSize, 0)
			remote += max(remoteSizeOf(l), 0)
			hasSizes = hasSizes || l.DiskSize >= 0
			lacksRecords = lacksRecords || l.Records() < 0
			lacksSizes = lacksSizes || slices.ContainsFunc(l.Replicas, isAbsent)
			if l.Leaderless() || l.UnderReplicated() {
				troubled++
			}
		}
	}
	stats := web.Stats{{Label: "Topics", Value: text.Count(len(topics))}, {Label: "Partitions", Value: text.Count(partitions)},
		{Label: "Records", Value: web.Sum(count, lacksRecords), Note: "counted by offsets"}}
	if troubled > 0 {
		stats[1].Note = text.Count(troubled) + " offline or out of sync"
		stats[1].Tone = web.Warning
	}
	if hasSizes {
		stats = append(stats, web.Stat{Label: "On disk, with replicas", Value: lag.AtLeast(web.Bytes(bytes), lacksSizes).Text})
	}
	if slices.ContainsFunc(topics, isTiered) {
		stats = append(stats, lag.Stat("Remote size", lag.AtLeast(web.Bytes(remote), lacksRecords), ""))
	}
	return stats
}

func listColumns(trends *admin.Trends, slowest map[string]*admin.Group) []web.Column[*admin.Topic] {
	ofSlowest := func(cell func(*admin.Group) web.Cell) func(*admin.Topic) web.Cell {
		return func(t *admin.Topic) web.Cell {
			g := slowest[t.Name]
			if g == nil {
				return web.None()
			}
			c := cell(g).To(web.GroupURL(g.Name))
			c.Hint = "The group that is furthest behind: " + g.Name
			return c
		}
	}
	return []web.Column[*admin.Topic]{
		{Name: "Name", Cell: func(t *admin.Topic) web.Cell { return web.Name(t.Name, web.TopicURL(t.Name)) }},
		{Name: "Health", Cell: health},
		{Name: "Partitions", Numeric: true, Minor: true, Cell: func(t *admin.Topic) web.Cell {
			return web.Count(len(t.Logs))
		}},
		{Name: "Replicas", Numeric: true, Minor: true, Cell: replicas},
		{Name: "Records", Label: "Records (at most)", Numeric: true, Minor: true, Cell: records},
		{Name: "Size", Numeric: true, Minor: true, Cell: size},
		{Name: "Records in", Numeric: true, Minor: true, Cell: func(t *admin.Topic) web.Cell {
			if trends == nil {
				return web.None()
			}
			rate := trends.Topics[t.Name].RecordsIn
			isPartial := slices.ContainsFunc(t.Logs, func(l admin.Log) bool { return l.Err != nil })
			return lag.AtLeast(web.Measure(rate, text.Rounded(rate)+"/s"), isPartial)
		}},
		{Name: "Lag", Numeric: true, Cell: ofSlowest(lag.Records)},
		{Name: "Time lag", Numeric: true, Minor: true, Unsorted: true, Cell: ofSlowest(lag.Age)},
		{Name: "Retention", Minor: true, Unsorted: true, Cell: policy},
	}
}

// policySettings returns the settings that policy needs.
func policySettings() []string {
	return []string{"cleanup.policy", "retention.ms", "retention.bytes", "nats.stream"}
}

// policy returns which records a topic keeps.
func policy(t *admin.Topic) web.Cell {
	cleanup, isKnown := t.Settings["cleanup.policy"]
	if !isKnown {
		return web.None()
	}
	var limits []string
	if strings.Contains(cleanup, "compact") {
		limits = append(limits, "compacted")
	}
	for _, name := range []string{"retention.ms", "retention.bytes"} {
		if value := t.Settings[name]; strings.Contains(cleanup, "delete") && value != "" && value[0] != '-' {
			limits = append(limits, inUnits(name, value))
		}
	}
	limits = append(limits, streamLimits(t.Settings["nats.stream"])...)
	if len(limits) == 0 {
		return web.Text("unlimited")
	}
	return web.Text(strings.Join(limits, ", "))
}

// streamLimits returns the limits of a JetStream stream in a value of nats.stream.
func streamLimits(setting string) (limits []string) {
	var stream struct {
		Config struct {
			Age        time.Duration `json:"max_age"`
			Bytes      int64         `json:"max_bytes"`
			Messages   int64         `json:"max_msgs"`
			PerSubject int64         `json:"max_msgs_per_subject"`
			Retention  string
		}
	}
	_ = json.Unmarshal([]byte(setting), &stream) // other topics have no such limits
	c := stream.Config
	if c.Retention == "workqueue" || c.Retention == "interest" {
		limits = append(limits, "until acknowledged")
	}
	if c.Age > 0 {
		limits = append(limits, text.Duration(c.Age))
	}
	if c.Bytes > 0 {
		limits = append(limits, text.Bytes(c.Bytes))
	}
	if c.Messages > 0 {
		limits = append(limits, text.Plural(c.Messages, "message"))
	}
	if c.PerSubject > 0 {
		limits = append(limits, text.Count(c.PerSubject)+" of each subject")
	}
	return limits
}
