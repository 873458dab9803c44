package groups

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/apps/console/explained"
	"github.com/troupe-broker/troupe/apps/console/history"
	"github.com/troupe-broker/troupe/apps/console/lag"
	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/internal/protocol/progress"
	"github.com/troupe-broker/troupe/sdk/admin"
)

// group is a group with the survey that has found it.
type group struct {
	*admin.Group
	survey *admin.Survey
}

func loadGroup(r *web.Request, name string) (group, error) {
	if name == "" {
		return group{}, web.Invalid("The URL does not specify a group.")
	}
	s, err := r.Admin().Survey(r.Context(), admin.SurveyOptions{Group: name})
	switch {
	case err != nil:
		return group{}, err
	case len(s.Groups) > 0:
		return group{s.Groups[0], s}, nil
	case lag.MissingGroups(s) != nil:
		return group{}, web.Errorf(http.StatusServiceUnavailable, "The group is not among those that could be listed: %v.", lag.MissingGroups(s))
	}
	return group{}, web.Errorf(http.StatusNotFound, "There is no group %s, or you may not see it.", text.Clip(name, 200))
}

// loadForChange loads the group of the address, if the user may do an operation on it.
func loadForChange(r *web.Request, operation kmsg.ACLOperation) (group, error) {
	g, err := loadGroup(r, r.Value("group"))
	if err == nil && !g.Rights.Allow(operation) {
		err = fmt.Errorf("%s on the group: %w", operation, kerr.GroupAuthorizationFailed)
	}
	if err != nil {
		return g, err
	}
	return g, g.Err
}

func (g group) url(path string, pairs ...string) string {
	return web.URL(path, append([]string{"group", g.Name}, pairs...)...)
}

// title returns the name for a sentence.
func (g group) title() string { return text.Clip(g.Name, 100) }

// mayRead reports whether the user may read a topic.
func (g group) mayRead(topic string) bool {
	t := g.survey.Topic(topic)
	return t != nil && t.Rights.Allow(kmsg.ACLOperationRead)
}

func groupPage(r *web.Request) (*web.Page, error) {
	name, client := r.Value("name"), history.Client(r)
	loadHistory := lag.Begin(r, func(ctx context.Context) (*admin.History, error) { return client.GroupHistory(ctx, name) })
	loadTrends := lag.Begin(r, client.Trends)
	g, err := loadGroup(r, name)
	if err != nil {
		return nil, err
	}
	if g.isQueue() { // the query may have the result of a change
		return nil, web.GoTo(web.URL("queue") + "?" + r.HTTP.URL.Query().Encode())
	}
	lag.Judge(r, g.survey, g.Group)
	isHarmful := progress.State(g.Progress).IsHarmful()
	explain := lag.Begin(r, func(ctx context.Context) (*admin.Explanation, error) {
		if len(g.Members) == 0 && !isHarmful {
			return &admin.Explanation{}, nil
		}
		return client.ExplainGroup(ctx, name, admin.ExplainOptions{Flags: r.User.KafkaFlags})
	})
	lag.Measure(r, g.survey, g.Group)
	page := &web.Page{Title: name, Parents: []web.Link{{Text: "Groups", URL: web.URL("groups")}}, Refresh: lag.Refresh,
		Badges: []web.Cell{lag.State(g.Group), web.Badge(protocol(g.Group), web.Neutral)}, Actions: g.buttons(),
		Blocks: lag.Problems(r.User, g.survey)}
	if g.Err != nil {
		page.Add(web.Problem("Members or offsets are missing", g.Err))
	}
	isThrottled := func(c admin.Cause) bool { return c.Reason == admin.ReasonThrottled }
	if e, err := explain(); err == nil && (e.Stuck || isHarmful || slices.ContainsFunc(e.Causes, isThrottled)) {
		page.Add(explained.Blocks(e, func(c admin.Cause) []web.Link { return g.removal(c.Member, "Remove member") })...)
	}
	page.Add(g.outside()...)
	trends, _ := loadTrends() // without them there is no trend
	page.Add(g.stats(trends))
	page.Add(g.deadLetters(r)...)
	switch h, err := loadHistory(); {
	case len(g.Partitions) == 0:
	case err == nil:
		page.Add(history.LagGraph(h))
	case !errors.Is(err, admin.ErrNotReported) && !web.IsForbidden(err):
		page.Add(web.Problem("The graphs are missing", err))
	}
	page.Add(g.memberTable(r))
	if len(g.Partitions) > 0 {
		page.Add(g.topicTable(r), g.partitionTable(r))
	}
	return page, nil
}

func (g group) buttons() (links []web.Link) {
	if g.Err != nil { // its rights are unknown, and every action would fail
		return nil
	}
	if g.Rights.Allow(kmsg.ACLOperationRead) && slices.ContainsFunc(g.Topics(), g.mayRead) {
		links = append(links, web.Link{Text: "Reset offsets", URL: g.url("reset-offsets")})
	}
	if g.Rights.Allow(kmsg.ACLOperationDelete) {
		links = append(links, web.Link{Text: "Delete group", URL: g.url("delete-group"), Tone: web.Bad})
	}
	return links
}

// removal returns the button that removes a member, if there is one and the user may.
func (g group) removal(member, label string) []web.Link {
	if member == "" || !g.Rights.Allow(kmsg.ACLOperationRead) {
		return nil
	}
	return []web.Link{{Text: label, URL: g.url("remove-member", "member", member), Tone: web.Bad}}
}

func (g group) stats(trends *admin.Trends) (stats web.Stats) {
	if len(g.Partitions) > 0 {
		stats = web.Stats{lag.Stat("Lag", lag.Records(g.Group), "unread records"),
			lag.Stat("Time lag", lag.Age(g.Group), "oldest unread record"),
			lag.Stat("Trend", lag.Trend(trends, g.Group), "of the last minute")}
	}
	return append(stats, web.Stat{Label: "Members", Value: lag.Members(g.Group).Text, Note: g.Protocol},
		web.Stat{Label: "Coordinator", Value: fmt.Sprint("node ", g.Coordinator), URL: web.NodeURL(g.Coordinator)})
}

// outside returns a notice if committed offsets are outside their logs.
func (g group) outside() []web.Block {
	const namedMax = 5
	var lines []string
	for _, p := range g.Partitions {
		if len(lines) < namedMax && lag.OdditiesOf(p).IsOutside() {
			lines = append(lines, fmt.Sprintf("%s/%d starts at %d and ends at %d, but %d is committed.", p.Topic, p.Partition, *p.Start, *p.End,
				*p.Committed))
		}
	}
	if len(lines) == 0 {
		return nil
	}
	return []web.Block{web.Notice{Tone: web.Bad, Title: "A committed offset is out of range", Detail: strings.Join(lines, " "),
		Text: "A consumer that begins there jumps to the start or the end, or fails, depending on auto.offset.reset. " +
			"Reset the offsets to choose where the group continues."}}
}

// deadLetters returns a notice if the topics for the group's dead letters have records.
func (g group) deadLetters(r *web.Request) []web.Block {
	var names []string
	for _, of := range append(g.Topics(), g.Name) {
		if name := of + ".dead-letters"; g.mayRead(name) && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	if len(names) == 0 || len(g.survey.Silent) > 0 {
		return nil
	}
	s, err := r.Admin().Survey(r.Context(), admin.SurveyOptions{Topics: names, Offsets: true})
	if err != nil {
		return []web.Block{web.Problem("The dead letters are missing", err)}
	}
	notice := web.Notice{Tone: web.Info, Title: "Dead letters",
		Text: "Records that this or another group could not process are kept. Some may already have been redriven."}
	for _, t := range s.Topics {
		if slices.ContainsFunc(t.Logs, func(l admin.Log) bool { return l.Records() > 0 }) {
			notice.Links = append(notice.Links, web.Link{Text: t.Name, URL: web.RecordsURL(t.Name)})
		}
	}
	if len(notice.Links) == 0 {
		return nil
	}
	if g.Rights.Allow(kmsg.ACLOperationRead) {
		notice.Links = append(notice.Links, web.Link{Text: "Redrive", URL: g.url("redrive")})
	}
	return []web.Block{notice}
}

// nameOf returns the name by which people know a member.
func nameOf(m *admin.Member) string { return cmp.Or(m.Instance, m.Client, m.ID) }
