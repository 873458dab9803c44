package mirrors

import (
	"cmp"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/internal/client/mirrors"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// problemsMax is how many problems the page names above its tables.
const problemsMax = 5

func mirrorPage(r *web.Request) (*web.Page, error) {
	if r.Value("name") == "" {
		return nil, web.GoTo(web.URL("mirrors"))
	}
	s, mayChange, err := loadNamed(r)
	if err != nil {
		return nil, err
	}
	page := &web.Page{Title: s.Name, Parents: []web.Link{{Text: "Mirrors", URL: web.URL("mirrors")}}, Badges: badges(s), Refresh: refresh}
	if mayChange {
		page.Actions = actionLinks(s)
	}
	page.Add(notices(r, s, web.Notice{Tone: web.Bad, Title: "Not everything is copied"}, mirrors.Problems(s))...)
	gaps := web.Notice{Tone: web.Info, Title: mirrors.GapsTitle(s.Gaps)}
	if len(protocol.KnownGaps(s.Gaps)) > 0 {
		gaps.Tone = web.Warning
	}
	page.Add(notices(r, s, gaps, mirrors.GapLines(s.Gaps))...)
	if !s.HasEnded() {
		page.Add(stats(s))
	}
	page.Add(topicTable(r, s), groupTable(r, s), facts(s), nextSteps(r, s))
	return page, nil
}

// notices returns a notice with the first problems; none if there are none.
func notices(r *web.Request, s protocol.MirrorStatus, notice web.Notice, problems []string) []web.Block {
	if len(problems) == 0 {
		return nil
	}
	if len(problems) > problemsMax {
		notice.Text = "These are the first of " + text.Plural(len(problems), "problem") + ". The command shows all."
		notice.Commands = []string{r.Command("mirror status", []string{s.Name}).String()}
		problems = problems[:problemsMax]
	}
	for i := range problems {
		problems[i] = text.Escape(text.Clip(problems[i], 1000)) // a name must not begin a line
	}
	notice.Detail = strings.Join(problems, "\n")
	return []web.Block{notice}
}

func stats(s protocol.MirrorStatus) web.Stats {
	lag := web.Stat{Label: "Lag", Value: measured(s, web.Count(s.LagRecords)).Text, Note: "in records"}
	if s.SourceError != "" {
		lag.Note = "when the source last answered"
	}
	rate := web.Stat{Label: "Rate", Value: measured(s, web.Text(text.Bytes(s.BytesPerSecond)+"/s")).Text}
	if s.BytesPerSecondMax > 0 {
		rate.Note = "of at most " + text.Bytes(s.BytesPerSecondMax) + "/s"
	}
	return web.Stats{lag, {Label: "Time lag", Value: measured(s, web.Duration(s.Behind())).Text,
		Note: "since it was last caught up"},
		{Label: "Time left", Value: timeLeft(s).Text}, rate}
}

// topicTable has the stopped topics first, and then those with the largest lag.
func topicTable(r *web.Request, s protocol.MirrorStatus) *web.Table {
	type topic = protocol.MirrorTopicStatus
	rank := map[protocol.MirrorState]int{protocol.MirrorStopped: -1}
	slices.SortStableFunc(s.Topics, func(a, b topic) int {
		return cmp.Or(cmp.Compare(rank[a.State], rank[b.State]), cmp.Compare(b.LagRecords, a.LagRecords))
	})
	ofCopy := func(t topic, value web.Cell) web.Cell {
		if !t.IsCopy || t.State == protocol.MirrorPromoted {
			return web.None()
		}
		return measured(s, value)
	}
	table := web.NewTable(r, "topics", s.Topics, []web.Column[topic]{
		{Name: "Topic", Cell: func(t topic) web.Cell {
			if !t.IsCopy {
				return web.Name(t.Name, "")
			}
			return web.Name(t.Name, web.TopicURL(t.Name))
		}},
		{Name: "State", Searched: true, Cell: func(t topic) web.Cell { return stateBadge(t.State) }},
		{Name: "Partitions", Numeric: true, Minor: true, Cell: func(t topic) web.Cell {
			return web.Count(t.Partitions)
		}},
		{Name: "Lag", Numeric: true, Cell: func(t topic) web.Cell { return ofCopy(t, web.Count(t.LagRecords)) }},
		{Name: "Time lag", Numeric: true, Minor: true,
			Cell: func(t topic) web.Cell { return ofCopy(t, web.Duration(t.Behind())) }},
	}...).Titled("Topics")
	table.Empty = "It has no topic that you may see."
	return table
}

func groupTable(r *web.Request, s protocol.MirrorStatus) *web.Table {
	type group = protocol.MirrorGroupStatus
	table := web.NewTable(r, "groups", s.Groups, []web.Column[group]{
		{Name: "Group", Cell: func(g group) web.Cell { return web.Name(g.Name, web.GroupURL(g.Name)) }},
		{Name: "Offsets", Searched: true, Cell: func(g group) web.Cell {
			if g.State == protocol.MirrorCopying && s.State == protocol.MirrorPaused {
				return stateBadge(s.State)
			}
			return stateBadge(g.State)
		}},
		{Name: "At the source", Searched: true, Cell: func(g group) web.Cell {
			if g.AtSource {
				return web.Text("has members")
			}
			return web.Muted("no members")
		}},
	}...).Titled("Groups")
	table.Empty = "It has no group that you may see."
	return table
}

func facts(s protocol.MirrorStatus) web.Facts {
	details := web.Facts{Title: "Details"}
	details.Add("Source", web.Text(s.Source))
	details.Add("Its cluster ID", web.Text(s.SourceCluster))
	if !s.HasEnded() {
		failover := "may split transactions, and lists them"
		if s.HasCuts {
			failover = "leaves each transaction whole or absent"
		}
		details.Add("A failover", web.Text(failover))
	}
	if !s.At.IsZero() {
		details.Add("Measured", web.Time(s.At))
	}
	return details
}

// nextSteps has the commands that the console has no action for.
func nextSteps(r *web.Request, s protocol.MirrorStatus) web.Code {
	name := []string{s.Name}
	if s.HasEnded() {
		return web.Commands("Delete it and its credentials, once no client uses the source", r.Command("mirror delete", name))
	}
	return web.Commands("Compare both sides, and preview a promotion", r.Command("mirror verify", name), r.Command("mirror promote", name, "--dry-run"))
}
