// Package lag has what the pages of topics and of groups both show: the state and the lag of a
// group, and what a survey could not load.
package lag

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe-broker/troupe/apps/console/history"
	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/internal/protocol/progress"
	"github.com/troupe-broker/troupe/sdk/admin"
	"github.com/troupe-broker/troupe/sdk/vitals"
)

const (
	// Refresh is how often the pages load again.
	Refresh = 5 * time.Second
	// sideTimeout is how long a page waits for a part that it can do without.
	sideTimeout = 2500 * time.Millisecond
	// ageTimeout is how long a page looks for first unread records.
	ageTimeout = time.Second
)

// Begin loads a part of a page beside the others. The result waits for it.
func Begin[T any](r *web.Request, load func(context.Context) (T, error)) func() (T, error) {
	ctx, cancel := context.WithTimeout(r.Context(), sideTimeout)
	result := web.Begin(ctx, func() (T, error) { return load(ctx) })
	return func() (T, error) {
		defer cancel()
		return result()
	}
}

// MissingGroups returns why a survey may lack groups; nil if it has all. No node lists the groups
// whose partition of the offsets has no leader.
func MissingGroups(s *admin.Survey) error {
	offsets := s.Topic("__consumer_offsets")
	isOffline := func(l admin.Log) bool { return !slices.Contains(s.Nodes, l.Leader) }
	if s.GroupsErr == nil && (len(s.Nodes) == 0 || offsets != nil && slices.ContainsFunc(offsets.Logs, isOffline)) {
		return kerr.CoordinatorNotAvailable
	}
	return s.GroupsErr
}

// Problems returns a notice for what a survey lacks.
func Problems(user *web.User, s *admin.Survey) (blocks []web.Block) {
	for _, node := range s.SilentNodes() {
		n := web.Notice{Tone: web.Warning, Title: fmt.Sprintf("Node %d does not answer", node),
			Text: "The offsets of its partitions and the groups that it coordinates are missing here.", Detail: s.Silent[node].Error(),
			Links: []web.Link{{Text: fmt.Sprint("Node ", node), URL: web.NodeURL(node)}}}
		if user.CutOff != nil {
			if own, isCutOff := user.CutOff(); isCutOff && own == node {
				n.Title = fmt.Sprintf("Node %d has lost the controller", node)
				n.Text = web.CutOffAdvice + " " + n.Text
				n.Detail = ""
			}
		}
		blocks = append(blocks, n)
	}
	if err := MissingGroups(s); len(blocks) == 0 && err != nil {
		blocks = append(blocks, web.Problem("Some groups are missing", err))
	}
	return blocks
}

// ByTopic returns a copy of a group for each of its topics, with the partitions and the lag there.
func ByTopic(g *admin.Group) (parts []*admin.Group) {
	for rest := g.Partitions; len(rest) > 0; {
		part, n := *g, 0
		part.Lag = 0
		part.LagSeconds = 0
		for ; n < len(rest) && rest[n].Topic == rest[0].Topic; n++ {
			if p := &rest[n]; p.Lag != nil {
				part.Lag += *p.Lag
			}
			if p := &rest[n]; p.LagSeconds != nil {
				part.LagSeconds = max(part.LagSeconds, *p.LagSeconds)
			}
		}
		part.Partitions = rest[:n]
		rest = rest[n:]
		parts = append(parts, &part)
	}
	return parts
}

// Measure sets the lags in time of groups, as far as that is possible in a second.
func Measure(r *web.Request, s *admin.Survey, groups ...*admin.Group) {
	ctx, cancel := context.WithTimeout(r.Context(), ageTimeout)
	defer cancel()
	s.MeasureAges(ctx, groups...)
}

// Shown returns the rows on a table's page.
func Shown[T any](t *web.Table, rows []T) (shown []T) {
	for _, i := range t.Shown() {
		shown = append(shown, rows[i])
	}
	return shown
}

// State returns the badge for a group's state.
func State(g *admin.Group) web.Cell {
	switch g.State {
	case "Stable":
		return web.Badge("Stable", web.Good)
	case "PreparingRebalance", "CompletingRebalance", "Assigning", "Reconciling":
		c := web.Badge("Rebalancing", web.Warning)
		c.Hint = g.State
		return c
	case "":
		return web.None()
	}
	return web.Badge(g.State, web.Neutral)
}

// Members returns the number of a group's members.
func Members(g *admin.Group) web.Cell {
	if g.Err != nil && len(g.Members) == 0 {
		return web.None()
	}
	return web.Count(len(g.Members))
}

// IsPartial reports whether a part of a group's lag could not be loaded.
func IsPartial(g *admin.Group) bool {
	return g.Err != nil || slices.ContainsFunc(g.Partitions, func(p admin.PartitionLag) bool { return p.Err != nil })
}

// Records returns a group's lag in records. It is a lower bound if the end of a partition is
// unknown, and an upper bound if the group has no commit.
func Records(g *admin.Group) web.Cell {
	o := OdditiesOf(g.Partitions...)
	switch {
	case slices.ContainsFunc(g.Partitions, func(p admin.PartitionLag) bool { return p.Lag != nil }):
		return o.Mark(AtLeast(web.Count(g.Lag), IsPartial(g)))
	case IsPartial(g):
		return web.None()
	}
	return o.WithoutCommit()
}

// Age returns the age of a group's oldest unread record, after [Measure].
func Age(g *admin.Group) web.Cell {
	isPartial := IsPartial(g) || slices.ContainsFunc(g.Partitions, func(p admin.PartitionLag) bool {
		return p.Lag != nil && *p.Lag > 0 && p.LagSeconds == nil
	})
	if g.LagSeconds == 0 && (isPartial || Records(g).Text == web.None().Text || OdditiesOf(g.Partitions...) != Oddities{}) {
		return web.None()
	}
	return AtLeast(Seconds(g.LagSeconds), isPartial)
}

// Seconds returns a cell with a lag in time.
func Seconds(seconds float64) web.Cell {
	return web.Measure(math.Round(seconds*1000)/1000, history.Seconds(seconds))
}

// AtLeast marks a sum from which parts are missing.
func AtLeast(c web.Cell, isPartial bool) web.Cell {
	if isPartial {
		return c.Bound("≥")
	}
	return c
}

// Judge sets the progress of groups, unless a node does not answer.
func Judge(r *web.Request, s *admin.Survey, groups ...*admin.Group) {
	if len(s.Silent) > 0 {
		return
	}
	ctx, cancel := context.WithTimeout(r.Context(), sideTimeout)
	defer cancel()
	_ = r.Admin().MeasureProgress(ctx, groups...) // the trend then shows only how the lag changes
}

// Trend returns the verdict on a group after [Judge], or else whether its lag grows or shrinks.
// trends may be nil.
func Trend(trends *admin.Trends, g *admin.Group) web.Cell {
	const growthMin = 0.5 // smaller changes in a second are noise
	var t vitals.GroupLag
	var isKnown bool
	if trends != nil {
		t, isKnown = trends.Groups[g.Name]
	}
	o, state := OdditiesOf(g.Partitions...), progress.State(g.Progress)
	switch word, tone := verdictWord(state); {
	case o.IsOutside():
		return web.Measure(0, "out of range").In(web.Bad)
	case word != "":
		return web.Measure(t.Growth, word).In(tone)
	case !isKnown, g.Lag == 0 && (IsPartial(g) || o.Uncommitted > 0):
		return web.None()
	case g.Lag == 0, state == progress.CaughtUp:
		return web.Measure(0, "caught up").In(web.Neutral)
	case t.Growth >= growthMin:
		return web.Measure(t.Growth, "↑ "+text.Rounded(t.Growth)+"/s").In(web.Neutral)
	case t.Growth <= -growthMin:
		return web.Measure(t.Growth, "↓ "+text.Rounded(-t.Growth)+"/s").In(web.Good)
	}
	return web.Measure(0, "steady").In(web.Neutral)
}

// verdictWord returns the word for a state; empty if the change of the lag is shown instead.
func verdictWord(state progress.State) (string, web.Tone) {
	word := strings.ReplaceAll(string(state), "-", " ")
	switch state {
	case progress.Stuck:
		return "stalled", web.Bad
	case progress.LosingRecords, progress.Expiring, progress.FallingBehind:
		return word, web.Bad
	case progress.Overdue, progress.Growing:
		return word, web.Warning
	case progress.Paused, progress.Mirrored, progress.Retired, progress.HeldBack:
		return word, web.Neutral
	}
	return "", web.Neutral
}

// Partitions returns sorted numbers in short: "0–3, 7".
func Partitions(numbers []int32) string {
	var out []byte
	for i := 0; i < len(numbers); i++ {
		if i > 0 {
			out = append(out, ", "...)
		}
		out = fmt.Append(out, numbers[i])
		first := i
		for i+1 < len(numbers) && numbers[i+1] == numbers[i]+1 {
			i++
		}
		if i > first {
			out = fmt.Appendf(out, "–%d", numbers[i])
		}
	}
	return string(out)
}

// Host returns a member's address without the slash that brokers put before it.
func Host(m *admin.Member) string { return strings.TrimPrefix(m.Host, "/") }

// Stat returns a number at the top of a page with the text of a cell.
func Stat(label string, c web.Cell, note string) web.Stat {
	return web.Stat{Label: label, Value: c.Text, Tone: c.Tone, Note: cmp.Or(c.Note, note)}
}
