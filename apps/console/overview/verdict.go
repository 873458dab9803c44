package overview

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/docs"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/admin"
)

const (
	// findingsShown is how many findings are not folded away.
	findingsShown = 3
	// linksMax is how many things of one kind a finding links to.
	linksMax = 3
)

// verdict is the block that answers whether everything is well.
type verdict struct {
	Tone           web.Tone
	Headline, Text string
	// Note is when the check was made.
	Note string
	// Folded are behind the label FoldedLabel.
	Shown, Folded []finding
	FoldedLabel   string
	NotChecked    []admin.SkippedCheck
}

// finding is a finding as the page shows it.
type finding struct {
	admin.Finding
	Badge web.Cell
	Links []web.Link
	// Book is nil if the finding has no runbook.
	Book *docs.Runbook
}

func (v verdict) block() web.Block { return web.Custom{Template: "overview-verdict", Data: v} }

// verdictOf returns the verdict on the cluster.
func verdictOf(s *state) verdict {
	if !s.isChecked || s.check.err != nil {
		return uncheckedVerdict(s)
	}
	d := s.check.diagnosis
	v := verdictOn(slices.Concat(d.Findings, d.Advice))
	v.NotChecked = d.NotChecked
	v.Note = "Checked just now"
	if age := time.Since(s.check.began); age > 3*refresh {
		v.Note = "Checked " + text.Duration(age.Round(refresh)) + " ago"
	}
	switch silent := troubleOfNodes(s); {
	case v.Tone != web.Good:
	case silent != "": // it has begun during the check
		v.Tone = web.Warning
		v.Headline = silent
	case len(d.NotChecked) > 0:
		v.Headline = "No problem found"
		v.Text = "Some checks could not run."
	case len(s.vitals) == 1:
		v.Text = "The node is up, and every partition has a leader."
	default:
		v.Text = "All " + text.Count(len(s.vitals)) + " nodes are up, and every partition has a leader."
	}
	return v
}

// verdictOn returns a verdict that lists findings. Notices are folded away.
func verdictOn(findings []admin.Finding) verdict {
	v, counts := verdict{Tone: web.Good, Headline: "All is well"}, map[admin.Severity]int{}
	for _, f := range findings {
		counts[f.Severity]++
		if f.Severity != admin.SeverityNotice && len(v.Shown) < findingsShown {
			v.Shown = append(v.Shown, showFinding(f))
		} else {
			v.Folded = append(v.Folded, showFinding(f))
		}
	}
	v.FoldedLabel = text.Plural(len(v.Folded), "more finding")
	if len(v.Folded) == counts[admin.SeverityNotice] {
		v.FoldedLabel = text.Plural(len(v.Folded), "suggestion")
	}
	switch critical, warnings := counts[admin.SeverityCritical], counts[admin.SeverityWarning]; {
	case critical > 0:
		v.Tone = web.Bad
		v.Headline = text.Plural(critical, "critical problem")
		if warnings > 0 {
			v.Headline += " and " + text.Plural(warnings, "warning")
		}
	case warnings > 0:
		v.Tone = web.Warning
		v.Headline = text.Plural(warnings, "warning")
	}
	if len(v.Shown) > 1 {
		v.Text = "The most severe is listed first."
	}
	return v
}

// uncheckedVerdict reports what the nodes' own answers show, while there is no current check.
func uncheckedVerdict(s *state) verdict {
	v := verdict{Tone: web.Neutral, Headline: "Checking the cluster", Text: "The findings follow in a few seconds."}
	if trouble := troubleOfNodes(s); trouble != "" {
		v.Tone = web.Bad
		v.Headline = trouble
	}
	if s.isChecked {
		v.Text = "The cluster could not be checked: " + s.check.err.Error()
		if v.Tone == web.Neutral {
			v.Tone = web.Warning
			v.Headline = "Not checked"
		}
	}
	if i := slices.IndexFunc(s.vitals, func(n admin.NodeVitals) bool { return n.Unready != "" }); i >= 0 {
		v.Text = fmt.Sprintf("Node %d reports: %s. %s", s.vitals[i].ID, s.vitals[i].Unready, v.Text)
	}
	return v
}

// troubleOfNodes names the nodes that do not answer; empty if all do.
func troubleOfNodes(s *state) string {
	var silent []string
	for i := range s.vitals {
		if isSilent(&s.vitals[i]) {
			silent = append(silent, fmt.Sprint(s.vitals[i].ID))
		}
	}
	switch len(silent) {
	case 0:
		return ""
	case 1:
		return "Node " + silent[0] + " does not answer"
	}
	return "Nodes " + text.List(silent) + " do not answer"
}

func showFinding(f admin.Finding) finding {
	tones := map[admin.Severity]web.Tone{admin.SeverityCritical: web.Bad, admin.SeverityWarning: web.Warning, admin.SeverityNotice: web.Info}
	word := string(f.Severity)
	shown := finding{Finding: f, Badge: web.Badge(strings.ToUpper(word[:1])+word[1:], tones[f.Severity])}
	shown.Book = docs.FindRunbook(f.Runbook)
	for _, id := range f.Nodes[:min(len(f.Nodes), linksMax)] {
		shown.Links = append(shown.Links, web.Link{Text: nodeName(id), URL: web.NodeURL(id)})
	}
	link := func(kind string, names []string, url func(string) string) {
		for _, name := range names[:min(len(names), linksMax)] {
			shown.Links = append(shown.Links, web.Link{Text: kind + " " + text.Clip(name, 40), URL: url(name)})
		}
	}
	link("Group", f.Groups, web.GroupURL)
	link("Transaction", f.Transactions, web.TransactionURL)
	link("Topic", f.Topics, web.TopicURL)
	return shown
}

func nodeName(id int32) string { return fmt.Sprintf("Node %d", id) }
