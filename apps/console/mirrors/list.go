package mirrors

import (
	"cmp"
	"strings"

	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/internal/client/mirrors"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/internal/protocol"
)

func listPage(r *web.Request) (*web.Page, error) {
	all, _, err := load(r, "")
	if err != nil {
		return nil, err
	}
	page := &web.Page{Title: "Mirrors", Refresh: refresh, Lead: "A mirror copies a Kafka or Troupe cluster into this one, with its offsets."}
	if len(all) == 0 {
		page.Add(web.Notice{Tone: web.Info, Title: "There are no mirrors", Text: "This shows what one would copy, and changes nothing:",
			Commands: []string{r.Command("mirror create", []string{"old"}, "--from", "kafka-1:9092", "--dry-run").String()}})
		return page, nil
	}
	type status = protocol.MirrorStatus
	page.Add(web.NewTable(r, "mirrors", all, []web.Column[status]{
		{Name: "Mirror", Cell: func(s status) web.Cell { return web.Name(s.Name, web.MirrorURL(s.Name)) }},
		{Name: "State", Searched: true, Cell: func(s status) web.Cell { return web.Cells(badges(s)...) }},
		{Name: "Source", Minor: true, Searched: true, Cell: func(s status) web.Cell {
			return web.Text(text.Clip(s.Source, 80))
		}},
		{Name: "Topics", Numeric: true, Minor: true, Cell: func(s status) web.Cell { return web.Count(len(s.Topics)) }},
		{Name: "Lag", Numeric: true, Cell: func(s status) web.Cell { return measured(s, web.Count(s.LagRecords)) }},
		{Name: "Time lag", Numeric: true, Minor: true,
			Cell: func(s status) web.Cell { return measured(s, web.Duration(s.Behind())) }},
		{Name: "Time left", Numeric: true, Minor: true, Cell: timeLeft},
	}...))
	return page, nil
}

// measured returns no value for a mirror that has ended, or whose first status is not taken yet.
func measured(s protocol.MirrorStatus, value web.Cell) web.Cell {
	if s.HasEnded() || s.At.IsZero() {
		return web.None()
	}
	return value
}

func timeLeft(s protocol.MirrorStatus) web.Cell {
	if left := mirrors.TimeLeft(s); left != "" {
		return web.Measure(s.SecondsLeft, left)
	}
	return web.None()
}

var tones = map[protocol.MirrorState]web.Tone{protocol.MirrorCopying: web.Good, protocol.MirrorPaused: web.Warning,
	protocol.MirrorStopped: web.Bad, protocol.MirrorPromoted: web.Info, protocol.MirrorFailedOver: web.Info}

func stateBadge(state protocol.MirrorState) web.Cell {
	first := min(len(state), 1)
	return web.Badge(strings.ToUpper(string(state[:first]))+string(state[first:]), cmp.Or(tones[state], web.Neutral))
}

// badges returns the state of a mirror, and its worst problem.
func badges(s protocol.MirrorStatus) []web.Cell {
	all := []web.Cell{stateBadge(s.State)}
	switch problems := mirrors.Problems(s); {
	case s.SourceError != "" && s.State == protocol.MirrorCopying:
		return []web.Cell{web.Badge("Source down", web.Bad)}
	case len(problems) > 0:
		return append(all, web.Badge(text.Plural(len(problems), "problem"), web.Bad))
	case len(protocol.KnownGaps(s.Gaps)) > 0:
		return append(all, web.Badge("Not ready", web.Warning))
	}
	return all
}
