// Package explained shows the explanations of package admin, for several sections.
package explained

import (
	"strings"

	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/sdk/admin"
)

// noticesMax is how many causes a page shows.
const noticesMax = 3

// Blocks returns a notice for each of the first causes of an explanation, with its remedies.
// links return the buttons for a cause.
func Blocks(e *admin.Explanation, links ...func(admin.Cause) []web.Link) (blocks []web.Block) {
	for _, c := range e.Causes[:min(len(e.Causes), noticesMax)] {
		title := strings.ReplaceAll(string(c.Reason), "-", " ")
		if c.Reason == admin.ReasonBelowMinISR {
			title = "too few in-sync replicas"
		}
		n := web.Notice{Tone: web.Bad, Title: "Stuck: " + title, Text: c.Text, Detail: strings.Join(c.Evidence, "\n")}
		if !c.Stuck {
			n = web.Notice{Tone: web.Info, Text: n.Text, Detail: n.Detail}
		}
		switch c.Reason {
		case admin.ReasonGrowingLag:
			n.Tone = web.Warning
			n.Title = "The group reads more slowly than records arrive"
			// The cause's text has the lag of another moment than the rest of the page.
			n.Text = "It commits, but its lag only grows."
		case admin.ReasonThrottled:
			n.Tone = web.Warning
			n.Title = "A quota throttles the group"
		case admin.ReasonUnreadRecords:
			n.Tone = web.Warning
			n.Title = "The group loses records to retention, or soon will"
		}
		for _, r := range c.Remedies {
			if r.Command == "" {
				n.Text += " " + r.Text
			} else {
				n.Commands = append(n.Commands, "# "+r.Text+"\n"+r.Command)
			}
		}
		for _, of := range links {
			n.Links = append(n.Links, of(c)...)
		}
		blocks = append(blocks, n)
	}
	return blocks
}
